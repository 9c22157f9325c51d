// Puts the hashes of changed rows into the state tree (state-pages.ts), and computes the pages that change with them.
import {
  type BucketEntry,
  bucketEntriesMax,
  childNumber,
  copyInner,
  depthMax,
  emptyHash,
  emptyInner,
  entriesOf,
  type HashText,
  hasChild,
  hashPage,
  isBucket,
  makeBucket,
  nibbleAt,
  putIntoBucket,
  rootNumber,
  type StatePage,
  setChild,
} from './state-pages.ts'

/** The tree before an update. */
interface PageReader {
  /** Returns the page with a number, which lies above `keyHash`. The root has no parent. */
  page(number: number, keyHash: HashText, parent: StatePage | undefined): StatePage
}

export class PageUpdate {
  /** The changed pages, by their numbers. */
  readonly pages = new Map<number, StatePage>()
  readonly #before: PageReader
  #root: HashText

  constructor(before: PageReader, root: HashText) {
    this.#before = before
    this.#root = root
  }

  /** Puts in entries with different keys, and returns the new root. Sorts the array. */
  put(entries: BucketEntry[]): HashText {
    if (entries.length === 0) return this.#root
    entries.sort(byKeyHash)
    this.#root =
      this.#root === emptyHash
        ? this.#build(rootNumber, 0, entries, 0, entries.length)
        : this.#update(rootNumber, this.#page(rootNumber, entries[0]!.keyHash, undefined), entries, 0, entries.length)
    return this.#root
  }

  /** Puts the sorted entries from `start` to `end` into the subtree at a page and returns its new hash. */
  #update(number: number, page: StatePage, entries: readonly BucketEntry[], start: number, end: number): HashText {
    const { depth } = page
    if (isBucket(page.bytes)) {
      const bucket = putIntoBucket(page, entries, start, end)
      if (bucket !== undefined) return this.#keep(number, bucket)
      const merged = mergeEntries(entriesOf(page), entries.slice(start, end))
      return this.#build(number, depth, merged, 0, merged.length)
    }
    const inner = copyInner(page)
    for (let from = start; from < end;) {
      const nibble = nibbleAt(entries[from]!.keyHash, depth)
      const to = endOfNibble(entries, from, end, depth)
      const child = childNumber(number, nibble)
      const hash = hasChild(page, nibble)
        ? this.#update(child, this.#page(child, entries[from]!.keyHash, page), entries, from, to)
        : this.#build(child, depth + 1, entries, from, to)
      setChild(inner, nibble, hash)
      from = to
    }
    return this.#keep(number, inner)
  }

  /** Creates the subtree with exactly these entries. */
  #build(number: number, depth: number, entries: readonly BucketEntry[], start: number, end: number): HashText {
    if (end - start <= bucketEntriesMax || depth === depthMax) {
      return this.#keep(number, makeBucket(depth, entries, start, end))
    }
    const inner = emptyInner(depth, entries[start]!.keyHash)
    for (let from = start; from < end;) {
      const nibble = nibbleAt(entries[from]!.keyHash, depth)
      const to = endOfNibble(entries, from, end, depth)
      setChild(inner, nibble, this.#build(childNumber(number, nibble), depth + 1, entries, from, to))
      from = to
    }
    return this.#keep(number, inner)
  }

  #page(number: number, keyHash: HashText, parent: StatePage | undefined): StatePage {
    return this.pages.get(number) ?? this.#before.page(number, keyHash, parent)
  }

  #keep(number: number, page: StatePage): HashText {
    this.pages.set(number, page)
    return hashPage(page.bytes)
  }
}

const byKeyHash = (a: BucketEntry, b: BucketEntry): number => (a.keyHash < b.keyHash ? -1 : 1)

/** Returns where the run of sorted entries ends that share the nibble at `depth` with the one at `from`. */
function endOfNibble(entries: readonly BucketEntry[], from: number, end: number, depth: number): number {
  const nibble = nibbleAt(entries[from]!.keyHash, depth)
  let to = from + 1
  while (to < end && nibbleAt(entries[to]!.keyHash, depth) === nibble) to++
  return to
}

/** Merges two sorted lists of entries; the newer one wins if both have a key. */
function mergeEntries(older: readonly BucketEntry[], newer: readonly BucketEntry[]): BucketEntry[] {
  const merged: BucketEntry[] = []
  let i = 0
  for (const entry of newer) {
    while (i < older.length && older[i]!.keyHash < entry.keyHash) merged.push(older[i++]!)
    if (older[i]?.keyHash === entry.keyHash) i++
    merged.push(entry)
  }
  while (i < older.length) merged.push(older[i++]!)
  return merged
}
