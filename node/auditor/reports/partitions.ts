// Lists that may be too long for memory, split by key so that rows with equal keys can be compared one partition at a
// time (a Grace hash join). Short lists never touch the disk.
//
// Limit: `auditor books --reconcile` holds a 256th of all payments in memory at a time. A lying bank, or a user who
// picks the digests of its payments, can make one such part large.
import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { MupibError } from '../../../proto/errors.ts'
import { toMupibError } from '../../platform/runtime/errors.ts'

/** Rows must survive JSON. */
export interface Partitioned<Row> {
  /** The key is a digest in hex; all other keys may share a partition. Throws `disk_full`, `permission`. */
  add(key: string, row: Row): void
  /** Returns the rows of a partition, in the order in which they were added. */
  in(partition: number): Row[]
}

/** One list's share of a partition. */
interface Share<Row> {
  /** Places in the file, in bytes. */
  readonly written: { readonly start: number; readonly length: number }[]
  held: Row[]
}

/** Opens a temporary file and unlinks it at once, so that not even a killed command leaves it behind. */
function openTemporaryFile(): number {
  const path = join(tmpdir(), `mupib-rows-${randomBytes(8).toString('hex')}`)
  const file = fs.openSync(path, 'ax+', 0o600)
  fs.rmSync(path)
  return file
}

export class Partitions {
  /** Why rows could not be written. */
  failure: MupibError | undefined
  readonly #used = new Set([0])
  readonly #shares: Share<unknown>[] = []
  readonly #heldMax: number
  #held = 0
  #file: number | undefined

  /** Keeps up to `heldMax` rows of all lists in memory. */
  constructor(heldMax = 100_000) {
    this.#heldMax = heldMax
  }

  /** Returns the partitions that may have rows, in the order of their keys: at least one, and at most 256. */
  used(): number[] {
    return [...this.#used].sort((a, b) => a - b)
  }

  list<Row>(): Partitioned<Row> {
    const shares = new Map<number, Share<Row>>()
    return {
      add: (key, row) => {
        const partition = Number.parseInt(key.slice(0, 2), 16) & 0xff
        if (!shares.has(partition)) shares.set(partition, this.#newShare(partition))
        shares.get(partition)!.held.push(row)
        this.#held += 1
        if (this.#held > this.#heldMax) this.#writeHeld()
      },
      in: partition => (shares.has(partition) ? this.#read(shares.get(partition)!) : []),
    }
  }

  #newShare<Row>(partition: number): Share<Row> {
    const share = { written: [], held: [] }
    this.#shares.push(share)
    this.#used.add(partition)
    return share
  }

  #writeHeld(): void {
    try {
      this.#file ??= openTemporaryFile()
      for (const share of this.#shares.filter(({ held }) => held.length > 0)) {
        const bytes = Buffer.from(JSON.stringify(share.held))
        // A failed write may have left a piece behind.
        const start = fs.fstatSync(this.#file).size
        fs.appendFileSync(this.#file, bytes)
        share.written.push({ start, length: bytes.length })
        share.held = []
      }
      this.#held = 0
    } catch (error) {
      this.failure = toMupibError(Object.assign(error as Error, { path: `${tmpdir()} (TMPDIR)` }))
      throw this.failure
    }
  }

  #read<Row>({ written, held }: Share<Row>): Row[] {
    const earlier = written.flatMap(({ start, length }): Row[] => {
      const bytes = Buffer.alloc(length)
      fs.readSync(this.#file!, bytes, 0, length, start)
      return JSON.parse(bytes.toString())
    })
    return [...earlier, ...held]
  }

  close(): void {
    if (this.#file !== undefined) fs.closeSync(this.#file)
  }
}
