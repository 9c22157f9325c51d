import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { rowsOf } from '../../testing/storage/database-suite.ts'
import { withTempFolder } from '../../testing/storage/temp-folder.ts'
import { batchMarker, verifyRecentBatches } from './batch-ring.ts'
import { batchMarkerKey, blockKey, prefixes, rangeOf } from './keys.ts'
import { openLevelDatabase } from './level-database.ts'
import { storeLimits } from './limits.ts'
import { createMemoryDatabase } from './memory-database.ts'

const range = rangeOf(prefixes.block)
const options = { genesisHash: new Uint8Array(32), history: [range] }
const corrupt = expect.objectContaining({ code: 'store_corrupt' })

test('a damaged key in the history lets a store open, and fails every read that could miss its row', () =>
  withTempFolder(async folder => {
    const written = await openLevelDatabase(folder, options)
    // Each row fills a block, so its key is stored in full.
    const value = new Uint8Array(storeLimits.tableBlockBytes)
    const rows = Array.from({ length: 24 }, (_, at) => ({ type: 'put', key: blockKey(2 * at), value }) as const)
    await written.write(rows)
    await written.compact()
    await written.close()
    const file = join(folder, readdirSync(folder).find(name => name.endsWith('.ldb'))!)
    const bytes = readFileSync(file)
    // The byte after a key is its type, and 0 turns the row into a deletion.
    bytes[bytes.indexOf(blockKey(30)) + blockKey(30).length] = 0
    writeFileSync(file, bytes)

    await expect(openLevelDatabase(folder, { ...options, history: [] })).rejects.toThrow(corrupt)
    const database = await openLevelDatabase(folder, options)
    const count = async more => (await rowsOf(database, { ...range, ...more })).length
    try {
      expect([database.has(blockKey(20)), await count({ limit: 3 }), await count({ limit: 3, reverse: true })]).toEqual(
        [true, 3, 3],
      )
      expect(() => database.get(blockKey(30))).toThrow(corrupt)
      for (const reverse of [false, true]) await expect(count({ reverse })).rejects.toThrow(corrupt)
    } finally {
      await database.close()
    }
  }))

test('an opening compacts a backlog of outdated rows, so that the next has little to verify', () =>
  withTempFolder(async folder => {
    const key = Uint8Array.of(prefixes.stateRow)
    const written = await openLevelDatabase(folder, options)
    for (const length of [storeLimits.backlogBytes, 1])
      await written.write([{ type: 'put', key, value: new Uint8Array(length) }])
    await written.close()
    // The first opening moves the rows from the log into a table.
    for (const _ of [1, 2]) await (await openLevelDatabase(folder, options)).close()
    const database = await openLevelDatabase(folder, options)
    const value = database.get(key)
    await database.close()
    expect([value, database.opened!.tableBytesSkipped < 10_000]).toEqual([Uint8Array.of(0), true])
  }))

test('a history that is compacted once is not rewritten by the next opening', () =>
  withTempFolder(async folder => {
    const value = new Uint8Array(storeLimits.backlogBytes)
    const tablesAfter = async rows => {
      const database = await openLevelDatabase(folder, options)
      await database.write(rows)
      await database.close()
      return readdirSync(folder).filter(name => name.endsWith('.ldb'))
    }
    await tablesAfter([{ type: 'put', key: blockKey(1), value }])
    const write = () => tablesAfter([{ type: 'put', key: blockKey(0), value: Uint8Array.of(0) }])
    await write()
    const compacted = await write()
    expect(await write()).toEqual(expect.arrayContaining(compacted))
  }))

test('bisection finds the newest batch in every lap of the ring, and a missing one near it', async () => {
  const database = createMemoryDatabase()
  const { batchRing } = storeLimits
  let written = 0
  for (const newest of [0, 1, 2, 1_000, batchRing - 1, batchRing, batchRing + 1, batchRing + 1_000]) {
    await database.write(Array.from({ length: newest - written }, () => batchMarker(++written)))
    expect(await verifyRecentBatches(database)).toBe(newest)
  }
  for (const slot of [999, 992, 950]) {
    await database.write([{ type: 'delete', key: batchMarkerKey(slot) }])
    await expect(verifyRecentBatches(database)).rejects.toThrow(`batch ${batchRing + slot} of ${written} is missing`)
    await database.write([batchMarker(batchRing + slot)])
  }
})
