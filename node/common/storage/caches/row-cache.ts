// Keeps copies of verified rows of the state in two generations. Each generation has its own slab and is dropped whole,
// so a row that stays in use never keeps the memory of other rows alive.
import { Slab } from '../../../../proto/memory/slab.ts'
import type { HashText } from '../state-pages.ts'

/** A state row with the hash of its key. */
export interface Row {
  readonly row: Uint8Array
  readonly keyHash: HashText
}

/** What the objects around a row take. */
const rowOverheadBytes = 200

export class RowCache {
  readonly #bytesMax: number
  #older = new Map<string, Row>()
  #recent = new Map<string, Row>()
  #slab = new Slab()
  /** Memory of the recent generation. Rows that were replaced count too, since they still lie in the slab. */
  #recentBytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  /** Returns what was last set under a key, unless that is forgotten. Its bytes never change. */
  get(key: string): Row | undefined {
    const recent = this.#recent.get(key)
    if (recent) return recent
    const older = this.#older.get(key)
    return older && this.set(key, older)
  }

  /** Keeps a copy of a row, and returns it. */
  set(key: string, { row, keyHash }: Row): Row {
    if (2 * this.#recentBytes >= this.#bytesMax) this.#beginGeneration()
    const copy = { row: this.#slab.copy(row), keyHash }
    this.#recent.set(key, copy)
    this.#recentBytes += key.length + row.length + rowOverheadBytes
    return copy
  }

  delete(key: string): void {
    this.#recent.delete(key)
    this.#older.delete(key)
  }

  #beginGeneration(): void {
    this.#older = this.#recent
    this.#recent = new Map()
    this.#slab = new Slab()
    this.#recentBytes = 0
  }
}
