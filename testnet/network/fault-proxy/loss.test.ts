// Lost packets cost what they cost on Linux.
import { expect, test } from 'vitest'
import { lossDelayMs } from './loss.ts'

/** Loses the packets of these draws. */
const losing = (...lost: readonly number[]) => {
  let draw = 0
  return () => (lost.includes(draw++) ? 0 : 0.99)
}

test('a lost packet is sent again after a timeout that doubles, or after a round trip if more follow it', () => {
  expect(lossDelayMs(100, 0.1, 20, losing())).toBe(0)
  expect(lossDelayMs(100, 0.1, 20, losing(0))).toBe(200)
  expect(lossDelayMs(100, 0.1, 20, losing(0, 1, 2))).toBe(200 + 400 + 800)
  expect(lossDelayMs(10_000, 0.1, 20, losing(0))).toBe(20)
  expect(lossDelayMs(10_000, 0.1, 20, losing(0, 1))).toBe(20 + 200)
  expect(lossDelayMs(10_000, 0.1, 20, losing(6))).toBe(200)
})
