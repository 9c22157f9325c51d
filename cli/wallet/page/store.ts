// The page's storage in IndexedDB: the wallet's rows behind the storage port, and the page's own records. Both are in one
// database, so a browser deletes or restores key and tokens together. The port reads synchronously, so an opening reads
// everything into memory.

import type { Database, IterateOptions, WriteOp } from '../../../node/platform/storage/database.ts'
import { formatKey, newestFormat } from '../../../node/platform/storage/format.ts'
import { fromLatin1 } from '../../../node/platform/storage/keys.ts'
import { toLatin1 } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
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

interface Records {
  readonly identity?: Identity | undefined
  readonly allowances?: readonly Allowance[]
  /** What vendors have paid back, as the bank has last listed it. */
  readonly refunds?: readonly Refund[]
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

async function entriesOf<T>(table: IDBObjectStore): Promise<[string, T][]> {
  const [keys, values] = await Promise.all([resultOf(table.getAllKeys()), resultOf(table.getAll())])
  return keys.map((key, at) => [key as string, values[at]])
}

export class PageStore implements Database {
  readonly #disk: IDBDatabase
  /** By their keys in Latin-1, which sort like the bytes. */
  readonly #rows: Map<string, Uint8Array>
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
        entriesOf<Uint8Array>(reading.objectStore('rows')),
        entriesOf<unknown>(reading.objectStore('records')),
      ])
      const store = new PageStore(disk, new Map(rows), Object.fromEntries(records))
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
    return this.#rows.get(toLatin1(key))
  }

  has(key: Uint8Array): boolean {
    return this.get(key) !== undefined
  }

  async *iterate({ gte, lt, reverse, limit }: IterateOptions): AsyncIterable<[Uint8Array, Uint8Array]> {
    this.#checkOpen()
    const [first, end] = [toLatin1(gte), toLatin1(lt)]
    const keys = [...this.#rows.keys()].filter(key => key >= first && key < end).sort()
    if (reverse) keys.reverse()
    yield* keys.slice(0, limit).map((key): [Uint8Array, Uint8Array] => [fromLatin1(key), this.#rows.get(key)!])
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
    return [...this.#rows].reduce((bytes, [key, value]) => bytes + key.length + value.length, 0)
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
    .finally(endWait)
}

/** Reads the store as it is now, without waiting for other browser tabs. */
export const peekAtStore = <T>(read: (store: PageStore) => Promise<T>): Promise<T> => onStore(read, true)
