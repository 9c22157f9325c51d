import { describe, expect, it } from 'vitest'
import { retryUntil } from './retry.ts'

describe('retryUntil', () => {
  it('stops at the first success', async () => {
    let attempts = 0
    await retryUntil(async () => ++attempts === 3, { firstMs: 1, capMs: 1, signal: new AbortController().signal })
    expect(attempts).toBe(3)
  })

  it.for([
    [false, 1],
    [true, 0],
  ] as const)('ends a pause when the signal aborts (pausesFirst: %s)', async ([pausesFirst, expected]) => {
    const ending = new AbortController()
    let attempts = 0
    const options = { firstMs: 3_600_000, capMs: 3_600_000, signal: ending.signal, pausesFirst }
    const retrying = retryUntil(async () => ++attempts < 0, options)
    ending.abort()
    await retrying
    expect(attempts).toBe(expected)
  })
})
