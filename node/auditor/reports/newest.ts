// The auditor's latest answers and verdict times, for the console's live view.
import type { Digest } from '../../../proto/crypto/hash.ts'

/** A watcher polls, and needs only the newest entries. */
const entriesMax = 24

/** The latest answers, and how long verdicts took. Kept in memory only. */
export class Newest {
  #number = 0
  #payments: { readonly number: number; readonly digest: Digest }[] = []
  #verdicts: { readonly number: number; readonly latencyMs: number }[] = []

  payment(digest: Digest): void {
    this.#payments = [...this.#payments, { number: ++this.#number, digest }].slice(-entriesMax)
  }

  /** `latencyMs`: from submitting a token block to its verified verdict. */
  verdict(latencyMs: number): void {
    this.#verdicts = [...this.#verdicts, { number: ++this.#number, latencyMs }].slice(-entriesMax)
  }

  /** Returns what has come since an answer with this `next`. */
  since(number: number): { next: number; payments: Digest[]; verdictsMs: number[] } {
    const isNew = (entry: { readonly number: number }): boolean => entry.number > number
    const payments = new Set(this.#payments.filter(isNew).map(({ digest }) => digest))
    const verdictsMs = this.#verdicts.filter(isNew).map(({ latencyMs }) => latencyMs)
    return { next: this.#number, payments: [...payments], verdictsMs }
  }
}
