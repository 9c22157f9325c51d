// The values that a bank's tokens may have. Genesis or the bank's admission names its base value. From version 3 of the
// ledger's rules on, a token may also be worth the base value times a power of two, so any price takes few tokens.
import { limits } from '../limits.ts'

/** The largest token is worth 2^20 base values, so twenty tokens pay any price up to a million of them. */
const factorMax = 2n ** 20n

/**
 * No token above the base value is worth more minor units than this. A thief of a bank's key could otherwise publish
 * more money than the bank's books can hold, and keep it from recovering.
 */
const largeValueMax = 2n ** 32n

/** Returns whether a token of a bank with this base value may be worth `value`. Both are in minor units. */
export function isDenomination(value: bigint, base: bigint): boolean {
  if (base <= 0n || value <= base) return value === base && base > 0n
  if (value > largeValueMax || value % base !== 0n) return false
  const factor = value / base
  return factor <= factorMax && (factor & (factor - 1n)) === 0n
}

/** Returns the values that tokens with this base value may have, up to `max`, smallest first. */
export function denominationsOf(base: bigint, max: bigint = limits.amount): bigint[] {
  const values: bigint[] = []
  for (let value = base; value <= max && isDenomination(value, base); value *= 2n) values.push(value)
  return values
}
