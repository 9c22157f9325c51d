// Reads a store in pages for a copy, also while its process goes on writing to it.
import { bytesEqual } from '../../../proto/bytes.ts'
import { type Database, type Put, wholeRange } from './database.ts'
import { valueLogKey } from './format.ts'
import { prefixes } from './keys.ts'
import { storeLimits } from './limits.ts'

/**
 * Stores that this process has open or is opening, by their real paths. LevelDB would refuse to open one twice, but lose
 * its lock against other processes by trying.
 */
export const openHere = new Map<string, Database | undefined>()

/** Yields the rows that belong in a copy, as they were at the first step. */
export async function* pagesToCopy(source: Database): AsyncGenerator<Put[], void> {
  let [page, bytes]: [Put[], number] = [[], 0]
  for await (const [key, value] of source.iterate(wholeRange)) {
    // the copy numbers its own batches, and keeps every value in LevelDB
    if (key[0] === prefixes.batchMarker || bytesEqual(key, valueLogKey)) continue
    page.push({ type: 'put', key, value })
    bytes += key.length + value.length
    // small pages, because a service that copies its store has other things to do
    if (bytes < storeLimits.readAheadBytes) continue
    yield page
    ;[page, bytes] = [[], 0]
  }
  yield page
}
