// A lock that lets only one runner at a time work on a folder. If the lock is free, the last runner has exited or
// released it.
//
// The lock is a LevelDB database in `.runner`, because Node has no file locks. Each run removes the temporary folders
// of earlier runs that carry its marker and are not locked.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { Level } from 'level'
import { toMupibError } from '../../node/platform/runtime/errors.ts'

/** Name of the lock in its folder. */
export const lockName = '.runner'

/** Releases the lock. Safe to call after the folder was removed. */
export type Unlock = () => Promise<void>

/** True if a runner has ever worked on the folder. */
export const wasLocked = (folder: string): boolean => fs.existsSync(path.join(folder, lockName))

// The folders that this process has locked. Opening a database twice in one process would fail, and also release its
// lock against other processes (POSIX record locks).
const lockedHere = new Set<string>()

/**
 * Locks a folder, which is made if it is missing, until this process ends or the returned function is called. Undefined if somebody else has it.
 *
 * Node has no file locks, and a file that holds a process id outlives its process; a LevelDB database is locked for as long as its process lives.
 */
export async function lockFolder(folder: string): Promise<Unlock | undefined> {
  let place: string | undefined
  try {
    fs.mkdirSync(folder, { recursive: true, mode: 0o700 })
    const found = fs.realpathSync(folder)
    if (lockedHere.has(found)) return undefined
    place = found
    lockedHere.add(place)
    const lock = new Level(path.join(place, lockName))
    await lock.open()
    return async () => {
      await lock.close()
      lockedHere.delete(found)
    }
  } catch (error) {
    if (place !== undefined) lockedHere.delete(place)
    const { cause } = error as { cause?: { code?: unknown } }
    if (cause?.code === 'LEVEL_LOCKED') return undefined
    throw toMupibError(cause ?? error)
  }
}
