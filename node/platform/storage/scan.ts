// A scan that shows one moment of a store without holding a snapshot (snapshots.ts says why it must not). It reads the
// store page by page, and keeps in memory the earlier value of each row that changes before the scan has reached it.
import { toLatin1 } from '../../../proto/bytes.ts'
import type { IterateOptions } from './database.ts'
import { fromLatin1, lowerBound } from './keys.ts'
import { storeLimits } from './limits.ts'
import type { RowPage, Snapshots, StoredRow } from './snapshots.ts'

export class Scan {
  readonly #store: Pick<Snapshots, 'get' | 'readPage'>
  readonly #reverse: boolean
  /** The range that is still to be read, as Latin-1 text, which sorts like its bytes. */
  #gte: string
  #lt: string
  #rowsLeft: number
  /** What the changed rows held when the scan began; undefined for a row that did not exist then. */
  readonly #earlier = new Map<string, Uint8Array | undefined>()
  /** The sorted keys of the changed rows that did exist, since a page lacks those that were deleted. */
  readonly #existed: string[] = []
  #isEndKnown = false
  #failure: unknown

  constructor(store: Pick<Snapshots, 'get' | 'readPage'>, { gte, lt, reverse = false, limit }: IterateOptions) {
    this.#store = store
    this.#reverse = reverse
    this.#gte = toLatin1(gte)
    this.#lt = toLatin1(lt)
    this.#rowsLeft = limit ?? Number.POSITIVE_INFINITY
  }

  get isDone(): boolean {
    return this.#rowsLeft <= 0 || this.#gte >= this.#lt
  }

  /** Keeps the present values of rows that are about to change. If one cannot be read, the scan fails, not the write. */
  keep(keys: readonly Uint8Array[]): void {
    if (this.isDone) return
    try {
      for (const key of keys) {
        const text = toLatin1(key)
        if (!this.#isAhead(text) || this.#earlier.has(text)) continue
        const stored = this.#store.get(key)
        this.#earlier.set(text, stored)
        if (stored) this.#existed.splice(lowerBound(this.#existed, text), 0, text)
      }
    } catch (error) {
      this.#failure ??= error
    }
  }

  /** Returns the next rows as they were when the scan began. There may be none although the scan is not done. */
  async nextRows(): Promise<readonly StoredRow[]> {
    // New rows take up room in a page without counting towards the limit.
    const rowsWanted = this.#earlier.size === 0 ? this.#rowsLeft : Number.POSITIVE_INFINITY
    const page = await this.#readPage(this.#reverse, Math.min(rowsWanted, storeLimits.readAheadRows))
    const [from, to] = this.#advance(page)
    const rows = this.#earlier.size === 0 ? page.rows : this.#undoChanges(page, from, to).slice(0, this.#rowsLeft)
    this.#rowsLeft -= rows.length
    if (!this.isDone && !this.#isEndKnown) await this.#findEnd()
    return rows
  }

  async #readPage(reverse: boolean, limit: number): Promise<RowPage> {
    const page = await this.#store.readPage({ gte: fromLatin1(this.#gte), lt: fromLatin1(this.#lt), reverse, limit })
    if (this.#failure) throw this.#failure
    return page
  }

  /** Ends the range at its last row. The scan would otherwise follow a writer that appends rows, for as long as that is faster. */
  async #findEnd(): Promise<void> {
    this.#isEndKnown = true
    const { rows } = await this.#readPage(!this.#reverse, 1)
    const keys = [...rows.map(([key]) => toLatin1(key)), ...this.#existed.filter(key => this.#isAhead(key))].sort()
    if (keys.length === 0) this.#rowsLeft = 0
    else if (this.#reverse) this.#gte = keys[0]!
    else this.#lt = `${keys.at(-1)}\0`
  }

  #isAhead(key: string): boolean {
    return key >= this.#gte && key < this.#lt
  }

  /** Takes the keys that a page covers off the range that is still to be read, and returns their bounds. */
  #advance({ rows, isLast }: RowPage): [from: string, to: string] {
    const [gte, lt] = [this.#gte, this.#lt]
    if (this.#reverse) {
      this.#lt = isLast ? gte : toLatin1(rows.at(-1)![0])
      return [this.#lt, lt]
    }
    this.#gte = isLast ? lt : `${toLatin1(rows.at(-1)![0])}\0`
    return [gte, this.#gte]
  }

  #undoChanges({ rows }: RowPage, from: string, to: string): StoredRow[] {
    const unchanged = rows.filter(([key]) => !this.#earlier.has(toLatin1(key)))
    const restored = this.#existed
      .slice(lowerBound(this.#existed, from), lowerBound(this.#existed, to))
      .map((text): StoredRow => [fromLatin1(text), this.#earlier.get(text)!])
    const direction = this.#reverse ? -1 : 1
    return [...unchanged, ...restored].sort(([a], [b]) => direction * Buffer.compare(a, b))
  }
}
