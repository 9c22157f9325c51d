// Tests scheduled purchases: each one that was due is reported exactly once, even if it could not be made.
import { expect, test } from 'vitest'
import { pause } from '../shared/waiting.ts'
import { type Customer, shop } from './shop.ts'
import type { Outcome } from './shopper.ts'
import type { Purchase } from './trace/trace.ts'

function* purchases(everyMs: number, count: number): Generator<Purchase> {
  for (let at = 0; at < count; at++)
    yield { time: at * everyMs, user: 'anna', vendor: 'news', item: `${at}`, price: 1n, behaviour: 'honest' }
}

/** A shopper whose payments take so long. */
function slowShopper(lastsMs: number) {
  const outcome = (purchase: Purchase, result: Outcome['result']) => ({ purchase, result }) as Outcome
  let underWay = 0
  const shopper = {
    most: 0,
    async buy(purchase: Purchase): Promise<Outcome> {
      shopper.most = Math.max(shopper.most, ++underWay)
      await pause(lastsMs)
      underWay -= 1
      return outcome(purchase, 'delivered')
    },
    leaveOut: (purchase: Purchase) => outcome(purchase, 'unsent'),
  }
  return shopper
}

test('without times each purchase follows the answer to the one before', async () => {
  const shopper = slowShopper(1)
  const seen: string[] = []
  const customers = [{ shopper, purchases: purchases(1_000_000, 5) }] as unknown as Customer[]
  const see = ({ purchase }: Outcome): void => void seen.push(purchase.item)
  await shop(customers, { atOnce: 1, ending: new AbortController().signal, see })
  expect(seen).toEqual(['0', '1', '2', '3', '4'])
  expect(shopper.most).toBe(1)
})

test('a load that its users cannot carry is told as unsent, up to its end', async () => {
  const shopper = slowShopper(200)
  const seen: Outcome[] = []
  const ending = new AbortController()
  const start = performance.now()
  const customers = [{ shopper, purchases: purchases(1, 1_000_000) }] as unknown as Customer[]
  const dueAt = ({ time }: Purchase): number => start + time
  const shopping = shop(customers, { atOnce: 2, dueAt, ending: ending.signal, see: outcome => void seen.push(outcome) })
  await pause(100)
  const before = performance.now() - start
  ending.abort()
  const after = performance.now() - start
  await shopping
  expect(shopper.most).toBe(2)
  expect(seen.filter(({ result }) => result === 'delivered')).toHaveLength(2)
  expect(seen.map(({ purchase }) => purchase.time).sort((a, b) => a - b)).toEqual(seen.map((_, at) => at))
  expect(seen.length).toBeGreaterThanOrEqual(Math.floor(before) + 1)
  expect(seen.length).toBeLessThanOrEqual(Math.floor(after) + 1)
})

test('a user who joins after the end has no purchase that was due', async () => {
  const customers = [{ shopper: slowShopper(1), purchases: purchases(1_000, 5) }] as unknown as Customer[]
  const seen: Outcome[] = []
  const see = (outcome: Outcome): void => void seen.push(outcome)
  await shop(customers, { dueAt: ({ time }) => performance.now() + time, atOnce: 1, ending: AbortSignal.abort(), see })
  expect(seen).toEqual([])
})
