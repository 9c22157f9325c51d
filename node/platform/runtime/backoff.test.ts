import { expect, it } from 'vitest'
import { createBackoff } from './backoff.ts'

it('pauses double up to their cap, and are at least half as long', () => {
  const backoff = createBackoff({ firstMs: 100, capMs: 600, random: () => 0 })
  expect(Array.from({ length: 5 }, backoff.next)).toEqual([50, 100, 200, 300, 300])
  backoff.reset()
  expect(backoff.next()).toBe(50)
})
