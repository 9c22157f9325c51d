// A store is replaced as a whole or not at all, wherever the process ends.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { withTempFolder } from '../../testing/storage/temp-folder.ts'
import type { Database } from './database.ts'
import { blockKey } from './keys.ts'
import { checkStore, openLevelDatabase } from './level-database.ts'
import { finishReplacement, replaceStore } from './replacement.ts'

/** Calls `look` before every change of a name on disk, also in modules that an earlier test file has loaded. */
async function beforeEachChange(look, work) {
  const real = { renameSync: fs.renameSync, rmSync: fs.rmSync }
  for (const [name, change] of Object.entries(real))
    fs[name] = (...given) => {
      look()
      change(...given)
    }
  syncBuiltinESMExports()
  try {
    await work()
  } finally {
    Object.assign(fs, real)
    syncBuiltinESMExports()
  }
}

const genesisHash = new Uint8Array(32)

/** Writes a row into LevelDB, and one into the value log. */
const fill = (database: Database, mark: number): Promise<void> =>
  database.write(
    [1, 100_000].map(bytes => ({
      type: 'put',
      key: blockKey(bytes),
      value: new Uint8Array(bytes).fill(mark),
      isLasting: true,
    })),
  )

async function marksIn(store: string): Promise<string> {
  await checkStore(store, genesisHash)
  const database = await openLevelDatabase(store, { genesisHash, createIfMissing: false })
  const marks = [1, 100_000].map(bytes => database.get(blockKey(bytes))?.[0])
  await database.close()
  return marks.join()
}

async function createOld(folder: string): Promise<string> {
  const store = join(folder, 'store')
  const database = await openLevelDatabase(store, { genesisHash })
  await fill(database, 1).finally(() => database.close())
  return store
}

test('a crash before any step leaves the old store or the new one, and never goes back', () =>
  withTempFolder(async folder => {
    const store = await createOld(folder)
    const crashes: string[] = []
    const crashHere = (): void => {
      crashes.push(join(folder, `crash-${crashes.length}`))
      fs.cpSync(store, crashes.at(-1)!, { recursive: true })
    }
    await beforeEachChange(crashHere, () =>
      replaceStore(store, genesisHash, async next => {
        crashHere()
        await fill(next, 2)
      }),
    )
    const found: string[] = []
    for (const crashed of [...crashes, store]) {
      await finishReplacement(crashed, genesisHash)
      expect(fs.readdirSync(crashed)).not.toContain('replacement')
      found.push(await marksIn(crashed))
    }
    expect(found.length).toBeGreaterThan(12)
    expect(found.join(' ')).toMatch(/^(1,1 )+(2,2 ?)+$/)
  }))

test('a failure while building changes nothing, and nobody opens the store meanwhile', () =>
  withTempFolder(async folder => {
    const store = await createOld(folder)
    const replacing = replaceStore(store, genesisHash, async next => {
      await fill(next, 2)
      await expect(finishReplacement(store, genesisHash)).rejects.toMatchObject({ code: 'store_locked' })
      throw new Error('the disk is full')
    })
    await expect(replacing).rejects.toThrow('the disk is full')
    expect(fs.readdirSync(store)).not.toContain('replacement')
    expect(await marksIn(store)).toBe('1,1')
  }))

test('a lock that a crash has left in pieces does not keep the store closed', () =>
  withTempFolder(async folder => {
    const store = await createOld(folder)
    fs.mkdirSync(join(store, 'replacement/lock'), { recursive: true })
    fs.writeFileSync(join(store, 'replacement/lock/000003.log'), '')
    await finishReplacement(store, genesisHash)
    expect(await marksIn(store)).toBe('1,1')
  }))
