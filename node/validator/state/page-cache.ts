// Keeps pages of the state tree in a few large buffers, and forgets the oldest buffer first. A general cache has several
// objects for each page, which the garbage collector must visit, and each small buffer holds on to 64 KiB of Node's pool.

export const chunkBytes = 64 * 1024
const lengthBytes = 2
/** About the size of a page, so that slots and chunks run out together. */
const bytesPerSlot = 256

const slotsFor = (chunks: number): Float64Array => new Float64Array((2 * chunks * chunkBytes) / bytesPerSlot)

export class PageCache {
  /** Pages, each after its length. A chunk is dropped and never reused, so what `get` has returned outlives it. */
  readonly #chunks: Buffer[] = []
  readonly #chunksMax: number
  /** Pairs of a page's number and its position. Pages whose numbers share a slot displace each other. */
  #slots = slotsFor(1)
  /** Positions of the oldest chunk and of the next page, in bytes of all chunks that there ever were. */
  #start = 0
  #end = 0

  /** @param bytesMax rounded up to whole chunks; the slots take a sixteenth more */
  constructor(bytesMax: number) {
    this.#chunksMax = Math.ceil(bytesMax / chunkBytes)
  }

  /** Returns what was last set under a positive number, unless that is forgotten. The next `set` of that number may overwrite it. */
  get(number: number): Buffer | undefined {
    const slot = this.#slotOf(number)
    const offset = this.#slots[slot + 1]! - this.#start
    if (this.#slots[slot] !== number || offset < 0) return undefined
    const chunk = this.#chunks[Math.floor(offset / chunkBytes)]!
    const at = offset % chunkBytes
    return chunk.subarray(at + lengthBytes, at + lengthBytes + chunk.readUInt16LE(at))
  }

  /** Keeps a copy of a page. */
  set(number: number, page: Uint8Array): void {
    const earlier = this.get(number)
    // the upper pages change with every block, and their copies would push out all others
    if (earlier?.length === page.length) {
      earlier.set(page)
      return
    }
    const fits = lengthBytes + page.length <= chunkBytes
    const position = fits ? this.#append(page) : 0
    const slot = this.#slotOf(number)
    this.#slots[slot] = fits ? number : 0
    this.#slots[slot + 1] = position
  }

  /** Done only once the first chunk is full: a search creates thousands of caches that never get that far. */
  #allocateAllSlots(): void {
    const first = this.#slots
    this.#slots = slotsFor(this.#chunksMax)
    for (let slot = 0; slot < first.length; slot += 2)
      if (first[slot]) this.#slots.set(first.subarray(slot, slot + 2), this.#slotOf(first[slot]!))
  }

  #slotOf(number: number): number {
    return (2 * number) % this.#slots.length
  }

  /** Returns the page's position. */
  #append(page: Uint8Array): number {
    const limit = this.#start + this.#chunks.length * chunkBytes
    if (this.#end + lengthBytes + page.length > limit) {
      this.#chunks.push(Buffer.allocUnsafeSlow(chunkBytes))
      this.#end = limit
      if (limit === chunkBytes) this.#allocateAllSlots()
    }
    if (this.#chunks.length > this.#chunksMax) {
      this.#chunks.shift()
      this.#start += chunkBytes
    }
    const position = this.#end
    const chunk = this.#chunks.at(-1)!
    chunk.set(page, chunk.writeUInt16LE(page.length, position % chunkBytes))
    this.#end += lengthBytes + page.length
    return position
  }
}
