// Counts the body of a stream. Seller and buyer use the same meter, so they agree however the body is cut into chunks.
import type { TabPrice } from './price.ts'

const MiB = 1024n * 1024n
const [lineFeed, carriageReturn, letterD] = [0x0a, 0x0d, 0x64]

export interface Meter {
  /** What has been counted so far costs this, in micros. */
  readonly cost: bigint
  /** The cost once the next event or byte is counted too. */
  readonly nextCost: bigint
  /** Counts the longest beginning of a chunk that keeps the cost within `max`, and returns its length. */
  take(chunk: Uint8Array, max: bigint): number
}

export const isEventStream = (contentType = ''): boolean => /^text\/event-stream/i.test(contentType)

/** Returns the meter for a price `perEvent` or `perMiB`, and a response of this type. */
export const createMeter = ({ kind, amount }: TabPrice, contentType = ''): Meter =>
  kind === 'perMiB' ? new ByteMeter(amount) : new EventMeter(amount, isEventStream(contentType))

/** Returns what so many bytes cost at a rate per MiB, in micros. */
export const costOfBytes = (bytes: bigint, rate: bigint): bigint => (bytes * rate + MiB - 1n) / MiB

class ByteMeter implements Meter {
  readonly #rate: bigint
  #bytes = 0n

  constructor(rate: bigint) {
    this.#rate = rate
  }

  get cost(): bigint {
    return costOfBytes(this.#bytes, this.#rate)
  }

  get nextCost(): bigint {
    return costOfBytes(this.#bytes + 1n, this.#rate)
  }

  take(chunk: Uint8Array, max: bigint): number {
    const length = Math.min(chunk.length, Number((max * MiB) / this.#rate - this.#bytes))
    this.#bytes += BigInt(length)
    return length
  }
}

/**
 * Among server-sent events, it counts those with data, so comments that keep a connection alive are free. In any other
 * body, it counts the lines that are not empty. An event counts from its first byte, so none can be read unpaid.
 */
class EventMeter implements Meter {
  readonly #rate: bigint
  readonly #isEventStream: boolean
  #previous = lineFeed
  #isInEvent = false
  cost = 0n

  constructor(rate: bigint, isEventStream: boolean) {
    this.#rate = rate
    this.#isEventStream = isEventStream
  }

  get nextCost(): bigint {
    return this.cost + this.#rate
  }

  take(chunk: Uint8Array, max: bigint): number {
    for (let at = 0; at < chunk.length; at++) {
      const byte = chunk[at]!
      const beginsLine = this.#previous === lineFeed || (this.#previous === carriageReturn && byte !== lineFeed)
      if (beginsLine && (byte === lineFeed || byte === carriageReturn)) this.#isInEvent = false
      // `data` is the only field of server-sent events that begins with this letter.
      else if (beginsLine && (!this.#isEventStream || (byte === letterD && !this.#isInEvent))) {
        if (this.nextCost > max) return at
        this.cost = this.nextCost
        this.#isInEvent = true
      }
      this.#previous = byte
    }
    return chunk.length
  }
}
