// Restores channels that a lost store had signed. The ledger has their terms, but the old copy lacks their escrow. Such
// a channel is "unbacked" until the bank has taken the money from its client.
//
// If the client's account lacks a lost deposit, the channel's payout waits until the operator has booked that again.
//
// Limit: A bank stops when the ledger shows a channel that was opened under its key and that it does not know. Within
// an hour after a recovery, it instead takes such a channel for its lost store's, even if a thief opened it. But if the
// client's key is revoked, replaced or not a user's, the bank stops until the next `--recover`, even if its lost store
// did open the channel.
import { toHex } from '../../../proto/bytes.ts'
import { channelEscrow, verifyChannel } from '../../../proto/channel/terms.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { zeroAmount } from '../../../proto/money.ts'
import { type EscrowChannel, payoutOf, type SignedOpening, signedChannel } from '../../common/channel/escrow/rules.ts'
import type { ChannelChange } from '../../common/channel/escrow/tracker.ts'
import { oldCopyHint } from '../../common/party/sequence.ts'
import { type AccountId, moveEvent } from '../accounts/accounts.ts'
import type { BooksDraft } from '../accounts/books-draft.ts'
import { signedForMs } from '../channels/channel-rules.ts'
import { postEscrow, postPayout } from '../channels/escrow.ts'
import type { Context } from '../context.ts'
import { clientKeyOf, isDoubted, isOwed, neededFor } from './doubted-channels.ts'

/** See `RecoveryHooks.restoreChannel`. */
export function restoreChannel(
  context: Context,
  channel: Digest,
  { terms, signatures }: SignedOpening,
): EscrowChannel | undefined {
  const { home, channels, tokens } = context
  const { members, name } = home
  if (members.bankOf(terms.bank)?.name !== name) return undefined
  // Verify with the key of the certificate in the terms, because the bank may have changed its key since.
  if (!verifyChannel(channel, 'bank', members.certificate(terms.bank)!.publicKey, signatures.bank)) return undefined
  const file = signedChannel(channel, terms, signatures, terms.openBy)
  // A store that was lost before the last recovery cannot have signed a later `openBy` than this. It is also unlikely to
  // have signed for a client key that is barred now, and that key's owner would be charged before a theft is noticed.
  const mayBeLost = terms.openBy <= channels.recoveredAt() + signedForMs && clientKeyOf(context, file) !== 'barred'
  if (mayBeLost || tokens.isRecovering()) return file
  throw new MupibError(
    'store_behind',
    `this bank signed channel ${channel}, which this store does not know: it is an old copy, or the key is stolen`,
    { hint: oldCopyHint },
  )
}

/** See `RecoveryHooks.bookLostChannel`. */
export function bookLostChannel(context: Context, draft: BooksDraft, { before, file }: ChannelChange): boolean {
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
export function fundChannel(context: Context, draft: BooksDraft, file: EscrowChannel): boolean {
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
const mayBeUndoingTheft = ({ isForCommand, allowsSpending }: Context): boolean => isForCommand || !allowsSpending

/** Moves what a client's account lacks for a channel from the accounts of its former keys, if they have all of it. */
function topUpFromFormerKeys(
  { accounts }: Context,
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
