// Folders for networks that are gone after their run. What a killed run leaves in them is cleaned up by the next one.
import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { killUnder } from '../network/control.ts'
import { lockFolder, wasLocked } from '../network/folder-lock.ts'

const prefix = 'mupib-'

/**
 * Marks a folder as made here: its name and its lock do not, because a user's network may have both. The marker names
 * its folder, so that a copy which somebody keeps under another name is safe.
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
  fs.writeFileSync(markerOf(folder), '')
  const unlock = await lockFolder(folder)
  // somebody who cleans up was faster, and takes the folder for an abandoned one
  if (!unlock) return openScratch(purpose)
  const remove = async (): Promise<void> => {
    fs.rmSync(folder, { recursive: true, force: true })
    await unlock()
  }
  return { folder, remove }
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

/** Ends the processes, unmounts the disks and removes the folders of runs whose own process is gone. */
export async function reapAbandoned(): Promise<void> {
  const folders = fs.readdirSync(os.tmpdir()).filter(name => name.startsWith(prefix))
  for (const folder of folders.map(name => path.join(os.tmpdir(), name))) {
    const unlock = fs.existsSync(markerOf(folder)) && wasLocked(folder) ? await lockFolder(folder) : undefined
    if (!unlock) continue
    await killUnder(folder)
    unmountUnder(folder)
    fs.rmSync(folder, { recursive: true, force: true })
    await unlock()
  }
}

function unmountUnder(folder: string): void {
  if (process.platform !== 'linux') return
  const mounts = fs.readFileSync('/proc/self/mounts', 'utf8').split('\n')
  for (const mount of mounts.map(line => line.split(' ')[1] ?? ''))
    if (mount.startsWith(folder + path.sep)) execFileSync('umount', ['-l', mount])
}
