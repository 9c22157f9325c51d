// Frames on a byte stream: four bytes of length, big-endian, then the content. A length of zero or above the limit is
// malformed.

import { Uint8ArrayList } from 'uint8arraylist'
import { Writer } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'

const framePrefixBytes = 4
const noBytes: Uint8Array = new Uint8Array(0)

/** Frames of this average length are passed on as they are. A copy for each peer would keep the collector busy. */
const uncopiedBytes = 32 * 1024

export type Frame = Uint8Array | Uint8ArrayList

/** Joins frames, each with its length. */
export function encodeFrames(frames: readonly Frame[], byteLength: number): Frame {
  if (byteLength >= frames.length * uncopiedBytes)
    return new Uint8ArrayList(
      ...frames.flatMap(frame => [new Writer(framePrefixBytes).u32(frame.length).finish(), frame]),
    )
  const out = Buffer.allocUnsafe(byteLength + frames.length * framePrefixBytes)
  let at = 0
  for (const frame of frames) {
    out.writeUInt32BE(frame.byteLength, at)
    out.set(frame.subarray(), at + framePrefixBytes)
    at += framePrefixBytes + frame.byteLength
  }
  return out
}

/** The most that a decoder allocates when a frame's first bytes arrive. A longer frame's buffer grows with its bytes. */
export const frameBytesAhead = 32 * 1024

/**
 * Splits a byte stream into frames, one at a time, so that a slow reader holds bytes rather than frames. Each frame has a
 * buffer of its own, so that keeping a small one does not keep a whole packet alive.
 */
export class FrameDecoder {
  readonly #frameBytesMax: number
  readonly #chunks = new Chunks()
  /** The frame that has begun: the bytes of its length, that length once it is whole, and the content so far. */
  #prefix: number[] = []
  #length: number | undefined
  #frame = noBytes
  #filled = 0

  constructor(frameBytesMax: number) {
    this.#frameBytesMax = frameBytesMax
  }

  /** Bytes received and not yet returned in a frame. */
  get bufferedBytes(): number {
    return this.#prefix.length + this.#filled + this.#chunks.length
  }

  /** Adds received bytes; the chunk must not change afterwards. */
  push(chunk: Uint8Array): void {
    this.#chunks.push(chunk)
  }

  /**
   * Returns the next complete frame, or undefined while it is incomplete. Throws `malformed` for an empty frame and
   * `too_large` for one above the limit, as soon as its length is known.
   */
  next(): Uint8Array | undefined {
    while (this.#length === undefined && this.#chunks.length > 0) {
      if (this.#prefix.push(this.#chunks.takeByte()) < framePrefixBytes) continue
      const length = this.#prefix.reduce((sum, byte) => sum * 256 + byte)
      if (length === 0) throw new MupibError('malformed', 'a frame of no bytes')
      this.#checkLength(length)
      this.#length = length
    }
    return this.#fill()
  }

  /** Does the same for the frames of libp2p, whose length is a varint and may be 0. Returns them with that length. */
  nextWithVarint(): Uint8Array | undefined {
    while (this.#length === undefined && this.#chunks.length > 0) {
      const byte = this.#chunks.takeByte()
      const digits = this.#prefix.push(byte)
      const length = this.#prefix.reduce((sum, digit, at) => sum + (digit & 0x7f) * 0x80 ** at, 0)
      // A length that goes on is at least as large as its next digit.
      this.#checkLength(byte < 0x80 ? length : 0x80 ** digits)
      if (byte >= 0x80) continue
      this.#frame = Uint8Array.from(this.#prefix.splice(0))
      this.#filled = digits
      this.#length = digits + length
    }
    return this.#fill()
  }

  #checkLength(length: number): void {
    if (length > this.#frameBytesMax)
      throw new MupibError('too_large', `a frame of ${length} bytes where ${this.#frameBytesMax} are allowed`)
  }

  /** Moves what has arrived into the frame, and returns the frame if that completes it. */
  #fill(): Uint8Array | undefined {
    const length = this.#length
    if (length === undefined) return undefined
    const end = Math.min(length, this.#filled + this.#chunks.length)
    if (end > this.#frame.length) {
      const larger = new Uint8Array(Buffer.allocUnsafeSlow(Math.min(length, Math.max(frameBytesAhead, 2 * end))).buffer)
      if (this.#filled > 0) larger.set(this.#frame.subarray(0, this.#filled))
      this.#frame = larger
    }
    this.#chunks.moveTo(this.#frame, this.#filled, end)
    this.#filled = end
    if (end < length) return undefined
    const frame = this.#frame
    this.#prefix = []
    this.#length = undefined
    this.#frame = noBytes
    this.#filled = 0
    return frame
  }
}

/** Received bytes that nobody has read yet, in the pieces in which they came. */
class Chunks {
  /** Number of those bytes. */
  length = 0
  /** Reading goes on in the chunk `#first`, at `#at`. Taking chunks from the front would be slow if there are many. */
  #chunks: Uint8Array[] = []
  #first = 0
  #at = 0

  push(chunk: Uint8Array): void {
    if (chunk.length > 0) this.#chunks.push(chunk)
    this.length += chunk.length
  }

  takeByte(): number {
    const byte = this.#chunks[this.#first]![this.#at]!
    this.#pass(1)
    return byte
  }

  /** Fills the target from `start` to `end`. So many bytes must be here. */
  moveTo(target: Uint8Array, start: number, end: number): void {
    for (let at = start; at < end;) {
      const chunk = this.#chunks[this.#first]!
      const bytes = Math.min(end - at, chunk.length - this.#at)
      target.set(new Uint8Array(chunk.buffer, chunk.byteOffset + this.#at, bytes), at)
      at += bytes
      this.#pass(bytes)
    }
  }

  #pass(bytes: number): void {
    this.length -= bytes
    this.#at += bytes
    if (this.#at < this.#chunks[this.#first]!.length) return
    this.#at = 0
    if (2 * ++this.#first < this.#chunks.length) return
    this.#chunks = this.#chunks.slice(this.#first)
    this.#first = 0
  }
}
