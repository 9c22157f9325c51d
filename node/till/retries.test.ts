import { expect, it } from 'vitest'
import { SaleRetries } from './retries.ts'

const failed = { state: 'presented', reason: 'unreachable' } as const
const told = { state: 'waiting', reason: '' } as const

it('one user is asked about one payment at a time, and holds up nobody else', async () => {
  const retries = new SaleRetries(new AbortController().signal)
  const running = new Map<string, number>()
  const ask = (user: string) => async () => {
    const now = (running.get(user) ?? 0) + 1
    running.set(user, now)
    expect(now, `questions about payments of ${user} at once`).toBe(1)
    await new Promise(resolve => setTimeout(resolve, 1))
    running.set(user, now - 1)
    return told
  }
  await retries.first('eve', async () => failed)
  const startedAt = performance.now()
  const eve = Array.from({ length: 50 }, () => retries.again('eve', ask('eve')))
  await retries.again('alice', ask('alice'))
  expect([...running.keys()][0], 'alice waits for no pause of eve').toBe('alice')
  // the first question succeeds after a pause, and the others follow at once
  expect(await Promise.all(eve)).toHaveLength(50)
  expect(performance.now() - startedAt).toBeGreaterThanOrEqual(100)
})
