// The local copy of a store that lives in PostgreSQL. Parties read from it, because their rules need reads without a
// wait. It knows its position, and may be deleted at any time. A process that runs meanwhile fails at a later write,
// unless it is restarted. A recovery keeps a cache that the database has diverged from as `store.aside`.
import { copyFileSync, linkSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { bytesEqual } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { cacheTermsKey, isCache } from '../../party/postgres-setting.ts'
import { makeFolder, syncPath } from '../../platform/runtime/folders.ts'
import { type Database, type WriteOp, wholeRange } from '../../platform/storage/database.ts'
import { toStoreError } from '../../platform/storage/errors.ts'
import { formatKey, formatStamp, newestFormat } from '../../platform/storage/format.ts'
import { metaKey, prefixes } from '../../platform/storage/keys.ts'
import { type OpenOptions, openLevelDatabase } from '../../platform/storage/level-database.ts'
import { emptyStore, finishReplacement } from '../../platform/storage/replacement.ts'
import { lastTerm, type Position, type Term } from './history.ts'
import type { Row } from './tables.ts'

const batchKey = metaKey('postgres-batch')
/** Holds the id of the term in which an export into this cache began. */
const exportKey = metaKey('postgres-export')

/** Rows that describe one local store, and so are not copied. */
const localKeys = [cacheTermsKey, batchKey, exportKey, metaKey('genesis'), metaKey('value-log')]
const isLocal = (key: Uint8Array): boolean =>
  key[0] === prefixes.batchMarker || (key[0] === prefixes.meta && localKeys.some(local => bytesEqual(local, key)))

const put = (key: Uint8Array, value: unknown): WriteOp => ({
  type: 'put',
  key,
  value: Buffer.from(JSON.stringify(value)),
})
const read = <T>(database: Database, key: Uint8Array): T | undefined => {
  const value = database.get(key)
  return value && JSON.parse(Buffer.from(value).toString())
}

const pageBytes = 1024 * 1024

interface Emptying {
  /** True if the cache may hold something that exists nowhere else. */
  readonly keepsCopy: boolean
}

/** Puts a cache's files into the folder `….aside`, in place of those that were there. Throws `disk_full`, `permission`. */
function copyAside(location: string): void {
  const aside = `${location}.aside`
  try {
    rmSync(aside, { recursive: true, force: true })
    makeFolder(aside)
    for (const entry of readdirSync(location, { withFileTypes: true })) {
      if (!entry.isFile() || entry.name === 'LOCK') continue
      const [from, to] = [join(location, entry.name), join(aside, entry.name)]
      try {
        linkSync(from, to)
      } catch {
        // A link takes no room, but cannot lead to another disk.
        copyFileSync(from, to)
      }
      syncPath(to)
    }
    syncPath(aside)
  } catch (error) {
    throw toStoreError(error, aside, 'store_write_failed')
  }
}

export class Cache {
  readonly location: string
  readonly #genesisHash: Uint8Array
  #database: Database

  private constructor(location: string, genesisHash: Uint8Array, database: Database) {
    this.location = location
    this.#genesisHash = genesisHash
    this.#database = database
  }

  /** Throws like `openLevelDatabase`. */
  static async open(location: string, genesisHash: Uint8Array, onDamage?: OpenOptions['onDamage']): Promise<Cache> {
    await finishReplacement(location, genesisHash)
    return new Cache(location, genesisHash, await openLevelDatabase(location, { genesisHash, isCache: true, onDamage }))
  }

  /** Removes a closed or damaged cache's files, and opens a new one. The folder stays, as it may be a link or a mount point. */
  static async openEmptied(location: string, genesisHash: Uint8Array, { keepsCopy }: Emptying): Promise<Cache> {
    if (keepsCopy) copyAside(location)
    await emptyStore(location, genesisHash)
    return Cache.open(location, genesisHash)
  }

  /** For reading. */
  get database(): Database {
    return this.#database
  }

  /** Undefined if it is no cache yet, or was cut off while it was loaded. */
  get position(): Position | undefined {
    const terms = read<Term[]>(this.#database, cacheTermsKey)
    return terms?.length ? { terms, batch: read<number>(this.#database, batchKey)! } : undefined
  }

  /** Returns whether this is a party's own store, which nobody has imported. */
  async isOriginal(): Promise<boolean> {
    if (isCache(this.#database)) return false
    for await (const [key] of this.#database.iterate({
      gte: Uint8Array.of(prefixes.batchMarker + 1),
      lt: wholeRange.lt,
      limit: 1,
    }))
      return key.length > 0
    return false
  }

  /** Yields all rows that belong in PostgreSQL, in pages. */
  async *pages(): AsyncGenerator<Row[]> {
    let [page, bytes]: [Row[], number] = [[], 0]
    for await (const [key, value] of this.#database.iterate(wholeRange)) {
      if (isLocal(key)) continue
      page.push({ key, value })
      bytes += key.length + value.length
      if (bytes < pageBytes) continue
      yield page
      ;[page, bytes] = [[], 0]
    }
    if (page.length > 0) yield page
  }

  /** Stores the owner's next batch. */
  append(rows: readonly Row[], batch: number): Promise<void> {
    return this.#write(rows, [put(batchKey, batch)])
  }

  /**
   * Stores rows that were fetched, and the position that the cache then has; none if more must follow. Throws
   * `store_newer`. The fetched rows may hold an earlier format, which must not replace the cache's own.
   */
  load(rows: readonly Row[], position: Position | undefined): Promise<void> {
    const format = rows.find(({ key }) => key[0] === prefixes.meta && bytesEqual(key, formatKey))?.value?.[0] ?? 0
    if (format > newestFormat)
      throw new MupibError('store_newer', `the store has format ${format}, this program knows up to ${newestFormat}`, {
        hint: 'Use the version of mupib that wrote it, or a newer one.',
      })
    const { terms = [], batch = 0 } = position ?? {}
    return this.#write(rows, [put(cacheTermsKey, terms), put(batchKey, batch), formatStamp])
  }

  #write(rows: readonly Row[], own: readonly WriteOp[]): Promise<void> {
    const ops = rows.map(({ key, value }): WriteOp => (value ? { type: 'put', key, value } : { type: 'delete', key }))
    return this.#database.write(ops.concat(own))
  }

  /** Empties the cache. */
  async clear(emptying: Emptying): Promise<void> {
    await this.#database.close()
    this.#database = (await Cache.openEmptied(this.location, this.#genesisHash, emptying)).#database
  }

  /** Notes that the store is about to move from PostgreSQL into this cache. */
  beginExport(from: Position): Promise<void> {
    return this.#write([], [put(exportKey, lastTerm(from).id)])
  }

  hasBegunExport(from: Position): boolean {
    return read<string>(this.#database, exportKey) === lastTerm(from).id
  }

  /** Makes a store of its own out of the cache, and closes it. */
  async promote(): Promise<void> {
    await this.close()
    // Opened anew to be synced: the opening writes out what the log holds, and the batch is synced as in any store.
    const store = await openLevelDatabase(this.location, { genesisHash: this.#genesisHash, createIfMissing: false })
    const removals = [cacheTermsKey, batchKey, exportKey].map((key): WriteOp => ({ type: 'delete', key }))
    await store.write(removals).finally(() => store.close())
  }

  close(): Promise<void> {
    return this.#database.close()
  }
}
