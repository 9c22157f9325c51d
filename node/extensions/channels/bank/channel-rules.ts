// What a bank decides about channels by itself, without clock, store or network.
// BE1 The client's money is in escrow, on disk, before the bank sends its signature, which promises that money.
//    BE2 to BE4 are in node/extensions/channels/escrow/rules.ts.

import type { ChannelSignatures, ChannelTerms } from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { checkTerms, type EscrowChannel, outagePauseMs } from '../escrow/rules.ts'

/** A client's request to open a channel. */
export interface OpeningRequest {
  readonly terms: ChannelTerms
  readonly signatures: Pick<ChannelSignatures, 'client' | 'vendor'>
}

/** How long the bank's signature on an opening may stay good, in milliseconds. Tills allow far less. */
export const signedForMs = 3_600_000

/**
 * Checks what can be checked without the bank's books. `certificates` are those with which the bank may sign now.
 * Throws `wrong_network`, `bad_input`, `channel_terms`, `bad_signature`, `too_late`.
 */
export function checkOpening(
  { terms, signatures }: OpeningRequest,
  bank: { readonly network: Digest; readonly certificates: readonly Digest[] },
  now: number,
): void {
  checkTerms(bank.network, terms, signatures)
  if (!bank.certificates.includes(terms.bank))
    throw new MupibError('bad_input', 'the terms name another bank, or a certificate that this one no longer uses', {
      field: 'terms',
      hint: `its certificates: ${bank.certificates}`,
    })
  if (now > terms.openBy)
    throw new MupibError('too_late', 'the channel had to be open by now', { field: 'terms', hint: 'a later openBy' })
  if (terms.openBy > now + signedForMs)
    throw new MupibError('channel_terms', 'openBy of the terms is wrong', { field: 'terms', hint: 'within an hour' })
}

/**
 * Returns when to ask the ledger about a channel again. If the refusing block was not past the deadline, the bank waits
 * for the difference. Otherwise it pauses for at least `askAgainMs`. Times are in milliseconds, and `blockTime` is 0 if
 * no block has answered.
 */
export function askAgainAt({ terms, status }: EscrowChannel, blockTime: number, now: number): number {
  const deadline = status?.windowEnd ?? terms.openBy
  if (blockTime > 0 && blockTime <= deadline) return now + deadline - blockTime + 1
  return now + Math.max(askAgainMs, outagePauseMs(blockTime - deadline))
}

/** If somebody else settles the channel, the bank learns it from the ledger long before this pause ends. */
const askAgainMs = 60_000
