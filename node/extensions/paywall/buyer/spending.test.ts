import * as fc from 'fast-check'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { createMemoryDatabase } from '../../../platform/storage/memory-database.ts'
import { firstMinuteOf, Spending, spendingTable } from './spending.ts'

const minute = 60_000
const start = 1_000_000 * minute

beforeEach(() => void vi.useFakeTimers({ now: start, toFake: ['Date'] }))
afterEach(() => void vi.useRealTimers())

const openOn = database => new Spending({ store: { database } })

it('totals equal the sum of their minutes, across restarts and however the clock moves (U12)', async () => {
  const step = fc.record({
    minutes: fc.constantFrom(0, 1, -1, 59, 61, -61, 700, 1_440, -1_500),
    agoMinutes: fc.constantFrom(0, 0, 60, 61, 1_440),
    amount: fc.bigInt(-3n, 9n),
    period: fc.constantFrom(undefined, 'minute', 'hour', 'day'),
    restarts: fc.boolean(),
  })
  await fc.assert(
    fc.asyncProperty(fc.array(step, { maxLength: 30, size: 'max' }), async steps => {
      const database = createMemoryDatabase()
      let spending = openOn(database)
      for (const { minutes, agoMinutes, amount, period, restarts } of steps) {
        vi.setSystemTime(Date.now() + minutes * minute)
        if (restarts) spending = openOn(database)
        // The payment comes while the wallet reads its minutes.
        const loading = period && spending.load(period)
        await database.write(spending.add(Date.now() - agoMinutes * minute, amount))
        await loading
        if (!period) continue
        const rows = await spendingTable.list(database, { from: [firstMinuteOf(period)] })
        expect(spending.spentIn(period)).toBe(rows.reduce((sum, { value }) => sum + value, 0n))
      }
    }),
  )
})

it("a wallet adds up a month's minutes once, and later reads only those that have left the month", async () => {
  const database = createMemoryDatabase()
  const minutes = Array.from({ length: 1_000 }, (_, at) => spendingTable.put([firstMinuteOf('month') + at], 1n))
  await database.write(minutes)
  const first = openOn(database)
  await first.load('month')
  await database.write(first.add(start, 5n))

  vi.setSystemTime(start + 3 * minute)
  const next = openOn(database)
  const [get, iterate] = [vi.spyOn(database, 'get'), vi.spyOn(database, 'iterate')]
  await next.load('month')
  expect([next.spentIn('month'), next.spentIn('month')]).toEqual([1_002n, 1_002n])
  expect([get.mock.calls.length, iterate.mock.calls.length]).toEqual([3, 0])
})
