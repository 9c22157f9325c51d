// Replaces a store by a newly built one, so that a crash at any moment leaves one of the two whole. The work happens in
// a folder inside the store, because the store's own folder may be a mount point. The new store's folder is renamed at
// each step, and so tells whoever comes after a crash what is left to do:
//
//   building   The new store is incomplete, and the old one counts. Delete it.
//   ready      The new store counts. Delete the files of the old one.
//   moving     Those are gone. Move the new files up.
import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { codeOf } from '../runtime/faults.ts'
import { removeIfEmpty } from '../runtime/files.ts'
import { makeFolder, syncPath } from '../runtime/folders.ts'
import type { Database } from './database.ts'
import { storeLocked, toStoreError } from './errors.ts'
import { openLevelDatabase } from './level-database.ts'

const workName = 'replacement'
const storeFile = /^(CURRENT|LOG(\.old)?|MANIFEST-\d+|\d+\.(log|ldb|sst|dbtmp)|VALUES)$/

const workFolder = (location: string, step: 'lock' | 'building' | 'ready' | 'moving'): string =>
  join(location, workName, step)

/**
 * Lets `build` fill a new store, and puts that in the place of the old one, if there is any. If `build` throws, nothing
 * changes. Throws like `openLevelDatabase`, with `store_locked` if either store is in use.
 */
export async function replaceStore<T>(
  location: string,
  genesisHash: Uint8Array,
  build: (next: Database, old: Database | undefined) => Promise<T>,
): Promise<T> {
  const hadFolder = existsSync(location)
  try {
    return await whileLocked(location, genesisHash, async () => {
      const old = await openLevelDatabase(location, { genesisHash, createIfMissing: false }).catch(error => {
        if (codeOf(error) !== 'store_missing') throw error
        return undefined
      })
      try {
        const next = await openLevelDatabase(workFolder(location, 'building'), { genesisHash })
        const built = await build(next, old).finally(() => next.close())
        advance(location, 'building', 'ready')
        return built
      } finally {
        await old?.close()
      }
    })
  } finally {
    if (!hadFolder) removeIfEmpty(location)
  }
}

/** Replaces a store that nobody has open, and that may be damaged, by none. Throws like `finishReplacement`. */
export async function emptyStore(location: string, genesisHash: Uint8Array): Promise<void> {
  await whileLocked(location, genesisHash, async () => makeFolder(workFolder(location, 'ready')))
}

/**
 * Finishes or discards a replacement that a crash has interrupted. Call it before opening a store that may have been
 * replaced. Throws `store_locked` while another process is replacing the store.
 */
export async function finishReplacement(location: string, genesisHash: Uint8Array): Promise<void> {
  if (existsSync(join(location, workName))) await whileLocked(location, genesisHash, async () => {})
}

/** Runs `work` as the only process that may change the store's files, and leaves them settled. */
async function whileLocked<T>(location: string, genesisHash: Uint8Array, work: () => Promise<T>): Promise<T> {
  const lock = await openLock(location, genesisHash)
  try {
    settle(location)
    return await work()
  } finally {
    try {
      settle(location)
    } finally {
      await lock.close()
    }
    rmSync(workFolder(location, 'lock'), { recursive: true, force: true })
    removeIfEmpty(join(location, workName))
  }
}

/** An empty store serves as the lock, since the system releases it when its process ends. */
async function openLock(location: string, genesisHash: Uint8Array): Promise<Database> {
  const folder = workFolder(location, 'lock')
  try {
    makeFolder(folder)
    return await openLevelDatabase(folder, { genesisHash })
  } catch (error) {
    if (codeOf(error) === 'store_locked') throw storeLocked(location)
    if (codeOf(error) !== 'store_corrupt') throw toStoreError(error, location, 'store_write_failed')
    // A crash has left a part of it.
    rmSync(folder, { recursive: true, force: true })
    return openLevelDatabase(folder, { genesisHash })
  }
}

function advance(location: string, from: 'building' | 'ready', to: 'ready' | 'moving'): void {
  syncPath(workFolder(location, from))
  renameSync(workFolder(location, from), workFolder(location, to))
  syncPath(join(location, workName))
}

/** CURRENT comes last, so that LevelDB takes no part of a store for a whole one. */
const filesIn = (folder: string): string[] =>
  readdirSync(folder)
    .filter(name => storeFile.test(name))
    .sort((a, b) => Number(a === 'CURRENT') - Number(b === 'CURRENT'))

/** Does what the name of the new store's folder asks for. */
function settle(location: string): void {
  rmSync(workFolder(location, 'building'), { recursive: true, force: true })
  if (existsSync(workFolder(location, 'ready'))) {
    for (const name of filesIn(location).reverse()) rmSync(join(location, name))
    syncPath(location)
    advance(location, 'ready', 'moving')
  }
  const moving = workFolder(location, 'moving')
  if (!existsSync(moving)) return
  for (const name of filesIn(moving)) renameSync(join(moving, name), join(location, name))
  syncPath(location)
  rmSync(moving, { recursive: true })
  syncPath(join(location, workName))
}
