// What has happened to a publication's tokens at its bank, without clock, store or network.
// BT1 Each token is redeemed or returned at most once; a bitmap remembers which.
// BT2 issued = redeemed + returned + expired + outstanding, none of them below zero.
// BT3 A token that the ledger consumed in time counts as redeemed or returned even if it was already booked as
//    expired.
// BT4 The bank pays for a token only if its holder signed the payment that consumed it. Validators leave this check
//    to the bank if all tokens of a payment are valid (V8).

import type { Digest } from '../../../proto/crypto/hash.ts'
import { assert } from '../../../proto/errors.ts'

export interface TokenCounts {
  readonly issued: number
  readonly redeemed: number
  readonly returned: number
  /** Tokens that expired unspent, and were booked as income or credited to their holders. */
  readonly expired: number
}

/** What the tokens of one publication share. */
export interface IssuedTokens {
  /** Fingerprint of the certificate with which the bank signed them. */
  readonly bank: Digest
  /** Value of each, in minor units. */
  readonly value: bigint
  readonly expiry: number
}

export interface TokenUse extends IssuedTokens {
  readonly counts: TokenCounts
  /** One bit for each token, set once it was redeemed or returned. */
  readonly used: Uint8Array
}

export const createTokenUse = (issued: number, { bank, value, expiry }: IssuedTokens): TokenUse => ({
  bank,
  value,
  expiry,
  counts: { issued, redeemed: 0, returned: 0, expired: 0 },
  used: new Uint8Array(Math.ceil(issued / 8)),
})

export const outstandingOf = ({ issued, redeemed, returned, expired }: TokenCounts): number =>
  issued - redeemed - returned - expired

const isUsed = ({ used }: TokenUse, index: number): boolean => ((used[index >> 3] ?? 0) & (1 << (index & 7))) !== 0

/** Counts the tokens from `start` on that are neither redeemed nor returned. */
export const unusedIn = (use: TokenUse, start: number, count: number): number =>
  Array.from({ length: count }, (_, at) => start + at).filter(index => !isUsed(use, index)).length

/**
 * Returns the first of these tokens that cannot be used, because it already was, is listed twice, or does not exist.
 */
export function unusableOf(use: TokenUse, indices: readonly number[]): number | undefined {
  const seen = new Set<number>()
  return indices.find(index => {
    if (index >= use.counts.issued || isUsed(use, index) || seen.has(index)) return true
    seen.add(index)
    return false
  })
}

/** Uses tokens that can be used; `revived` is the number of those booked as expired. */
export function useTokens(
  use: TokenUse,
  indices: readonly number[],
  how: 'redeemed' | 'returned',
): { readonly use: TokenUse; readonly revived: number } {
  assert(unusableOf(use, indices) === undefined, 'a token is redeemed or returned once')
  const used = Uint8Array.from(use.used)
  for (const index of indices) used[index >> 3]! |= 1 << (index & 7)
  const { counts } = use
  const revived = Math.max(0, indices.length - outstandingOf(counts))
  const after = { ...counts, [how]: counts[how] + indices.length, expired: counts.expired - revived }
  assert(after.expired >= 0, 'no more tokens are used than were issued')
  return { use: { ...use, counts: after, used }, revived }
}

/** Books all outstanding tokens as expired. */
export const expireTokens = (use: TokenUse): TokenUse => ({
  ...use,
  counts: { ...use.counts, expired: use.counts.expired + outstandingOf(use.counts) },
})
