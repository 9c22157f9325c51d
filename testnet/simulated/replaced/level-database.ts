// node/platform/storage/level-database.ts of the simulated build. A store lives in memory, attached to a file in its
// folder. Scans and writes take virtual time, and a crash during a batch keeps either all of it or none.

import { type Database, verifyValues, type WriteOp } from '../../../node/platform/storage/database.ts'
import { storeLocked } from '../../../node/platform/storage/errors.ts'
import type { LevelDatabase, OpenOptions } from '../../../node/platform/storage/level-database.ts'
import { bytesEqual } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { worldFiles } from '../files.ts'
import { currentIncarnation, currentScheduler } from '../scheduler.ts'
import { StoredDatabase, storeFile, storeIn } from '../stores.ts'
import { resolve } from './path.ts'

/** Milliseconds until a cache's write, which has no sync, is handed to the system. */
const unsyncedMs = 0.05

class OpenDatabase implements LevelDatabase {
  readonly location: string
  readonly opened = { files: 1, tableBytesVerified: 0, tableBytesSkipped: 0, tornLog: false }
  readonly #stored: StoredDatabase
  readonly #syncs: boolean
  readonly #incarnation = currentIncarnation()
  readonly #waiting: { readonly ops: readonly WriteOp[]; done(): void; fail(error: MupibError): void }[] = []
  /** The batch that is begun and not on the disk. */
  #underWay: readonly WriteOp[] | undefined
  #failure: MupibError | undefined
  /** A write whose sync failed, but which the next process will find on disk anyway. */
  #unconfirmed: readonly WriteOp[] | undefined
  #closed: Promise<void> | undefined

  constructor(location: string, stored: StoredDatabase, isCache: boolean) {
    this.location = location
    this.#stored = stored
    this.#syncs = !isCache
    stored.owner = this.#incarnation
    this.#incarnation?.onEnd(() => this.#breakOff())
  }

  get batchNumber(): number {
    return this.#stored.batches
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#assertOpen()
    return this.#stored.rows.get(key)
  }

  has(key: Uint8Array): boolean {
    return this.get(key) !== undefined
  }

  /**
   * As in LevelDB, a scan sees the rows as of its start. It takes one read to get the rows, and another to find their
   * end.
   */
  async *iterate(options: Parameters<Database['iterate']>[0]): AsyncIterable<[Uint8Array, Uint8Array]> {
    this.#assertOpen()
    let count = 0
    for await (const row of this.#stored.rows.iterate(options)) {
      if (count++ === 0) await this.#read()
      yield row
    }
    await this.#read()
  }

  #read(): Promise<void> {
    this.#assertOpen()
    const scheduler = currentScheduler()!
    return new Promise(done =>
      scheduler.after(scheduler.readMsMax * (scheduler.random.uint32() / 2 ** 32) ** 4, this.#incarnation, done),
    )
  }

  write(ops: readonly WriteOp[]): Promise<void> {
    return new Promise((done, fail) => {
      this.#assertOpen()
      this.#incarnation?.step()
      if (this.#incarnation) this.#incarnation.writing += 1
      this.#waiting.push({ ops, done, fail })
      if (!this.#underWay) this.#writeWaiting()
    })
  }

  /**
   * Joins all waiting writes into one batch, as the real store does up to 8 MiB. So the first writer resumes while the
   * other writers' rows are already stored, but their in-memory state is not yet updated.
   */
  #writeWaiting(): void {
    const scheduler = currentScheduler()!
    const joined = this.#waiting.splice(0)
    const batch = joined.flatMap(({ ops }) => ops)
    const endsAt = Math.max(scheduler.now, this.#stored.stalledUntil) + (this.#syncs ? scheduler.syncMs : unsyncedMs)
    this.#underWay = batch
    scheduler.after(endsAt - scheduler.now, this.#incarnation, () => {
      this.#underWay = undefined
      this.#apply(batch)
      if (this.#incarnation) this.#incarnation.writing -= joined.length
      for (const { done, fail } of joined) {
        if (this.#failure) fail(this.#failure)
        else done()
      }
      if (this.#waiting.length > 0) this.#writeWaiting()
    })
  }

  #apply(ops: readonly WriteOp[]): void {
    const { fault } = this.#stored
    if (fault === 'store_write_failed' && !this.#failure && currentScheduler()!.random.chance(0.5))
      this.#unconfirmed = ops
    if (fault) this.#failure ??= new MupibError(fault, `the store ${this.location} cannot be written`)
    if (!this.#failure) this.#stored.write(ops, this.#syncs)
  }

  /** The process ended: the batch that it had begun may have reached the disk. */
  #breakOff(): void {
    if (currentScheduler()!.random.below(2) === 1 && this.#underWay) this.#apply(this.#underWay)
    if (this.#stored.owner === this.#incarnation) this.#release()
  }

  #release(): void {
    if (this.#unconfirmed) this.#stored.write(this.#unconfirmed, false)
    this.#unconfirmed = undefined
    this.#stored.owner = undefined
  }

  async compact(): Promise<void> {}

  approximateSize(): Promise<number> {
    return this.#stored.rows.approximateSize()
  }

  close(): Promise<void> {
    this.#closed ??= this.#finish()
    return this.#closed
  }

  async #finish(): Promise<void> {
    if (this.#underWay) await this.write([]).catch(() => {})
    this.#release()
  }

  #assertOpen(): void {
    if (this.#closed !== undefined) throw new MupibError('stopped', `store ${this.location} is closed`)
  }
}

export async function openLevelDatabase(
  location: string,
  { genesisHash, createIfMissing = true, isCache = false }: OpenOptions,
): Promise<LevelDatabase> {
  const folder = resolve(location)
  const files = worldFiles()
  const known = storeIn(folder)
  if (!known && !createIfMissing)
    throw new MupibError('store_missing', `there is no store in ${location}`, { location })
  if (known?.owner) throw storeLocked(location)
  if (known?.fault) throw new MupibError(known.fault, `the store ${location} cannot be used`)
  if (known && !bytesEqual(known.genesisHash, genesisHash))
    throw new MupibError('store_foreign', `store ${location} belongs to another network`)
  if (known?.isDamaged) await verifyValues(known.rows)
  const stored = known ?? new StoredDatabase(genesisHash)
  if (!known) {
    files.makeFolder(folder, 0o700)
    files.write(`${folder}/${storeFile}`, Buffer.alloc(0)).attachment = stored
  }
  return new OpenDatabase(location, stored, isCache)
}

export async function checkStore(location: string, genesisHash: Uint8Array) {
  const database = await openLevelDatabase(location, { genesisHash, createIfMissing: false })
  try {
    return { files: database.opened!, rows: await verifyValues(database), batches: database.batchNumber }
  } finally {
    await database.close()
  }
}

export async function copyStore(location: string, to: string): Promise<void> {
  const files = worldFiles()
  files.makeFolder(resolve(to), 0o700)
  files.put(`${resolve(to)}/${storeFile}`, files.file(`${resolve(location)}/${storeFile}`, 'open').copy())
}
