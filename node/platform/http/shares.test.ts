import { describe, expect, it } from 'vitest'
import { Quota, RateLimiter, SharedClock } from './shares.ts'

describe('shares', () => {
  it('leave room for the next caller, however many are greedy', () => {
    const shares = new Quota(100)
    const takeAll = (caller: string): number => {
      let taken = 0
      while (shares.take(caller, 1)) taken += 1
      return taken
    }
    expect(['a', 'b', 'c'].map(takeAll)).toEqual([50, 25, 12])
    expect(takeAll('a')).toBe(0)
  })

  it('keep a reserve for modest callers, which it takes many to use up', () => {
    const shares = new Quota(1_024, 4)
    let callers = 0
    while (shares.take(`caller ${callers}`, 1)) {
      while (shares.take(`caller ${callers}`, 1));
      callers += 1
    }
    expect(callers).toBeGreaterThan(128)
    expect(callers).toBeLessThan(150)
  })

  it('are free again once they are given back', () => {
    const shares = new Quota(100)
    const giveBack = shares.take('a', 50)!
    expect(shares.take('a', 1)).toBeUndefined()
    giveBack()
    expect(shares.take('a', 50)).toBeDefined()
  })

  it('still hold for a caller that took nothing twice', () => {
    const shares = new Quota(100)
    for (const giveBack of [shares.take('a', 0), shares.take('a', 0)]) giveBack!()
    expect(shares.take('a', 51)).toBeUndefined()
  })
})

describe('a budget', () => {
  const spendAll = (budget: RateLimiter, caller: string, now: number): number => {
    let spent = 0
    while (budget.spend(caller, 10, now) === 0) spent += 10
    return spent
  }

  it('lets one caller use half of what flows, and leaves the rest to others', () => {
    const budget = new RateLimiter(1_000, 10_000)
    let spent = 0
    for (let now = 0; now < 100_000; now += 100) spent += spendAll(budget, 'greedy', now)
    // in addition, half of what 10 s allow, at the beginning
    expect(spent / 100).toBeGreaterThan(500)
    expect(spent / 100).toBeLessThan(560)
    expect(spendAll(budget, 'modest', 100_000)).toBeGreaterThan(2_000)
  })

  it('says when to try again', () => {
    const budget = new RateLimiter(1_000, 10_000)
    budget.spend('greedy', 8_000, 0)
    const retryAfterMs = budget.spend('greedy', 1, 0)
    expect(budget.spend('greedy', 1, retryAfterMs / 2)).toBeGreaterThan(0)
    expect(budget.spend('greedy', 1, retryAfterMs)).toBe(0)
  })

  it('keeps nobody from something large because others are greedy', () => {
    const budget = new RateLimiter(1_000, 10_000)
    for (const greedy of ['a', 'b', 'c']) spendAll(budget, greedy, 0)
    expect(budget.spend('modest', 9_000, 0)).toBe(0)
  })
})

it('a caller that exceeds its share by far waits for it alone', () => {
  const budget = new RateLimiter(10_000, 1_000)
  expect(budget.spend('mallory', 500_000, 0)).toBe(0)
  for (const now of [0, 1_000, 3_000]) {
    expect(budget.spend('bob', 10, now)).toBe(0)
    expect(budget.spend('mallory', 10, now)).toBeGreaterThan(1_000)
  }
})

it('tasks that overlap share the time', () => {
  const clock = new SharedClock()
  const [first, second] = [clock.change(1, 100), clock.change(1, 110)]
  expect([clock.change(-1, 130) - first, clock.change(-1, 135) - second]).toEqual([20, 15])
})
