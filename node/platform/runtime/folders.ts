// Folders that survive a power loss. Syncing a file is not enough: its name, and that of a new folder, are part of the
// folder above. Also says where a party keeps its state if its config lies on a read-only mount.
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  fsyncSync,
  lstatSync,
  mkdirSync,
  openSync,
  statSync,
} from 'node:fs'
import { basename, dirname, join } from 'node:path'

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

/** Returns the path of a file or folder that belongs with a store. Stores that share their parent folder get different ones. */
export const besideStore = (store: string, name: string): string =>
  join(dirname(store), basename(store) === 'store' ? name : `${basename(store)}.${name}`)

/** Returns whether this process may create files in a folder. One that is missing counts as writable. */
export function isWritable(folder: string): boolean {
  try {
    accessSync(folder, constants.W_OK)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT'
  }
}

/** Returns whether a folder is on another file system than the one above it. A link to a folder is not. */
export function isMountPoint(folder: string): boolean {
  try {
    return lstatSync(folder).dev !== statSync(dirname(folder)).dev
  } catch {
    // It is missing, or whoever opens it reports why it cannot.
    return false
  }
}

/** Returns where a file is that a party writes among its settings: there, or beside its store if they are read-only. */
export function writablePlace(usual: string, store: string): string {
  const beside = besideStore(store, basename(usual))
  return !existsSync(beside) && (existsSync(usual) || isWritable(dirname(usual))) ? usual : beside
}
