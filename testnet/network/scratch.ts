// Temporary folders for networks that are removed after their run. The next run cleans up what a killed run left
// behind.
import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { moveAndRemove } from '../../node/platform/runtime/own-folders.ts'
import { killUnder } from './control.ts'
import { lockFolder, type Unlock, wasLocked } from './folder-lock.ts'

const prefix = 'mupib-'

/**
 * The marker of a scratch folder. Name and lock are not enough to identify one, because a user's network may have both.
 * The marker includes the folder's name, so a copy under another name is never removed.
 */
const markerOf = (folder: string): string => path.join(folder, `.scratch-${path.basename(folder)}`)

export interface Scratch {
  readonly folder: string
  /** Removes the folder. Its processes must have ended. */
  remove(): Promise<void>
}

/** Makes a folder for one run, named after its purpose. */
export async function openScratch(purpose: string): Promise<Scratch> {
  await reapAbandoned()
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), `${prefix}${purpose}-`))
  // The lock is free, because no other run tries a folder that has no marker yet.
  const unlock = (await lockFolder(folder))!
  fs.writeFileSync(markerOf(folder), '')
  return { folder, remove: () => removeLocked(folder, unlock) }
}

/** Moves the folder aside first: other runs may be trying its lock, which creates files in it. */
async function removeLocked(folder: string, unlock: Unlock): Promise<void> {
  moveAndRemove(folder, `${folder}.${process.pid}`)
  await unlock()
}

/** Runs work in a folder that is removed afterwards. */
export async function inScratch<T>(purpose: string, work: (folder: string) => Promise<T>): Promise<T> {
  const scratch = await openScratch(purpose)
  try {
    return await work(scratch.folder)
  } finally {
    await scratch.remove()
  }
}

/**
 * Cleans up after runs whose process has died: kills their processes, unmounts their disks and removes their folders.
 */
export async function reapAbandoned(): Promise<void> {
  const folders = fs.readdirSync(os.tmpdir()).filter(name => name.startsWith(prefix))
  for (const folder of folders.map(name => path.join(os.tmpdir(), name))) {
    if (!fs.existsSync(markerOf(folder)) || !wasLocked(folder)) continue
    // may fail if somebody else removes the folder meanwhile
    const unlock = await lockFolder(folder).catch(() => undefined)
    if (!unlock) continue
    await killUnder(folder)
    unmountUnder(folder)
    await removeLocked(folder, unlock)
  }
}

function unmountUnder(folder: string): void {
  if (process.platform !== 'linux') return
  const mounts = fs.readFileSync('/proc/self/mounts', 'utf8').split('\n')
  for (const mount of mounts.map(line => line.split(' ')[1] ?? ''))
    if (mount.startsWith(folder + path.sep)) execFileSync('umount', ['-l', mount])
}
