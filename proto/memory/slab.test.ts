import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { Slab, slabBytes } from './slab.ts'

it('gives zeros that overlap with nothing else', async () => {
  await fc.assert(
    fc.property(fc.array(fc.oneof(fc.nat(200), fc.nat(20_000)), { maxLength: 60, size: 'max' }), lengths => {
      const slab = new Slab()
      const taken = lengths.map((length, n) => {
        const bytes = slab.take(length)
        expect(Buffer.alloc(length).equals(bytes)).toBe(true)
        return bytes.fill(n + 1)
      })
      expect(taken.every((bytes, n) => Buffer.alloc(lengths[n]!, n + 1).equals(bytes))).toBe(true)
    }),
    { numRuns: 30 },
  )
})

it.each([65, 1_000, slabBytes / 8, slabBytes])('wastes little with arrays of %i bytes', length => {
  const slab = new Slab()
  const buffers = new Set(Array.from({ length: 200 }, () => slab.take(length).buffer))
  const bytes = [...buffers].reduce((sum, { byteLength }) => sum + byteLength, 0)
  expect(bytes).toBeLessThan(1.15 * 200 * length + slabBytes)
})
