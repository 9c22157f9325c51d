// Folders that survive a power loss. Syncing a file is not enough: its name, and that of a new folder, are part of the
// folder above.
import { closeSync, existsSync, fsyncSync, mkdirSync, openSync } from 'node:fs'
import { dirname } from 'node:path'

/** Puts a file's content, or the names in a folder, on disk. */
export function syncPath(path: string): void {
  const handle = openSync(path, 'r')
  try {
    fsyncSync(handle)
  } finally {
    closeSync(handle)
  }
}

/**
 * Makes a folder, and those above it that are missing, on disk and for their owner only: they are for keys, tokens and
 * accounts. Returns false if it was there, even if another process has only just made it.
 */
export function makeFolder(folder: string): boolean {
  if (existsSync(folder)) return false
  makeFolder(dirname(folder))
  try {
    mkdirSync(folder, { mode: 0o700 })
  } catch (error) {
    if (existsSync(folder)) return false
    throw error
  }
  try {
    syncPath(dirname(folder))
  } catch (error) {
    // a folder into which one may only write cannot be opened
    if ((error as NodeJS.ErrnoException).code !== 'EACCES') throw error
  }
  return true
}
