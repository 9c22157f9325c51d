// Temporary folders that a process creates beside permanent ones and removes when it is done. If the process was
// killed, its folder remains, perhaps with keys in it, until another process creates one there.
import { randomBytes } from 'node:crypto'
import { mkdirSync, readdirSync, renameSync, rmdirSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { MupibError } from '../../../proto/errors.ts'
import { statOf, unlessMissing } from './files.ts'
import { syncPath } from './folders.ts'
import { isAlive } from './run-file.ts'

/**
 * Removes folders named `path`, a process id and perhaps an extension, if that process no longer runs or has the id
 * `reusedId`. Each is moved first, so that an owner in another container loses all of it or nothing.
 */
function removeAbandoned(path: string, reusedId: number): void {
  const folder = dirname(path)
  for (const name of readdirSync(folder).filter(each => each.startsWith(basename(path)))) {
    const id = Number(/^([1-9]\d*)(\.[0-9a-f]{16})?$/.exec(name.slice(basename(path).length))?.[1])
    if (!id || (id !== reusedId && isAlive(id))) continue
    moveAndRemove(join(folder, name), uniqueName(path, id))
  }
}

/** Removes a folder, if it exists, under another name: other processes may still write to the old one. */
export function moveAndRemove(folder: string, aside: string): void {
  unlessMissing(() => renameSync(folder, aside))
  rmSync(aside, { recursive: true, force: true })
}

const uniqueName = (path: string, id: number): string => `${path}${id}.${randomBytes(8).toString('hex')}`

/**
 * Creates a folder completely or not at all, even if the power fails: `fill` writes into a draft beside it. Throws what
 * `fill` throws, and `already_running` if a process in another container has taken the draft for an abandoned one.
 */
export async function makeWhole<T>(folder: string, fill: (draft: string) => Promise<T>): Promise<T> {
  const drafts = join(dirname(folder), '.mupib-draft-')
  const draft = uniqueName(drafts, process.pid)
  mkdirSync(dirname(folder), { recursive: true })
  // in a container, every run has the same process id
  removeAbandoned(drafts, process.pid)
  // `fill` would make a removed draft anew without noticing, but not this
  const seal = join(draft, '.seal')
  mkdirSync(seal, { recursive: true, mode: 0o700 })
  try {
    const filled = await fill(draft)
    if (!statOf(seal))
      throw new MupibError('already_running', `another command has removed the draft of ${folder}`, {
        hint: `repeat this one when nothing else writes to ${dirname(folder)}`,
      })
    rmdirSync(seal)
    for (const name of ['', ...readdirSync(draft, { recursive: true, encoding: 'utf8' })]) syncPath(join(draft, name))
    renameSync(draft, folder)
    syncPath(dirname(folder))
    return filled
  } finally {
    rmSync(draft, { recursive: true, force: true })
  }
}
