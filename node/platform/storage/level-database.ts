// The storage port on LevelDB. Opens a store only if it is undamaged, of this network, of a known format, and not in
// use. Writes run one after the other, because LevelDB's threads would reorder them; those that wait meanwhile go
// into one batch (group commit).
//
// Every batch is synced. LevelDB closes a full log without syncing it, so a power loss could drop an unsynced batch and
// keep a later one, and the store would be refused as damaged. The writers of a group resume one after the other, so
// the first one sees rows that the others have not yet noted in memory.
import { randomInt } from 'node:crypto'
import { readdir, realpath } from 'node:fs/promises'
import { resolve } from 'node:path'
import { Level } from 'level'
import { bytesEqual, Reader, toHex, Writer } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { makeFolder } from '../runtime/folders.ts'
import { abandon } from '../runtime/shut-down.ts'
import { BackgroundCheck, endCheck, type OpeningCheck, resumeCheck } from './background-check.ts'
import { batchMarker, verifyBatchRing, verifyRecentBatches } from './batch-ring.ts'
import { openHere, pagesToCopy } from './copying.ts'
import {
  checksumBytes,
  type Database,
  fromStored,
  type IterateOptions,
  type PartReader,
  type Put,
  payloadOf,
  toStored,
  verifyValues,
  type WriteOp,
  wholeRange,
} from './database.ts'
import { CorruptionError, storeLocked, toStoreError } from './errors.ts'
import { formatKey, formatStamp, genesisKey, newestFormat, valueLogKey } from './format.ts'
import { type KeyRange, prefixes, rangeOf } from './keys.ts'
import { LazyTables } from './lazy-tables.ts'
import { type FilesReport, storeFolderState, verifyStoreFiles } from './leveldb-files.ts'
import { storeLimits } from './limits.ts'
import { Scan } from './scan.ts'
import { Snapshots } from './snapshots.ts'
import { isPointerLength, ValueLog } from './value-log.ts'

/** What the checksum of a pointer covers in place of the key, so that no value is ever taken for a pointer. */
function pointerKey(key: Uint8Array): Uint8Array {
  const changed = Buffer.from(key)
  changed[0]! ^= 0xff
  return changed
}

/** Returns the pointer into the value log, if that is what is stored. */
const pointerIn = (key: Uint8Array, stored: Uint8Array): Uint8Array | undefined =>
  isPointerLength(stored.length - checksumBytes) ? payloadOf(pointerKey(key), stored) : undefined

export interface OpenOptions {
  /** Hash of the genesis file, 32 bytes. A store belongs to one network. */
  readonly genesisHash: Uint8Array
  /** If false, a folder without a store is refused (`store_missing`). Default true. */
  readonly createIfMissing?: boolean
  /** Bytes of tables, and of the value log, to verify before the store is used, newest first. */
  readonly tableBytesVerified?: number
  /**
   * The sorted ranges that only grow. Their blocks are verified when they are first read, and not at the opening, which
   * then also looks only for recent missing batches.
   */
  readonly history?: readonly KeyRange[]
  /**
   * For a service. The store then opens after verifying only its newest files, and verifies the others while it is
   * used. If it finds damage once it is open, it calls this, and fails every later read and opening.
   */
  readonly onDamage?: ((error: MupibError) => void) | undefined
  /** True for a copy that can be loaded again. Its batches are not synced, and a power loss may leave it damaged. */
  readonly isCache?: boolean
}

/** A store on disk. */
export interface LevelDatabase extends Database {
  readonly location: string
  /** What was verified before the store was opened; undefined for a new one. */
  readonly opened: FilesReport | undefined
  /** Number of the newest batch written. */
  readonly batchNumber: number
}

// The types of `level` cover only what it shares with browsers. On Node it is classic-level, which also has these.
type Bytes = Level<Uint8Array, Uint8Array> & {
  compactRange(start: Uint8Array, end: Uint8Array): Promise<void>
  approximateSize(start: Uint8Array, end: Uint8Array): Promise<number>
}

interface PendingWrite {
  readonly ops: readonly WriteOp[]
  readonly resolve: () => void
  readonly reject: (error: MupibError) => void
}

/**
 * Opens the store in a folder, or creates one.
 * @throws MupibError store_missing, store_locked, store_corrupt, store_foreign, store_newer, disk_full, permission,
 *   bad_config
 */
export async function openLevelDatabase(location: string, options: OpenOptions): Promise<LevelDatabase> {
  try {
    const state = await storeFolderState(location)
    if (state !== 'store' && options.createIfMissing === false) {
      throw new MupibError('store_missing', `there is no store in ${location}`, {
        location,
        hint: 'check "store" in the config; if the path is right, start its service first, which creates the store',
      })
    }
    if (state === 'missing') makeFolder(location)
  } catch (error) {
    throw toStoreError(error, location, 'store_write_failed')
  }
  const place = await realpath(resolve(location))
  if (openHere.has(place)) throw storeLocked(location)
  openHere.set(place, undefined)
  const { onDamage } = options
  const unverified = onDamage
    ? new BackgroundCheck(location, error => onDamage(toStoreError(error, location, 'store_corrupt')))
    : new LazyTables()
  const release = (): void => {
    unverified.close()
    openHere.delete(place)
  }
  try {
    const database = await openStore(location, options, unverified, release)
    openHere.set(place, database)
    return database
  } catch (error) {
    release()
    throw error
  }
}

/**
 * For `node check`: verifies every byte of every file, then every value. The store must not be in use. `verifyState`
 * checks the state's root.
 * @throws MupibError as openLevelDatabase
 */
export async function checkStore(
  location: string,
  genesisHash: Uint8Array,
): Promise<{ files: FilesReport; rows: number; batches: number }> {
  const database = await openLevelDatabase(location, {
    genesisHash,
    createIfMissing: false,
    tableBytesVerified: Number.POSITIVE_INFINITY,
  })
  try {
    return { files: database.opened!, rows: await verifyValues(database), batches: database.batchNumber }
  } finally {
    await database.close()
  }
}

/**
 * Copies a store into a new folder, as it is at one moment. If this process has it open, writes may continue
 * meanwhile.
 * @throws MupibError as openLevelDatabase; `store_locked` if another process has it open
 */
export async function copyStore(location: string, to: string, genesisHash: Uint8Array): Promise<void> {
  const open = openHere.get(await realpath(resolve(location)))
  const source = open ?? (await openLevelDatabase(location, { genesisHash, createIfMissing: false }))
  try {
    const copy = await openLevelDatabase(to, { genesisHash })
    try {
      for await (const page of pagesToCopy(source)) await copy.write(page)
    } finally {
      await copy.close()
    }
  } finally {
    if (!open) await source.close()
  }
}

/** Verifies a store's files, except for what it leaves to `unverified`. */
async function verifyFiles(
  location: string,
  bytesVerified: number,
  { history }: OpenOptions,
  unverified: LazyTables,
): Promise<OpeningCheck> {
  const wasUnfinished = resumeCheck(location)
  if (history) {
    const report = await verifyStoreFiles(location, 0, table => unverified.add(location, table))
    // A compaction would give damaged blocks new checksums.
    unverified.verifyAllBut(unverified.needsCompaction ? [] : [rangeOf(prefixes.batchMarker), ...history])
    return { report }
  }
  const begun = unverified instanceof BackgroundCheck && (await unverified.verifyNewest(bytesVerified, wasUnfinished))
  return begun || { report: await verifyStoreFiles(location, bytesVerified) }
}

async function openStore(
  location: string,
  options: OpenOptions,
  unverified: LazyTables,
  onClose: () => void,
): Promise<LevelDatabase> {
  const isNew = (await storeFolderState(location)) !== 'store'
  const bytesVerified = options.tableBytesVerified ?? storeLimits.tableBytesVerifiedAtOpen
  let verified: OpeningCheck | undefined
  if (!isNew) {
    await assertUnlocked(location)
    const before = await dataFiles(location)
    verified = await verifyFiles(location, bytesVerified, options, unverified).catch(async error => {
      // If files change while they are read, another process has opened the store meanwhile.
      await assertUnlocked(location)
      // It may have closed it again by now.
      if ((await dataFiles(location)) !== before) throw storeLocked(location)
      throw toStoreError(error, location, 'store_corrupt')
    })
  }
  const level = newLevel(location)
  const values = new ValueLog(location)
  try {
    await level.open({ createIfMissing: isNew, errorIfExists: isNew })
    const { report, valueBytesNow, check } = verified ?? {}
    check?.watchCompactions()
    const store = new LevelStore(level, new Snapshots(level, unverified), values, location, report, options, onClose)
    await store.identify(options)
    const logged = store.get(valueLogKey)
    if (logged) await values.open(new Reader(logged).u64(), bytesVerified, valueBytesNow)
    if (check) check.begin(values)
    else endCheck(location)
    if (unverified instanceof BackgroundCheck) unverified.beginScrubbing(values)
    // Nearly all outdated rows lie before the history. The whole range would make LevelDB rewrite every level.
    if (options.history && unverified.needsCompaction)
      await store.compact({ ...wholeRange, lt: options.history[0]?.gte ?? wholeRange.lt })
    return store
  } catch (error) {
    const typed = toStoreError(error, location, 'store_corrupt')
    // Another process has created the store meanwhile.
    return abandon(existsAlready(typed) ? storeLocked(location) : typed, values, level)
  }
}

const existsAlready = ({ message }: Error): boolean => message.includes('exists (error_if_exists')

/** Names the numbered files of a store. Every opening and every compaction changes them. */
const dataFiles = async (location: string): Promise<string> =>
  String((await readdir(location)).filter(name => /\d/.test(name)).sort())

function newLevel(location: string): Bytes {
  return new Level<Uint8Array, Uint8Array>(location, {
    keyEncoding: 'view',
    valueEncoding: 'view',
    // Hashes and signatures do not compress, and uncompressed tables are read directly from the mapped file.
    compression: false,
    // Validators write the same bytes. With buffers of one size, all would flush and compact at the same moment.
    writeBufferSize: randomInt(storeLimits.writeBufferBytes.least, storeLimits.writeBufferBytes.most),
    cacheSize: storeLimits.blockCacheBytes,
    blockSize: storeLimits.tableBlockBytes,
    maxFileSize: storeLimits.tableFileBytes,
  }) as Bytes
}

/**
 * LevelDB takes the lock before it checks `errorIfExists`. This is the only way to test the lock without changing
 * anything.
 */
async function assertUnlocked(location: string): Promise<void> {
  const probe = newLevel(location)
  try {
    await probe.open({ createIfMissing: false, errorIfExists: true })
  } catch (error) {
    const typed = toStoreError(error, location, 'store_write_failed')
    if (typed.code !== 'store_write_failed') throw typed
    if (!existsAlready(typed)) throw typed
  } finally {
    await probe.close()
  }
}

/** Returns the rows of a batch that belong in the value log; undefined if they are not worth a second sync. */
function worthLogging(writes: readonly PendingWrite[]): Put[] | undefined {
  const isLarge = (op: WriteOp): op is Put =>
    op.type === 'put' && op.isLasting === true && op.value.length >= storeLimits.loggedValueBytes
  const large = writes.flatMap(({ ops }) => ops.filter(isLarge))
  return large.reduce((sum, { value }) => sum + value.length, 0) >= storeLimits.loggedBatchBytes ? large : undefined
}

/** LevelDB copies a value as it is put into a batch, so one buffer serves all. */
const spare = Buffer.allocUnsafeSlow(64 * 1024)

/** @param pointer where the value lies in the value log, if it does */
function addTo(batch: ReturnType<Bytes['batch']>, op: WriteOp, pointer: Uint8Array | undefined): void {
  if (pointer) batch.put(op.key, toStored(pointerKey(op.key), pointer, spare))
  else if (op.type === 'put') batch.put(op.key, toStored(op.key, op.value, spare))
  else batch.del(op.key)
}

class LevelStore implements LevelDatabase {
  readonly location: string
  readonly opened: FilesReport | undefined
  readonly #level: Bytes
  readonly #snapshots: Snapshots
  readonly #scans = new Set<Scan>()
  readonly #values: ValueLog
  readonly #isCache: boolean
  readonly #onClose: () => void
  #batchNumber = 0
  /** The first batch names the format, so a store that is only read stays usable for the version that wrote it. */
  #isLabelled = false
  #waiting: PendingWrite[] = []
  #writing: Promise<void> | undefined
  #failure: MupibError | undefined
  #closed: Promise<void> | undefined

  constructor(
    level: Bytes,
    snapshots: Snapshots,
    values: ValueLog,
    location: string,
    opened: FilesReport | undefined,
    { isCache = false }: OpenOptions,
    onClose: () => void,
  ) {
    this.#level = level
    this.#snapshots = snapshots
    this.#values = values
    this.location = location
    this.opened = opened
    this.#isCache = isCache
    this.#onClose = onClose
  }

  get batchNumber(): number {
    return this.#batchNumber
  }

  /** Refuses a store of another network or format, or with a missing batch. Labels a new store. */
  async identify({ genesisHash, history }: OpenOptions): Promise<void> {
    const format = this.get(formatKey)
    if (format === undefined) {
      for await (const [key] of this.iterate({ ...wholeRange, limit: 1 })) {
        throw new CorruptionError(`store is damaged: it has no format, but holds key ${toHex(key)}`)
      }
      return this.write([{ type: 'put', key: genesisKey, value: genesisHash }])
    }
    if (format[0] === 0) throw new CorruptionError('store is damaged: its format is 0')
    // One byte in this and every later format, so that each version can read it in any other's store.
    if (format.length !== 1 || format[0]! > newestFormat) {
      throw new MupibError(
        'store_newer',
        `store ${this.location} has format ${format[0]}, this program knows up to ${newestFormat}`,
        {
          hint: 'Use the version of mupib that wrote it, or a newer one.',
          format: format[0],
        },
      )
    }
    const found = this.get(genesisKey)
    if (found === undefined) throw new CorruptionError('store is damaged: it does not name its network')
    if (!bytesEqual(found, genesisHash)) {
      throw new MupibError('store_foreign', `store ${this.location} belongs to another network`, {
        hint: 'Check the folder and the genesis file in the configuration: each network needs a store of its own.',
        genesis: toHex(found),
        expected: toHex(genesisHash),
      })
    }
    this.#isLabelled = format[0]! >= newestFormat
    this.#batchNumber = await (history ? verifyRecentBatches(this) : verifyBatchRing(this))
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#read(key, stored => this.#valueOf(key, stored))
  }

  partsOf(key: Uint8Array): PartReader | undefined {
    const pointer = this.#read(key, stored => pointerIn(key, stored))
    return pointer && this.#values.partsOf(pointer)
  }

  has(key: Uint8Array): boolean {
    return this.#read(key, stored => pointerIn(key, stored) ?? fromStored(key, stored)) !== undefined
  }

  #read(key: Uint8Array, open: (stored: Uint8Array) => Uint8Array | undefined): Uint8Array | undefined {
    this.#assertOpen()
    try {
      const stored = this.#snapshots.get(key)
      return stored && open(stored)
    } catch (error) {
      throw toStoreError(error, this.location, 'store_corrupt')
    }
  }

  #valueOf(key: Uint8Array, stored: Uint8Array): Uint8Array {
    const pointer = pointerIn(key, stored)
    return pointer ? this.#values.read(pointer) : fromStored(key, stored)
  }

  async *iterate(options: IterateOptions): AsyncIterable<[Uint8Array, Uint8Array]> {
    this.#assertOpen()
    const scan = new Scan(this.#snapshots, options)
    this.#scans.add(scan)
    try {
      while (!scan.isDone) {
        for (const [key, stored] of await scan.nextRows())
          yield [new Uint8Array(key.buffer, key.byteOffset, key.length), this.#valueOf(key, stored)]
        this.#assertOpen()
      }
    } catch (error) {
      // closing the store ends its iterators with an error, which is no sign of damage
      this.#assertOpen()
      throw toStoreError(error, this.location, 'store_corrupt')
    } finally {
      this.#scans.delete(scan)
    }
  }

  write(ops: readonly WriteOp[]): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#assertOpen()
      if (this.#failure !== undefined) throw this.#failure
      this.#waiting.push({ ops, resolve, reject })
      this.#writing ??= this.#writeWaiting()
    })
  }

  /** Runs once no write waits, because it moves the newest rows into files, which no open snapshot may be older than. */
  async compact(range: KeyRange = wholeRange): Promise<void> {
    while (this.#writing !== undefined) await this.#writing
    this.#assertOpen()
    const compacted = Promise.resolve(this.#snapshots.outdated).then(() =>
      this.#level.compactRange(range.gte, range.lt),
    )
    this.#writing = Promise.allSettled([compacted]).then(() => this.#writeWaiting())
    return compacted
  }

  async approximateSize(): Promise<number> {
    this.#assertOpen()
    return (await this.#level.approximateSize(wholeRange.gte, wholeRange.lt)) + this.#values.length
  }

  close(): Promise<void> {
    this.#closed ??= (async () => {
      await this.#writing
      await this.#values.close().finally(() => this.#level.close())
      this.#onClose()
    })()
    return this.#closed
  }

  #assertOpen(): void {
    if (this.#closed !== undefined) throw new MupibError('stopped', `store ${this.location} is closed`)
  }

  async #writeWaiting(): Promise<void> {
    while (this.#waiting.length > 0) {
      if (this.#snapshots.outdated !== undefined) await this.#snapshots.outdated
      const group = this.#takeWaiting()
      const keys: Uint8Array[] = []
      if (this.#failure === undefined) {
        await this.#writeBatch(group, keys).catch(error => {
          this.#failure = toStoreError(error, this.location, 'store_write_failed')
        })
      }
      for (const scan of this.#scans) scan.keep(keys)
      this.#snapshots.endBatch()
      for (const write of group) {
        if (this.#failure === undefined) write.resolve()
        else write.reject(this.#failure)
      }
    }
    this.#writing = undefined
  }

  /** Returns the oldest waiting writes that fit into one batch, at least one. */
  #takeWaiting(): PendingWrite[] {
    let bytes = 0
    let count = 0
    for (const { ops } of this.#waiting) {
      for (const op of ops) bytes += op.key.length + (op.type === 'put' ? op.value.length : 0)
      if (count > 0 && bytes > storeLimits.groupCommitBytes) break
      count++
    }
    return this.#waiting.splice(0, count)
  }

  /** Appends lasting values to the log. Returns their pointers. */
  async #logValues(lasting: readonly Put[]): Promise<Map<WriteOp, Uint8Array>> {
    const values = lasting.map(({ value }) => value)
    const pointers = await this.#values.append(values)
    return new Map(lasting.map((op, i) => [op, pointers[i]!]))
  }

  /** Adds every key that the batch changes to `keys`. */
  async #writeBatch(group: readonly PendingWrite[], keys: Uint8Array[]): Promise<void> {
    const number = this.#batchNumber + 1
    const lasting = worthLogging(group)
    const pointers = lasting && (await this.#logValues(lasting))
    const parts = group.map(({ ops }) => ops)
    if (!this.#isLabelled) parts.unshift([formatStamp])
    if (pointers)
      parts.push([{ type: 'put', key: valueLogKey, value: new Writer(8).u64(this.#values.length).finish() }])
    // Last, so that every record of the log ends in a batch number and a checksum.
    parts.push([batchMarker(number)])
    // A chained batch takes a fifth of the time of an array of operations (measured: 3 against 15 µs each).
    const batch = this.#level.batch()
    for (const ops of parts)
      for (const op of ops) {
        keys.push(op.key)
        addTo(batch, op, pointers?.get(op))
      }
    this.#snapshots.beginBatch()
    await batch.write({ sync: !this.#isCache })
    this.#batchNumber = number
    this.#isLabelled = true
  }
}
