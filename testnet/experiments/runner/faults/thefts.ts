// A thief has the key of a bank or an auditor. Then operators and users follow docs/operating/stolen-keys.md.

import type { FrozenTransfer } from '../../../../node/auditor/recovery/frozen-transfers.ts'
import { sumOf } from '../../../../node/auditor/reports/audit.ts'
import type { AccountJson, BooksJson, PublicationJson, StatementRowJson } from '../../../../node/bank/api/json.ts'
import { openBankHome } from '../../../../node/bank/home.ts'
import { readCertificateFile } from '../../../../node/party/party-home.ts'
import { following } from '../../../../node/platform/runtime/deadline.ts'
import { groupBy } from '../../../../node/platform/runtime/lists.ts'
import { atMost } from '../../../../node/platform/runtime/timers.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { Accomplice } from '../../../load/accomplice.ts'
import { Baiter } from '../../../load/baiter.ts'
import { type Operator, statementAt } from '../../../load/network-client.ts'
import { editConfig } from '../../../network/folders.ts'
import { jsonLines } from '../../../network/logs.ts'
import { pause } from '../../../shared/waiting.ts'
import { refundedByThief, thiefsReference } from '../../load/bank-thief.ts'
import { type Imposture, impersonate } from '../../load/impostor.ts'
import { useStolenKey } from '../../load/key-thief.ts'
import { clientsOf } from '../channel-load.ts'
import { bringBack } from '../healing.ts'
import { revoke } from './certificates.ts'
import { type Begin, type FaultContext, Skipped } from './fault.ts'
import { decide, insist, patienceMs, replaceKey } from './operators.ts'

/**
 * The accomplice tries to collect its money, and the auditor's operator cancels the transfers that the theft has
 * frozen.
 */
async function cancelFrozen(
  { networkClient, recorder }: FaultContext,
  name: string,
  accomplice: Accomplice,
): Promise<void> {
  const paid = await accomplice.collect(networkClient, name)
  const auditor = networkClient.auditors.get(name)!
  const listed = await auditor<Omit<FrozenTransfer, 'amount' | 'received'>[]>('GET', '/frozen')
  // Other frozen transfers are paid later, once the books show that their vendors have delivered.
  const frozen = listed.filter(({ isBooked, vendor }) => isBooked || vendor === Accomplice.vendor)
  for (const { payment } of frozen) await auditor('POST', `/frozen/${payment}/cancel`, {})
  recorder.see({ type: 'accomplice', user: accomplice.user, paid: String(paid), frozen: frozen.length })
}

const totalOf = (rows: readonly StatementRowJson[]): bigint => sumOf(rows.map(({ amount }) => amount))

/**
 * Reverses what a thief has booked on a party's accounts, and any refunds above the party's purchases. Safe to repeat.
 */
async function undoTheft(bank: Operator, name: string, accounts: readonly AccountJson[]): Promise<void> {
  const rows = (await Promise.all(accounts.map(({ key }) => statementAt(bank, key)))).flatMap(({ rows }) => rows)
  const booked = rows.filter(({ reference }) => reference.startsWith(thiefsReference))
  const refunded = totalOf(rows.filter(({ kind }) => ['issue', 'refund', 'recover'].includes(kind)))
  // Reverse excess refunds only where the thief caused them. Elsewhere they would be a bug of the bank, which must stay
  // visible.
  const gain = totalOf(booked) + (refunded > 0n && refundedByThief.includes(name) ? refunded : 0n)
  if (gain === 0n) return
  const [present] = (await bank<{ accounts: AccountJson[] }>('GET', `/accounts?name=${name}`)).accounts
  const cash = { account: present!.key, reference: `${thiefsReference} undone for ${name} after ${booked.length}` }
  await (gain > 0n
    ? bank('POST', '/debits', { ...cash, amount: gain })
    : bank('POST', '/deposits', { ...cash, amount: -gain }))
}

/** Finds the bank's own publications that were undecided when it lost its store, and has it recover again with them. */
async function raiseUpTo({ supervisor }: FaultContext, bank: Operator, member: string): Promise<void> {
  const { folder, logFile, configFile } = supervisor.actor(member)
  const logged = new Set(jsonLines<{ digest?: string }>(logFile).map(({ digest }) => digest))
  const isOwn = async (number: number): Promise<boolean> => {
    const listed = await bank<PublicationJson[]>('GET', `/publications?before=${number + 1}`)
    return listed.some(({ publication, digest }) => publication === number && logged.has(digest))
  }
  const { stolen } = await bank<BooksJson>('GET', '/books')
  const before = openBankHome(folder).own.formerKeys.at(-1)!.upTo
  let upTo = before
  for (const number of stolen.publications.filter(number => number > before)) {
    if (!(await isOwn(number))) break
    upTo = number
  }
  if (upTo === before) return
  editConfig<{ formerKeys: object[] }>(configFile, ({ formerKeys }) => ({
    formerKeys: formerKeys.with(-1, { ...formerKeys.at(-1), upTo }),
  }))
  await supervisor.restart(member)
}

const withoutSpending = { options: ['--recover', '--no-spending'] }

/** The operator goes through all statements while nobody can spend, and then starts the bank as usual. */
async function putBooksRight(context: FaultContext, member: string): Promise<void> {
  const { supervisor, networkClient } = context
  const bank = networkClient.banks.get(member)!
  await insist(async () => {
    // another fault may have changed how it starts
    supervisor.launchAs(member, withoutSpending)
    await bringBack(context, member)
    await raiseUpTo(context, bank, member)
    const { accounts } = await bank<{ accounts: AccountJson[] }>('GET', '/accounts')
    await Promise.all([...groupBy(accounts, ({ name }) => name)].map(([name, own]) => undoTheft(bank, name, own)))
  }, context)
  await supervisor.restart(member, () => supervisor.launchAs(member, undefined))
}

/**
 * Has the thief lie to honest users, services and channel clients. Cheating users and probes are spared: they do not
 * retry, so their tokens could not be counted.
 */
function lie(context: FaultContext, theft: Pick<Imposture, 'owner' | 'lies' | 'random' | 'signal'>): Promise<void> {
  const { supervisor, purchases, recorder, manifest } = context
  const { banks, auditors, vendors } = supervisor.files
  const others = [...banks, ...auditors, ...vendors, ...clientsOf(supervisor)].filter(
    ({ name }) => name !== theft.owner.name,
  )
  const victims = new Map([
    ...purchases.honest.map(({ home, name }) => [home.fingerprint, name] as const),
    ...others.map(one => [readCertificateFile(one.certificateFile).facts.fingerprint, one.name] as const),
  ])
  supervisor.lastSteps.push(async () => {
    const recovered = Promise.all(purchases.honest.map(user => user.recoverFromTheft()))
    if (!(await atMost(patienceMs(manifest), recovered)))
      throw new MupibError('timeout', 'wallets still wait for the tokens that a thief has held up; lower paymentTime')
  })
  return impersonate({ ...theft, victims, see: seen => recorder.see(seen) })
}

export const stealKey: Begin<'stealKey'> = async (context, fault) => {
  const { member, tricks, accomplice: hasAccomplice, bait, lies, lingers } = fault
  const { supervisor, purchases, random, recorder, signal } = context
  if (supervisor.robbed.has(member)) throw new Skipped(`the stolen key of ${member} is not replaced yet`)
  const [revoked, left] = [following(signal), following(signal)]
  const onRecord = (record: string): void => recorder.see({ type: 'stolen', record })
  const owner = supervisor.actor(member)
  const isBank = owner.kind === 'bank'
  const isDefrauded = isBank && tricks.length > 0
  const accomplice = hasAccomplice && !isBank ? await Accomplice.create(supervisor.files) : undefined
  if (accomplice) supervisor.lastSteps.push(() => cancelFrozen(context, member, accomplice))
  const openUser = () => purchases.addCheat('baiter', member)
  const baiter = bait && !isBank ? new Baiter(context.networkClient, openUser) : undefined
  if (baiter) supervisor.lastSteps.push(async () => recorder.see({ type: 'bait', ...(await baiter.spend()) }))
  const theft = { owner, users: purchases.honest, tricks, accomplice, baiter, random, onRecord }
  supervisor.robbed.add(member)
  const noteBug = (error: unknown): void => recorder.see({ type: 'bug', node: 'thief', text: String(error) })
  const using = useStolenKey(context.networkClient, { ...theft, signal: revoked.signal }).catch(noteBug)
  const lying = lies.length > 0 ? lie(context, { owner, lies, random, signal: left.signal }).catch(noteBug) : undefined
  // an auditor may not notice a thief's transfers or answers by itself
  const mustRecover = isDefrauded || baiter !== undefined || lying !== undefined
  const end = async (): Promise<void> => {
    await revoke(context, { action: 'revoke', member })
    decide(context, member, 'admission', async asking => {
      revoked.abort()
      supervisor.giveUpStart(member)
      if (lingers === undefined) left.abort()
      await using
      if (mustRecover) supervisor.launchAs(member, isDefrauded ? withoutSpending : { options: ['--recover'] })
      await replaceKey(context, asking, member)
      if (lingers !== undefined) await pause(lingers, signal)
      left.abort()
      await lying
      if (isDefrauded) await putBooksRight(context, member)
      supervisor.robbed.delete(member)
      await bringBack(context, member)
      if (mustRecover && supervisor.pid(member) !== undefined) supervisor.launchAs(member, undefined)
      return `${member} has another key`
    })
  }
  return { nodes: [member], text: `a thief uses the key of ${member}`, end }
}
