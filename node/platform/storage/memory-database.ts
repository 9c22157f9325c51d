// The storage port in memory, for tests and simulations. Passes the same tests as level-database.ts, and its disk can
// lose power and rot.
import { toLatin1 } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { type Database, fromStored, type IterateOptions, toStored, type WriteOp, wholeRange } from './database.ts'
import { fromLatin1, type KeyRange, lowerBound } from './keys.ts'

/** A database with the failures of a disk. */
export interface MemoryDatabase extends Database {
  /** Writes like a disk that has not synced yet, so that `crash` can lose the write. The next `write` syncs it. */
  writeUnsynced(ops: readonly WriteOp[]): void
  /**
   * Loses power: unsynced writes are lost, except the oldest `kept` (a log reaches the disk in order). The database
   * then continues as after a restart.
   */
  crash(kept?: number): void
  /** Returns a copy as a separate database, such as an old backup. */
  snapshot(): MemoryDatabase
  /** Returns all keys, in order. */
  keys(): Uint8Array[]
  /** Changes a value as stored, checksum included; undefined removes it. */
  damage(key: Uint8Array, change: (stored: Uint8Array) => Uint8Array | undefined): void
}

/** A value as latin1 text, which nobody can change. It needs a checksum only once it is damaged, and is then bytes as on a disk. */
type Stored = string | Uint8Array
type Rows = Map<string, Stored>
type Change = [key: string, stored: Stored | undefined]

/** Returns a copy, because a reader that changes its result must not change the disk. */
const read = (key: Uint8Array, stored: Stored): Uint8Array =>
  typeof stored === 'string' ? fromLatin1(stored) : fromStored(key, new Uint8Array(stored))

/** Creates an empty database in memory. */
export function createMemoryDatabase(): MemoryDatabase {
  return new MemoryStore(new Map())
}

class MemoryStore implements MemoryDatabase {
  readonly #rows: Rows
  /** What would undo each write since the last sync. */
  #unsynced: Change[][] = []
  /** All keys in order, from the first iteration on. */
  #sorted: string[] | undefined
  #bytes = 0
  #closed = false

  constructor(rows: Rows) {
    this.#rows = rows
    for (const [key, stored] of rows) this.#bytes += key.length + stored.length
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#assertOpen()
    const stored = this.#rows.get(toLatin1(key))
    return stored === undefined ? undefined : read(key, stored)
  }

  has(key: Uint8Array): boolean {
    return this.get(key) !== undefined
  }

  async *iterate(options: IterateOptions): AsyncIterable<[Uint8Array, Uint8Array]> {
    this.#assertOpen()
    const keys = this.#keysOf(options)
    if (options.reverse) keys.reverse()
    const found = keys.slice(0, options.limit).map(text => [text, this.#rows.get(text)!] as const)
    for (const [text, stored] of found) {
      const key = fromLatin1(text)
      yield [key, read(key, stored)]
      this.#assertOpen()
    }
  }

  async write(ops: readonly WriteOp[]): Promise<void> {
    this.writeUnsynced(ops)
    this.#unsynced = []
  }

  writeUnsynced(ops: readonly WriteOp[]): void {
    this.#assertOpen()
    const changes = ops.map((op): Change => [toLatin1(op.key), op.type === 'put' ? toLatin1(op.value) : undefined])
    this.#unsynced.push(changes.map(([key, stored]) => [key, this.#set(key, stored)]))
  }

  async compact(_range?: KeyRange): Promise<void> {
    this.#assertOpen()
  }

  async approximateSize(): Promise<number> {
    this.#assertOpen()
    return this.#bytes
  }

  async close(): Promise<void> {
    this.#closed = true
  }

  crash(kept = 0): void {
    for (const undos of this.#unsynced.splice(kept).reverse()) {
      for (const [key, before] of undos.reverse()) this.#set(key, before)
    }
    this.#unsynced = []
    this.#closed = false
  }

  snapshot(): MemoryDatabase {
    return new MemoryStore(new Map(this.#rows))
  }

  keys(): Uint8Array[] {
    return this.#keysOf(wholeRange).map(fromLatin1)
  }

  damage(key: Uint8Array, change: (stored: Uint8Array) => Uint8Array | undefined): void {
    const text = toLatin1(key)
    const stored = this.#rows.get(text)
    if (stored === undefined) throw new RangeError('nothing is stored under that key')
    this.#set(text, change(new Uint8Array(typeof stored === 'string' ? toStored(key, fromLatin1(stored)) : stored)))
  }

  #assertOpen(): void {
    if (this.#closed) throw new MupibError('stopped', 'the store is closed')
  }

  /** Stores or removes a row and returns the old one. */
  #set(key: string, stored: Stored | undefined): Stored | undefined {
    const before = this.#rows.get(key)
    if (before !== undefined) this.#bytes -= key.length + before.length
    if (stored === undefined) this.#rows.delete(key)
    else {
      this.#rows.set(key, stored)
      this.#bytes += key.length + stored.length
    }
    if (before !== undefined && stored === undefined) this.#sorted?.splice(lowerBound(this.#sorted, key), 1)
    if (before === undefined && stored !== undefined) this.#sorted?.splice(lowerBound(this.#sorted, key), 0, key)
    return before
  }

  #keysOf({ gte, lt }: KeyRange): string[] {
    this.#sorted ??= [...this.#rows.keys()].sort()
    return this.#sorted.slice(lowerBound(this.#sorted, toLatin1(gte)), lowerBound(this.#sorted, toLatin1(lt)))
  }
}
