// What an experiment's users buy is what its file says.
import { expect, test } from 'vitest'
import type { Purchase } from '../../load/trace/trace.ts'
import { plansOf } from './purchase-plans.ts'

const options = {
  vendors: ['news', 'music'],
  banks: ['bank'],
  auditors: ['auditor', 'auditor-2'],
  newcomers: [],
  tokenValue: 5n,
  seconds: 60,
  seed: 7,
}
const noCheats = { doubleSpend: 0, altered: 0, forged: 0, doubleSelling: 0, twoVendors: 0 }
const load = { users: 10, rate: 20, tokens: 3, returns: 0, cheats: noCheats }

/** Everything that is due within so many seconds. */
function dueWithin(seconds: number, plans: ReturnType<typeof plansOf>): Purchase[] {
  const due: Purchase[] = []
  for (const { purchases } of plans)
    for (const purchase of purchases) {
      if (purchase.time >= 1_000 * seconds) break
      due.push(purchase)
    }
  return due
}

test('payments are due at the rate, and nobody cheats who is not asked to', () => {
  const plans = plansOf(load, options)
  expect(plans).toHaveLength(10)
  expect(plans.every(({ isHonest }) => isHonest)).toBe(true)
  const due = dueWithin(50, plans)
  expect(due).toHaveLength(1_000)
  expect(Math.min(...due.map(({ time }) => time))).toBe(0)
  expect(new Set(due.map(({ behaviour }) => behaviour))).toEqual(new Set(['honest']))
  expect(dueWithin(50, plansOf(load, options))).toEqual(due)
})

test('cheats are the shares of all payments that the file says, by users of their own', () => {
  const cheats = { ...noCheats, doubleSpend: 0.1, altered: 0.1, doubleSelling: 0.1 }
  const plans = plansOf({ ...load, cheats }, options)
  expect(plans.filter(({ isHonest }) => !isHonest).map(({ name }) => name)).toEqual(['cheat-1', 'cheat-2'])
  const due = dueWithin(100, plans)
  expect(due.length / 2_000).toBeCloseTo(1, 2)
  for (const behaviour of ['double-spend', 'altered', 'replay'])
    expect(due.filter(purchase => purchase.behaviour === behaviour).length / due.length).toBeCloseTo(0.1, 1)
})

test('cheaters buy as often as the others, and spend each token again with probability q', () => {
  const plans = plansOf({ ...load, cheaters: 0.3, q: 0.25 }, options)
  const cheaters = plans.filter(({ isHonest }) => !isHonest)
  expect([plans.length, cheaters.length]).toEqual([10, 3])
  const due = dueWithin(500, cheaters)
  expect(due).toHaveLength(3_000)
  const tokens = due.reduce((sum, { price }) => sum + Number(price / 5n), 0)
  expect(due.reduce((sum, { doubleSpends = 0 }) => sum + doubleSpends, 0) / tokens).toBeCloseTo(0.25, 1)
  expect(plansOf({ ...load, cheaters: 1 }, options).map(({ isHonest }) => isHonest)).toEqual(Array(10).fill(false))
})

test('the same tokens go to two vendors at once', () => {
  const [cheat] = plansOf({ ...load, cheats: { ...noCheats, twoVendors: 1 } }, options).slice(-1)
  const [first, second] = dueWithin(10, [cheat!])
  expect(first!.behaviour).toBe('honest')
  expect(second).toEqual({ ...first, vendor: expect.not.stringContaining(first!.vendor), behaviour: 'double-spend' })
})
