// Temporary folders that a process creates beside permanent ones and removes when it is done. If the process was
// killed, its folder remains, perhaps with keys in it, until another process creates one there.
import { mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { syncPath } from '../../node/storage/folders.ts'
import { isAlive } from './run-file.ts'

/** Removes folders named `path` and a process id if that process no longer runs. */
export function removeAbandoned(path: string): void {
  const folder = dirname(path)
  for (const name of readdirSync(folder)) {
    const id = name.startsWith(basename(path)) ? name.slice(basename(path).length) : ''
    if (/^[1-9]\d*$/.test(id) && !isAlive(Number(id))) rmSync(join(folder, name), { recursive: true, force: true })
  }
}

/** Creates a folder completely or not at all, even if the power fails: `fill` writes into a draft beside it. Throws what `fill` throws. */
export async function makeWhole<T>(folder: string, fill: (draft: string) => Promise<T>): Promise<T> {
  const drafts = join(dirname(folder), '.mupib-draft-')
  const draft = `${drafts}${process.pid}`
  mkdirSync(dirname(folder), { recursive: true })
  removeAbandoned(drafts)
  // in a container, every run has the same process id
  rmSync(draft, { recursive: true, force: true })
  try {
    const filled = await fill(draft)
    for (const name of ['', ...readdirSync(draft, { recursive: true, encoding: 'utf8' })]) syncPath(join(draft, name))
    renameSync(draft, folder)
    syncPath(dirname(folder))
    return filled
  } finally {
    rmSync(draft, { recursive: true, force: true })
  }
}
