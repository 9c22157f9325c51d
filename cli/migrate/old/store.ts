// Stores of 4c72fac. Opening a LevelDB changes its files, so only copies are opened.
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { Database } from '../../../node/platform/storage/database.ts'
import { openLevelDatabase } from '../../../node/platform/storage/level-database.ts'
import { bytesOfHex, Reader } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { Json } from '../../../proto/formatting.ts'
import type { OldFolder, OldParty } from './folder.ts'

export interface OldStore {
  /** Returns a row by its prefix and the rest of its key. */
  get(prefix: number, key: Uint8Array): Uint8Array | undefined
  /** Yields the rows with a prefix in the order of their keys, which are without it. */
  rows(prefix: number): AsyncIterable<readonly [key: Uint8Array, row: Uint8Array]>
}

export interface Reading {
  readonly old: OldFolder
  /** Where the copies go. */
  readonly scratch: string
  readonly signal: AbortSignal
}

export const numberIn = (bytes: Uint8Array): number => new Reader(bytes).u64()
export const jsonIn = (row: Uint8Array): Json => JSON.parse(Buffer.from(row).toString('utf8'))

const storeOn = (database: Database, signal: AbortSignal): OldStore => ({
  get: (prefix, key) => database.get(Uint8Array.of(prefix, ...key)),
  async *rows(prefix) {
    for await (const [key, row] of database.iterate({ gte: Uint8Array.of(prefix), lt: Uint8Array.of(prefix + 1) })) {
      signal.throwIfAborted()
      yield [key.subarray(1), row]
    }
  },
})

/** Reads a copy of a party's store, after checking all of its files. Throws `store_corrupt`, `store_foreign`, `stopped`. */
export async function readStore<T>(
  { old, scratch, signal }: Reading,
  party: OldParty,
  read: (store: OldStore) => Promise<T>,
): Promise<T> {
  signal.throwIfAborted()
  mkdirSync(scratch, { recursive: true })
  const [original, copy] = [join(old.dir, party.paths.store), mkdtempSync(join(scratch, 'store-'))]
  try {
    for (const name of readdirSync(original)) copyFileSync(join(original, name), join(copy, name))
    const options = {
      genesisHash: bytesOfHex(old.network),
      createIfMissing: false,
      tableBytesVerified: Number.POSITIVE_INFINITY,
    }
    const database = await openLevelDatabase(copy, options)
    return await read(storeOn(database, signal)).finally(() => database.close())
  } catch (cause) {
    // `store_behind` is a finding of the reader, perhaps about another party's store
    if (!(cause instanceof MupibError) || !cause.code.startsWith('store_') || cause.code === 'store_behind') throw cause
    throw new MupibError(cause.code, `${party.role} ${party.name}: ${cause.message.replaceAll(copy, original)}`, {
      hint: 'bring back the newest copy of that folder',
      cause,
    })
  } finally {
    rmSync(copy, { recursive: true, force: true })
  }
}
