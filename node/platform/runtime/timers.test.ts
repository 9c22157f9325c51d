// Alarms, and waits with a limit.
import { expect, onTestFinished, test, vi } from 'vitest'
import { Alarm, atMost, inTurns } from './timers.ts'

test('a limit gives way to what is in time and to failures', async () => {
  expect(await atMost(5_000, Promise.resolve(1))).toBe(1)
  expect(await atMost(5, new Promise(() => {}))).toBeUndefined()
  await expect(atMost(5_000, Promise.reject(new Error('failed')))).rejects.toThrow('failed')
})

test('an alarm rings once at its time, although an earlier look that found nothing ends last', async () => {
  vi.useFakeTimers({ now: 0 })
  onTestFinished(() => void vi.useRealTimers())
  const slow = Promise.withResolvers<undefined>()
  const rung: number[] = []
  const next = vi.fn(async () => (rung.length === 0 ? 5_000 : undefined)).mockReturnValueOnce(slow.promise)
  const alarm = new Alarm({
    next,
    ring: async () => rung.push(Date.now()),
    onFailure: error => expect.fail(String(error)),
  })
  const earlier = alarm.set()
  await alarm.set()
  slow.resolve(undefined)
  await earlier
  await vi.advanceTimersByTimeAsync(60_000)
  expect(rung).toEqual([5_000])
})

test('an alarm reports what fails when it rings', async () => {
  const failed = Promise.withResolvers<unknown>()
  await new Alarm({ next: async () => 0, ring: () => Promise.reject('no disk'), onFailure: failed.resolve }).set()
  expect(await failed.promise).toBe('no disk')
})

test('lets other work run while the reader of a long list is busy', async () => {
  vi.useRealTimers()
  let [now, turns] = [0, 0]
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now)
  for await (const _ of inTurns(Array(20))) {
    if (now % 10 === 0) setImmediate(() => turns++)
    now += 1
  }
  clock.mockRestore()
  expect(turns).toBe(2)
})
