// The stores on the simulated disk, and the damage that a fault can do to them.
import { resolve } from 'node:path'
import type { Random } from '../../consensus/random.ts'
import type { WriteOp } from '../../node/platform/storage/database.ts'
import { createMemoryDatabase, type MemoryDatabase } from '../../node/platform/storage/memory-database.ts'
import { type Attachment, File, worldFiles } from './files.ts'
import type { Incarnation } from './scheduler.ts'

/** What keeps a disk from being written. */
export type DiskFault = 'disk_full' | 'store_write_failed'

/** A store on the simulated disk, whoever has it open. */
export class StoredDatabase implements Attachment {
  readonly genesisHash: Uint8Array
  readonly rows: MemoryDatabase
  fault: DiskFault | undefined
  /** No write begins before this time of the scheduler. */
  stalledUntil = 0
  owner: Incarnation | undefined
  batches = 0
  isDamaged = false
  /** Whether the last write must survive a power loss. `tear` can still undo it, like a disk that lied about a sync. */
  #isSynced = true

  constructor(genesisHash: Uint8Array, rows = createMemoryDatabase()) {
    this.genesisHash = genesisHash
    this.rows = rows
  }

  write(ops: readonly WriteOp[], sync: boolean): void {
    this.#settle()
    this.batches += 1
    this.#isSynced = sync
    this.rows.writeUnsynced(ops)
  }

  #settle(): void {
    if (this.#isSynced) void this.rows.write([])
  }

  /** Drops the unsynced writes, although the oldest of them may survive. */
  losePower(random: Random): void {
    this.#settle()
    this.rows.crash(random.below(3))
  }

  /** Takes back the last write, synced or not. */
  tear(): void {
    this.rows.crash()
  }

  /** Flips a bit of a stored value; `pick` chooses below a bound. Returns where. */
  flipBit(pick: (bound: number) => number): string {
    const keys = this.rows.keys()
    const key = keys[pick(keys.length)]!
    this.rows.damage(key, stored => {
      stored[pick(stored.length)]! ^= 1 << pick(8)
      return stored
    })
    this.isDamaged = true
    return Buffer.from(key).toString('hex')
  }

  /** A copy of files has all that was written, synced or not. */
  copy(): StoredDatabase {
    return new StoredDatabase(this.genesisHash, this.rows.snapshot())
  }
}

export const storeFile = 'CURRENT'

/** The store in a folder; undefined where there is none. */
export function storeIn(folder: string): StoredDatabase | undefined {
  const file = worldFiles().find(`${resolve(folder)}/${storeFile}`)
  return file instanceof File && file.attachment instanceof StoredDatabase ? file.attachment : undefined
}
