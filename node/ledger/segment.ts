// The hashes of up to 128 tokens of a publication, and where each token was first used. A row of uses has one of two forms:
//
//   runs, from rules 5 on   1 (1), then for each run of tokens with the same use, by slot: slot (1), tokens (1), use (8)
//   a column                the digest of the hashes (32), then a use for every token (8 each); zeros if it is unspent
//
// A use is a decision (6) and a payment in it (2). A payment mostly spends neighbouring tokens, so runs are a fraction of
// a column, and every change of a segment rewrites its row.
import { wordsOf } from '../../proto/bytes.ts'
import { passing } from '../../proto/memory/slab.ts'
import { isColumn, segmentTokens, type UsePlace, useBytes, usesHeadBytes } from './rows.ts'

/** No use looks like this, because decisions count from 1. */
export const noPlace: UsePlace = { decision: 0, transaction: 0 }

/** Stands for the row of a segment that has none, because all its tokens are unspent. */
export const noRuns: Uint8Array = Uint8Array.of(1)

const runBytes = 2 + useBytes
const columnBytes = usesHeadBytes + segmentTokens * useBytes
const scratch = new Uint8Array(1 + segmentTokens * runBytes)
const scratchWords = wordsOf(scratch)

function toColumn(runs: Uint8Array): DataView {
  const column = wordsOf(passing.take(columnBytes))
  scratch.set(runs)
  for (let run = 1; run < runs.length; run += runBytes) {
    const [high, low] = [scratchWords.getInt32(run + 2), scratchWords.getInt32(run + 6)]
    for (let at = usesHeadBytes + runs[run]! * useBytes, left = runs[run + 1]!; left > 0; left--, at += useBytes) {
      column.setInt32(at, high)
      column.setInt32(at + 4, low)
    }
  }
  return column
}

function toRuns(column: DataView): Uint8Array {
  scratch.set(noRuns)
  let end = 1
  for (let slot = 0, highBefore = 0, lowBefore = 0; slot < segmentTokens; slot++) {
    const high = column.getInt32(usesHeadBytes + slot * useBytes)
    const low = column.getInt32(usesHeadBytes + slot * useBytes + 4)
    const isUsed = high !== 0 || low !== 0
    if (isUsed && high === highBefore && low === lowBefore) scratch[end - runBytes + 1]! += 1
    else if (isUsed) {
      scratch[end] = slot
      scratch[end + 1] = 1
      scratchWords.setInt32(end + 2, high)
      scratchWords.setInt32(end + 6, low)
      end += runBytes
    }
    highBefore = high
    lowBefore = low
  }
  return passing.copy(scratch.subarray(0, end))
}

export class Segment {
  readonly hashes: Uint8Array
  readonly #hashes: DataView
  readonly #row: Uint8Array
  /** A column of its own, whichever form the row has. */
  readonly #uses: DataView
  #isTouched = false

  constructor(hashes: Uint8Array, row: Uint8Array) {
    this.hashes = hashes
    this.#hashes = wordsOf(hashes)
    this.#row = row
    this.#uses = isColumn(row) ? wordsOf(passing.copy(row)) : toColumn(row)
  }

  /**
   * Returns the row of uses if it has changed. Tokens that were used and released leave it as it was; storing it again
   * would take space that no budget is charged for.
   */
  get changed(): Uint8Array | undefined {
    if (!this.#isTouched) return undefined
    const { buffer, byteOffset, byteLength } = this.#uses
    const row = isColumn(this.#row) ? new Uint8Array(buffer, byteOffset, byteLength) : toRuns(this.#uses)
    return Buffer.compare(row, this.#row) === 0 ? undefined : row
  }

  /** Returns whether the token at `slot` was published with the hash that begins at a byte of `hashes`. */
  hasHash(slot: number, hashes: DataView, at: number): boolean {
    for (let i = 0; i < 32; i += 4) if (this.#hashes.getInt32(slot * 32 + i) !== hashes.getInt32(at + i)) return false
    return true
  }

  /** Returns where the token at `slot` was first used; undefined if it is unspent, or beyond the segment's end. */
  useOf(slot: number): UsePlace | undefined {
    const uses = this.#uses
    const at = usesHeadBytes + slot * useBytes
    if (at >= uses.byteLength) return undefined
    const decision = uses.getUint16(at) * 2 ** 32 + uses.getUint32(at + 2)
    return decision === noPlace.decision ? undefined : { decision, transaction: uses.getUint16(at + 6) }
  }

  /** Writes where a token was used; `noPlace` makes it unspent again. */
  setUse(slot: number, { decision, transaction }: UsePlace): void {
    this.#isTouched = true
    const at = usesHeadBytes + slot * useBytes
    this.#uses.setUint16(at, Math.floor(decision / 2 ** 32))
    this.#uses.setUint32(at + 2, decision >>> 0)
    this.#uses.setUint16(at + 6, transaction)
  }
}
