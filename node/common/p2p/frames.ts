// Frames on a byte stream: four bytes of length, big-endian, then the content. A length of zero or above the limit is
// malformed.

import { MupibError } from '../../../proto/errors.ts'

const framePrefixBytes = 4

/** Concatenates frames, each with its length, into one buffer. */
export function encodeFrames(frames: readonly Uint8Array[], byteLength: number): Uint8Array {
  const out = Buffer.allocUnsafe(byteLength + frames.length * framePrefixBytes)
  let at = 0
  for (const frame of frames) {
    out.writeUInt32BE(frame.byteLength, at)
    out.set(frame, at + framePrefixBytes)
    at += framePrefixBytes + frame.byteLength
  }
  return out
}

/** Splits a byte stream into frames, one at a time, so that a slow reader holds bytes rather than frames. */
export class FrameDecoder {
  readonly #frameBytesMax: number
  #buffer: Uint8Array = new Uint8Array(0)
  #start = 0
  #end = 0
  /** False while the buffer is the received chunk itself, which must not be written to. */
  #isOwned = false

  constructor(frameBytesMax: number) {
    this.#frameBytesMax = frameBytesMax
  }

  /** Bytes received and not yet returned in a frame. */
  get bufferedBytes(): number {
    return this.#end - this.#start
  }

  /** Adds received bytes; the chunk must not change afterwards. */
  push(chunk: Uint8Array): void {
    const buffered = this.bufferedBytes
    if (buffered === 0) {
      this.#buffer = chunk
      this.#start = 0
      this.#end = chunk.byteLength
      this.#isOwned = false
      return
    }
    if (!this.#isOwned || this.#end + chunk.byteLength > this.#buffer.byteLength)
      this.#makeRoom(buffered + chunk.byteLength)
    this.#buffer.set(chunk, this.#end)
    this.#end += chunk.byteLength
  }

  /** Leaves as much room again, so that a frame arriving byte by byte is not copied for every byte. */
  #makeRoom(needed: number): void {
    if (this.#isOwned && needed * 2 <= this.#buffer.byteLength) this.#buffer.copyWithin(0, this.#start, this.#end)
    else {
      const larger = Buffer.allocUnsafeSlow(needed * 2)
      larger.set(this.#buffer.subarray(this.#start, this.#end))
      this.#buffer = larger
      this.#isOwned = true
    }
    this.#end -= this.#start
    this.#start = 0
  }

  /**
   * Returns a copy of the next complete frame, or undefined while it is incomplete. Throws `malformed` for an empty
   * frame and `too_large` for one above the limit, as soon as its length is known.
   */
  next(): Uint8Array | undefined {
    if (this.bufferedBytes < framePrefixBytes) return undefined
    let length = 0
    for (let i = 0; i < framePrefixBytes; i++) length = length * 256 + this.#buffer[this.#start + i]!
    if (length === 0) throw new MupibError('malformed', 'a frame of no bytes')
    this.#checkLength(length)
    return this.#take(framePrefixBytes, length)
  }

  /** Does the same for the frames of libp2p, whose length is a varint and may be 0. Returns them with that length. */
  nextWithVarint(): Uint8Array | undefined {
    let length = 0
    for (let at = 0; at < this.bufferedBytes; at++) {
      const byte = this.#buffer[this.#start + at]!
      length += (byte & 0x7f) * 0x80 ** at
      // a length that goes on is at least as large as its next digit
      this.#checkLength(byte < 0x80 ? length : 0x80 ** (at + 1))
      if (byte < 0x80) return this.#take(0, at + 1 + length)
    }
    return undefined
  }

  #checkLength(length: number): void {
    if (length > this.#frameBytesMax)
      throw new MupibError('too_large', `a frame of ${length} bytes where ${this.#frameBytesMax} are allowed`)
  }

  #take(skipped: number, length: number): Uint8Array | undefined {
    if (this.bufferedBytes < skipped + length) return undefined
    const from = this.#start + skipped
    // copied, so that keeping a small frame does not keep the whole read buffer alive
    const frame = new Uint8Array(this.#buffer.subarray(from, from + length))
    this.#start = from + length
    if (this.#start === this.#end) {
      this.#buffer = new Uint8Array(0)
      this.#start = 0
      this.#end = 0
      this.#isOwned = false
    }
    return frame
  }
}
