// CRC-32C (Castagnoli, RFC 3720 appendix B.4), with the mask that LevelDB applies to stored checksums (its util/crc32c.h).
import * as zlib from 'node:zlib'

/** @types/node does not declare it yet. */
const native = (zlib as unknown as { crc32c: typeof zlib.crc32 }).crc32c

/** Computes the CRC-32C of bytes[start, end). */
export const crc32c = (bytes: Uint8Array, start = 0, end = bytes.length): number => native(bytes.subarray(start, end))

/**
 * Returns the shortest length, up to `end - start`, for which bytes[start, start + length) has the given CRC-32C, or
 * undefined.
 */
export function prefixWithCrc32c(bytes: Uint8Array, start: number, end: number, wanted: number): number | undefined {
  let crc = 0
  for (let i = start; i < end; i++) {
    crc = native(bytes.subarray(i, i + 1), crc)
    if (crc === wanted) return i + 1 - start
  }
  return undefined
}

/** Undoes the rotation and offset that LevelDB applies to stored checksums. */
export function unmaskCrc32c(masked: number): number {
  const rotated = (masked - 0xa282ead8) >>> 0
  return ((rotated >>> 17) | (rotated << 15)) >>> 0
}
