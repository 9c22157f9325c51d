// The values that a bank's tokens may have. Genesis or the bank's admission names its base value. From version 3 of the
// ledger's rules on, a token may also be worth the base value times a power of two, so any price takes few tokens.
import { limits } from '../limits.ts'

/** The version of the ledger's rules from which a publication may have more than the base value. */
export const denominationRules = 3

/** The largest token is worth 2^20 base values, so twenty tokens pay any price up to a million of them. */
export const denominationFactorMax: bigint = 2n ** 20n

/** Returns whether a token of a bank with this base value may be worth `value`. Both are in minor units. */
export function isDenomination(value: bigint, base: bigint): boolean {
  if (base <= 0n || value < base || value > limits.amount || value % base !== 0n) return false
  const factor = value / base
  return factor <= denominationFactorMax && (factor & (factor - 1n)) === 0n
}

/** Returns the values that tokens with this base value may have, up to `max`, smallest first. */
export function denominationsOf(base: bigint, max: bigint = limits.amount): bigint[] {
  const values: bigint[] = []
  for (let value = base; value <= max && isDenomination(value, base); value *= 2n) values.push(value)
  return values
}
