// Verifies the whole state against its root: every page against its parent, every row against its bucket, and that
// nothing is left over.
import { randomBytes } from 'node:crypto'
import { bytesEqual, toHex, toLatin1 } from '../../../proto/bytes.ts'
import type { Database } from '../../platform/storage/database.ts'
import { CorruptionError } from '../../platform/storage/errors.ts'
import { prefixes, rangeOf, statePageKey } from '../../platform/storage/keys.ts'
import { StateBase } from './state-base.ts'
import {
  childCount,
  childHash,
  emptyHash,
  entriesOf,
  fromText,
  type HashText,
  hashKey,
  hashPage,
  hashRow,
  isBucket,
  isPage,
  type StatePage,
  toPage,
} from './state-pages.ts'

/** What was verified. */
export interface StateReport {
  readonly rows: number
  readonly pages: number
}

/** A page that must come next: its position and hash. */
interface Expected {
  readonly key: Uint8Array
  readonly hash: HashText
}

/**
 * Reads every page and every row of the final state; nothing may be written meanwhile.
 * @param excuse names the rows that a pruned store may lack
 * @throws CorruptionError with the first damaged, missing or stray page or row
 */
export async function verifyState(
  database: Database,
  root: Uint8Array,
  excuse?: (verifier: StateVerifier) => Promise<void>,
): Promise<StateReport> {
  const verifier = new StateVerifier(root)
  for await (const [key, bytes] of new StateBase(database, root).allPages()) verifier.page(key, bytes)
  verifier.endPages()
  for await (const [key, row] of database.iterate(rangeOf(prefixes.stateRow))) verifier.row(key, row)
  await excuse?.(verifier)
  return verifier.end()
}

function damaged(what: string, bytes: Uint8Array): CorruptionError {
  return new CorruptionError(`state is damaged: ${what} ${toHex(bytes)}`, { key: toHex(bytes) })
}

/**
 * Takes all pages in the order of their keys, then all rows in any order. Pages are stored level by level, and within
 * a level in the order of their parents, so one pass is enough. Its methods throw CorruptionError.
 */
export class StateVerifier {
  readonly #entries = new EntryTable()
  /** The pages of the present level, and those of the next that are known so far. */
  #level: Expected[]
  #below: Expected[] = []
  #next = 0
  #depth = 0
  #pages = 0

  constructor(root: Uint8Array) {
    const hash = toLatin1(root)
    this.#level = hash === emptyHash ? [] : [{ key: statePageKey(0, hash), hash }]
  }

  page(key: Uint8Array, bytes: Uint8Array): void {
    if (this.#next === this.#level.length) {
      this.#level = this.#below
      this.#below = []
      this.#next = 0
      this.#depth++
    }
    const wanted = this.#level[this.#next++]
    if (wanted === undefined) throw damaged('a stray page', key)
    if (!bytesEqual(key, wanted.key)) {
      const isStray = Buffer.compare(key, wanted.key) < 0
      throw isStray ? damaged('a stray page', key) : damaged('a page is missing:', wanted.key)
    }
    if (!isPage(bytes) || hashPage(bytes) !== wanted.hash) throw damaged('a damaged page', key)
    const page = toPage(this.#depth, '', bytes)
    if (isBucket(bytes)) addEntries(this.#entries, page, key)
    else addChildren(this.#below, page, key)
    this.#pages++
  }

  endPages(): void {
    const missing = this.#level[this.#next] ?? this.#below[0]
    if (missing !== undefined) throw damaged('a page is missing:', missing.key)
  }

  /** @param key as in the store, with its prefix */
  row(key: Uint8Array, row: Uint8Array): void {
    const stateKey = toLatin1(key.subarray(1))
    const found = this.#entries.take(hashKey(stateKey))
    if (found === undefined) throw damaged('a stray state row', key)
    if (found !== hashRow(stateKey, row).slice(16)) throw damaged('a damaged state row', key)
  }

  /** Allows a row to be missing. Returns whether the tree has a row under this key. */
  excuse(stateKey: string): boolean {
    return this.#entries.take(hashKey(stateKey)) !== undefined
  }

  end(): StateReport {
    const missing = this.#entries.firstLeft()
    if (missing !== undefined) throw damaged('a state row is missing, its key hashes to', missing)
    return { rows: this.#entries.size, pages: this.#pages }
  }
}

function addEntries(entries: EntryTable, page: StatePage, key: Uint8Array): void {
  for (const { keyHash, rowHash } of entriesOf(page)) {
    if (!bytesEqual(statePageKey(page.depth, keyHash), key)) throw damaged('a page with entries of another', key)
    entries.add(keyHash, rowHash)
  }
}

function addChildren(below: Expected[], page: StatePage, key: Uint8Array): void {
  const path = Buffer.alloc(32)
  path.set(key.subarray(2))
  const at = page.depth >> 1
  const kept = page.depth & 1 ? path[at]! & 0xf0 : 0
  for (let nibble = 0; nibble < childCount; nibble++) {
    const hash = childHash(page, nibble)
    if (hash === emptyHash) continue
    path[at] = page.depth & 1 ? kept | nibble : nibble << 4
    below.push({ key: statePageKey(page.depth + 1, path.toString('latin1')), hash })
  }
}

const entryBytes = 32
const entriesPerChunk = 32_768

/**
 * The entries of all buckets by key hash, in 40 to 48 bytes each: half of the key hash and half of the row hash,
 * which still costs an adversary 2^128 work.
 */
class EntryTable {
  readonly #chunks: Buffer[] = []
  /** Hash table with open addressing: index of an entry + 1, or 0. */
  #slots = new Uint32Array(1 << 16)
  #taken = new Uint8Array(1 << 15)
  /** Random and odd. Clients choose keys, and could otherwise crowd them all into one run of slots. */
  readonly #factor = randomBytes(4).readInt32BE() | 1
  size = 0

  add(keyHash: HashText, rowHash: HashText): void {
    if (2 * this.size >= this.#slots.length) this.#grow()
    const index = this.size++
    if (index % entriesPerChunk === 0) this.#chunks.push(Buffer.allocUnsafe(entriesPerChunk * entryBytes))
    const { chunk, offset } = this.#at(index)
    chunk.write(keyHash.slice(16), offset, 16, 'latin1')
    chunk.write(rowHash.slice(16), offset + 16, 16, 'latin1')
    this.#insert(index)
  }

  /** Marks a row's entry as seen, and returns the second half of its row hash; undefined if there is no entry. */
  take(keyHash: HashText): string | undefined {
    const wantedKey = keyHash.slice(16)
    const mask = this.#slots.length - 1
    for (let slot = this.#slotOf(wordOf(keyHash)); this.#slots[slot] !== 0; slot = (slot + 1) & mask) {
      const index = this.#slots[slot]! - 1
      const { chunk, offset } = this.#at(index)
      if (chunk.toString('latin1', offset, offset + 16) !== wantedKey) continue
      this.#taken[index] = 1
      return chunk.toString('latin1', offset + 16, offset + entryBytes)
    }
    return undefined
  }

  /** Returns the second half of the key hash of an entry whose row is missing. */
  firstLeft(): Uint8Array | undefined {
    for (let index = 0; index < this.size; index++) {
      if (this.#taken[index] === 1) continue
      const { chunk, offset } = this.#at(index)
      return fromText(chunk.toString('latin1', offset, offset + 16))
    }
    return undefined
  }

  #at(index: number): { chunk: Buffer; offset: number } {
    return { chunk: this.#chunks[Math.floor(index / entriesPerChunk)]!, offset: (index % entriesPerChunk) * entryBytes }
  }

  /** Multiply-shift hashing (Dietzfelbinger et al., 1997). */
  #slotOf(word: number): number {
    return Math.imul(word, this.#factor) >>> Math.clz32(this.#slots.length - 1)
  }

  #insert(index: number): void {
    const { chunk, offset } = this.#at(index)
    const mask = this.#slots.length - 1
    let slot = this.#slotOf(chunk.readUInt32BE(offset))
    while (this.#slots[slot] !== 0) slot = (slot + 1) & mask
    this.#slots[slot] = index + 1
  }

  #grow(): void {
    this.#slots = new Uint32Array(2 * this.#slots.length)
    const taken = new Uint8Array(2 * this.#taken.length)
    taken.set(this.#taken)
    this.#taken = taken
    for (let index = 0; index < this.size; index++) this.#insert(index)
  }
}

/** Returns the first four bytes of the second half of a key hash. */
function wordOf(keyHash: HashText): number {
  const byte = (at: number): number => keyHash.charCodeAt(16 + at)
  return ((byte(0) << 24) | (byte(1) << 16) | (byte(2) << 8) | byte(3)) >>> 0
}
