import { getEventListeners, once } from 'node:events'
import { expect, it, onTestFinished, vi } from 'vitest'
import { collectGarbage } from '../../testing/garbage.ts'
import { deadline, following } from './deadline.ts'

it('fires although nothing else refers to it', async () => {
  const ending = new AbortController()
  const signal = deadline(200, ending.signal)
  const collecting = setInterval(collectGarbage, 10)
  try {
    await once(signal, 'abort')
  } finally {
    clearInterval(collecting)
  }
  expect(signal.reason).toMatchObject({ name: 'TimeoutError' })
  expect(ending.signal.aborted).toBe(false)
})

it('ends early with any of the other signals', () => {
  const ending = new AbortController()
  const signal = deadline(100_000, ending.signal)
  ending.abort(new Error('enough'))
  expect(signal.reason).toEqual(new Error('enough'))
})

it('may be further away than one timer can wait', () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const signal = deadline(3e9)
  vi.advanceTimersByTime(3e9 - 1)
  expect(signal.aborted).toBe(false)
  vi.advanceTimersByTime(1)
  expect(signal.aborted).toBe(true)
})

it('a controller follows a signal, and leaves nothing there', () => {
  const ending = new AbortController()
  following(ending.signal).abort()
  expect(getEventListeners(ending.signal, 'abort')).toEqual([])
  const early = following(ending.signal)
  ending.abort('enough')
  expect([early.signal.reason, following(ending.signal).signal.reason]).toEqual(['enough', 'enough'])
})
