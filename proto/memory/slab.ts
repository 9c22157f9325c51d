// Cuts byte arrays from large buffers. An array with a buffer of its own costs several allocations and a visit of the
// collector, and a validator would need some 25 for each record.
//
// Whoever keeps an array keeps its whole buffer. So all arrays of one slab must be dropped at about the same time, and
// whoever keeps bytes for longer copies them into a slab of its own.

/** V8 keeps arrays up to this size in its heap, where they are cheap, until anything asks for their buffer. */
export const heapBytes = 64
/** The largest buffer of a slab. */
export const slabBytes = 128 * 1024

export class Slab {
  #buffer = new ArrayBuffer(0)
  #size = 0
  #used = 0

  /** Returns zeros. No part of a buffer is ever given out twice. */
  take(length: number): Uint8Array {
    if (length <= heapBytes || length > slabBytes / 8) return new Uint8Array(length)
    if (this.#used + length > this.#size) {
      // The buffers begin small, because most slabs of tests and simulations never fill a large one.
      this.#size = Math.min(slabBytes, 2 * Math.max(this.#size, length))
      this.#buffer = new ArrayBuffer(this.#size)
      this.#used = 0
    }
    const bytes = new Uint8Array(this.#buffer, this.#used, length)
    this.#used += (length + 7) & ~7
    return bytes
  }

  copy(bytes: Uint8Array): Uint8Array {
    const copy = this.take(bytes.length)
    copy.set(bytes)
    return copy
  }
}

/**
 * The slab for what is dropped at once, or when its block is final or lost. Nothing that lives as long as a pending
 * record may come from here: a client could keep a buffer alive with each. The one exception is a validator's
 * pre-execution of arriving records, which counts the buffers that it may keep.
 */
export const passing = new Slab()
