// Every batch writes its number into a ring of markers, so that a batch missing in the middle is noticed at the next
// start. (A batch missing at the end looks as if it was never written; the checks of log files deal with that.)
import { Writer } from '../../../proto/bytes.ts'
import type { Database, WriteOp } from './database.ts'
import { CorruptionError } from './errors.ts'
import { batchMarkerKey, prefixes, rangeOf } from './keys.ts'
import { storeLimits } from './limits.ts'

/** Returns the marker of batch `number`, counted from 1. */
export function batchMarker(number: number): WriteOp {
  const value = new Writer(8).u64(number).finish()
  return { type: 'put', key: batchMarkerKey(number % storeLimits.batchRing), value }
}

const numberIn = (marker: Uint8Array): number =>
  Number(new DataView(marker.buffer, marker.byteOffset, 8).getBigUint64(0))

/**
 * Like `verifyBatchRing`, but finds the newest batch by bisection, and checks only the markers around it. If one of
 * those is wrong, it checks the whole ring, which names the damage.
 */
export async function verifyRecentBatches(database: Pick<Database, 'get' | 'iterate'>): Promise<number> {
  const { batchRing, recentBatches } = storeLimits
  const markerAt = (number: number): number => {
    const marker = database.get(batchMarkerKey(number % batchRing))
    return marker ? numberIn(marker) : 0
  }
  let newest = markerAt(1)
  if (newest % batchRing !== 1) return verifyBatchRing(database)
  for (let step = batchRing / 2; step >= 1; step /= 2) if (markerAt(newest + step) === newest + step) newest += step
  for (let number = Math.max(1, newest - recentBatches); number <= newest + recentBatches; number++) {
    const expected = number <= newest ? number : Math.max(0, number - batchRing)
    if (markerAt(number) !== expected) return verifyBatchRing(database)
  }
  return newest
}

/**
 * Returns the number of the newest batch (0 in a new store). Throws CorruptionError if one of the ring's batches is
 * missing.
 */
export async function verifyBatchRing(database: Pick<Database, 'iterate'>): Promise<number> {
  const numbers = new Map<number, number>()
  let newest = 0
  for await (const [key, value] of database.iterate(rangeOf(prefixes.batchMarker))) {
    const slot = (key[1]! << 8) | key[2]!
    const number = numberIn(value)
    if (number % storeLimits.batchRing !== slot)
      throw new CorruptionError(`store is damaged: batch marker ${slot} holds ${number}`)
    numbers.set(slot, number)
    if (number > newest) newest = number
  }
  for (let number = Math.max(1, newest - storeLimits.batchRing + 1); number <= newest; number++) {
    if (numbers.get(number % storeLimits.batchRing) !== number) {
      throw new CorruptionError(`store is damaged: batch ${number} of ${newest} is missing`, { batch: number })
    }
  }
  return newest
}
