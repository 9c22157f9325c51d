import { expect, test } from 'vitest'
import { limits } from '../limits.ts'
import { denominationsOf, isDenomination } from './denominations.ts'

test('a token is worth the base value times a power of two, up to 2^20', () => {
  const values = Array.from({ length: 90 }, (_, value) => BigInt(value))
  expect(values.filter(value => isDenomination(value, 5n))).toEqual([5n, 10n, 20n, 40n, 80n])
  expect([19n, 20n, 21n].map(power => isDenomination(5n * 2n ** power, 5n))).toEqual([true, true, false])
})

test('an auditor has no base value, and only a base value exceeds 2^32', () => {
  expect(isDenomination(0n, 0n)).toBe(false)
  expect(denominationsOf(0n)).toEqual([])
  expect(denominationsOf(2n ** 31n)).toEqual([2n ** 31n, 2n ** 32n])
  expect(denominationsOf(limits.amount)).toEqual([limits.amount])
})

test('the list of values ends at the largest that a bank offers', () => {
  expect(denominationsOf(5n, 5n)).toEqual([5n])
  expect(denominationsOf(5n, 39n)).toEqual([5n, 10n, 20n])
  expect(denominationsOf(1n)).toHaveLength(21)
})
