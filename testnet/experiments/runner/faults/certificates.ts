// Faults that change certificates under load, following the steps of docs/operating/membership.md.

import * as fs from 'node:fs'
import * as path from 'node:path'
import * as authority from '../../../../node/authority/authority.ts'
import { readCertificateFile } from '../../../../node/party/party-home.ts'
import { readJson } from '../../../../node/platform/runtime/files.ts'
import { toHex } from '../../../../proto/bytes.ts'
import { floodClient } from '../../../load/flood-records.ts'
import { unlessBug } from '../../../load/shopper.ts'
import { WalletShopper } from '../../../load/wallet-shopper.ts'
import { openAccounts } from '../../../network/accounts.ts'
import { type Actor, editConfig } from '../../../network/folders.ts'
import { acceptAuditor } from '../../../network/vendors.ts'
import { handOverLastStatements } from '../removed-banks.ts'
import { type Begin, type FaultContext, nothingToEnd } from './fault.ts'
import { type Asking, certificateIn, decide, insist, isMember, month, replaceKey } from './operators.ts'

const folderOf = ({ supervisor }: FaultContext, name: string): string =>
  name.startsWith('user') ? path.join(supervisor.files.usersFolder, name) : supervisor.actor(name).folder

export const revoke: Begin<'revoke'> = async (context, { member }) => {
  decide(context, member, 'revocation', async asking => {
    if (context.supervisor.revoked.has(member)) return `the certificate of ${member} is revoked already`
    // Pass the certificate, because a name is ambiguous after a change of key. The flooder has no folder, but only one
    // key.
    const named = member === floodClient ? member : certificateIn(folderOf(context, member))
    const { height } = await authority.revoke(asking, named, 'experiment')
    context.supervisor.revoked.add(member)
    context.recorder.see({ type: 'revoked', party: member })
    // A revoked user keeps retrying but gets no answer, so the run must not wait for it.
    context.purchases.shoppers.find(({ name }) => name === member)?.stopWaiting()
    return `the certificate of ${member} is revoked at height ${height}`
  })
  return { nodes: [member], text: `certificate of ${member} revoked`, end: nothingToEnd }
}

/**
 * Switches honest parties from a removed bank to the first bank. Cheating users keep spending the removed bank's
 * tokens.
 */
async function leaveBank({ supervisor, purchases }: FaultContext, removed: string): Promise<void> {
  const { bank, auditors, vendors } = supervisor.files
  const rename = (folder: string): void => editConfig(path.join(folder, 'config.json'), () => ({ bank: bank.name }))
  const services = [...auditors, ...vendors].filter(
    ({ configFile }) => (readJson(configFile, 'bad_config') as { bank?: string }).bank === removed,
  )
  for (const shopper of purchases.shoppers)
    if (!(shopper instanceof WalletShopper) && shopper.home.own.bank === removed) shopper.stopWaiting()
  await Promise.all([
    ...services.map(({ name, folder }) => supervisor.restart(name, () => rename(folder))),
    ...purchases.honest.filter(({ wallet }) => wallet.home.own.bank === removed).map(user => user.restart(rename)),
  ])
}

export const remove: Begin<'remove'> = async (context, { member, lastStatement }) => {
  decide(context, member, 'removal', async asking => {
    const { height } = await authority.end(asking, member)
    context.supervisor.revoked.add(member)
    context.supervisor.removed.add(member)
    if (lastStatement === 'early') await handOverLastStatements(context.supervisor, member)
    if (context.networkClient.banks.has(member)) await leaveBank(context, member)
    return `${member} is no member after height ${height}`
  })
  return { nodes: [member], text: `${member} removed`, end: nothingToEnd }
}

/** Issues another certificate for the key of a vendor or a client, and returns its file. */
async function reissue(
  { supervisor, random }: FaultContext,
  asking: Asking,
  name: string,
  days: number,
): Promise<string> {
  const { kind, folder, certificateFile } = supervisor.actor(name)
  const out = path.join(folder, `new-${random.uint32()}`)
  const publicKey = toHex(readCertificateFile(certificateFile).facts.publicKey)
  await authority.issue(asking, name, { role: kind === 'vendor' ? kind : 'user', out, publicKey, days })
  return certificateIn(out)
}

export const renew: Begin<'renew'> = async (context, { member, validFor }) => {
  const { supervisor } = context
  const days = validFor === undefined ? month.days : validFor / 86_400_000
  decide(context, member, 'renewal', async asking => {
    const issuing = isMember(member)
      ? authority.renew(asking, member, { days }).then(({ file }) => file)
      : reissue(context, asking, member, days)
    const file = await issuing.catch((error: unknown) => {
      const hasExpired = unlessBug(error).code === 'times' && validFor !== undefined
      if (!hasExpired && !supervisor.revoked.has(member)) throw error
    })
    if (!file) return `${member} is revoked, or its new certificate has expired before it was admitted`
    await supervisor.restart(member, () => fs.copyFileSync(file, supervisor.actor(member).certificateFile))
    return `${member} has another certificate`
  })
  return { nodes: [member], text: `certificate of ${member} renewed`, end: nothingToEnd }
}

/** Gives a user a new key and an empty wallet. The old wallet keeps buying too, as it would in a thief's hands. */
async function replaceWallet(context: FaultContext, asking: Asking, name: string): Promise<void> {
  const { purchases, random } = context
  const label = `${name}-${random.uint32()}`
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

/** Admits an auditor by the steps of docs/operating/membership.md, and then adds a user of that auditor. */
export const join: Begin<'join'> = async (context, { member }) => {
  const { supervisor, purchases } = context
  decide(context, member, 'admission', async asking => {
    const actor = supervisor.actor(member)
    const { height } = await authority.admit(asking, actor.certificateFile, {})
    await insist(() => openAccounts(supervisor.files, [actor]), context)
    await insist(() => supervisor.join(member), context)
    const accept = async (vendor: Actor): Promise<void> => {
      // Skip a revoked till: it cannot learn of the new auditor, so it would fail to restart.
      if (supervisor.revoked.has(vendor.name)) return
      const refusal = await supervisor.restart(vendor.name, () => acceptAuditor(vendor, member))
      if (refusal) throw refusal
    }
    await Promise.all(supervisor.files.vendors.map(vendor => insist(() => accept(vendor), context)))
    await insist(() => purchases.addUser(`${member}-user-1`, member), context)
    return `${member} has been a member since height ${height}`
  })
  return { nodes: [member], text: `${member} joins`, end: nothingToEnd }
}
