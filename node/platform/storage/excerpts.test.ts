// Parts of records that are attached to the state: where they come from at each moment, and what damage does to them.
import { randomBytes } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { sha256Latin1 } from '../../../proto/crypto/hash.ts'
import { withTempFolder } from '../../testing/storage/temp-folder.ts'
import { createStateTree, emptyStateRoot, type TreeReader } from '../../validator/state/state-tree.ts'
import type { Database } from './database.ts'
import { recordKey } from './keys.ts'
import { openLevelDatabase } from './level-database.ts'
import { storeLimits } from './limits.ts'
import { createMemoryDatabase } from './memory-database.ts'
import { valueLogName } from './value-log.ts'

const corrupt = expect.objectContaining({ code: 'store_corrupt' })
const digest = 'ab'.repeat(32)
const partBytes = 1_000

function recordOf(length: number) {
  const bytes = new Uint8Array(randomBytes(length))
  const part = (index: number) => bytes.subarray(index * partBytes, (index + 1) * partBytes)
  const read = (state: TreeReader, index: number) =>
    state.excerpt(digest, index * partBytes, partBytes, sha256Latin1(part(index)))
  return { bytes, part, read }
}

const reopened = (database: Database) => createStateTree(database, emptyStateRoot).final

async function store(database: Database, bytes: Uint8Array): Promise<void> {
  const tree = createStateTree(database, emptyStateRoot)
  const draft = tree.final.fork()
  draft.attach(digest, bytes)
  await database.write(tree.commit(draft.seal()).ops)
}

async function withStore(folder: string, use: (database: Database) => unknown): Promise<void> {
  const database = await openLevelDatabase(folder, { genesisHash: new Uint8Array(32) })
  try {
    await use(database)
  } finally {
    await database.close()
  }
}

test.each([0, 1])('a record of block %i of a commit is read before, during and after its write', async place => {
  const { bytes, part, read } = recordOf(5 * partBytes)
  const database = createMemoryDatabase()
  const tree = createStateTree(database, emptyStateRoot)
  const draft = (place === 0 ? tree.final : tree.final.fork().seal()).fork()
  draft.attach(digest, bytes)
  expect(read(draft, 0)).toEqual(part(0))
  const child = draft.seal().fork()
  expect(read(child, 1)).toEqual(part(1))
  expect(() => read(tree.final.fork(), 1)).toThrow(corrupt)
  const { ops, written } = tree.commit(child.seal())
  expect(read(tree.final, 2)).toEqual(part(2))
  await database.write(ops)
  written()
  expect(read(tree.final, 3)).toEqual(part(3))
  expect(read(reopened(database.snapshot()), 4)).toEqual(part(4))
})

test('a part that is damaged in the value log is noticed, and the other parts are still read', () =>
  withTempFolder(async folder => {
    const { bytes, part, read } = recordOf(storeLimits.loggedBatchBytes)
    await withStore(folder, database => store(database, bytes))
    await withStore(folder, database => {
      const file = join(folder, valueLogName)
      const sound = readFileSync(file)
      writeFileSync(file, sound.with(partBytes, sound[partBytes]! ^ 1))
      const state = reopened(database)
      // The reader reuses its buffer, which must not change a part that was handed out.
      const parts = [read(state, 0), read(state, 2)]
      expect(() => read(state, 1)).toThrow(corrupt)
      expect(parts).toEqual([part(0), part(2)])
    })
  }))

test('a record in LevelDB that is changed, cut short or missing is noticed, although its checksum holds', () =>
  withTempFolder(async folder => {
    const { bytes, part, read } = recordOf(2 * partBytes)
    await withStore(folder, database => store(database, bytes))
    await withStore(folder, async database => {
      const key = recordKey(digest)
      expect(database.partsOf!(key)).toBeUndefined()
      expect(read(reopened(database), 1)).toEqual(part(1))
      for (const value of [bytes.with(-1, bytes.at(-1)! ^ 1), bytes.subarray(0, -1), undefined]) {
        await database.write([value ? { type: 'put', key, value } : { type: 'delete', key }])
        expect(() => read(reopened(database), 1)).toThrow(corrupt)
      }
    })
  }))
