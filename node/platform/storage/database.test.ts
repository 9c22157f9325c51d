// Tests both databases against the port's contract, and what only the memory database models.

import { describe, expect, test } from 'vitest'
import { describeDatabase, rowsOf } from '../../testing/storage/database-suite.ts'
import { withTempFolder } from '../../testing/storage/temp-folder.ts'
import { fromStored, readInPages, toStored, verifyValues, type WriteOp, wholeRange } from './database.ts'
import { CorruptionError } from './errors.ts'
import { blockKey, prefixes, rangeOf } from './keys.ts'
import { openLevelDatabase } from './level-database.ts'
import { createMemoryDatabase } from './memory-database.ts'

describeDatabase('level database', work =>
  withTempFolder(async folder => {
    const database = await openLevelDatabase(folder, { genesisHash: new Uint8Array(32) })
    await work(database).finally(() => database.close())
  }),
)

describeDatabase('memory database', work => work(createMemoryDatabase()))

test('an empty value keeps its checksum, however it was made', () => {
  const key = Uint8Array.of(1)
  expect(fromStored(key, toStored(key, new Uint8Array(new ArrayBuffer(0))))).toHaveLength(0)
})

describe('memory database as a disk', () => {
  const put = (number: number, value: number): WriteOp => ({
    type: 'put',
    key: blockKey(number),
    value: Uint8Array.of(value),
  })
  const values = async (database = createMemoryDatabase()): Promise<number[]> =>
    (await rowsOf(database, rangeOf(prefixes.block))).map(([, value]) => value[0]!)

  test('a crash loses unsynced writes, save the oldest that reached the disk, and never a synced one', async () => {
    for (const kept of [0, 1, 2, 9]) {
      const database = createMemoryDatabase()
      database.writeUnsynced([put(1, 1)])
      await database.write([put(2, 2)])
      database.writeUnsynced([put(1, 3), put(3, 3)])
      database.writeUnsynced([{ type: 'delete', key: blockKey(2) }, put(1, 4)])
      expect(await values(database)).toEqual([4, 3])
      database.crash(kept)
      expect(await values(database)).toEqual(
        [
          [1, 2],
          [3, 2, 3],
          [4, 3],
        ][Math.min(kept, 2)],
      )
    }
  })

  test('a snapshot is an old copy: later writes to either do not show in the other', async () => {
    const database = createMemoryDatabase()
    await database.write([put(1, 1)])
    const copy = database.snapshot()
    await database.write([put(1, 2)])
    await copy.write([put(2, 3)])
    expect(await values(database)).toEqual([2])
    expect(await values(copy)).toEqual([1, 3])
  })

  test('every damaged bit of a value is noticed, and so is a value under a wrong key', async () => {
    const database = createMemoryDatabase()
    await database.write([put(1, 1), put(2, 1)])
    const sound = database.snapshot()
    for (let bit = 0; bit < 5 * 8; bit++) {
      const flipped = sound.snapshot()
      flipped.damage(blockKey(1), stored => stored.with(bit >> 3, stored[bit >> 3]! ^ (1 << (bit & 7))))
      expect(() => flipped.get(blockKey(1))).toThrow(CorruptionError)
      await expect(verifyValues(flipped)).rejects.toThrow(CorruptionError)
    }
    let other: Uint8Array = new Uint8Array()
    sound.damage(blockKey(2), stored => {
      other = stored
      return stored
    })
    sound.damage(blockKey(1), () => other)
    expect(() => sound.get(blockKey(1))).toThrow(CorruptionError)
    expect(sound.get(blockKey(2))).toEqual(Uint8Array.of(1))
  })
})

test.for([false, true])('pages give the same rows as an iterator (reverse: %s)', async reverse => {
  const database = createMemoryDatabase()
  // some keys continue others
  const keys = Array.from({ length: 600 }, (_, at) => Uint8Array.of(1, at >> 2, ...Array(at % 4).fill(0)))
  await database.write(keys.map(key => ({ type: 'put', key, value: key })))
  const read: Uint8Array[] = []
  for await (const [key] of readInPages(database, { ...wholeRange, reverse })) read.push(Uint8Array.from(key))
  expect(read).toEqual(reverse ? keys.toReversed() : keys)
})
