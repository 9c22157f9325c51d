// The final state in the database, verified when read: every page against its parent's hash, every row against its
// bucket, starting from the trusted root. Verified parts are cached, so a repeated look-up hashes only its key.

import { bytesEqual, toLatin1 } from '../../../proto/bytes.ts'
import { type Digest, sha256Latin1 } from '../../../proto/crypto/hash.ts'
import { assert } from '../../../proto/errors.ts'
import { Slab } from '../../../proto/memory/slab.ts'
import { createLru } from '../../platform/runtime/lru.ts'
import type { Database, PartReader, WriteOp } from '../../platform/storage/database.ts'
import { CorruptionError } from '../../platform/storage/errors.ts'
import { fromLatin1, prefixes, rangeOf, recordKey, statePageKey, stateRowKey } from '../../platform/storage/keys.ts'
import { storeLimits } from '../../platform/storage/limits.ts'
import { DeferredPages } from './deferred-pages.ts'
import { PageCache } from './page-cache.ts'
import {
  type BucketEntry,
  childHash,
  childNumber,
  emptyHash,
  findEntry,
  type HashText,
  hasChild,
  hashBytes,
  hashKey,
  hashPage,
  hashRow,
  isBucket,
  isPage,
  nibbleAt,
  rootNumber,
  type StatePage,
  toPage,
} from './state-pages.ts'
import { PageUpdate } from './state-update.ts'

/** A state row with the hash of its key. */
interface Row {
  readonly row: Uint8Array
  readonly keyHash: HashText
}

/** What the objects around a row take. */
const rowOverheadBytes = 200

/**
 * Keeps copies of verified rows of the state in two generations. Each generation has its own slab and is dropped whole,
 * so a row that stays in use never keeps the memory of other rows alive.
 */
export class RowCache {
  readonly #bytesMax: number
  #older = new Map<string, Row>()
  #recent = new Map<string, Row>()
  #slab = new Slab()
  /** Memory of the recent generation. Rows that were replaced count too, since they still lie in the slab. */
  #recentBytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  /** Returns what was last set under a key, unless that is forgotten. Its bytes never change. */
  get(key: string): Row | undefined {
    const recent = this.#recent.get(key)
    if (recent) return recent
    const older = this.#older.get(key)
    return older && this.set(key, older)
  }

  /** Keeps a copy of a row, and returns it. */
  set(key: string, { row, keyHash }: Row): Row {
    if (2 * this.#recentBytes >= this.#bytesMax) this.#beginGeneration()
    const copy = { row: this.#slab.copy(row), keyHash }
    this.#recent.set(key, copy)
    this.#recentBytes += key.length + row.length + rowOverheadBytes
    return copy
  }

  delete(key: string): void {
    this.#recent.delete(key)
    this.#older.delete(key)
  }

  #beginGeneration(): void {
    this.#older = this.#recent
    this.#recent = new Map()
    this.#slab = new Slab()
    this.#recentBytes = 0
  }
}

export interface ChangedRow extends Row, BucketEntry {}

/** Rows and pages changed by a commit. */
export interface StateChange {
  readonly root: HashText
  readonly rows: ReadonlyMap<string, ChangedRow>
  readonly pages: ReadonlyMap<number, StatePage>
  readonly attached: ReadonlyMap<Digest, Uint8Array>
}

/**
 * Returns what a row probably is. If the tree has the hash of these bytes, they are the row, and the disk is not read.
 * So a right guess does not notice that the stored row is damaged.
 */
export type Guess = () => Uint8Array

/** `isBeside` tells whether another row is part of the same change. */
type IsLasting = (key: string, row: Uint8Array, isBeside: (key: string) => boolean) => boolean

/** How much of the state to keep in memory. */
export interface StateCacheOptions {
  /** Names rows that are expected to stay as they are. They are seldom read soon, so they are cached only once they are. */
  readonly isLasting?: IsLasting
  readonly pageBytesCached?: number
  readonly rowBytesCached?: number
  readonly deferredBytes?: number
}

const noPages: ReadonlyMap<number, StatePage> = new Map()

export class StateBase {
  readonly #database: Database
  readonly #isLasting: IsLasting
  #root: HashText
  readonly #pages: PageCache
  readonly #rows: RowCache
  /** Verified parts of attached records, by their hash. */
  readonly #excerpts: RowCache
  readonly #readers = createLru<Digest, PartReader>(4_096)
  readonly #deferredBytes: number
  #deferred = new DeferredPages()
  /** What is on its way to the disk, newest first. */
  #unwritten: StateChange[] = []

  /** Throws CorruptionError. */
  constructor(database: Database, root: Uint8Array, options: StateCacheOptions = {}) {
    assert(root.length === hashBytes, 'a state root has 32 bytes')
    this.#database = database
    this.#isLasting = options.isLasting ?? (() => false)
    this.#root = toLatin1(root)
    this.#deferredBytes = options.deferredBytes ?? storeLimits.deferredBytes
    this.#pages = new PageCache(options.pageBytesCached ?? storeLimits.pageBytesCached)
    this.#rows = new RowCache(options.rowBytesCached ?? storeLimits.rowBytesCached)
    this.#excerpts = new RowCache(options.rowBytesCached ?? storeLimits.rowBytesCached)
    const noted = this.#deferred.readNotes(database)
    if (noted.length > 0) this.#computeDeferred(noted)
  }

  /** Nobody has certified the root of the stored pages. They are trusted because the update leads to the certified one. */
  #computeDeferred(noted: BucketEntry[]): void {
    const certified = this.#root
    const stored = this.#database.get(statePageKey(0, emptyHash))
    this.#root = stored ? hashPage(stored) : emptyHash
    const update = new PageUpdate(this, this.#root)
    this.#root = update.put(noted)
    if (this.#root !== certified)
      throw new CorruptionError('store is damaged: its newest changes do not lead to the root of its state')
    this.#deferred.keep(update.pages)
  }

  get root(): HashText {
    return this.#root
  }

  /** Returns the row under a key, or undefined if the tree proves that there is none. Throws CorruptionError. */
  get(key: string, guess?: Guess): Uint8Array | undefined {
    const known = this.#known(key)
    if (known !== undefined) return known.row
    const keyHash = hashKey(key)
    const rowHash = this.#rowHash(keyHash)
    if (rowHash === undefined) return undefined
    const guessed = guess?.()
    const row = guessed && hashRow(key, guessed) === rowHash ? guessed : this.#read(key, rowHash)
    return this.#rows.set(key, { row, keyHash }).row
  }

  #read(key: string, rowHash: HashText): Uint8Array {
    const row = this.#database.get(stateRowKey(key))
    if (row !== undefined && hashRow(key, row) === rowHash) return row
    const fault = row === undefined ? 'missing' : 'not the one that the root commits to'
    throw new CorruptionError(`store is damaged: a state row is ${fault}`, { stateKey: fromLatin1(key) })
  }

  /** Returns the part of an attached record that has this hash. Throws CorruptionError. */
  excerpt(record: Digest, from: number, length: number, hash: HashText): Uint8Array {
    const known = this.#excerpts.get(hash)
    if (known) return known.row
    const row = this.#partOf(record, from, length)
    if (!row || sha256Latin1(row) !== hash)
      throw new CorruptionError(`store is damaged: record ${record} is not the one that the state commits to`)
    return this.#excerpts.set(hash, { row, keyHash: hash }).row
  }

  #partOf(record: Digest, from: number, length: number): Uint8Array | undefined {
    for (const { attached } of this.#unwritten)
      if (attached.has(record)) return attached.get(record)!.subarray(from, from + length)
    const read = this.#readers.get(record) ?? this.#database.partsOf?.(recordKey(record))
    if (!read) return this.#database.get(recordKey(record))?.subarray(from, from + length)
    this.#readers.set(record, read)
    return read(from, length)
  }

  #known(key: string): Row | undefined {
    let known = this.#rows.get(key)
    for (const { rows } of this.#unwritten) known ??= rows.get(key)
    return known
  }

  /** Returns the hash of a key, from the cache if its row is there. */
  keyHash(key: string): HashText {
    return this.#known(key)?.keyHash ?? hashKey(key)
  }

  #rowHash(keyHash: HashText): HashText | undefined {
    if (this.#root === emptyHash) return undefined
    let number = rootNumber
    let page = this.page(number, keyHash, undefined)
    while (!isBucket(page.bytes)) {
      const nibble = nibbleAt(keyHash, page.depth)
      if (!hasChild(page, nibble)) return undefined
      number = childNumber(number, nibble)
      page = this.page(number, keyHash, page)
    }
    return findEntry(page, keyHash)
  }

  /**
   * Returns the page with a number, which lies above `keyHash`. It must have the hash that its parent names; the root
   * has no parent. The next commit may overwrite its bytes. Throws CorruptionError.
   */
  page(number: number, keyHash: HashText, parent: StatePage | undefined): StatePage {
    const depth = parent ? parent.depth + 1 : 0
    const deferred = this.#deferred.pages.get(number)
    if (deferred) return deferred
    let known: Uint8Array | undefined = this.#pages.get(number)
    for (const { pages } of this.#unwritten) known ??= pages.get(number)?.bytes
    if (known !== undefined) return toPage(depth, keyHash, known)
    const bytes = this.#database.get(statePageKey(depth, keyHash))
    if (bytes === undefined)
      throw new CorruptionError('store is damaged: a page of the state tree is missing', { depth })
    const expected = parent ? childHash(parent, nibbleAt(keyHash, parent.depth)) : this.#root
    if (!isPage(bytes) || hashPage(bytes) !== expected) {
      throw new CorruptionError('store is damaged: a page of the state tree is not the one that its parent names', {
        depth,
      })
    }
    this.#pages.set(number, bytes)
    return toPage(depth, keyHash, bytes)
  }

  /**
   * Makes a change the final state at once. Returns the operations that store it, and what to call when that is done.
   * Commits must be written in their order.
   */
  commit({ root, rows, pages, attached }: StateChange): { ops: WriteOp[]; written: () => void } {
    const ops: WriteOp[] = []
    const isBeside = (key: string): boolean => rows.has(key)
    for (const [key, row] of rows) {
      const isLasting = this.#isLasting(key, row.row, isBeside)
      ops.push({ type: 'put', key: stateRowKey(key), value: row.row, isLasting })
      if (isLasting) this.#rows.delete(key)
      else this.#rows.set(key, row)
    }
    for (const [digest, value] of attached) ops.push({ type: 'put', key: recordKey(digest), value, isLasting: true })
    this.#root = root
    this.#deferred.keep(pages)
    const isDue = this.#deferred.isDue(this.#deferredBytes)
    if (!isDue && rows.size > 0) ops.push(this.#deferred.note(rows))
    const unwritten = { root, rows, attached, pages: isDue ? this.#writeDeferred(ops) : noPages }
    this.#unwritten.unshift(unwritten)
    return { ops, written: () => this.#forget(unwritten) }
  }

  #forget(written: StateChange): void {
    this.#unwritten = this.#unwritten.filter(change => change !== written)
  }

  /** Adds the operations that write the deferred pages, and returns these. */
  #writeDeferred(ops: WriteOp[]): ReadonlyMap<number, StatePage> {
    const { pages } = this.#deferred
    for (const op of this.#deferred.operations()) ops.push(op)
    for (const [number, { bytes }] of pages) this.#pages.set(number, bytes)
    this.#deferred = new DeferredPages()
    return pages
  }

  /** Yields all pages with their keys in the store, in the order of those. The stored ones are not verified here. */
  async *allPages(): AsyncGenerator<readonly [Uint8Array, Uint8Array]> {
    const deferred = [...this.#deferred.pages.values()]
      .map(({ depth, sample, bytes }) => [statePageKey(depth, sample), bytes] as const)
      .sort(([a], [b]) => Buffer.compare(a, b))
    let next = 0
    for await (const stored of this.#database.iterate(rangeOf(prefixes.statePage))) {
      while (next < deferred.length && Buffer.compare(deferred[next]![0], stored[0]) < 0) yield deferred[next++]!
      yield next < deferred.length && bytesEqual(deferred[next]![0], stored[0]) ? deferred[next++]! : stored
    }
    yield* deferred.slice(next)
  }
}
