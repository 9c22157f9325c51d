// Callers that collude get a share each, and cannot keep anybody from its own.
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { FairQueue } from './fair-queue.ts'

let queue: FairQueue
beforeEach(() => {
  vi.useFakeTimers({ toFake: ['performance', 'setTimeout', 'clearTimeout'] })
  queue = new FairQueue(10_000, 1_000)
})
afterEach(() => vi.useRealTimers())

/** Resolves with the milliseconds that the caller has waited. */
async function spend(caller: string, units: number): Promise<number> {
  const begun = performance.now()
  if (!queue.trySpend(caller, units)) await new Promise<void>(go => queue.join(caller, units, go))
  return performance.now() - begun
}

async function pass(ms: number): Promise<void> {
  for (let left = ms; left >= 0; left -= 100) {
    await new Promise(resolve => setImmediate(resolve))
    if (left > 0) vi.advanceTimersByTime(100)
  }
}

/** Has each of so many keys ask for these units again and again, four requests at a time. Returns a count of those served. */
function flood(keys: number, units: number, name = 'eve'): { served: number } {
  const count = { served: 0 }
  const ask = (caller: string): void =>
    void queue.join(caller, units, () => {
      count.served += 1
      ask(caller)
    })
  for (let at = 0; at < 4 * keys; at++) ask(`${name} ${at % keys}`)
  return count
}

it.for([
  [2, 25_000],
  [64, 25_000],
  [64, 5_000],
  [200, 100],
] as const)('a modest caller waits for no more than one of %i keys that ask for %i units', async ([keys, units]) => {
  flood(keys, units)
  for (let round = 0; round < 20; round++) {
    let waitedMs = Number.POSITIVE_INFINITY
    void spend('bob', 20).then(ms => (waitedMs = ms))
    await pass(2_000)
    // 25,000 units take 1.6 s to fall below a single caller's share
    expect(waitedMs).toBeLessThanOrEqual(units > 5_000 ? 1_700 : 500)
  }
})

it('a large request has its turn among smaller ones', async () => {
  flood(16, 1_000)
  await pass(10_000)
  let isServed = false
  void spend('bob', 16_000).then(() => (isServed = true))
  // when each of the others has had as much
  await pass(1_600 * 17)
  expect(isServed).toBe(true)
})

it('all together get no more than the budget has', async () => {
  const count = flood(64, 100)
  await pass(10_000)
  expect(count.served * 100).toBeLessThan(11 * 10_000)
  expect(count.served * 100).toBeGreaterThan(9 * 10_000)
})

it('one greedy caller delays nobody', async () => {
  flood(1, 25_000)
  await pass(1_000)
  expect(await spend('bob', 20)).toBe(0)
})

it('work that nobody declared counts in the order', async () => {
  const served: string[] = []
  queue.charge('eve', 100_000)
  for (const caller of ['eve', 'mallory']) queue.join(caller, 1, () => served.push(caller))
  queue.charge('mallory', 5_000)
  queue.join('bob', 100, () => served.push('bob'))
  await pass(5_000)
  expect(served).toEqual(['bob', 'mallory', 'eve'])
})

it('whoever gives up spends nothing, and leaves nothing behind', async () => {
  const go = vi.fn()
  queue.charge('eve', 10_000)
  queue.join('eve', 1, go)()
  await pass(5_000)
  expect([go.mock.calls, vi.getTimerCount(), queue.trySpend('bob', 1)]).toEqual([[], 0, true])
})

it('what a caller had in an earlier overload does not count against it', async () => {
  await Promise.all([spend('till', 25_000), spend('till', 25_000), pass(10_000)])
  flood(32, 4_000)
  let waitedMs = Number.POSITIVE_INFINITY
  void spend('till', 20).then(ms => (waitedMs = ms))
  await pass(1_000)
  expect(waitedMs).toBeLessThanOrEqual(500)
})

it('a busy caller goes on when many new keys come', async () => {
  const ofTill = flood(1, 100, 'till')
  await pass(4_000)
  flood(32, 4_000)
  const before = ofTill.served
  await pass(10_000)
  // a 33rd would be 30, but what it had before has to decay first
  expect(ofTill.served - before).toBeGreaterThan(15)
})

it('serves every one of more callers than it compares', async () => {
  flood(1_000, 10)
  let isServed = false
  void spend('bob', 10).then(() => (isServed = true))
  await pass(1_000)
  expect(isServed).toBe(true)
})

it('lets the rest of the process run while it serves slow requests', async () => {
  const count = { served: 0 }
  for (let at = 0; at < 20; at++)
    queue.join(`eve ${at}`, 1, () => {
      count.served += 1
      vi.advanceTimersByTime(30)
    })
  await pass(0)
  expect(count.served).toBeLessThan(20)
  while (count.served < 20) await pass(0)
})
