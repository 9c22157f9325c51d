// An append-only file beside LevelDB for large values that never change; LevelDB keeps only where they are (Lu et al.,
// WiscKey, FAST 2016). Inside LevelDB, every compaction would read and write them again.
//
//   file      chunk*
//   chunk     value*, their length (4), CRC-32 of all that (4); one for each batch, or more for a large one
//   pointer   offset (6), length (4), the chunk's CRC-32 after the value (4) and before it (4)
//
// So one pass over the values gives all checksums. Pointers of formats up to 10 lack the last field, which is then 0.
//
// A chunk is synced before the batch that points into it, and that batch also stores the file's new length. Whatever
// lies beyond that length was never acknowledged, and is overwritten.
//
// A validator keeps three quarters of what it writes here: records, answers, blocks and decided
// payments. The file needs a second sync, so a batch with less than 48
// KiB of such values stays in LevelDB. Simulations do not cover the file; its tests and real experiments do.
//
// Limit: Only pruning reclaims space in a validator's value log, the file for its large values. An attacker could fill
// that file with records that the validator stores and then discards. So two kinds of record stay in LevelDB instead:
// those that only a proposal brought, and those of a client with less than 1 GiB of its daily budget left. A client can
// still waste 64 MiB for each GiB that it spends. An auditor that sends each token block alone and also in a batch can waste
// up to half as much as it spends.
import { constants, readSync } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { briefBytes } from '../../../proto/bytes.ts'
import type { PartReader } from './database.ts'
import { corruptFile } from './errors.ts'

export const valueLogName = 'VALUES'
const pointerBytes = 18
export const isPointerLength = (length: number): boolean => length === pointerBytes || length === pointerBytes - 4
const trailerBytes = 8
/** A damaged length must not make us read gigabytes. */
const chunkBytesMax = 2 ** 30
/** A chunk ends once it is this long. A batch has no limit: it may commit any number of blocks. */
const fullChunkBytes = 2 ** 26

export class ValueLog {
  readonly #folder: string
  /** Undefined while the log is empty: most stores never need one. */
  #file: FileHandle | undefined
  #length = 0
  /** The chunks that are still to be verified end here, and the last of them ends at `#verifyDownTo` or above. */
  #unverifiedEnd = 0
  #verifyDownTo = 0
  /** Holds one chunk after the other. */
  #spare = Buffer.alloc(0)

  constructor(folder: string) {
    this.#folder = folder
  }

  /** Bytes in use. */
  get length(): number {
    return this.#length
  }

  /**
   * Opens a log of which `length` bytes are in use. Its newest chunks are to be verified until `bytesMax` are reached:
   * `bytesNow` here, and the rest by `verifyNext`. Throws CorruptionError.
   */
  async open(length: number, bytesMax: number, bytesNow = bytesMax): Promise<void> {
    this.#file = await open(join(this.#folder, valueLogName), 'r+').catch((error: NodeJS.ErrnoException) => {
      throw error.code === 'ENOENT' ? corruptFile(valueLogName, 0, 'the file is missing') : error
    })
    this.#length = length
    this.#unverifiedEnd = length
    this.#verifyDownTo = length - bytesMax
    this.verifyNext(bytesNow)
  }

  /** Verifies about so many bytes. Returns false if there was nothing left to verify. Throws CorruptionError. */
  verifyNext(bytes: number): boolean {
    const from = this.#unverifiedEnd
    while (this.#unverifiedEnd >= Math.max(1, this.#verifyDownTo, from - bytes))
      this.#unverifiedEnd -= this.verifyChunkBefore(this.#unverifiedEnd)
    return this.#unverifiedEnd < from
  }

  /** Verifies the chunk that ends at this offset, and returns its size. Throws CorruptionError. */
  verifyChunkBefore(end: number): number {
    const trailer = this.#bytesAt(end - trailerBytes, trailerBytes)
    const valueBytes = trailer.readUInt32BE(0)
    this.#checked(end - trailerBytes - valueBytes, valueBytes + 4, trailer.readUInt32BE(4))
    return valueBytes + trailerBytes
  }

  /** Returns the value that a pointer of `append` stands for. Throws CorruptionError. */
  read(pointer: Uint8Array): Uint8Array {
    const fields = Buffer.from(pointer)
    const before = fields.length === pointerBytes ? fields.readUInt32BE(14) : 0
    return new Uint8Array(
      this.#checked(fields.readUIntBE(0, 6), fields.readUInt32BE(6), fields.readUInt32BE(10), before).buffer,
    )
  }

  /** Returns a reader for parts of the value that a pointer stands for. The parts are not verified. */
  partsOf(pointer: Uint8Array): PartReader {
    const offset = Buffer.from(pointer).readUIntBE(0, 6)
    return (from, length) => this.#fill(briefBytes(length), offset + from)
  }

  #checked(offset: number, length: number, checksum: number, before = 0): Buffer {
    const bytes = this.#bytesAt(offset, length)
    if (crc32(bytes, before) !== checksum)
      throw corruptFile(valueLogName, offset, `${length} bytes fail their checksum`)
    return bytes
  }

  #bytesAt(offset: number, length: number): Buffer {
    if (offset < 0 || length > chunkBytesMax) throw corruptFile(valueLogName, 0, 'a value lies outside the file')
    return this.#fill(Buffer.allocUnsafeSlow(length), offset)
  }

  #fill<T extends Uint8Array>(bytes: T, offset: number): T {
    if (!this.#file || readSync(this.#file.fd, bytes, 0, bytes.length, offset) < bytes.length)
      throw corruptFile(valueLogName, offset, 'the file ends early')
    return bytes
  }

  /** Appends values and syncs them. Returns a pointer for each. Calls must not overlap. */
  async append(values: readonly Uint8Array[]): Promise<Uint8Array[]> {
    const pointers: Uint8Array[][] = []
    for (let from = 0, to = 0; from < values.length; from = to) {
      for (let bytes = 0; to < values.length && bytes < fullChunkBytes; to++) bytes += values[to]!.length
      pointers.push(await this.#appendChunk(values.slice(from, to)))
    }
    return pointers.flat()
  }

  async #appendChunk(values: readonly Uint8Array[]): Promise<Uint8Array[]> {
    const bytes = values.reduce((sum, { length }) => sum + length, trailerBytes)
    if (bytes > this.#spare.length) this.#spare = Buffer.allocUnsafe(bytes)
    const chunk = this.#spare.subarray(0, bytes)
    let at = 0
    let checksum = 0
    const pointers: Uint8Array[] = []
    for (const value of values) {
      const pointer = Buffer.allocUnsafe(pointerBytes)
      pointer.writeUIntBE(this.#length + at, 0, 6)
      pointer.writeUInt32BE(value.length, 6)
      pointer.writeUInt32BE(checksum, 14)
      checksum = crc32(value, checksum)
      pointer.writeUInt32BE(checksum, 10)
      chunk.set(value, at)
      at += value.length
      pointers.push(pointer)
    }
    chunk.writeUInt32BE(at, at)
    chunk.writeUInt32BE(crc32(chunk.subarray(at, at + 4), checksum), at + 4)
    const file = this.#file ?? (await this.#create())
    for (let done = 0; done < chunk.length;)
      done += (await file.write(chunk, done, chunk.length - done, this.#length + done)).bytesWritten
    await file.datasync()
    this.#length += chunk.length
    return pointers
  }

  /** The file's name must survive a power loss too. */
  async #create(): Promise<FileHandle> {
    this.#file = await open(join(this.#folder, valueLogName), constants.O_RDWR | constants.O_CREAT, 0o600)
    const folder = await open(this.#folder)
    await folder.sync().finally(() => folder.close())
    return this.#file
  }

  async close(): Promise<void> {
    this.#unverifiedEnd = 0
    await this.#file?.close()
  }
}
