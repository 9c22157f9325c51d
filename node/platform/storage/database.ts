// The storage port: an ordered map of bytes with atomic batches. level-database.ts implements it on disk,
// memory-database.ts in memory. Every value is stored with a checksum over its key and itself, so a damaged or
// misplaced value is never returned.
//
// Reads during a write. A store shows a row only once it is on disk, and a party keeps working while it writes.
//
//   | who         | decides from                                          | answers                    |
//   | ----------- | ----------------------------------------------------- | -------------------------- |
//   | a validator | memory; new inputs wait for the next turn             | after the turn's write     |
//   | a bank      | the store, in one turn at a time, including its write | after the turn             |
//   | an auditor  | memory first, then the store                          | after that payment's write |
//
// Why: If writes showed at once, a reply could reveal something that a power loss then takes back. As it is, whatever
// comes from the store is safe to send. Only the answer "there is no such row" needs care, because the row may be on
// its way to the disk. Code that gives this answer must also look in memory, or wait for earlier writes. Tests hold a
// write back with `node/testing/stall.ts`, and experiments with the fault `slowDisk`.
//
// Cost: A slow disk delays decisions:
//
// - A revocation or a user's lower trust takes effect at a service only once it is written. Requests admitted before
//   then are carried out.
// - A till needs two writes before it contests a close, and one before it claims. A stalled disk can make its claim too
//   late.
// - A leader dates its block before it writes it, so the other validators may refuse the block as too old (S7). They
//   also wait for a slow leader, whereas they skip a dead one.
import { crc32 } from 'node:zlib'
import { concatBriefly } from '../../../proto/bytes.ts'
import { corruptValue } from './errors.ts'
import type { KeyRange } from './keys.ts'

/** Sets a row. */
export interface Put {
  readonly type: 'put'
  readonly key: Uint8Array
  readonly value: Uint8Array
  /** The row is expected to stay as it is. It is then cheaper to write, but its space may never be reclaimed. */
  readonly isLasting?: boolean
}

/** One change in a batch. The caller must not change the bytes until the write is done. */
export type WriteOp = Put | { readonly type: 'delete'; readonly key: Uint8Array }

export interface IterateOptions extends KeyRange {
  readonly reverse?: boolean
  readonly limit?: number
}

/** Returns a part of one value. The next call may overwrite it. */
export type PartReader = (from: number, length: number) => Uint8Array

/** Readers may keep the returned values, but must not change them. */
export interface Database {
  /** Only of a store that several machines share: names the time for which this process is its primary. */
  readonly term?: string
  /** Returns the value, or undefined. Throws CorruptionError if its checksum fails. */
  get(key: Uint8Array): Uint8Array | undefined
  /**
   * Returns a reader for a value that lies in the value log, and undefined for any other. It skips the checksum, so the
   * caller must verify the parts.
   */
  partsOf?(key: Uint8Array): PartReader | undefined
  /** Only a browser's store has this. It cannot `get` the rows of a wallet's history until they are loaded or written. */
  load?(range: KeyRange): Promise<void>
  /** Returns whether there is a value, without reading one that lies in the value log. Throws like `get`. */
  has(key: Uint8Array): boolean
  /**
   * Yields the rows of a range in key order, as they were at the first step. Writes go on meanwhile, and the scan may
   * keep the earlier values of the rows that they change in memory. Throws CorruptionError at the first damaged row.
   */
  iterate(options: IterateOptions): AsyncIterable<[Uint8Array, Uint8Array]>
  /**
   * Applies all changes or none. They become visible when the promise resolves, not before, and in the order of the calls.
   * Several promises may resolve at once. Every write is synced, so it survives a power loss once it has resolved. After a
   * failed write (`disk_full`, `store_write_failed`), the store refuses every later one with the same error, so that
   * nothing builds on what was not stored.
   */
  write(ops: readonly WriteOp[]): Promise<void>
  /** Reclaims the space of overwritten and deleted rows. Writes wait meanwhile. */
  compact(range?: KeyRange): Promise<void>
  /** Returns the approximate size on disk in bytes; the newest writes may not be counted yet. */
  approximateSize(): Promise<number>
  /** Waits for writes in progress. Later calls throw `stopped`. */
  close(): Promise<void>
}

/** The range of all possible keys; prefixes stay below 0xff. */
export const wholeRange: KeyRange = { gte: Uint8Array.of(0), lt: Uint8Array.of(0xff) }

/** Bytes that the checksum adds to a value. */
export const checksumBytes = 4

/**
 * Copying takes less time than a second call of `crc32`. It also keeps short arrays away from it: Node 26 moves one out
 * of V8's heap in the middle of the call, and V8 has aborted a process there.
 */
const checksumOf = (key: Uint8Array, payload: Uint8Array): number => crc32(concatBriefly(key, payload))

/** Encodes a value for storage: payload, then CRC-32 of key ‖ payload. Uses `spare` for it if it fits. */
export function toStored(key: Uint8Array, payload: Uint8Array, spare?: Buffer): Uint8Array {
  const length = payload.length + checksumBytes
  const stored = spare && length <= spare.length ? spare.subarray(0, length) : Buffer.allocUnsafe(length)
  stored.set(payload)
  stored.writeUInt32LE(checksumOf(key, payload), payload.length)
  return stored
}

/** Returns the payload of a stored value. Throws CorruptionError if the checksum does not match. */
export function fromStored(key: Uint8Array, stored: Uint8Array): Uint8Array {
  const payload = payloadOf(key, stored)
  if (!payload) throw corruptValue(key)
  return payload
}

/** Returns the payload of a stored value, or undefined if the checksum does not match. */
export function payloadOf(key: Uint8Array, stored: Uint8Array): Uint8Array | undefined {
  const length = stored.length - checksumBytes
  if (length < 0) return undefined
  const payload = new Uint8Array(stored.buffer, stored.byteOffset, length)
  const expected =
    (stored[length]! | (stored[length + 1]! << 8) | (stored[length + 2]! << 16) | (stored[length + 3]! << 24)) >>> 0
  return checksumOf(key, payload) === expected ? payload : undefined
}

/** Reads the whole store to verify every checksum. Returns the number of rows. Throws CorruptionError. */
export async function verifyValues(database: Database): Promise<number> {
  let rows = 0
  for await (const _row of database.iterate(wholeRange)) rows++
  return rows
}

const rowsAtOnce = 256

/**
 * Yields rows like `iterate`, for a reader that waits for others in between: one long scan would keep
 * every changed row in memory. Rows that change meanwhile may show either way.
 */
export async function* readInPages(
  database: Database,
  options: Omit<IterateOptions, 'limit'>,
): AsyncGenerator<readonly [Uint8Array, Uint8Array]> {
  for (let rest = options; ;) {
    const page: (readonly [Uint8Array, Uint8Array])[] = []
    for await (const row of database.iterate({ ...rest, limit: rowsAtOnce })) page.push(row)
    yield* page
    if (page.length < rowsAtOnce) return
    const [last] = page.at(-1)!
    rest = rest.reverse ? { ...rest, lt: last } : { ...rest, gte: Uint8Array.of(...last, 0) }
  }
}

/** Writes very many changes, a few thousand rows at a time. The rows of each change stay in one write. */
export async function writeInParts(database: Database, changes: AsyncIterable<readonly WriteOp[]>): Promise<void> {
  const part: WriteOp[] = []
  for await (const rows of changes) if (part.push(...rows) >= 4_096) await database.write(part.splice(0))
  if (part.length > 0) await database.write(part)
}
