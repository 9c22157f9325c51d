import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { segmentTokens } from './rows.ts'
import { noPlace, noRuns, Segment } from './segment.ts'

const noHashes = new Uint8Array(0)
const place = fc.oneof(
  fc.constant(noPlace),
  fc.record({ decision: fc.constantFrom(1, 2, 2 ** 31, 2 ** 48 - 1), transaction: fc.constantFrom(0, 1, 2_047) }),
)
const runs = fc.array(fc.tuple(fc.nat(segmentTokens - 1), fc.integer({ min: 1, max: segmentTokens }), place))

it('keeps every use in a row of runs, whose bytes do not depend on the order of the changes', async () => {
  await fc.assert(
    fc.property(runs, changes => {
      const expected = Array(segmentTokens).fill(undefined)
      let row = noRuns
      for (const [from, count, use] of changes) {
        const segment = new Segment(noHashes, row)
        for (let slot = from; slot < Math.min(segmentTokens, from + count); slot++) {
          segment.setUse(slot, use)
          expected[slot] = use === noPlace ? undefined : use
        }
        row = segment.changed ?? row
      }
      const [read, atOnce] = [new Segment(noHashes, row), new Segment(noHashes, noRuns)]
      expect(expected.map((_, slot) => read.useOf(slot))).toEqual(expected)
      for (const [slot, use] of expected.entries()) atOnce.setUse(slot, use ?? noPlace)
      expect(atOnce.changed ?? noRuns).toEqual(row)
    }),
  )
})

it('takes ten bytes for a payment of neighbouring tokens, and no row for tokens that were released', () => {
  const segment = new Segment(noHashes, noRuns)
  for (let slot = 3; slot < 8; slot++) segment.setUse(slot, { decision: 0x0102, transaction: 7 })
  expect([...segment.changed]).toEqual([1, 3, 5, 0, 0, 0, 0, 1, 2, 0, 7])
  for (let slot = 3; slot < 8; slot++) segment.setUse(slot, noPlace)
  expect(segment.changed).toBeUndefined()
})
