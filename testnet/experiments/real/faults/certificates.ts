// Certificates that change in mid-load, by the steps of docs/operators.md.

import * as fs from 'node:fs'
import * as path from 'node:path'
import type { FrozenTransfer } from '../../../../cli/auditor/frozen-transfers.ts'
import * as authority from '../../../../cli/authority/authority.ts'
import { readCertificateFile } from '../../../../cli/shared/actor-home.ts'
import { atMost } from '../../../../cli/shared/timers.ts'
import { following } from '../../../../node/deadline.ts'
import { toHex } from '../../../../proto/bytes.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { Accomplice } from '../../../load/accomplice.ts'
import { Baiter } from '../../../load/baiter.ts'
import { floodClient } from '../../../load/flood-records.ts'
import { type Imposture, impersonate } from '../../../load/impostor.ts'
import { useStolenKey } from '../../../load/key-thief.ts'
import { againMs, unlessBug } from '../../../load/shopper.ts'
import { openAccounts } from '../../../network/accounts.ts'
import { type Actor, editConfig } from '../../../network/folders.ts'
import { acceptAuditor } from '../../../network/vendors.ts'
import { pause } from '../../../shared/waiting.ts'
import type { Manifest } from '../../manifest.ts'
import { clientsOf } from '../channel-load.ts'
import { bringBack } from '../healing.ts'
import { type Begin, type FaultContext, nothingToEnd, Skipped } from './fault.ts'

/** An operator waits until the faults are over, and a minute more. */
const patienceMs = ({ phases }: Manifest): number => phases.faults + 60_000

type Asking = Parameters<typeof authority.revoke>[0]

/** Has the authority decide about a member, after what was asked before. Without a quorum it takes until there is one again: no fault waits for that. */
function decide(
  { manifest, field, progress, recorder, signal }: FaultContext,
  member: string,
  what: string,
  work: (asking: Asking) => Promise<string>,
): void {
  const asking = { dir: field.files.dir, limitMs: patienceMs(manifest), progress: () => {} }
  // a command that another one overtook says to repeat it
  const ask = (): Promise<string> =>
    work(asking).catch(async (error: unknown) => {
      if (unlessBug(error).code !== 'already_running' || signal.aborted) throw error
      await pause(againMs, signal)
      return ask()
    })
  field.certifying.run(member, ask).then(progress, (error: unknown) => {
    if (signal.aborted) return
    const isBug = !(error instanceof MupibError) || error.code === 'bug'
    if (isBug) recorder.see({ type: 'bug', node: 'authority', text: String(error) })
    const failure = `the ${what} of ${member} failed: ${(error as Error).message}`
    recorder.see({ type: 'unfinished', what: failure })
    progress(failure)
  })
}

const month = { days: 30 }

/** Banks and auditors are members of the ledger. Of vendors and users it knows only that they were revoked. */
const isMember = (name: string): boolean => !/^(vendor|till|client|user)/.test(name)

const folderOf = ({ field }: FaultContext, name: string): string =>
  name.startsWith('user') ? path.join(field.files.usersFolder, name) : field.actor(name).folder

const certificateIn = (folder: string): string => path.join(folder, 'certificate.pem')

export const revoke: Begin<'revoke'> = async (context, { member }) => {
  decide(context, member, 'revocation', async asking => {
    if (context.field.revoked.has(member)) return `the certificate of ${member} is revoked already`
    // a name does not say which key is meant if there were several; the flooder has only one, and no folder
    const named = member === floodClient ? member : certificateIn(folderOf(context, member))
    const { height } = await authority.revoke(asking, named, 'experiment')
    context.field.revoked.add(member)
    context.recorder.see({ type: 'revoked', party: member })
    // it goes on trying, but nobody will answer it any more
    context.purchases.shoppers.find(({ name }) => name === member)?.stopWaiting()
    return `the certificate of ${member} is revoked at height ${height}`
  })
  return { nodes: [member], text: `certificate of ${member} revoked`, end: nothingToEnd }
}

export const remove: Begin<'remove'> = async (context, { member }) => {
  decide(context, member, 'removal', async asking => {
    const { height } = await authority.end(asking, member)
    context.field.revoked.add(member)
    context.field.removed.add(member)
    return `${member} is no member after height ${height}`
  })
  return { nodes: [member], text: `${member} removed`, end: nothingToEnd }
}

/** Issues another certificate for the key of a vendor or a client, and returns its file. */
async function reissue({ field, random }: FaultContext, asking: Asking, name: string, days: number): Promise<string> {
  const { kind, folder, certificateFile } = field.actor(name)
  const out = path.join(folder, `new-${random.word()}`)
  const publicKey = toHex(readCertificateFile(certificateFile).facts.publicKey)
  await authority.issue(asking, name, { role: kind === 'vendor' ? kind : 'user', out, publicKey, days })
  return certificateIn(out)
}

export const renew: Begin<'renew'> = async (context, { member, validFor }) => {
  const { field } = context
  const days = validFor === undefined ? month.days : validFor / 86_400_000
  decide(context, member, 'renewal', async asking => {
    const issuing = isMember(member)
      ? authority.renew(asking, member, { days }).then(({ file }) => file)
      : reissue(context, asking, member, days)
    const file = await issuing.catch((error: unknown) => {
      const hasExpired = unlessBug(error).code === 'times' && validFor !== undefined
      if (!hasExpired && !field.revoked.has(member)) throw error
    })
    if (!file) return `${member} is revoked, or its new certificate has expired before it was admitted`
    await field.restart(member, () => fs.copyFileSync(file, field.actor(member).certificateFile))
    return `${member} has another certificate`
  })
  return { nodes: [member], text: `certificate of ${member} renewed`, end: nothingToEnd }
}

/** A recovery needs it for the tokens that it signed. Those of `stealKey` name no orders, so `upTo` does not matter. */
function keepFormerKey({ folder, keyFile, configFile }: Actor, file: string): void {
  fs.renameSync(keyFile, path.join(folder, file))
  editConfig<{ formerKeys?: object[] }>(configFile, ({ formerKeys = [] }) => ({
    formerKeys: [...formerKeys, { key: file, upTo: Number.MAX_SAFE_INTEGER }],
  }))
}

/** A bank, an auditor or a vendor goes on with a new key, and with its store. */
async function replaceKey(context: FaultContext, asking: Asking, name: string): Promise<void> {
  const { field, random } = context
  const { kind, folder } = field.actor(name)
  const out = path.join(folder, `new-${random.word()}`)
  await authority.issue(asking, name, { role: kind === 'bank' || kind === 'vendor' ? kind : 'auditor', out, ...month })
  if (isMember(name)) await authority.admit(asking, certificateIn(out), {})
  else await insist(() => openAccounts(field.files, [{ kind, certificateFile: certificateIn(out) }]), context)
  if (kind === 'vendor') field.newAccounts.add(field.actor(name))
  await field.restart(name, () => {
    // only now: another fault may have started it with the old key meanwhile, and must not wait long for that
    field.revoked.delete(name)
    if (kind === 'bank') keepFormerKey(field.actor(name), `${path.basename(out)}.json`)
    for (const file of ['key.json', 'certificate.pem']) fs.renameSync(path.join(out, file), path.join(folder, file))
  })
}

/** A user goes on with a new key in an empty wallet. So does the old wallet, as it would in the hands of a thief. */
async function replaceWallet(context: FaultContext, asking: Asking, name: string): Promise<void> {
  const { purchases, random } = context
  const label = `${name}-${random.word()}`
  const out = folderOf(context, label)
  await authority.issue(asking, name, { role: 'user', out, ...month })
  fs.copyFileSync(path.join(folderOf(context, name), 'config.json'), path.join(out, 'config.json'))
  await insist(() => purchases.addUser(label), context)
}

export const admit: Begin<'admit'> = async (context, { member }) => {
  decide(context, member, 'admission', async asking => {
    await (member.startsWith('user') ? replaceWallet : replaceKey)(context, asking, member)
    return `${member} has another key`
  })
  return { nodes: [member], text: `${member} admitted with a new key`, end: nothingToEnd }
}

/** The accomplice tries to collect, and the auditor's operator cancels whatever the theft has frozen. */
async function cancelFrozen({ market, recorder }: FaultContext, name: string, accomplice: Accomplice): Promise<void> {
  const paid = await accomplice.collect(market, name)
  const auditor = market.auditors.get(name)!
  const listed = await auditor<Omit<FrozenTransfer, 'amount' | 'received'>[]>('GET', '/frozen')
  // the others are paid once the books show that their vendors have delivered
  const frozen = listed.filter(({ isBooked, vendor }) => isBooked || vendor === Accomplice.vendor)
  for (const { payment } of frozen) await auditor('POST', `/frozen/${payment}/cancel`, {})
  recorder.see({ type: 'accomplice', user: accomplice.user, paid: String(paid), frozen: frozen.length })
}

/** Lies to honest users, to services and to the clients of channels. Cheats and probes would not ask again, so their tokens could not be counted. */
function lie(context: FaultContext, theft: Pick<Imposture, 'owner' | 'lies' | 'random' | 'signal'>): Promise<void> {
  const { field, purchases, recorder, manifest } = context
  const { banks, auditors, vendors } = field.files
  const others = [...banks, ...auditors, ...vendors, ...clientsOf(field)].filter(
    ({ name }) => name !== theft.owner.name,
  )
  const victims = new Map([
    ...purchases.honest.map(({ home, name }) => [home.fingerprint, name] as const),
    ...others.map(one => [readCertificateFile(one.certificateFile).facts.fingerprint, one.name] as const),
  ])
  field.lastSteps.push(async () => {
    const recovered = Promise.all(purchases.honest.map(user => user.recoverFromTheft()))
    if (!(await atMost(patienceMs(manifest), recovered)))
      throw new MupibError('timeout', 'wallets still wait for the tokens that a thief has held up; lower paymentTime')
  })
  return impersonate({ ...theft, victims, see: seen => recorder.see(seen) })
}

export const stealKey: Begin<'stealKey'> = async (context, fault) => {
  const { member, tricks, accomplice: hasAccomplice, bait, lies, lingers } = fault
  const { field, purchases, random, recorder, signal } = context
  if (field.robbed.has(member)) throw new Skipped(`the stolen key of ${member} is not replaced yet`)
  const [revoked, left] = [following(signal), following(signal)]
  const onRecord = (record: string): void => recorder.see({ type: 'stolen', record })
  const owner = field.actor(member)
  const accomplice = hasAccomplice && owner.kind === 'auditor' ? await Accomplice.create(field.files) : undefined
  if (accomplice) field.lastSteps.push(() => cancelFrozen(context, member, accomplice))
  const openUser = () => purchases.addCheat('baiter', member)
  const baiter = bait && owner.kind === 'auditor' ? new Baiter(context.market, openUser) : undefined
  if (baiter) field.lastSteps.push(async () => recorder.see({ type: 'bait', ...(await baiter.spend()) }))
  const theft = { owner, users: purchases.honest, tricks, accomplice, baiter, random, onRecord }
  field.robbed.add(member)
  const noteBug = (error: unknown): void => recorder.see({ type: 'bug', node: 'thief', text: String(error) })
  const using = useStolenKey(field.files, { ...theft, signal: revoked.signal }).catch(noteBug)
  const lying = lies.length > 0 ? lie(context, { owner, lies, random, signal: left.signal }).catch(noteBug) : undefined
  // an auditor may not notice a thief's transfers or answers by itself
  const mustRecover = baiter !== undefined || lying !== undefined
  const end = async (): Promise<void> => {
    await revoke(context, { action: 'revoke', member })
    decide(context, member, 'admission', async asking => {
      revoked.abort()
      field.giveUpStart(member)
      if (lingers === undefined) left.abort()
      await using
      if (mustRecover) field.launchAs(member, { options: ['--recover'] })
      await replaceKey(context, asking, member)
      if (lingers !== undefined) await pause(lingers, signal)
      left.abort()
      await lying
      field.robbed.delete(member)
      await bringBack(context, member)
      if (mustRecover && field.pid(member) !== undefined) field.launchAs(member, undefined)
      return `${member} has another key`
    })
  }
  return { nodes: [member], text: `a thief uses the key of ${member}`, end }
}

/** Repeats a step of an operator while somebody whom it needs is away. */
async function insist(step: () => Promise<void>, { manifest, signal }: FaultContext): Promise<void> {
  const endsAt = performance.now() + patienceMs(manifest)
  for (let failure = await step().catch(unlessBug); failure; failure = await step().catch(unlessBug)) {
    if (signal.aborted || performance.now() > endsAt) throw failure
    await pause(againMs, signal)
  }
}

/** The steps of docs/operators.md, and then a new user. */
export const join: Begin<'join'> = async (context, { member }) => {
  const { field, purchases } = context
  decide(context, member, 'admission', async asking => {
    const actor = field.actor(member)
    const { height } = await authority.admit(asking, actor.certificateFile, {})
    await insist(() => openAccounts(field.files, [actor]), context)
    field.newAccounts.add(actor)
    await insist(() => field.join(member), context)
    const accept = async (vendor: Actor): Promise<void> => {
      // nobody tells a revoked till of the newcomer, so it would not start again
      if (field.revoked.has(vendor.name)) return
      const refusal = await field.restart(vendor.name, () => acceptAuditor(vendor, member))
      if (refusal) throw refusal
    }
    await Promise.all(field.files.vendors.map(vendor => insist(() => accept(vendor), context)))
    await insist(() => purchases.addUser(`${member}-user-1`, member), context)
    return `${member} has been a member since height ${height}`
  })
  return { nodes: [member], text: `${member} joins`, end: nothingToEnd }
}
