import { once } from 'node:events'
import { expect, it } from 'vitest'
import { deadline } from './deadline.ts'
import { collectGarbage } from './testing/garbage.ts'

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
