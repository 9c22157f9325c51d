// Pages of the authenticated state tree and their hashes. The tree is a radix tree of 16 children over SHA-256(key): a
// page covers all keys whose hashes start with the same `depth` nibbles. The tree's shape depends only on the set of
// keys: a page is a bucket if it covers at most `bucketEntriesMax` keys (or is at `depthMax`), and an inner page
// otherwise.
//
//   row hash    H(0x00 ‖ key length (4) ‖ key ‖ row)
//   bucket      H(0x01 ‖ (key hash ‖ row hash)*, sorted by key hash)
//   inner page  H(0x02 ‖ 16 child hashes, zero if there is no child)
//   empty tree  32 zero bytes
//
// Hashes are latin1 text of 32 characters. node:crypto creates them in half the time of buffers, and they can be compared
// and used as keys of maps. The keys of rows are latin1 text too.

import { briefBytes, latin1Of, putLatin1, putU32 } from '../../../proto/bytes.ts'
import { sha256Latin1 } from '../../../proto/crypto/hash.ts'
import { passing } from '../../../proto/memory/slab.ts'

/** SHA-256 as latin1 text. */
export type HashText = string

export const hashBytes = 32
export const childCount = 16

/**
 * Largest number of entries in a bucket. Per updated row 8 writes more pages and 64 more bytes; 16 equals 32
 * (measured), with twice the inner pages.
 */
export const bucketEntriesMax = 32

/** Deepest page: its number still is a safe integer. Only keys ground for it come near. */
export const depthMax = 12

const rowTag = 0
const bucketTag = 1
const innerTag = 2
const entryBytes = 2 * hashBytes
const innerBytes = 1 + childCount * hashBytes

/** Stands for an empty subtree, and is the root of an empty tree. */
export const emptyHash: HashText = '\0'.repeat(hashBytes)

/** A page. Whoever changes one that is hashed makes a copy, and so does a cache, because its bytes are of `passing`. */
export interface StatePage {
  readonly depth: number
  /** The page as stored and hashed: tag, then entries or child hashes. */
  readonly bytes: Uint8Array
  /** A key hash below this page: names its place together with the depth. */
  readonly sample: HashText
}

/** One row's place in a bucket. */
export interface BucketEntry {
  readonly keyHash: HashText
  readonly rowHash: HashText
}

export function fromText(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text, 'latin1'))
}

export function hashKey(key: string): HashText {
  const bytes = briefBytes(key.length)
  putLatin1(key, bytes, 0)
  return sha256Latin1(bytes)
}

/** The hash that a bucket holds for a row. */
export function hashRow(key: string, row: Uint8Array): HashText {
  const bytes = briefBytes(5 + key.length + row.length)
  bytes[0] = rowTag
  putU32(bytes, 1, key.length)
  putLatin1(key, bytes, 5)
  bytes.set(row, 5 + key.length)
  return sha256Latin1(bytes)
}

export function hashPage(bytes: Uint8Array): HashText {
  return sha256Latin1(bytes)
}

/** The half byte of a key hash that picks the child of a page at `depth`. */
export function nibbleAt(keyHash: HashText, depth: number): number {
  const byte = keyHash.charCodeAt(depth >> 1)
  return depth & 1 ? byte & 15 : byte >> 4
}

/** The number of the page at the root; that of a child is childNumber. Numbers of all depths differ. */
export const rootNumber = 1

export function childNumber(number: number, nibble: number): number {
  return number * childCount + nibble
}

export function isBucket(bytes: Uint8Array): boolean {
  return bytes[0] === bucketTag
}

/** True for bytes that can be a page; their hash says whether they are the right one. */
export function isPage(bytes: Uint8Array): boolean {
  if (bytes[0] === innerTag) return bytes.length === innerBytes
  return bytes[0] === bucketTag && bytes.length > 1 && (bytes.length - 1) % entryBytes === 0
}

export function toPage(depth: number, sample: HashText, bytes: Uint8Array): StatePage {
  return { depth, sample, bytes }
}

/** Returns whether an inner page has a child. That is quicker to tell than the child's hash. */
export function hasChild({ bytes }: StatePage, nibble: number): boolean {
  const offset = 1 + nibble * hashBytes
  for (let i = 0; i < hashBytes; i++) if (bytes[offset + i] !== 0) return true
  return false
}

/** Hash of a child of an inner page. */
export function childHash(page: StatePage, nibble: number): HashText {
  const offset = 1 + nibble * hashBytes
  return latin1Of(page.bytes, offset, offset + hashBytes)
}

/** An inner page under construction: done when it is hashed. */
export function emptyInner(depth: number, sample: HashText): StatePage {
  const bytes = passing.take(innerBytes)
  bytes[0] = innerTag
  return { depth, sample, bytes }
}

/** A copy of an inner page, to change it. */
export function copyInner(page: StatePage): StatePage {
  return { depth: page.depth, sample: page.sample, bytes: passing.copy(page.bytes) }
}

export function setChild(page: StatePage, nibble: number, hash: HashText): void {
  putLatin1(hash, page.bytes, 1 + nibble * hashBytes)
}

/** A bucket with the sorted entries from `start` to `end`. */
export function makeBucket(depth: number, entries: readonly BucketEntry[], start: number, end: number): StatePage {
  const bytes = passing.take(1 + (end - start) * entryBytes)
  bytes[0] = bucketTag
  for (let i = start, offset = 1; i < end; i++, offset += entryBytes) {
    putLatin1(entries[i]!.keyHash, bytes, offset)
    putLatin1(entries[i]!.rowHash, bytes, offset + hashBytes)
  }
  return { depth, sample: entries[start]!.keyHash, bytes }
}

/** The entries of a bucket, sorted by key hash. */
export function entriesOf(page: StatePage): BucketEntry[] {
  const entries: BucketEntry[] = []
  for (let offset = 1; offset < page.bytes.length; offset += entryBytes) {
    entries.push({
      keyHash: latin1Of(page.bytes, offset, offset + hashBytes),
      rowHash: latin1Of(page.bytes, offset + hashBytes, offset + entryBytes),
    })
  }
  return entries
}

/**
 * Order of the key hash at an offset and a given one: below 0, 0 or above 0. The nibbles that the page shares are
 * equal.
 */
function compareAt(page: StatePage, offset: number, keyHash: HashText): number {
  for (let i = page.depth >> 1; i < hashBytes; i++) {
    const difference = page.bytes[offset + i]! - keyHash.charCodeAt(i)
    if (difference !== 0) return difference
  }
  return 0
}

/** Offset of the first entry between two offsets that is not below a key hash; `to` if there is none. */
function placeOf(page: StatePage, keyHash: HashText, from: number, to: number): number {
  let low = from
  for (let high = to; low < high;) {
    const middle = low + (((high - low) / entryBytes) >> 1) * entryBytes
    if (compareAt(page, middle, keyHash) < 0) low = middle + entryBytes
    else high = middle
  }
  return low
}

/** A bucket with sorted entries put in, the newer counting; undefined if it would hold more than a bucket may. */
export function putIntoBucket(
  page: StatePage,
  entries: readonly BucketEntry[],
  start: number,
  end: number,
): StatePage | undefined {
  const bytes = passing.take(page.bytes.length + (end - start) * entryBytes)
  bytes.set(page.bytes)
  const bucket = { depth: page.depth, sample: page.sample, bytes }
  let length = page.bytes.length
  for (let i = start, at = 1; i < end; i++) {
    const { keyHash, rowHash } = entries[i]!
    at = placeOf(bucket, keyHash, at, length)
    if (at === length || compareAt(bucket, at, keyHash) > 0) {
      if (length >= 1 + bucketEntriesMax * entryBytes && page.depth < depthMax) return undefined
      bytes.copyWithin(at + entryBytes, at, length)
      length += entryBytes
      putLatin1(keyHash, bytes, at)
    }
    putLatin1(rowHash, bytes, at + hashBytes)
  }
  if (length < bytes.length) bucket.bytes = bytes.subarray(0, length)
  return bucket
}

/** The row hash that a bucket holds for a key hash, or undefined. */
export function findEntry(page: StatePage, keyHash: HashText): HashText | undefined {
  const { bytes } = page
  const at = placeOf(page, keyHash, 1, bytes.length)
  if (at === bytes.length || compareAt(page, at, keyHash) !== 0) return undefined
  return latin1Of(bytes, at + hashBytes, at + entryBytes)
}
