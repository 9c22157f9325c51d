// What customers owe for the tokens, channels and payments of a lost store. The old copy may lack the money that paid for
// them, so the bank collects whenever money reaches a debtor, and does not let the debtor spend that money first.
// A customer who has spent an expiry credit that is then taken back owes it in the same way, also without a recovery.
import { toHex } from '../../../proto/bytes.ts'
import type { EscrowChannel } from '../../common/channel/escrow/rules.ts'
import type { ChannelChange } from '../../common/channel/escrow/tracker.ts'
import type { AccountId } from '../accounts/accounts.ts'
import type { BooksDraft } from '../accounts/books-draft.ts'
import type { Context } from '../context.ts'
import { fundsError } from '../errors.ts'
import { isDoubted, isOwed, neededFor } from './doubted-channels.ts'
import { fundChannel } from './lost-channels.ts'
import { collectTokenDebt } from './lost-tokens.ts'

const mayOwe = ({ accounts, channels, tokens }: Context, key: AccountId): boolean =>
  channels.isRecovered() || tokens.debt(accounts.heirOf(key)) !== 0n

/** See `RecoveryHooks.checkUnpledged`. */
export async function checkUnpledged(
  context: Context,
  account: AccountId,
  amount: bigint,
  purpose: 'spending' | 'debit',
): Promise<void> {
  const { accounts, tokens } = context
  if (!mayOwe(context, account)) return
  // The operator must be able to debit a thief's deposit, so a channel that may be the thief's does not block a debit.
  const isPledge = (file: EscrowChannel): boolean =>
    purpose === 'debit' ? !isDoubted(context, file) : isOwed(context, file)
  const heir = accounts.heirOf(account)
  const own = (await unbackedOf(context, [heir])).filter(({ terms }) => accounts.heirOf(toHex(terms.client)) === heir)
  // A batch from a kept file charges what a payee lacks as arrears, and a payout collects those itself.
  const owed = tokens.debt(heir) + (purpose === 'spending' ? context.wires.arrearsOf(heir) : 0n)
  const pledged = own.filter(isPledge).reduce((sum, file) => sum + neededFor(file), owed)
  const balance = accounts.balanceOf(account) ?? 0n
  if (pledged > 0n && balance < pledged + amount) throw fundsError(context.home, balance, pledged + amount)
}

/**
 * Collects what the owners of these keys owe, as far as they now have the money, and pays out the channels that were
 * waiting for it. The caller holds the `books` mutex.
 */
export async function collectDebts(context: Context, keys: readonly AccountId[]): Promise<void> {
  if (!keys.some(key => mayOwe(context, key))) return
  const debtors = new Set(keys.map(key => context.accounts.heirOf(key)))
  await context.write((await draftCollection(context, debtors, await unbackedOf(context, [...debtors]))).operations)
}

/** Like `collectDebts`, for all customers. */
export async function collectAllDebts(context: Context): Promise<void> {
  const { channels, tokens } = context
  const files = (await channels.unbacked()).map(channel => channels.file(channel)!)
  const { operations } = await draftCollection(context, (await tokens.debts()).keys(), files)
  // Stores of earlier versions lack the index of these channels by party, so write it again.
  await context.write([...files.flatMap(file => channels.putUnbacked(file, true)), ...operations])
}

/** See `RecoveryHooks.collectFromPayouts`. */
export function collectFromPayouts(context: Context, changes: readonly ChannelChange[]): Promise<void> {
  const debtors = changes.flatMap(change => debtorsPaidBy(context, change))
  return collectDebts(context, debtors)
}

/**
 * Returns the parties of a booked payout who may owe money: the client, and the vendor if it has a debt for tokens.
 * Others are left out, because a thief can name them in any number of channels, all of which would be read each time.
 */
function debtorsPaidBy({ accounts, tokens }: Context, { file, payout }: ChannelChange): AccountId[] {
  if (!payout || !accounts.entryOf('settle', '', file.channel)) return []
  return tokens.debt(accounts.heirOf(payout.vendor)) > 0n ? [payout.client, payout.vendor] : [payout.client]
}

/** A recovered deposit may fund a later channel, whose entries must not get the deposit's date. */
function draftCollection(
  context: Context,
  debtors: Iterable<AccountId>,
  files: readonly EscrowChannel[],
): Promise<BooksDraft> {
  return context.calendar.redating(undefined, async () => {
    const draft = context.draft()
    for (const debtor of debtors) collectTokenDebt(context, draft, debtor)
    for (const file of files) fundChannel(context, draft, file)
    return draft
  })
}

/** Returns the channels without escrow in which the owners of these keys take part, under any of their keys. */
async function unbackedOf({ accounts, channels }: Context, keys: readonly AccountId[]): Promise<EscrowChannel[]> {
  const found = await Promise.all(keys.flatMap(key => accounts.keysOf(key)).map(key => channels.unbacked(key)))
  return [...new Set(found.flat())].map(channel => channels.file(channel)!)
}
