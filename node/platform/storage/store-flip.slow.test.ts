// Flips one byte at every position of every file of a store. Opening, reading or checking the store finds each, or it
// changes nothing.
import { cp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { rowsOf } from '../../testing/storage/database-suite.ts'
import { withTempFolder } from '../../testing/storage/temp-folder.ts'
import { createStateTree, emptyStateRoot } from '../../validator/state/state-tree.ts'
import { verifyState } from '../../validator/state/verify-state.ts'
import { verifyValues, wholeRange } from './database.ts'
import { blockKey } from './keys.ts'
import { checkStore, type LevelDatabase, openLevelDatabase } from './level-database.ts'

const genesisHash = new Uint8Array(32).fill(5)

/**
 * Creates a store in use, with tables, a log and state, copied as a power loss would leave it. Returns its state
 * root.
 */
async function makeStore(location: string, copy: string): Promise<Uint8Array> {
  let root = emptyStateRoot
  let database: LevelDatabase | undefined
  for (const round of [1, 2]) {
    database = await openLevelDatabase(location, { genesisHash })
    const tree = createStateTree(database, root, { deferredBytes: 0 })
    for (const block of [1, 2]) {
      const draft = tree.final.fork()
      for (let row = 0; row < 3; row++) draft.put(String.fromCharCode(round, row), Uint8Array.of(block, row, 7, 7))
      const { ops, written } = tree.commit(draft.seal())
      await database.write([...ops, { type: 'put', key: blockKey(2 * round + block), value: genesisHash }])
      written()
    }
    root = tree.final.root
    if (round === 2) break
    await database.close()
  }
  await cp(location, copy, { recursive: true, filter: source => !source.endsWith('LOCK') })
  await database!.close()
  return root
}

/**
 * Opens a store with or without verified tables, and reads everything. Returns what it read, or the code of the
 * error.
 */
async function readAll(location: string, root: Uint8Array, tableBytesVerified: number): Promise<unknown> {
  try {
    const database = await openLevelDatabase(location, { genesisHash, createIfMissing: false, tableBytesVerified })
    try {
      await verifyValues(database)
      await verifyState(database, root)
      return await rowsOf(database, wholeRange)
    } finally {
      await database.close()
    }
  } catch (error) {
    return (error as { code?: unknown }).code ?? error
  }
}

test('one flipped byte in any file of a store is found, or harmless', { timeout: 120_000 }, () =>
  withTempFolder(async folder => {
    const sound = join(folder, 'sound')
    const root = await makeStore(join(folder, 'live'), sound)
    const files = await readdir(sound)
    for (const kind of [/CURRENT/, /MANIFEST/, /\.log$/, /\.ldb$/, /^LOG/])
      expect(files.some(name => kind.test(name))).toBe(true)

    const renew = async (copy: string): Promise<string> => {
      await rm(copy, { recursive: true, force: true })
      await cp(sound, copy, { recursive: true })
      return copy
    }
    const expected = await readAll(await renew(join(folder, 'copy')), root, Number.POSITIVE_INFINITY)
    expect(expected).toHaveLength(18)

    // Opening is mostly waiting for other threads, so several copies are damaged at once.
    const lanes = [0, 1, 2, 3]
    const flipIn = async (name: string, lane: number): Promise<void> => {
      const copy = await renew(join(folder, `copy-${lane}`))
      const bytes = await readFile(join(sound, name))
      const isLogText = name.startsWith('LOG')
      const step = isLogText ? 29 : 1
      for (let at = lane * step; at < bytes.length; at += lanes.length * step) {
        const flipped = Buffer.from(bytes)
        flipped[at]! ^= 1 << (at % 8)
        await writeFile(join(copy, name), flipped)
        const result = await readAll(copy, root, Number.POSITIVE_INFINITY)
        const where = `${name}, byte ${at}`
        if (isLogText) expect(result, where).toEqual(expected)
        else expect(result, where).toBe('store_corrupt')
        // only a refusal leaves the files as they were
        if (result === 'store_corrupt') await writeFile(join(copy, name), bytes)
        else await renew(copy)
      }
    }
    for (const name of files) await Promise.all(lanes.map(lane => flipIn(name, lane)))
  }),
)

test('damaged values in a table that was not verified at open: store_corrupt for them, right answers beside them', () =>
  withTempFolder(async folder => {
    const sound = join(folder, 'sound')
    const root = await makeStore(join(folder, 'live'), sound)
    const table = (await readdir(sound)).find(name => name.endsWith('.ldb'))!
    const bytes = await readFile(join(sound, table))
    const copy = join(folder, 'copy')
    for (const damagedRow of [0, 1, 2]) {
      const start = bytes.indexOf(Uint8Array.of(2, damagedRow, 7, 7))
      for (let at = start; at < start + 8; at++) {
        await rm(copy, { recursive: true, force: true })
        await cp(sound, copy, { recursive: true })
        const flipped = Buffer.from(bytes)
        flipped[at]! ^= 1 << (at % 8)
        await writeFile(join(copy, table), flipped)
        await expect(checkStore(copy, genesisHash)).rejects.toThrow(expect.objectContaining({ code: 'store_corrupt' }))

        const database = await openLevelDatabase(copy, { genesisHash, tableBytesVerified: 0 })
        const { final } = createStateTree(database, root)
        for (const row of [0, 1, 2]) {
          const read = (): unknown => final.get(String.fromCharCode(1, row))
          if (row === damagedRow) expect(read).toThrow(expect.objectContaining({ code: 'store_corrupt' }))
          else expect(read()).toEqual(Uint8Array.of(2, row, 7, 7))
        }
        await database.close()
      }
    }
  }))
