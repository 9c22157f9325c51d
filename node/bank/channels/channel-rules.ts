// What a bank decides about channels by itself, without clock, store or network.
// BE1 The client's money is in escrow, on disk, before the bank's signature leaves; that is what the signature says.
//    BE2 to BE4 are in ../channel/escrow/rules.ts.

import { type ChannelSignatures, type ChannelTerms } from '../../../proto/channel/terms.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { type ChannelFile, checkTerms, outagePauseMs } from '../../common/channel/escrow/rules.ts'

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
 * Returns when to ask the ledger again after asking too early, or if the answer comes another way. Times in
 * milliseconds.
 */
export function askAgainAt({ terms, status }: ChannelFile, blockTime: number, now: number): number {
  const deadline = status?.windowEnd ?? terms.openBy
  if (blockTime > 0 && blockTime <= deadline) return now + deadline - blockTime + 1
  return now + Math.max(askAgainMs, outagePauseMs(blockTime - deadline))
}

/** If somebody else settled the channel, the ledger has told the bank long before this. */
const askAgainMs = 60_000

