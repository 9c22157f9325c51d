// Reads a file in LevelDB's log format (write-ahead logs and MANIFEST; LevelDB doc/log_format.md) and verifies every
// byte. LevelDB itself silently drops damaged records of a write-ahead log; here, only what a power loss leaves
// behind is accepted.
//
// Limit: A member can craft a record so that a power loss during its write looks like damage to LevelDB's log. That
// validator must then empty its store and catch up.
import { crc32c, prefixWithCrc32c, unmaskCrc32c } from './crc32c.ts'
import { corruptFile } from './errors.ts'

const blockBytes = 32_768
const headerBytes = 7
// A record that ends one of our batches closes with a batch number and a checksum, never with this many zeros.
const zeroTailBytes = 16

const fullType = 1
const firstType = 2
const middleType = 3
const lastType = 4

/** Returns the offset from which a file is zero to its end. */
function zerosFrom(bytes: Uint8Array): number {
  let offset = bytes.length
  while (offset > 0 && bytes[offset - 1] === 0) offset--
  return offset
}

/**
 * Verifies a whole log file. Accepts at its end a record that was cut short or, because some file systems do this
 * after a power loss, zeros in place of the last record's bytes.
 * @param onRecord receives each complete record
 * @returns the offset of an incomplete last record (from a power loss while it was written), if there is one
 * @throws CorruptionError at the first byte that neither LevelDB nor a power loss can have left there
 */
export function scanLog(file: string, bytes: Uint8Array, onRecord?: (record: Uint8Array) => void): number | undefined {
  const size = bytes.length
  let fragments: Uint8Array[] | undefined
  let recordStart = 0
  let offset = 0

  while (offset < size) {
    const blockLeft = blockBytes - (offset % blockBytes)
    if (blockLeft < headerBytes) {
      const end = Math.min(offset + blockLeft, size)
      for (; offset < end; offset++) {
        if (bytes[offset] !== 0) throw corruptFile(file, offset, 'the filling at the end of a block is not zero')
      }
      continue
    }
    if (fragments === undefined) recordStart = offset
    const fragment = readFragment(file, bytes, offset, blockLeft)
    if (fragment === undefined) return recordStart
    const { type, payload } = fragment
    const opens = type === fullType || type === firstType
    if (opens === (fragments !== undefined)) {
      throw corruptFile(file, offset, opens ? 'a record without its end' : 'a record without its beginning')
    }
    if (type === fullType) onRecord?.(payload)
    else if (type === firstType) fragments = [payload]
    else fragments!.push(payload)
    if (type === lastType) {
      onRecord?.(Buffer.concat(fragments!))
      fragments = undefined
    }
    offset += headerBytes + payload.length
  }
  return fragments === undefined ? undefined : recordStart
}

/** Returns one physical record, or undefined if the file ends inside it. Throws CorruptionError. */
function readFragment(
  file: string,
  bytes: Uint8Array,
  offset: number,
  blockLeft: number,
): { type: number; payload: Uint8Array } | undefined {
  const size = bytes.length
  if (size - offset < headerBytes) return undefined
  const stored = unmaskCrc32c(
    (bytes[offset]! | (bytes[offset + 1]! << 8) | (bytes[offset + 2]! << 16) | (bytes[offset + 3]! << 24)) >>> 0,
  )
  const length = bytes[offset + 4]! | (bytes[offset + 5]! << 8)
  const type = bytes[offset + 6]!
  const end = offset + headerBytes + length

  const damage = (reason: string): undefined => {
    const zeros = zerosFrom(bytes)
    if (zeros < end && size - zeros >= zeroTailBytes) return undefined
    throw corruptFile(file, offset, reason)
  }

  if (headerBytes + length > blockLeft) return damage('a record longer than its block')
  if (end > size) {
    // these have no other length, and a client could choose bytes of which a part matches the checksum
    if ((type === firstType || type === middleType) && headerBytes + length === blockLeft) return undefined
    // The record was cut short, unless its length is what was damaged: then a shorter one matches the checksum.
    const fits = prefixWithCrc32c(bytes, offset + 6, size, stored)
    return fits === undefined ? undefined : damage('the length of a record is damaged')
  }
  if (crc32c(bytes, offset + 6, end) !== stored) return damage('a record fails its checksum')
  if (type < fullType || type > lastType) return damage(`a record of unknown type ${type}`)
  return { type, payload: bytes.subarray(offset + headerBytes, end) }
}
