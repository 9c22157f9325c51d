// One runner at a time works on a folder; whoever finds its lock free knows that the runner is gone.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { Level } from 'level'
import { toMupibError } from '../../node/common/runtime/errors.ts'

/** Name of the lock in its folder. */
export const lockName = '.runner'

/** Gives the folder back. Safe to call after the folder was removed. */
export type Unlock = () => Promise<void>

/** True if a runner has ever worked on the folder. */
export const wasLocked = (folder: string): boolean => fs.existsSync(path.join(folder, lockName))

// Opening a database a second time in one process fails, and loses the lock against other processes (POSIX record locks).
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
