import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { chunkBytes, PageCache } from './page-cache.ts'

const largest = chunkBytes - 2

it('returns the newest page under a number or none, and changes no page that it has returned under another', async () => {
  // some of these share a slot
  const numbers = [1, 2, 3, 513, 1_025, 16 ** 12 + 1, 16 ** 12 + 4]
  const lengths = fc.constantFrom(65, 513, chunkBytes / 2 - 2, 40_000, largest, largest + 1)
  const sets = fc.array(fc.tuple(fc.constantFrom(...numbers), lengths), { minLength: 20, maxLength: 40 })
  await fc.assert(
    fc.property(sets, pages => {
      const cache = new PageCache(2 * chunkBytes)
      const newest = new Map<number, { page: Buffer; returned: Buffer | undefined }>()
      for (const [at, [number, length]] of pages.entries()) {
        const page = Buffer.alloc(length, at)
        cache.set(number, page)
        newest.set(number, { page, returned: cache.get(number) })
        expect(cache.get(number) !== undefined).toBe(length <= largest)
        const wrong = [...newest].filter(([number, { page, returned }]) =>
          [returned, cache.get(number)].some(found => found && !found.equals(page)),
        )
        expect(wrong.map(([number]) => number)).toEqual([])
      }
    }),
  )
})

it('forgets the oldest pages when it is full, but not because one changes often', () => {
  const cache = new PageCache(2 * chunkBytes)
  const kept = (): number[] => [1, 2, 3].filter(number => cache.get(number))
  for (const number of [1, 2, 2, 2]) cache.set(number, Buffer.alloc(largest))
  expect(kept()).toEqual([1, 2])
  cache.set(3, Buffer.alloc(1))
  expect(kept()).toEqual([2, 3])
})

it('takes little memory while it has few pages, however many it may keep', () => {
  const before = process.memoryUsage().arrayBuffers
  // far more than a collection can free meanwhile, and untouched, so a failure costs no real memory either
  const cache = new PageCache(2 ** 34)
  cache.set(1, Buffer.alloc(1))
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(2 * chunkBytes)
  expect(cache.get(1)).toHaveLength(1)
})
