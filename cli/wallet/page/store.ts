// The page's storage in IndexedDB: the wallet's rows behind the storage port, and the page's own records. Both are in one
// database, so a browser deletes or restores key and tokens together. The port's `get` is synchronous, so an opening reads
// the rows into memory, except those that grow with the wallet's history. The wallet scans those, or loads them first.
//
// Limit: A browser reads the signatures of all its tokens for each action. It withdraws only when it runs out, so it holds
// little more than one top-up.

import { spendingTable } from '../../../node/extensions/paywall/buyer/spending.ts'
import { keyedCallsRange } from '../../../node/extensions/paywall/buyer/stored-calls.ts'
import type { Database, IterateOptions, WriteOp } from '../../../node/platform/storage/database.ts'
import { formatKey, newestFormat } from '../../../node/platform/storage/format.ts'
import { fromLatin1, type KeyRange } from '../../../node/platform/storage/keys.ts'
import { onDemandRanges } from '../../../node/wallet/store.ts'
import { toLatin1 } from '../../../proto/bytes.ts'
import { assert, MupibError } from '../../../proto/errors.ts'
import type { Joined } from '../../../proto/joining/applicant.ts'
import type { Wish } from '../../../proto/joining/application.ts'
import type { Refund } from '../../../proto/payment/refund.ts'
import { network } from './settings.ts'
import { beginWait } from './silence.ts'

export interface Identity {
  readonly seed: Uint8Array
  /** The bank that has the account. It stays when the page's operator chooses another for newcomers. */
  readonly bank: string
  /** The application that the bank has taken. */
  readonly wish?: Wish | undefined
  /** What the bank has last said about it. */
  readonly standing?: Pick<Joined, 'state' | 'transfer'> | undefined
  /** DER, once the account is open. */
  readonly certificate?: Uint8Array
}

/** Lets a site charge small prices without asking. */
export interface Allowance {
  /** An origin. */
  readonly site: string
  readonly vendor: string
  readonly maxPrice: bigint
  /** When the reader last confirmed a payment at this site, in milliseconds since 1970. */
  readonly confirmedAt: number
}

/** An entry of the account's statement. */
export interface Booking {
  readonly time: number
  readonly kind: string
  /** Positive if the account gained. */
  readonly amount: bigint
}

interface Records {
  readonly identity?: Identity | undefined
  readonly allowances?: readonly Allowance[]
  /** What vendors have paid back, as the bank has last listed it. */
  readonly refunds?: readonly Refund[]
  /** Set while the bank last said that the account is closed: its deposits and payouts, if the bank has listed them. */
  readonly closed?: { readonly bookings: readonly Booking[] | undefined } | undefined
  /** The network's time minus the device's, as last agreed. */
  readonly clockOffsetMs?: number
}

const storeName = `mupib ${network}`

const tables = ['rows', 'records'] as const
type Table = (typeof tables)[number]

const resultOf = <T>(request: IDBRequest<T>): Promise<T> =>
  new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result)
    request.onerror = () => reject(request.error)
  })

async function entriesOf<T>(table: IDBObjectStore, span?: IDBKeyRange): Promise<[string, T][]> {
  const [keys, values] = await Promise.all([resultOf(table.getAllKeys(span)), resultOf(table.getAll(span))])
  return keys.map((key, at) => [key as string, values[at]])
}

/** Returns so many of the last rows of a span, last first. */
async function lastOf(table: IDBObjectStore, span: IDBKeyRange, count: number): Promise<Row[]> {
  const rows: Row[] = []
  const request = table.openCursor(span, 'prev')
  for (let cursor = await resultOf(request); cursor; cursor = await resultOf(request)) {
    if (rows.push([cursor.key as string, cursor.value]) === count) break
    cursor.continue()
  }
  return rows
}

/** A key in Latin-1, which sorts like its bytes, and its value. */
type Row = [string, Uint8Array]

const spanOf = ({ gte, lt }: KeyRange): IDBKeyRange => IDBKeyRange.bound(toLatin1(gte), toLatin1(lt), false, true)

/** The rows that an opening leaves on the disk, sorted. */
const history = [...onDemandRanges, { gte: spendingTable.range().gte, lt: keyedCallsRange.lt }]
const isHistory = (key: string): boolean => history.some(range => spanOf(range).includes(key))
/** The ranges before, between and after those. */
const presentRanges = [...history, { gte: Uint8Array.of(0xff) }].map(({ gte }, at) => ({
  gte: history[at - 1]?.lt ?? Uint8Array.of(0),
  lt: gte,
}))

/** How many rows a backward scan of the history reads at once. Most such scans end within their first few rows. */
const pageRows = 64

export class PageStore implements Database {
  readonly #disk: IDBDatabase
  /** By their keys in Latin-1, which sort like the bytes. */
  readonly #rows: Map<string, Uint8Array>
  /** The parts of the history of which `#rows` has every row. */
  readonly #loaded: IDBKeyRange[] = []
  #records: Records
  /** Once it has rejected, every later write does. */
  #lastWrite = Promise.resolve()
  #isClosed = false
  /** Without the lock, another browser tab may be writing, and this copy may be out of date. */
  #isReadOnly = false

  private constructor(disk: IDBDatabase, rows: Map<string, Uint8Array>, records: Records) {
    this.#disk = disk
    this.#rows = rows
    this.#records = records
  }

  /** Throws `store_missing` if the browser keeps no data for the page, `store_newer`. */
  static async open(isReadOnly: boolean): Promise<PageStore> {
    let disk: IDBDatabase | undefined
    try {
      const opening = indexedDB.open(storeName, 1)
      opening.onupgradeneeded = () => {
        for (const table of tables) opening.result.createObjectStore(table)
      }
      disk = await resultOf(opening)
      // This waits for a write that a closed browser tab has left under way.
      const reading = disk.transaction(tables)
      const [rows, records] = await Promise.all([
        Promise.all(presentRanges.map(range => entriesOf<Uint8Array>(reading.objectStore('rows'), spanOf(range)))),
        entriesOf<unknown>(reading.objectStore('records')),
      ])
      const store = new PageStore(disk, new Map(rows.flat()), Object.fromEntries(records))
      store.#isReadOnly = isReadOnly
      if ((store.get(formatKey)?.[0] ?? 0) <= newestFormat) return store
      throw new MupibError('store_newer', 'a later version of this page has written the store')
    } catch (cause) {
      disk?.close()
      throw cause instanceof MupibError ? cause : new MupibError('store_missing', String(cause), { cause })
    }
  }

  get records(): Records {
    return this.#records
  }

  /** Replaces these records, and resolves once that is on disk. */
  async keep(changed: Records): Promise<void> {
    await this.#commit('records', Object.entries(changed))
    this.#records = { ...this.#records, ...changed }
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#checkOpen()
    const text = toLatin1(key)
    const value = this.#rows.get(text)
    // A row that is taken for missing could make the wallet pay again.
    assert(value || !isHistory(text) || this.#loaded.some(span => span.includes(text)), 'a row is not loaded')
    return value
  }

  async load(range: KeyRange): Promise<void> {
    for (const [key, value] of await entriesOf<Uint8Array>(this.#onDisk(), spanOf(range))) this.#rows.set(key, value)
    this.#loaded.push(spanOf(range))
  }

  #onDisk(): IDBObjectStore {
    this.#checkOpen()
    return this.#disk.transaction('rows').objectStore('rows')
  }

  has(key: Uint8Array): boolean {
    return this.get(key) !== undefined
  }

  async *iterate(options: IterateOptions): AsyncIterable<[Uint8Array, Uint8Array]> {
    this.#checkOpen()
    const { reverse, limit } = options
    const [first, end] = [toLatin1(options.gte), toLatin1(options.lt)]
    if (first >= end) return
    const isOnDisk = isHistory(first)
    if (isOnDisk && reverse) return yield* this.#backwards(options)
    const rows = isOnDisk
      ? await entriesOf<Uint8Array>(this.#onDisk(), spanOf(options))
      : [...this.#rows].filter(([key]) => key >= first && key < end).sort(([a], [b]) => (a < b ? -1 : 1))
    for (const [key, value] of (reverse ? rows.reverse() : rows).slice(0, limit)) yield [fromLatin1(key), value]
  }

  /** Rows that change during the scan may show either way. */
  async *#backwards({ gte, lt, limit = Infinity }: IterateOptions): AsyncIterable<[Uint8Array, Uint8Array]> {
    for (let left = limit, end = lt; left > 0 && toLatin1(gte) < toLatin1(end); left -= pageRows) {
      const rows = await lastOf(this.#onDisk(), spanOf({ gte, lt: end }), Math.min(left, pageRows))
      for (const [key, value] of rows) yield [fromLatin1(key), value]
      if (rows.length < pageRows) return
      end = fromLatin1(rows.at(-1)![0])
    }
  }

  /** Every write is synced. */
  async write(ops: readonly WriteOp[]): Promise<void> {
    // Values are copied, because IndexedDB would store the whole buffer behind a view.
    const changes = ops.map(op => [toLatin1(op.key), op.type === 'put' ? new Uint8Array(op.value) : undefined] as const)
    await this.#commit('rows', changes)
    for (const [key, value] of changes)
      if (value) this.#rows.set(key, value)
      else this.#rows.delete(key)
  }

  /** Deletes the keys whose value is undefined. Stamps the store with this page's format, so that older pages refuse it. */
  #commit(table: Table, changes: readonly (readonly [string, unknown])[]): Promise<void> {
    this.#checkOpen()
    if (this.#isReadOnly) throw new MupibError('stopped', 'the store is open only for reading')
    const commit = (): Promise<void> =>
      new Promise<void>((resolve, reject) => {
        const transaction = this.#disk.transaction(tables, 'readwrite', { durability: 'strict' })
        transaction.oncomplete = () => resolve()
        transaction.onabort = () => reject(transaction.error)
        try {
          for (const [key, value] of changes)
            if (value === undefined) transaction.objectStore(table).delete(key)
            else transaction.objectStore(table).put(value, key)
          transaction.objectStore('rows').put(Uint8Array.of(newestFormat), toLatin1(formatKey))
        } catch {
          // Otherwise the changes before this one would be committed alone.
          transaction.abort()
        }
      }).catch(cause => Promise.reject(new MupibError('store_write_failed', String(cause), { cause })))
    this.#lastWrite = this.#lastWrite.then(commit)
    return this.#lastWrite
  }

  /** The browser does this by itself. */
  async compact(): Promise<void> {}

  async approximateSize(): Promise<number> {
    return (await navigator.storage.estimate()).usage ?? 0
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#lastWrite.catch(() => {})
    this.#disk.close()
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new MupibError('stopped', 'the store is closed')
  }
}

async function onStore<T>(work: (store: PageStore) => Promise<T>, isReadOnly: boolean): Promise<T> {
  const store = await PageStore.open(isReadOnly)
  try {
    return await work(store)
  } finally {
    await store.close()
  }
}

/** Runs work on the store, once no other browser tab does. The browser frees the lock when its holder is closed. */
export function withStore<T>(work: (store: PageStore) => Promise<T>): Promise<T> {
  const endWait = beginWait('tab')
  return navigator.locks
    .request(storeName, () => {
      endWait()
      return onStore(work, false)
    })
    .catch(cause => {
      // A browser that blocks the page's data refuses the lock too.
      throw cause.name === 'SecurityError' ? new MupibError('store_missing', String(cause), { cause }) : cause
    })
    .finally(endWait)
}

/**
 * Reads the store as it is now, without waiting for other browser tabs. If one of those deletes a row that the reader has
 * yet to load, the store looks damaged, so the reader starts again.
 */
export const peekAtStore = <T>(read: (store: PageStore) => Promise<T>): Promise<T> =>
  onStore(read, true).catch(error => (error.code === 'store_corrupt' ? onStore(read, true) : Promise.reject(error)))
