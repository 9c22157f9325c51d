// Building blocks of arbitrary values, for tests.
import * as fc from 'fast-check'
import { toHex } from '../bytes.ts'
import type { Digest } from '../crypto/hash.ts'
import { limits } from '../limits.ts'

export const arbitraryBytes = (length: number): fc.Arbitrary<Uint8Array> =>
  fc.uint8Array({ minLength: length, maxLength: length })
export const arbitraryDigest: fc.Arbitrary<Digest> = arbitraryBytes(32).map(toHex)
/** Times and numbers that are exact. */
export const safe = fc.maxSafeNat()
export const amount = fc.bigInt(0n, limits.amount)
