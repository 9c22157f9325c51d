// Keeps changed pages of the state tree in memory, so that many commits write each of them once. A changed row changes a
// bucket and all pages above it, which together are many times as large as the row.
//
// Meanwhile, each commit stores a note with the hashes of its rows, in the same batch as the rows. Whoever opens the state
// puts the noted hashes into the stored pages, and must arrive at the certified root. The batch that writes the pages
// deletes the notes. So a crash loses nothing, and a start after a crash is like any other.
import { latin1Of, putLatin1 } from '../../../proto/bytes.ts'
import { passing, Slab } from '../../../proto/memory/slab.ts'
import type { Database, WriteOp } from '../../platform/storage/database.ts'
import { stateNoteKey, statePageKey } from '../../platform/storage/keys.ts'
import { storeLimits } from '../../platform/storage/limits.ts'
import { type BucketEntry, type HashText, hashBytes, type StatePage } from './state-pages.ts'

export class DeferredPages {
  /** By their numbers. The next `keep` may overwrite their bytes. */
  readonly pages = new Map<number, StatePage>()
  readonly #slab = new Slab()
  #notes = 0
  /** Of the notes, and of all pages in the slab, also those that were replaced. */
  #bytes = 0

  /** Returns whether the pages take so much memory, or their notes so long to read, that they should be written. */
  isDue(bytesMax: number): boolean {
    return this.#bytes >= bytesMax || this.#notes >= storeLimits.deferredCommits
  }

  /** Keeps copies of changed pages. */
  keep(pages: ReadonlyMap<number, StatePage>): void {
    for (const [number, { depth, sample, bytes }] of pages) {
      const kept = this.pages.get(number)?.bytes
      if (kept?.length === bytes.length) kept.set(bytes)
      else {
        this.pages.set(number, { depth, sample, bytes: this.#slab.copy(bytes) })
        this.#bytes += bytes.length
      }
    }
  }

  /** Returns the operation that notes the rows of a commit. */
  note(rows: ReadonlyMap<string, BucketEntry>): WriteOp {
    const value = passing.take(rows.size * 2 * hashBytes)
    let at = 0
    for (const { keyHash, rowHash } of rows.values()) {
      putLatin1(keyHash, value, at)
      putLatin1(rowHash, value, at + hashBytes)
      at += 2 * hashBytes
    }
    this.#bytes += value.length
    return { type: 'put', key: stateNoteKey(this.#notes++), value }
  }

  /** Takes over the notes in a store, and returns the newest entry that they have for each key. Call it first. */
  readNotes(database: Database): BucketEntry[] {
    const entries = new Map<HashText, BucketEntry>()
    for (let note = database.get(stateNoteKey(0)); note; note = database.get(stateNoteKey(++this.#notes))) {
      for (let at = 0; at + 2 * hashBytes <= note.length; at += 2 * hashBytes) {
        const keyHash = latin1Of(note, at, at + hashBytes)
        entries.set(keyHash, { keyHash, rowHash: latin1Of(note, at + hashBytes, at + 2 * hashBytes) })
      }
      this.#bytes += note.length
    }
    return [...entries.values()]
  }

  /** Yields the operations that write the pages and delete the notes. The pages must not change afterwards. */
  *operations(): Iterable<WriteOp> {
    for (const { depth, sample, bytes } of this.pages.values())
      yield { type: 'put', key: statePageKey(depth, sample), value: bytes }
    for (let note = 0; note < this.#notes; note++) yield { type: 'delete', key: stateNoteKey(note) }
  }
}
