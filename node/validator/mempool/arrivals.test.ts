// The bound of the table of arrivals.
import { expect, it } from 'vitest'
import { Arrivals, arrivalsKept } from './arrivals.ts'

it('keeps exactly the newest records, and counts all', () => {
  const arrivals = new Arrivals()
  const digests = Array.from({ length: 3 * arrivalsKept }, (_, at) => String(at))
  for (const [at, digest] of digests.entries()) arrivals.note(digest, { way: 'gossip', peerId: 'v1' }, at)
  expect(digests.filter(digest => arrivals.of(digest))).toEqual(digests.slice(-arrivalsKept))
  expect(arrivals.counts).toEqual({ client: 0, gossip: digests.length, fetch: 0 })
})
