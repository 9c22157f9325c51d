// Stores for tests that stop a party and open it again on what it has written.
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises'
import { MupibError } from '../../../proto/errors.ts'
import type { Database } from '../../platform/storage/database.ts'

/** Returns a store that remains open when its users close it. As on disk, a write cannot be read back at once. */
export const kept = (database: Database): Database => ({
  get: key => database.get(key),
  has: key => database.has(key),
  iterate: options => database.iterate(options),
  write: ops => nextTurn().then(() => database.write(ops)),
  compact: range => database.compact(range),
  approximateSize: () => database.approximateSize(),
  close: () => nextTurn(),
})

const deathMs = 40

/**
 * Returns a store whose process dies at a write, counted from 1. This write still reaches the disk if `reaches` says so,
 * but no later one does. All of them reject with `stopped`.
 */
export function dyingAt(database: Database, write: number, reaches: boolean): Database {
  let writes = 0
  return {
    ...kept(database),
    async write(ops) {
      const nth = ++writes
      if (nth < write || (nth === write && reaches)) await database.write(ops)
      if (nth < write) return
      // leave time to notice what happens before its write is on disk
      await pause(deathMs)
      throw new MupibError('stopped', 'killed')
    },
  }
}
