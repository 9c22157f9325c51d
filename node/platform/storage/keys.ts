// The first byte of every key in a validator's store. All its prefixes are defined here; those of banks, auditors and
// other parties are declared with node/party/table.ts.
import { bytesOfHex, putLatin1 } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'

/** prefix // key → value. Numbers in keys are big-endian, so keys sort like the numbers. */
export const prefixes = {
  meta: 0x01, // name (ASCII) → format version, genesis hash, and whatever exists once
  batchMarker: 0x02, // batch number mod ring size (2) → batch number (8)

  stateRow: 0x10, // state key → row
  statePage: 0x11, // depth (1), first `depth` nibbles of the key hash → inner page or bucket
  stateNote: 0x12, // number from 0 (2) → key hashes and row hashes of a commit whose pages are not written yet

  block: 0x20, // height (8) → final block with its certificate
  heightByDigest: 0x21, // block digest (32) → height (8)
  history: 0x22, // height (8) → subtrees of the history tree that the block before this one completes
  charter: 0x23, // epoch (2) → its charter with the proof by the validators before it

  wal: 0x30, // view (8), entry tag (1), [block digest (32)] → entry of the write-ahead log of consensus
  newestVotes: 0x31, // validator (2) → the newest votes seen of it

  record: 0x40, // record digest (32) → record bytes
  pendingRecord: 0x41, // record digest (32) → whether only a proposal brought it (1); the record is pending
  answer: 0x42, // record digest (32) → where it was decided, its leaf and its payments' leaves

  evidence: 0x50, // evidence digest (32) → two messages that contradict each other
} as const

export type KeyPrefix = (typeof prefixes)[keyof typeof prefixes]

/** Keys from `gte` up to, but not including, `lt`. */
export interface KeyRange {
  readonly gte: Uint8Array
  readonly lt: Uint8Array
}

// Keys are Buffers from Node's pool. LevelDB needs a pointer to their memory, and small plain arrays would have to be
// moved out of V8's heap for that.

/** Concatenates the prefix and the parts. */
function keyOf(prefix: KeyPrefix, ...parts: Uint8Array[]): Uint8Array {
  let length = 1
  for (const part of parts) length += part.length
  const key = Buffer.allocUnsafe(length)
  key[0] = prefix
  let offset = 1
  for (const part of parts) {
    key.set(part, offset)
    offset += part.length
  }
  return key
}

function digestKey(prefix: KeyPrefix, digest: Digest): Uint8Array {
  const key = Buffer.allocUnsafe(33)
  key[0] = prefix
  key.write(digest, 1, 'hex')
  return key
}

/** Returns the range of all keys with the prefix. */
export function rangeOf(prefix: KeyPrefix): KeyRange {
  return { gte: Uint8Array.of(prefix), lt: Uint8Array.of(prefix + 1) }
}

/** Returns a key of the prefix and an unsigned 64-bit number (a safe integer). */
function numberKey(prefix: KeyPrefix, number: number): Uint8Array {
  if (!Number.isSafeInteger(number) || number < 0) throw new RangeError(`not an unsigned safe integer: ${number}`)
  const key = Buffer.allocUnsafe(9)
  key[0] = prefix
  key.writeBigUInt64BE(BigInt(number), 1)
  return key
}

/** Returns the number in a key made by `numberKey`. */
export function numberOfKey(key: Uint8Array): number {
  return Number(new DataView(key.buffer, key.byteOffset, key.byteLength).getBigUint64(1))
}

function shortKey(prefix: KeyPrefix, number: number): Uint8Array {
  return Uint8Array.of(prefix, number >>> 8, number & 0xff)
}

export const metaKey = (name: string): Uint8Array => keyOf(prefixes.meta, Buffer.from(name, 'ascii'))
export const batchMarkerKey = (slot: number): Uint8Array => shortKey(prefixes.batchMarker, slot)
export const stateNoteKey = (number: number): Uint8Array => shortKey(prefixes.stateNote, number)
export const blockKey = (height: number): Uint8Array => numberKey(prefixes.block, height)
export const historyKey = (height: number): Uint8Array => numberKey(prefixes.history, height)
export const charterKey = (epoch: number): Uint8Array => shortKey(prefixes.charter, epoch)
export const heightByDigestKey = (digest: Digest): Uint8Array => digestKey(prefixes.heightByDigest, digest)
/** Entries of the write-ahead log sort by view, so everything below the final view is one range. */
export const walKey = (view: number, tag: number, digest?: Digest): Uint8Array =>
  keyOf(
    prefixes.wal,
    numberKey(prefixes.wal, view).subarray(1),
    Uint8Array.of(tag),
    digest === undefined ? new Uint8Array(0) : bytesOfHex(digest),
  )
export const recordKey = (digest: Digest): Uint8Array => digestKey(prefixes.record, digest)
export const answerKey = (digest: Digest): Uint8Array => digestKey(prefixes.answer, digest)
export const newestVotesKey = (validator: number): Uint8Array => shortKey(prefixes.newestVotes, validator)
export const pendingRecordKey = (digest: Digest): Uint8Array => digestKey(prefixes.pendingRecord, digest)
export const evidenceKey = (digest: Digest): Uint8Array => digestKey(prefixes.evidence, digest)

/** @param stateKey as latin1 text */
export function stateRowKey(stateKey: string): Uint8Array {
  const key = Buffer.allocUnsafe(1 + stateKey.length)
  key[0] = prefixes.stateRow
  putLatin1(stateKey, key, 1)
  return key
}

/**
 * Returns the key of the state tree's page above all key hashes that share the first `depth` nibbles of `keyHash`
 * (latin1 text).
 */
export function statePageKey(depth: number, keyHash: string): Uint8Array {
  const bytes = (depth + 1) >> 1
  const key = Buffer.allocUnsafe(2 + bytes)
  key[0] = prefixes.statePage
  key[1] = depth
  for (let i = 0; i < bytes; i++) key[2 + i] = keyHash.charCodeAt(i)
  if (depth & 1) key[1 + bytes]! &= 0xf0
  return key
}

/** Returns the index of the first entry not below `key`. Latin-1 text sorts like its bytes. */
export function lowerBound(sorted: readonly string[], key: string): number {
  let low = 0
  let high = sorted.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (sorted[middle]! < key) low = middle + 1
    else high = middle
  }
  return low
}

/** Returns the bytes that `toLatin1` was given. */
export function fromLatin1(text: string): Uint8Array {
  const { buffer, byteOffset, length } = Buffer.from(text, 'latin1')
  return new Uint8Array(buffer, byteOffset, length)
}
