// Fills a new store in batches of bounded size. One batch is written while the caller collects the next.
import type { Database, WriteOp } from '../../platform/storage/database.ts'

const batchBytes = 4 * 1024 * 1024
/** What the objects around a small row take in memory. */
const rowOverheadBytes = 256

export class Batches {
  readonly #database: Database
  #operations: WriteOp[] = []
  #bytes = 0
  #written = Promise.resolve()

  constructor(database: Database) {
    this.#database = database
  }

  /** Returns a promise if the caller must wait for the disk before it adds more. */
  add(...operations: readonly WriteOp[]): Promise<void> | undefined {
    for (const operation of operations) {
      this.#operations.push(operation)
      this.#bytes += rowOverheadBytes + (operation.type === 'put' ? operation.value.length : 0)
    }
    return this.#bytes < batchBytes ? undefined : this.#begin()
  }

  /** Resolves once everything is on disk and can be read. */
  async flush(): Promise<void> {
    await this.#begin()
    await this.#written
  }

  async #begin(): Promise<void> {
    await this.#written
    this.#written = this.#database.write(this.#operations)
    // The next call reports a failure. If the caller gives up before, nobody needs to know.
    this.#written.catch(() => {})
    this.#operations = []
    this.#bytes = 0
  }
}
