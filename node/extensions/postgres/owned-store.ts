// The storage port on PostgreSQL, for the process that owns the store. A write goes to PostgreSQL, then to the cache,
// and only then resolves; reads come from the cache. While PostgreSQL is away, writes wait and the lease lapses.
//
// The cache is not synced. An owner that finds it damaged ends, so that the standby serves.
//
// Every write renews the lease, and an idle owner renews it four times in `leaseMs`. Without a lease, a service refuses
// requests, and cuts the connection instead of sending a reply. It also dials no validator, because a validator keeps
// only the newest connection of a key. What a former owner still sends to validators or banks was stored before, so the
// new owner would send the same.
import { setTimeout as pause } from 'node:timers/promises'
import { toLatin1 } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { toMupibError } from '../../platform/runtime/errors.ts'
import type { Database, IterateOptions, WriteOp } from '../../platform/storage/database.ts'
import { formatStamp } from '../../platform/storage/format.ts'
import type { KeyRange } from '../../platform/storage/keys.ts'
import { storeLimits } from '../../platform/storage/limits.ts'
import type { Cache } from './cache.ts'
import { undefinedTable } from './connection.ts'
import { lastTerm, standingOf } from './history.ts'
import type { Head, Row, Tables } from './tables.ts'

interface PendingWrite {
  readonly ops: readonly WriteOp[]
  readonly resolve: () => void
  readonly reject: (error: MupibError) => void
}

const renewalsPerLease = 4
const reconnectMs = 250
/** Deletions stay visible for so many batches. A cache that has missed more is loaded anew. */
const deletionsKept = 100_000
const purgedAtOnce = 1_000

export const setBack = ({ connection }: Tables): MupibError =>
  new MupibError('store_behind', `PostgreSQL at ${connection.place} was set back: it lacks what was stored there`, {
    hint: 'start the last primary with --recover; see "The database was set back" in docs/operating/postgres.md',
  })

/** Returns the last change of each key. */
function rowsOf(writes: readonly Pick<PendingWrite, 'ops'>[]): Row[] {
  const rows = new Map<string, Row>()
  for (const { ops } of writes)
    for (const op of ops) rows.set(toLatin1(op.key), { key: op.key, value: op.type === 'put' ? op.value : null })
  return [...rows.values()]
}

export class OwnedStore implements Database {
  readonly #tables: Tables
  readonly #cache: Cache
  readonly #leaseMs: number
  readonly #renewals: NodeJS.Timeout
  readonly #failed = Promise.withResolvers<never>()
  #head: Head
  /** When the last statement that went through was sent. The monotonic clock stands still while a machine sleeps. */
  #renewed = { monotonic: Number.NEGATIVE_INFINITY, wall: 0 }
  #waiting: PendingWrite[] = []
  #writing: Promise<void> | undefined
  #isStamped = false
  #outage: MupibError | undefined
  #failure: MupibError | undefined
  #isPatient: boolean
  #closed: Promise<void> | undefined

  private constructor(tables: Tables, cache: Cache, head: Head) {
    this.#tables = tables
    this.#cache = cache
    this.#head = head
    this.#leaseMs = head.owner!.leaseMs
    this.#isPatient = !head.owner!.isCommand
    this.#failed.promise.catch(() => {})
    // An empty write renews the lease. Its failure is reported through `failed`.
    const renew = (): unknown => this.#writing ?? this.write([]).catch(() => {})
    this.#renewals = setInterval(renew, this.#leaseMs / renewalsPerLease).unref()
  }

  /** Takes over tables and cache after `takeHead`. Resolves once the lease is held. Throws like `write`. */
  static async open(tables: Tables, cache: Cache, head: Head): Promise<OwnedStore> {
    const store = new OwnedStore(tables, cache, head)
    await store.write([])
    return store
  }

  /** While this is true, no other process has begun to serve, so what this one has read is the present state. */
  get holdsLease(): boolean {
    const { monotonic, wall } = this.#renewed
    return !this.#failure && Math.max(performance.now() - monotonic, Date.now() - wall) < this.#leaseMs
  }

  get head(): Head {
    return this.#head
  }

  get term(): string {
    return lastTerm(this.#head).id
  }

  /** Why the last statement did not go through, while it is being repeated. */
  get outage(): MupibError | undefined {
    return this.#outage
  }

  /** Rejects with `not_owner` after a takeover, with `store_behind`, `store_corrupt`, or the failure of a write. */
  get failed(): Promise<never> {
    return this.#failed.promise
  }

  get failure(): MupibError | undefined {
    return this.#failure
  }

  /** From now on, writes fail while PostgreSQL is away. Otherwise a party could not be stopped during an outage. */
  stopWaiting(): void {
    this.#isPatient = false
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#read(() => this.#cache.database.get(key))
  }

  has(key: Uint8Array): boolean {
    return this.#read(() => this.#cache.database.has(key))
  }

  async *iterate(options: IterateOptions): AsyncIterable<[Uint8Array, Uint8Array]> {
    try {
      yield* this.#cache.database.iterate(options)
    } catch (error) {
      this.#failIfDamaged(error)
      throw error
    }
  }

  #read<T>(read: () => T): T {
    try {
      return read()
    } catch (error) {
      this.#failIfDamaged(error)
      throw error
    }
  }

  /** An owner that kept its lease with a damaged cache would fail requests while a sound standby waits. */
  #failIfDamaged(error: unknown): void {
    if (error instanceof MupibError && error.code === 'store_corrupt') this.#fail(error)
  }

  #fail(error: MupibError): void {
    this.#failure ??= error
    clearInterval(this.#renewals)
    this.#failed.reject(this.#failure)
  }

  compact(range?: KeyRange): Promise<void> {
    return this.#cache.database.compact(range)
  }

  approximateSize(): Promise<number> {
    return this.#cache.database.approximateSize()
  }

  write(ops: readonly WriteOp[]): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#closed !== undefined) throw new MupibError('stopped', `store ${this.#cache.location} is closed`)
      if (this.#failure) throw this.#failure
      this.#waiting.push({ ops, resolve, reject })
      this.#writing ??= this.#writeWaiting()
    })
  }

  async #writeWaiting(): Promise<void> {
    while (this.#waiting.length > 0) {
      const group = this.#takeWaiting()
      try {
        const rows = rowsOf(group)
        if (!this.#failure) await this.#writeBatch(rows.length > 0 ? this.#stamped(rows) : rows)
      } catch (error) {
        this.#fail(toMupibError(error))
      }
      for (const { resolve, reject } of group) {
        if (this.#failure) reject(this.#failure)
        else resolve()
      }
    }
    this.#writing = undefined
  }

  /** Adds the format to the first rows that this owner writes. */
  #stamped(rows: readonly Row[]): readonly Row[] {
    if (this.#isStamped) return rows
    this.#isStamped = true
    return [...rows, ...rowsOf([{ ops: [formatStamp] }])]
  }

  /** Returns the oldest waiting writes that fit into one batch, at least one. */
  #takeWaiting(): PendingWrite[] {
    let bytes = 0
    const tooMany = this.#waiting.findIndex(({ ops }, count) => {
      for (const op of ops) bytes += op.key.length + (op.type === 'put' ? op.value.length : 0)
      return count > 0 && bytes > storeLimits.groupCommitBytes
    })
    return this.#waiting.splice(0, tooMany < 0 ? this.#waiting.length : tooMany)
  }

  async #writeBatch(rows: readonly Row[]): Promise<void> {
    const { batch, purged } = this.#head
    if (batch - purged >= deletionsKept + purgedAtOnce) {
      await this.#patiently(() => this.#tables.purge(this.#head, purged + purgedAtOnce))
      this.#head = { ...this.#head, purged: purged + purgedAtOnce }
    }
    await this.#commit(rows)
    if (rows.length > 0) await this.#cache.append(rows, this.#head.batch)
  }

  /** Repeating the statement is safe, because it does nothing once the database has the batch. */
  async #commit(rows: readonly Row[]): Promise<void> {
    const next = { ...this.#head, batch: this.#head.batch + Math.sign(rows.length) }
    const isWritten = await this.#patiently(async () => {
      const sentAt = { monotonic: performance.now(), wall: Date.now() }
      if (!(await this.#tables.write(this.#head, rows))) return false
      this.#renewed = sentAt
      return true
    })
    if (!isWritten) await this.#checkIsAt(next)
    this.#head = next
    // An attempt whose answer was lost has written the batch. A commit of our own proves that it is durable.
    if (!isWritten) await this.#commit([])
  }

  /** Throws `not_owner` or `store_behind` unless the store is open and has this term and batch. */
  async #checkIsAt(expected: Head): Promise<void> {
    const found = await this.#patiently(() => this.#tables.head())
    if (!found || found.id !== expected.id || found.state === 'behind') throw setBack(this.#tables)
    if (found.state === 'exported') throw new MupibError('not_owner', 'the store was moved out of PostgreSQL')
    if (lastTerm(found).id === lastTerm(expected).id && found.batch === expected.batch) return
    const standing = standingOf(this.#head, found)
    if (standing === 'follows' || standing === 'obsolete')
      throw new MupibError('not_owner', `${found.owner?.name ?? 'another process'} has taken the store over`, {
        hint: 'start this process again with --standby',
      })
    // The mark keeps a standby from serving the old state, and stops one that has already begun to.
    await this.#patiently(() => this.#tables.mark(found, 'behind'))
    throw setBack(this.#tables)
  }

  /** Repeats a statement until PostgreSQL answers it. Throws `store_write_failed` once nobody wants to wait. */
  async #patiently<T>(statement: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        const result = await statement()
        this.#outage = undefined
        return result
      } catch (error) {
        this.#outage = toMupibError(error)
        if (this.#outage.fields.sqlState === undefinedTable) throw setBack(this.#tables)
        // A refused login or right is repeated too, because an operator can mend it.
        if (!this.#isPatient) throw new MupibError('store_write_failed', this.#outage.message)
        await pause(reconnectMs)
      }
    }
  }

  /** Waits for the writes, and releases the lease. The party must have stopped answering. */
  close(): Promise<void> {
    this.#closed ??= this.#close()
    return this.#closed
  }

  async #close(): Promise<void> {
    this.stopWaiting()
    clearInterval(this.#renewals)
    await this.#writing
    this.#renewed = { monotonic: Number.NEGATIVE_INFINITY, wall: 0 }
    // If the release fails, the next owner waits for the lease to run out.
    if (!this.#outage) await this.#tables.release(this.#head).catch(() => {})
    this.#tables.connection.close()
    await this.#cache.close()
  }
}
