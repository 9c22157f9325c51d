// A snapshot on disk: a folder with the rows of rows.ts in chunks, and `snapshot.json`, which is written last and lists
// the SHA-256 of each chunk. That list only tells quickly which file was damaged in a copy; the restorer trusts none
// of it.
//
//   chunk   row*, until it has 4 MiB
//   row     length of the key (4), key, length of the value (4), value
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { Reader, Writer } from '../../../proto/bytes.ts'
import { type Digest, sha256Hex } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { parseStrictJson } from '../../../proto/json.ts'
import { readBytes, readText, removeIfEmpty, statOf, writeAtomic } from '../../platform/runtime/files.ts'
import { makeFolder } from '../../platform/runtime/folders.ts'
import type { RawRow } from './rows.ts'

const format = 'mupib-snapshot/1'
const listName = 'snapshot.json'
const MiB = 1024 * 1024
const fullChunkBytes = 4 * MiB
/** A chunk ends with a whole row, and no row comes near 4 MiB. */
const chunkBytesMax = 2 * fullChunkBytes
/** Enough for a snapshot of 4 TiB. */
const chunksMax = 2 ** 20
const listBytesMax = 96 * MiB

const chunkName = (index: number): string => `${String(index + 1).padStart(6, '0')}.chunk`

export const copyHint = 'nothing was changed; copy the snapshot again, or take one from another validator'

/** What `snapshot.json` says besides the chunks, for people who choose among snapshots. */
export interface SnapshotLabel {
  readonly network: Digest
  readonly height: number
  readonly time: string
}

/** Writes a snapshot into a new or empty folder, and leaves nothing behind if that fails. Throws `conflict`, `disk_full`. */
export async function writeSnapshot(
  folder: string,
  label: SnapshotLabel,
  rows: AsyncIterable<RawRow>,
): Promise<{ chunks: number; bytes: number }> {
  const found = statOf(folder)
  if (found && (!found.isDirectory() || readdirSync(folder).length > 0))
    throw new MupibError('conflict', `${folder} is not an empty folder`, { hint: 'name a new folder for the snapshot' })
  makeFolder(folder)
  const chunks: Digest[] = []
  let bytes = 0
  try {
    for await (const chunk of chunksOf(rows)) {
      writeAtomic(join(folder, chunkName(chunks.length)), chunk)
      chunks.push(sha256Hex(chunk))
      bytes += chunk.length
    }
    writeAtomic(join(folder, listName), `${JSON.stringify({ format, ...label, chunks }, undefined, 2)}\n`)
  } catch (error) {
    for (const index of chunks.keys()) rmSync(join(folder, chunkName(index)), { force: true })
    if (!found) removeIfEmpty(folder)
    throw error
  }
  return { chunks: chunks.length, bytes }
}

async function* chunksOf(rows: AsyncIterable<RawRow>): AsyncGenerator<Uint8Array> {
  let writer: Writer | undefined
  let bytes = 0
  for await (const [key, value] of rows) {
    writer = (writer ?? new Writer(fullChunkBytes + MiB)).bytes(key).bytes(value)
    bytes += 8 + key.length + value.length
    if (bytes < fullChunkBytes) continue
    yield writer.finish()
    writer = undefined
    bytes = 0
  }
  if (writer) yield writer.finish()
}

/** A snapshot that is being read. */
export class SnapshotFolder {
  readonly #folder: string
  readonly #chunks: readonly Digest[]
  #index = 0

  /** Throws `bad_snapshot` if the list or a chunk is missing, and `wrong_network`. */
  constructor(folder: string, network: Digest) {
    const hint = `name a folder that "mupib node snapshot" has finished; it writes ${listName} last`
    const text = readText(join(folder, listName), 'bad_snapshot', listBytesMax, hint)
    const list = parseStrictJson(text, listBytesMax, 'bad_snapshot').object([
      'format',
      'network',
      'height',
      'time',
      'chunks',
    ])
    list.format.oneOf([format])
    if (list.network.digest() !== network)
      throw new MupibError('wrong_network', `the snapshot in ${folder} is of another network`, {
        hint: 'check that the snapshot and the genesis file in the config belong together',
      })
    this.#folder = folder
    this.#chunks = list.chunks.list(1, chunksMax).map(chunk => chunk.digest())
    for (const index of this.#chunks.keys()) {
      const file = join(folder, chunkName(index))
      if (!statOf(file))
        throw new MupibError('bad_snapshot', `the snapshot is incomplete: ${file} is missing`, { hint: copyHint, file })
    }
  }

  /** The chunk from which the last row came. */
  get file(): string {
    return join(this.#folder, chunkName(this.#index))
  }

  /** Yields the rows, with one chunk in memory at a time. Throws `bad_snapshot`, or what decoding throws. */
  async *rows(): AsyncGenerator<RawRow> {
    for (const [index, digest] of this.#chunks.entries()) {
      this.#index = index
      const { file } = this
      const chunk = readBytes(file, 'bad_snapshot', chunkBytesMax, copyHint)
      if (sha256Hex(chunk) !== digest)
        throw new MupibError('bad_snapshot', `${file} is damaged: it fails its checksum`, { hint: copyHint, file })
      for (const reader = new Reader(chunk); reader.remaining > 0;)
        yield [reader.bytes(chunkBytesMax), reader.bytes(chunkBytesMax)]
    }
  }
}
