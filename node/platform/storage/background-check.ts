// Lets a service use its store while the older files are still being verified. Three things keep damage from hiding:
//
// - A read verifies the blocks that may hold its rows (lazy-tables.ts).
// - A compaction gives damaged rows new checksums, and a key out of order can then hide other rows too. So once LevelDB
//   has compacted a table, no read returns until all of that table is verified.
// - The folder `unverified` has a hard link to each table until the check has passed. After a crash, or after damage
//   was found, the next opening verifies these links first, even if LevelDB has deleted the tables since.
//
// Every start verifies the newest 2 GiB of a store, and the service opens it after the first 64 MiB. Because of the
// links, no file has to be written once damage is found, when the disk may take none. The service shares its thread
// with the check for some seconds, and a compaction meanwhile can hold up one read for part of a second. A start after
// a crash in those seconds waits for the whole check.
//
// Afterwards a scrubber verifies all files of the store, at 10 MiB a second, and again a day after each round.
//
// Limit: Beyond the newest 2 GiB of a store, a damaged key can hide its row until the service's scrubber reaches its
// file, and for good if a compaction gets there first. A damaged value is never used.
import { closeSync, existsSync, fstatSync, linkSync, openSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { systemCodeOf } from '../runtime/errors.ts'
import { statOf } from '../runtime/files.ts'
import { makeFolder, syncPath } from '../runtime/folders.ts'
import { CorruptionError } from './errors.ts'
import { LazyTables, tableBytes } from './lazy-tables.ts'
import { type FilesReport, type TableFile, verifyStoreFiles, watchTables } from './leveldb-files.ts'
import { readIndex, verifyBlock, verifyTable } from './leveldb-table.ts'
import { storeLimits } from './limits.ts'
import { type ValueLog, valueLogName } from './value-log.ts'

const linksName = 'unverified'

/** Verifies the tables that an earlier check has not passed. Returns whether there was such a check. Throws CorruptionError. */
export function resumeCheck(location: string): boolean {
  const links = join(location, linksName)
  if (!existsSync(links)) return false
  for (const file of readdirSync(links)) {
    verifyTable(join(linksName, file), readFileSync(join(links, file)))
    rmSync(join(links, file))
  }
  return true
}

/** Notes that a store has nothing left to verify. Only the process that has it open, or creates it, may do so. */
export const endCheck = (location: string): void => rmSync(join(location, linksName), { recursive: true, force: true })

/** Returns whether it could put the links on disk. */
function link(location: string, tables: readonly Pick<TableFile, 'file'>[]): boolean {
  const links = join(location, linksName)
  try {
    makeFolder(links)
    for (const { file } of tables) linkSync(join(location, file), join(links, file))
    syncPath(links)
    return true
  } catch {
    return false
  }
}

/** Returns the first tables that have at least so many bytes together. */
function upTo(bytes: number, tables: readonly TableFile[]): TableFile[] {
  let before = 0
  return tables.filter(({ size }) => {
    before += size
    return before - size < bytes
  })
}

/**
 * Verifies one block or chunk at each step, and yields its size. The order of the tables is random, so that a service
 * which is often restarted reaches all of them too. Throws CorruptionError, after it has named a table to `onDamaged`.
 */
function* scrub(location: string, values: ValueLog, onDamaged: (file: string) => void): Generator<number> {
  const files = [...watchTables(location)()!]
  while (files.length > 0) {
    const file = files.splice(Math.floor(Math.random() * files.length), 1)[0]!
    // A compaction may have deleted the table since the round began.
    if (!statOf(join(location, file))) continue
    const descriptor = openSync(join(location, file), 'r')
    try {
      const table = tableBytes(file, fstatSync(descriptor).size, descriptor)
      for (const block of readIndex(table)) yield verifyBlock(table, block).length
    } catch (error) {
      onDamaged(file)
      throw error
    } finally {
      closeSync(descriptor)
    }
  }
  for (let end = values.length; end > 0;) {
    const bytes = values.verifyChunkBefore(end)
    end -= bytes
    yield bytes
  }
}

/** Takes the scrubber's next steps. Returns false if its round is over. Throws only if a file is damaged. */
function verifySlice(round: Generator<number>): boolean {
  try {
    for (let bytes = 0; bytes < storeLimits.bytesVerifiedAtOnce;) {
      const step = round.next()
      if (step.done) return false
      bytes += step.value
    }
    return true
  } catch (error) {
    if (error instanceof CorruptionError || systemCodeOf(error) === 'EIO') throw error
    // A lack of descriptors must not stop the service. The next round tries again.
    return false
  }
}

/** What an opening has verified before LevelDB opens the store, and what remains. */
export interface OpeningCheck {
  readonly report: FilesReport
  /** Bytes of the value log to verify before the store is used; by default, as many as of the tables. */
  readonly valueBytesNow?: number
  /** Set if the rest is verified in the background. */
  readonly check?: BackgroundCheck
}

export class BackgroundCheck extends LazyTables {
  readonly #location: string
  readonly #onDamage: (error: unknown) => void
  /** Returns LevelDB's tables if they have changed. Set from when LevelDB is open until the check has passed. */
  #changedTables: ReturnType<typeof watchTables> | undefined
  /** Set if the opening has succeeded, and has left files to verify. */
  #timer: NodeJS.Timeout | undefined
  /** Set from when the opening has succeeded. */
  #scrubTimer: NodeJS.Timeout | undefined
  #round: Generator<number> | undefined
  #damage: unknown

  constructor(location: string, onDamage: (error: unknown) => void) {
    super()
    this.#location = location
    this.#onDamage = onDamage
  }

  /**
   * Verifies the newest files, and takes on the others up to `bytesMax`. Call it before LevelDB opens the store. Returns
   * undefined if the disk is full or has no hard links; the caller must then verify everything. Throws CorruptionError.
   */
  async verifyNewest(bytesMax: number, wasUnfinished: boolean): Promise<OpeningCheck | undefined> {
    const location = this.#location
    const bytesNow = Math.min(bytesMax, storeLimits.bytesVerifiedBeforeServing)
    const skipped: TableFile[] = []
    const report = await verifyStoreFiles(location, bytesNow, table => skipped.push(table))
    const later = upTo(bytesMax - report.tableBytesVerified, skipped)
    if (later.length === 0 && (statOf(join(location, valueLogName))?.size ?? 0) <= bytesNow) return { report }
    if (!link(location, later)) return undefined
    for (const table of later) this.add(location, table)
    // The value log has no links, so after a check that has not passed, all of it is verified now.
    return { report, valueBytesNow: wasUnfinished ? bytesMax : bytesNow, check: this }
  }

  /** Call it as soon as LevelDB has opened the store, before the first read. */
  watchCompactions(): void {
    this.#changedTables = watchTables(this.#location)
  }

  /** Verifies the rest in short slices, between which the service does its work. */
  begin(values: ValueLog): void {
    const after = (ms: number): void => {
      this.#timer = setTimeout(slice, ms).unref()
    }
    const slice = (): void => {
      try {
        const bytes = storeLimits.bytesVerifiedAtOnce
        if (this.#noting(() => this.verifyNext(bytes) || values.verifyNext(bytes))) after(1)
        else this.#end()
      } catch {
        // `onDamage` has been told.
      }
    }
    after(storeLimits.checkDelayMs)
  }

  /** Verifies all files slowly, round after round. The link to a damaged table makes later openings fail too. */
  beginScrubbing(values: ValueLog, waitMs: number = storeLimits.scrubMs.delay): void {
    this.#scrubTimer = setTimeout(() => {
      this.#round ??= scrub(this.#location, values, file => link(this.#location, [{ file }]))
      try {
        const isOver = this.#noting(() => !verifySlice(this.#round!))
        if (isOver) this.#round = undefined
        this.beginScrubbing(values, storeLimits.scrubMs[isOver ? 'round' : 'slice'])
      } catch {
        // `onDamage` has been told.
      }
    }, waitMs).unref()
  }

  override verify(first: Uint8Array, last: Uint8Array): void {
    this.#noting(() => super.verify(first, last))
  }

  /** LevelDB lists a compaction's tables in its MANIFEST before any read can use them, so this misses none. */
  override afterRead(): void {
    this.#noting(() => {
      const live = this.#changedTables?.()
      if (live) this.verifyFilesBut(live)
    })
  }

  /** After the first damage, no read returns anything. */
  #noting<T>(verify: () => T): T {
    if (this.#damage) throw this.#damage
    try {
      return verify()
    } catch (error) {
      this.#damage = error
      // An opening throws it instead, and its caller may go on with a new cache.
      if (this.#scrubTimer) this.#onDamage(error)
      throw error
    }
  }

  #end(): void {
    this.#changedTables = undefined
    endCheck(this.#location)
  }

  /** Call it once LevelDB has closed. The next opening takes on the tables that are still there, so it need not wait. */
  override close(): void {
    clearTimeout(this.#timer)
    clearTimeout(this.#scrubTimer)
    this.#round?.return(undefined)
    try {
      this.afterRead()
      // An opening that has failed may have found damage in the value log.
      if (this.#timer && this.#changedTables) this.#end()
    } catch {
      // The links stay, and the next opening reports the damage.
    }
    super.close()
  }
}
