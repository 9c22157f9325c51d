// The two entries of a channel in the books. Each is booked at most once, because its reference is the channel (BA4).
import type { Digest } from '../../../proto/crypto/hash.ts'
import { createAmount } from '../../../proto/money.ts'
import type { EscrowChannel, Payout } from '../../common/channel/escrow/rules.ts'
import { type AccountId, escrowEvent, type Posted, settleEvent } from '../accounts/accounts.ts'
import type { BooksDraft } from '../accounts/books-draft.ts'
import type { Context } from '../context.ts'

/** Moves a client's money into the channel's escrow. */
export function postEscrow(draft: BooksDraft, channel: Digest, client: AccountId, amount: bigint): Posted {
  const occasion = { reference: channel, time: Date.now(), amount: createAmount(amount) }
  return draft.post(escrowEvent(occasion, client))
}

/** Divides the channel's escrow between vendor and client. */
export function postPayout(
  { accounts, log }: Context,
  draft: BooksDraft,
  { channel, status }: EscrowChannel,
  payout: Payout,
): void {
  // The client's part goes to the account of its newest key, because any debts of the client have moved there.
  const parties = { client: accounts.heirOf(payout.client), vendor: accounts.payeeOf(payout.vendor) }
  draft.mustPost(settleEvent({ reference: channel, time: Date.now() }, { ...payout, ...parties }))
  const { paid, returned } = payout
  log({ kind: 'channel_paid_out', channel, by: status?.by ?? 'refusal', paid, returned })
}
