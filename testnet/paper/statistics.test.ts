// Confidence intervals: Student's quantiles as tables have them, and how often an interval holds the true mean.
import { describe, expect, test } from 'vitest'
import { SeededRandom } from '../shared/random.ts'
import { estimate } from './statistics.ts'

test("an interval is as wide as the tables of Student's distribution say", () => {
  // The standard error of both means is 1.
  expect(estimate([-1, 1]).high).toBeCloseTo(12.706, 3)
  expect(estimate([-3, -3, -3, -3, -3, 3, 3, 3, 3, 3], 0.99).high).toBeCloseTo(3.25, 3)
})

describe('estimate', () => {
  test('holds the true mean about as often as it says', () => {
    const random = new SeededRandom(5)
    let held = 0
    for (let i = 0; i < 2_000; i++) {
      const { low, high } = estimate(Array.from({ length: 8 }, () => random.fraction() + random.fraction()))
      if (low <= 1 && 1 <= high) held++
    }
    expect(held / 2_000).toBeGreaterThan(0.935)
    expect(held / 2_000).toBeLessThan(0.965)
  })

  test('knows nothing from one value', () => {
    expect(estimate([3]).high).toBe(Number.POSITIVE_INFINITY)
  })
})
