import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { passing, slabBytes } from '../../../proto/memory/slab.ts'
import { RowCache } from './state-base.ts'

const rowOf = (value: number) => ({ row: passing.take(1_000).fill(value), keyHash: '' })

it('returns the last row of a key or nothing, never an earlier one', async () => {
  const step = fc.tuple(fc.constantFrom('set', 'get', 'delete'), fc.constantFrom(...'abcdef'), fc.nat(255))
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 200, size: 'max' }), steps => {
      const cache = new RowCache(5_000)
      const last = new Map<string, number>()
      for (const [action, key, value] of steps) {
        if (action === 'set') last.set(key, cache.set(key, rowOf(value)).row[0]!)
        else if (action === 'get') expect([last.get(key), undefined]).toContain(cache.get(key)?.row[0])
        else if (last.delete(key)) cache.delete(key)
      }
    }),
  )
})

it('keeps rows that are in use without the memory of those that lay beside them', () => {
  const bytesMax = 1024 * 1024
  const cache = new RowCache(bytesMax)
  const inUse: string[] = []
  for (let round = 0; round < 100; round++) {
    for (let other = 0; other < 200; other++) cache.set(`${round}/${other}`, rowOf(other))
    inUse.push(`${round}/0`)
    for (const key of inUse) cache.get(key)
  }
  const buffers = new Set(inUse.map(key => cache.get(key)!.row.buffer))
  expect(buffers.size * slabBytes).toBeLessThanOrEqual(bytesMax)
  expect(cache.get('0/1')).toBeUndefined()
})
