// Every read of LevelDB goes through here, because two rules govern its snapshots.
//
// Readers see a batch only when it has ended. LevelDB applies it on another thread, so rows would otherwise change
// between two reads of one synchronous function, and before their writer has updated its memory.
//
// No snapshot overlaps more than one batch, and every iterator holds a snapshot. If LevelDB 1.20 compacts rows that are
// newer than an open snapshot, it can split the versions of a key between two files, and later return the older one for
// good (google/leveldb#320). A batch reaches the files only once the next batch or a manual compaction has begun, so
// those wait for `outdated`.
//
// These rules cost about 10 µs for each batch.
//
// Limit: A store shows a row only once it is on disk. So on a slow disk, a bank's list of a user's orders lacks those
// that wait behind an earlier one, until the next `mupib user recover`. A user who asks an auditor about tokens waits
// for the disk, and that time counts against the user's share.
import type { Level } from 'level'
import type { IterateOptions } from './database.ts'
import type { LazyTables } from './lazy-tables.ts'
import { storeLimits } from './limits.ts'

type Bytes = Level<Uint8Array, Uint8Array>

/** A key, and its value as LevelDB has it. */
export type StoredRow = [key: Uint8Array, stored: Uint8Array]

/** The first rows of a range. */
export interface RowPage {
  readonly rows: readonly StoredRow[]
  /** Whether the range is known to have no further rows. */
  readonly isLast: boolean
}

/** Level copies the options of every read unless they name the encodings. */
interface ReadOptions {
  readonly snapshot: ReturnType<Bytes['snapshot']>
  readonly keyEncoding: 'view'
  readonly valueEncoding: 'view'
}

export class Snapshots {
  readonly #level: Bytes
  readonly #unverified: LazyTables
  /** Set while LevelDB applies a batch. */
  #beforeBatch: ReadOptions | undefined
  readonly #pagesBeingRead = new Set<Promise<RowPage>>()
  #outdated: Promise<void> | undefined

  constructor(level: Bytes, unverified: LazyTables) {
    this.#level = level
    this.#unverified = unverified
  }

  /** Resolves once all snapshots from before the last batch are closed; undefined if they are. Never rejects. */
  get outdated(): Promise<void> | undefined {
    return this.#outdated
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#unverified.verify(key, key)
    const stored = this.#beforeBatch
      ? this.#level.getSync<Uint8Array, Uint8Array>(key, this.#beforeBatch)
      : this.#level.getSync(key)
    this.#unverified.afterRead()
    return stored
  }

  /** Reads one page as it is now. Its iterator is closed before the caller gets the rows, so no caller can keep it open. */
  readPage(options: Required<IterateOptions>): Promise<RowPage> {
    const reading = this.#read(options)
      .then(page => this.#verified(page, options))
      .finally(() => this.#pagesBeingRead.delete(reading))
    this.#pagesBeingRead.add(reading)
    return reading
  }

  /** Verifies the blocks of all keys that a page covers, also of those that it lacks. */
  #verified(page: RowPage, { gte, lt, reverse }: Required<IterateOptions>): RowPage {
    const end = page.isLast ? undefined : page.rows.at(-1)?.[0]
    if (reverse) this.#unverified.verify(end ?? gte, lt)
    else this.#unverified.verify(gte, end ?? lt)
    this.#unverified.afterRead()
    return page
  }

  async #read(options: Required<IterateOptions>): Promise<RowPage> {
    const { readAheadBytes } = storeLimits
    const snapshot = this.#beforeBatch?.snapshot
    const iterator = this.#level.iterator({ ...options, highWaterMarkBytes: readAheadBytes, snapshot })
    try {
      const rows: StoredRow[] = []
      for (let bytes = 0; rows.length < options.limit && bytes < readAheadBytes;) {
        const more = await iterator.nextv(options.limit - rows.length)
        if (more.length === 0) return { rows, isLast: true }
        for (const [key, stored] of more) bytes += key.length + stored.length
        rows.push(...more)
      }
      return { rows, isLast: false }
    } finally {
      await iterator.close()
    }
  }

  /** Holds all reads at the present rows. The caller has waited for `outdated`. */
  beginBatch(): void {
    this.#beforeBatch = { snapshot: this.#level.snapshot(), keyEncoding: 'view', valueEncoding: 'view' }
  }

  /** Lets reads see the batch, if one was begun. */
  endBatch(): void {
    const snapshot = this.#beforeBatch?.snapshot
    if (!snapshot) return
    this.#beforeBatch = undefined
    const close = (): void => {
      // Level releases a snapshot at once if nothing reads from it.
      void snapshot.close()
      this.#outdated = undefined
    }
    if (this.#pagesBeingRead.size === 0) close()
    else this.#outdated = Promise.allSettled(this.#pagesBeingRead).then(close)
  }
}
