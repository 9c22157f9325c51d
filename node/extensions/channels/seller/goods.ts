// What a vendor delivers for a unit in a channel: a piece of a file or, if it sells none, a receipt that names the
// unit.
//
// A till that starts with another `chunkBytes`, or with a file of another size or modification time, ends its channels.
// So replace the file only while the till is stopped.
import type { Stats } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { resolve } from 'node:path'
import { bytesOfHex, Writer } from '../../../../proto/bytes.ts'
import { type Digest, sha256, sha256Hex } from '../../../../proto/crypto/hash.ts'
import { assert, MupibError } from '../../../../proto/errors.ts'
import type { ChannelSettings } from './channel-settings.ts'

export class Goods {
  readonly #file: FileHandle | undefined
  readonly #chunkBytes: number
  /** Number of units: one for each piece of the file, unlimited for receipts. */
  readonly units: number
  /** Identifies the goods. It changes when the file or the size of its pieces does. */
  readonly stamp: Digest

  private constructor(chunkBytes: number, file?: FileHandle, stats?: Stats) {
    this.#file = file
    this.#chunkBytes = chunkBytes
    this.units = Math.ceil((stats?.size ?? Number.POSITIVE_INFINITY) / chunkBytes)
    this.stamp = sha256Hex(Buffer.from(stats ? `${chunkBytes} ${stats.size} ${stats.mtimeMs}` : ''))
  }

  /** Throws `bad_config` if the file is missing or empty. */
  static async open(dir: string, { file, chunkBytes }: Pick<ChannelSettings, 'file' | 'chunkBytes'>): Promise<Goods> {
    if (file === undefined) return new Goods(chunkBytes)
    const place = resolve(dir, file)
    const handle = await open(place).catch((cause: unknown) => {
      throw new MupibError('bad_config', `channels: the file ${place} cannot be read`, { field: 'file', cause })
    })
    const stats = await handle.stat()
    if (stats.isFile() && stats.size > 0) return new Goods(chunkBytes, handle, stats)
    await handle.close()
    throw new MupibError('bad_config', `channels: ${place} is no file, or an empty one`, { field: 'file' })
  }

  /** Bytes of a piece; undefined if no file is sold. */
  get chunkBytes(): number | undefined {
    return this.#file && this.#chunkBytes
  }

  /** Returns the unit for payment `index` (from 1), always the same bytes; none beyond the end of the file. */
  async unit(channel: Digest, index: number): Promise<Uint8Array> {
    assert(index >= 1, 'units count from 1')
    if (!this.#file) return sha256(new Writer(36).fixed(bytesOfHex(channel), 32).u32(index).finish())
    const piece = new Uint8Array(this.#chunkBytes)
    const { bytesRead } = await this.#file.read(piece, 0, piece.length, (index - 1) * this.#chunkBytes)
    return piece.subarray(0, bytesRead)
  }

  async close(): Promise<void> {
    await this.#file?.close()
  }
}
