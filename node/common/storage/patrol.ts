// Walks through all files of a store that is in use, to find damage that no start looks for: in files beyond the newest
// 2 GiB, and whatever has come about since the start. background-check.ts sets the pace.
import { closeSync, fstatSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { statOf } from '../runtime/files.ts'
import { tableBytes } from './lazy-tables.ts'
import { watchTables } from './leveldb-files.ts'
import { readIndex, verifyBlock } from './leveldb-table.ts'
import type { ValueLog } from './value-log.ts'

/**
 * Verifies one block or chunk at each step, and yields its size. The order of the tables is random, so that a service
 * which is often restarted reaches all of them too. Throws CorruptionError, after it has named a table to `onDamaged`.
 */
export function* patrol(location: string, values: ValueLog, onDamaged: (file: string) => void): Generator<number> {
  const files = [...watchTables(location)()!]
  while (files.length > 0) {
    const file = files.splice(Math.floor(Math.random() * files.length), 1)[0]!
    // A compaction may have deleted the table since the round began.
    if (!statOf(join(location, file))) continue
    const descriptor = openSync(join(location, file), 'r')
    try {
      const table = tableBytes(file, fstatSync(descriptor).size, descriptor)
      for (const block of readIndex(table)) yield verifyBlock(table, block).length
    } catch (error) {
      onDamaged(file)
      throw error
    } finally {
      closeSync(descriptor)
    }
  }
  for (let end = values.length; end > 0; ) {
    const bytes = values.verifyChunkBefore(end)
    end -= bytes
    yield bytes
  }
}
