// Packs the rows that a party keeps for ever, with a dictionary of common words and the row's key. The bytes differ
// between versions of the libraries, so nothing may hash, sign or compare a packed row.
//
//   | row   | packed                                       | why                                              |
//   | ----- | -------------------------------------------- | ------------------------------------------------ |
//   | bytes | ff ff, its length (4 bytes, LE), a LZ4 block | It only repeats some digests, keys and words.    |
//   | JSON  | ff, raw deflate                              | It also has hex or base64, which LZ4 would keep. |
//
// Deflate takes several times as long as LZ4, so the rows that every payment writes are bytes (signed-rows.ts). A row that
// will soon be replaced stays plain, as do the rows of a bank and of a browser. Old rows are read as they are, and never
// rewritten; before format 10, all packed rows were deflated.
//
// The alternatives are worse. Dropping old payments would save less, and would end their refunds and the repairs after
// a theft. LevelDB's compression does nothing for PostgreSQL, which holds the same bytes, and our verifier does not read it.
import { createRequire } from 'node:module'
import { deflateRawSync, inflateRawSync } from 'node:zlib'
import { toHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Put } from '../platform/storage/database.ts'
import { CorruptionError } from '../platform/storage/errors.ts'

const lz4 = loadLz4()

/** Deflate never begins with this byte, which would name a type of block that does not exist (RFC 1951, 3.2.3). */
const tag = 0xff
const tags = { deflate: Uint8Array.of(tag), lz4: Uint8Array.of(tag, tag) } as const
const openingBrace = 0x7b

// Both lists of words are part of the stored format: rows that were packed with them cannot be read with any others.
const deflateWords = Buffer.from(
  '"replacedKeys":"vendorName":"worth":"withholdingBp":"due":{"digest":"{"state":"delivered","reason":"","transfer":{"number":"takenAt":"given":{"certificate":"presentation":{"request":"entry":"header":"{"kind":"payment","number":"digest":"vendor":{"name":"url":"https://","publicKey":"payment":{"holder":"","groups":[{"bank":"","publication":,"value":"","issuedAt":"","payBy":"","expiry":"Z","holder":"}],"payment":{"auditor":"","time":"Z","signature":"","tokens":[{"group":0,"index":,"signature":"}]},"information":{"vendor":"","item":"","price":"","nonce":"","deadline":"Z"}},"state":"delivered","call":true,"authorization":{"content":"","signature":""},"receipt":{"content":"0000000000000000',
)
const lz4Words = Buffer.from(
  '{"vendorName":"","worth":"","withholdingBp":,"due":"0000","time":{"state":"delivered","reason":""}{"number":,"takenAt":,"certificate":"{"kind":"payment","number":,"time":,"vendor":{"name":"","url":"https://","publicKey":""},"state":"delivered","isCall":true,"unsealed":{"item":"GET /","salt":"\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0',
)

/** Most rows repeat their key, as bytes or in hex. */
const dictionaries = {
  deflate: (key: Uint8Array): Buffer => Buffer.concat([deflateWords, key, Buffer.from(toHex(key))]),
  lz4: (key: Uint8Array): Buffer => Buffer.concat([lz4Words, key]),
}

/** Rows have a few kB, and zlib would spend most of its time on setting up its default buffers. */
const smallBuffers = { windowBits: 12, chunkSize: 2_048 } as const

/** Returns the change that stores a row packed. */
export function putPacked(key: Uint8Array, row: Uint8Array): Put {
  const parts =
    row[0] === openingBrace
      ? [tags.deflate, deflateRawSync(row, { ...smallBuffers, dictionary: dictionaries.deflate(key) })]
      : [tags.lz4, lz4.compressSync(row as Buffer, dictionaries.lz4(key))]
  return { type: 'put', key, value: Buffer.concat(parts) }
}

/** Returns a row as it was before packing; a plain row as it is. Throws CorruptionError. */
export function unpack(key: Uint8Array, row: Uint8Array): Uint8Array {
  if (row[0] !== tag) return row
  try {
    const plain =
      row[1] === tag
        ? lz4.uncompressSync(row.subarray(2), dictionaries.lz4(key))
        : inflateRawSync(row.subarray(1), { chunkSize: 4_096, dictionary: dictionaries.deflate(key) })
    // A view, because a copy would need an allocation outside V8's heap.
    return new Uint8Array(plain.buffer, plain.byteOffset, plain.length)
  } catch (cause) {
    throw new CorruptionError(`store is damaged: the value of key ${toHex(key)} cannot be unpacked`, { cause })
  }
}

/** The library has a binary, so no bundle may include it. npm installs that binary as an optional dependency. */
function loadLz4(): typeof import('lz4-napi') {
  try {
    return createRequire(import.meta.url)('lz4-napi')
  } catch (cause) {
    throw new MupibError('usage', 'the library lz4-napi is not installed for this platform', {
      hint: 'install mupib again, without --omit=optional',
      cause,
    })
  }
}
