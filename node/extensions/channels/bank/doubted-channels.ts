// A channel is doubted if it has no escrow and a revoked key of the bank has signed it. The signer may be a lost store,
// or a thief, who checks neither money nor certificates.
//
// The ledger checks only the three signatures of an opening. So a thief could name any key that it holds as the client,
// such as one that was lost years ago, and empty its owner's account. But dropping all such channels would cheat
// vendors who have delivered to an honest user. The bank therefore charges the client only if the client's key has a
// user's account, and is neither revoked nor replaced. It charges nothing under `--no-spending` or during a single
// command. A doubted channel blocks no debit, and counts neither as a fault in the books nor towards the limits on
// channels.
//
// Limit: The client of a doubted channel is rid of the debt if its key is revoked or replaced before it has paid. The
// bank's operator then decides whether to pay the vendor, and the channel stays listed. A key that has merely expired
// is still charged, because the bank does not hear of renewals.
//
// Limit: A thief of a bank's key can open a channel without escrow, and a till cannot tell. The vendor is paid only
// once the client's account covers the whole claim, which may be never. Such channels also slow the bank down: it reads
// all of them at each start, and those of a party at each of that party's orders and deposits.

import { toHex } from '../../../../proto/bytes.ts'
import { channelEscrow } from '../../../../proto/channel/terms.ts'
import { isFormerKey } from '../../../bank/accounts/opening.ts'
import { type EscrowChannel, isPaidOut, payoutOf } from '../escrow/rules.ts'
import type { EscrowContext } from './context.ts'

/**
 * The bank charges a doubted channel only to a user's `present` key. An `unknown` key has no account yet, and may
 * become `present`. A `barred` key was revoked or replaced, or is no user's.
 */
type ClientKey = 'present' | 'unknown' | 'barred'

/** The doubted channels between two parties, by name. */
export interface DoubtedChannels {
  readonly client: string | undefined
  readonly clientKey: ClientKey
  /** Undefined for all keys that have no vendor's account. */
  readonly vendor: string | undefined
  readonly channels: number
  /**
   * The escrow that the open channels promise, and what the settled ones have paid, in minor units. A thief can make
   * either sum larger than the books can hold.
   */
  readonly open: bigint
  readonly claimed: bigint
}

/**
 * Returns what the client has to pay for a channel of a lost store, in minor units. For a settled channel that is only
 * the vendor's part, because the client may have spent the rest since.
 */
export const neededFor = (file: EscrowChannel): bigint => payoutOf(file)?.paid ?? channelEscrow(file.terms)

/** Returns whether a channel without escrow may be a thief's. */
export const isDoubted = ({ home }: EscrowContext, { terms }: EscrowChannel): boolean =>
  home.members.isRevoked(terms.bank)

/** Returns what the bank knows about the key that has signed as the client. */
export function clientKeyOf(context: EscrowContext, { terms }: EscrowChannel): ClientKey {
  const key = toHex(terms.client)
  const account = context.accounts.account(context.accounts.heirOf(key))
  if (!account) return 'unknown'
  return account.key === key && account.role === 'user' && !isFormerKey(context, key) ? 'present' : 'barred'
}

/**
 * Returns whether the client has to pay for a channel without escrow. It does not if the channel is doubted and the
 * client's key is not `present`, because the thief of the bank's key may hold anybody's former key too.
 */
export const isOwed = (context: EscrowContext, file: EscrowChannel): boolean =>
  !isDoubted(context, file) || clientKeyOf(context, file) === 'present'

/** Sums doubted channels up by their parties, so that made-up keys do not lengthen the list. */
export function sumDoubted(context: EscrowContext, files: readonly EscrowChannel[]): DoubtedChannels[] {
  const { accounts } = context
  const sums = new Map<string, DoubtedChannels>()
  for (const file of files) {
    const payee = accounts.account(accounts.payeeOf(toHex(file.terms.vendor)))
    const parties = {
      client: accounts.account(accounts.heirOf(toHex(file.terms.client)))?.name,
      clientKey: clientKeyOf(context, file),
      vendor: payee?.role === 'vendor' ? payee.name : undefined,
    }
    const row = JSON.stringify(parties)
    const sum = sums.get(row) ?? { ...parties, channels: 0, open: 0n, claimed: 0n }
    const column = isPaidOut(file) ? 'claimed' : 'open'
    sums.set(row, { ...sum, channels: sum.channels + 1, [column]: sum[column] + neededFor(file) })
  }
  return [...sums.values()]
}
