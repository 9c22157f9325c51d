// Restores channels that a lost store had signed. The ledger has their terms, but the old copy lacks their escrow. Such
// a channel is "unbacked" until the bank has taken the money from its client.
//
// If the client's account lacks a lost deposit, the channel's payout waits until the operator has booked that again.
//
// Limit: A bank stops when the ledger shows a channel that was opened under its key and that it does not know. Within
// an hour after a recovery, it instead takes such a channel for its lost store's, even if a thief opened it. But if the
// client's key is revoked, replaced or not a user's, the bank stops until the next `--recover`, even if its lost store
// did open the channel.
import { toHex } from '../../../../proto/bytes.ts'
import { channelEscrow, verifyChannel } from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { zeroAmount } from '../../../../proto/money.ts'
import { type AccountId, moveEvent } from '../../../bank/accounts/accounts.ts'
import type { BooksDraft } from '../../../bank/accounts/books-draft.ts'
import { oldCopyHint } from '../../../party/sequence.ts'
import { type EscrowChannel, payoutOf, type SignedOpening, signedChannel } from '../escrow/rules.ts'
import type { ChannelChange } from '../escrow/tracker.ts'
import { signedForMs } from './channel-rules.ts'
import type { EscrowContext } from './context.ts'
import { clientKeyOf, isDoubted, isOwed, neededFor } from './doubted-channels.ts'
import { postEscrow, postPayout } from './escrow.ts'

/**
 * Decides about a channel that the ledger has opened and this store does not know. Returns undefined if this bank did
 * not sign it, and its file if a lost store may have. Otherwise throws `store_behind`.
 */
export function restoreChannel(
  context: EscrowContext,
  channel: Digest,
  { terms, signatures }: SignedOpening,
): EscrowChannel | undefined {
  const { home, tokens } = context
  const { members, name } = home
  if (members.bankOf(terms.bank)?.name !== name) return undefined
  // Verify with the key of the certificate in the terms, because the bank may have changed its key since.
  if (!verifyChannel(channel, 'bank', members.certificate(terms.bank)!.publicKey, signatures.bank)) return undefined
  const file = signedChannel(channel, terms, signatures, terms.openBy)
  // A store that was lost before the last recovery cannot have signed a later `openBy` than this. It is also unlikely to
  // have signed for a client key that is barred now, and that key's owner would be charged before a theft is noticed.
  const mayBeLost = terms.openBy <= tokens.recoveredAt() + signedForMs && clientKeyOf(context, file) !== 'barred'
  if (mayBeLost || tokens.isRecovering()) return file
  throw new MupibError(
    'store_behind',
    `this bank signed channel ${channel}, which this store does not know: it is an old copy, or the key is stolen`,
    { hint: oldCopyHint },
  )
}

/** Books a change of a lost store's channel that has no escrow yet. Returns false for every other channel. */
export function bookLostChannel(context: EscrowContext, draft: BooksDraft, { before, file }: ChannelChange): boolean {
  const { channel, terms } = file
  if (before && !context.channels.isUnbacked(channel)) return false
  if (!before) draft.add(...context.channels.putUnbacked(file, true))
  const isBacked = fundChannel(context, draft, file)
  if (!before) context.log({ kind: 'channel_recovered', channel, escrow: channelEscrow(terms), isBacked })
  return true
}

/**
 * Takes the money for an unbacked channel from its client, and pays the vendor if the channel is settled. Returns false,
 * and the channel stays unbacked, unless both parties have accounts and the client owes the money and has it.
 */
function fundChannel(context: EscrowContext, draft: BooksDraft, file: EscrowChannel): boolean {
  const { accounts, channels } = context
  const { channel, terms } = file
  const [payout, amount] = [payoutOf(file), neededFor(file)]
  if (amount > 0n) {
    if (isDoubted(context, file) && mayBeUndoingTheft(context)) return false
    if (!isOwed(context, file) || !accounts.account(accounts.payeeOf(toHex(terms.vendor)))) return false
    // If the client has a new key, its money has moved to that key's account.
    const client = accounts.heirOf(toHex(terms.client))
    topUpFromFormerKeys(context, draft, channel, client, amount)
    if (!('entry' in postEscrow(draft, channel, client, amount))) return false
    if (payout) postPayout(context, draft, file, { ...payout, returned: zeroAmount })
  }
  draft.add(...channels.putUnbacked(file, false))
  return true
}

/** In these modes the client's balance may hold a thief's deposit that the operator has not debited yet. */
const mayBeUndoingTheft = ({ isForCommand, allowsSpending }: EscrowContext): boolean => isForCommand || !allowsSpending

/** Moves what a client's account lacks for a channel from the accounts of its former keys, if they have all of it. */
function topUpFromFormerKeys(
  { accounts }: EscrowContext,
  draft: BooksDraft,
  channel: Digest,
  client: AccountId,
  amount: bigint,
): void {
  const former = accounts.keysOf(client).slice(1)
  const lacking = amount - draft.balanceOf(client)
  const parts = draft.partsFrom(former, lacking)
  if (parts.reduce((sum, [, part]) => sum + part, 0n) < lacking) return
  for (const [key, part] of parts)
    draft.mustPost(moveEvent({ reference: `for channel ${channel}`, time: Date.now(), amount: part }, key, client))
}

/** See `BooksHooks.pledged`. `client` is the newest key of its owner. */
export async function pledgedToChannels(
  context: EscrowContext,
  client: AccountId,
  purpose: 'spending' | 'debit',
): Promise<bigint> {
  // The operator must be able to debit a thief's deposit, so a channel that may be the thief's does not block a debit.
  const isPledge = (file: EscrowChannel): boolean =>
    purpose === 'debit' ? !isDoubted(context, file) : isOwed(context, file)
  const isOwn = ({ terms }: EscrowChannel): boolean => context.accounts.heirOf(toHex(terms.client)) === client
  const own = (await unbackedOf(context, [client])).filter(isOwn)
  return own.filter(isPledge).reduce((sum, file) => sum + neededFor(file), 0n)
}

/** Funds the unbacked channels of these parties, or else all, as far as their clients now have the money. */
export async function fundUnbacked(
  context: EscrowContext,
  draft: BooksDraft,
  parties?: readonly AccountId[],
): Promise<void> {
  const { channels } = context
  const files = parties ? await unbackedOf(context, parties) : (await channels.unbacked()).map(id => channels.file(id)!)
  // Stores of earlier versions lack the index of these channels by party, so write it again.
  if (!parties) for (const file of files) draft.add(...channels.putUnbacked(file, true))
  for (const file of files) fundChannel(context, draft, file)
}

/** Returns the channels without escrow in which the owners of these keys take part, under any of their keys. */
async function unbackedOf({ accounts, channels }: EscrowContext, keys: readonly AccountId[]): Promise<EscrowChannel[]> {
  const found = await Promise.all(keys.flatMap(key => accounts.keysOf(key)).map(key => channels.unbacked(key)))
  return [...new Set(found.flat())].map(channel => channels.file(channel)!)
}

/** Collects debts from the parties whom these stored changes have paid. The caller holds the `books` mutex. */
export function collectFromPayouts(context: EscrowContext, changes: readonly ChannelChange[]): Promise<void> {
  const debtors = changes.flatMap(change => debtorsPaidBy(context, change))
  return context.recovery.collectDebts(debtors)
}

/**
 * Returns the parties of a booked payout who may owe money: the client, and the vendor if it has a debt for tokens.
 * Others are left out, because a thief can name them in any number of channels, all of which would be read each time.
 */
function debtorsPaidBy({ accounts, tokens }: EscrowContext, { file, payout }: ChannelChange): AccountId[] {
  if (!payout || !accounts.entryOf('settle', '', file.channel)) return []
  return tokens.debt(accounts.heirOf(payout.vendor)) > 0n ? [payout.client, payout.vendor] : [payout.client]
}
