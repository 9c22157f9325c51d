// libp2p agrees on a protocol with multistream-select: on each connection before the handshake, and on each stream. It
// answers any number of proposals and reads a length of any size, all in microtasks. 64 KiB of either would keep the
// thread from everything else for more than a second.
import type { MessageStream } from '@libp2p/interface'
import { networkLimits } from './limits.ts'

type Listener = (event: { readonly data: { subarray(): Uint8Array } }) => void

interface Listening {
  addEventListener(type: string, listener: Listener, options?: unknown): void
  removeEventListener(type: string, listener: Listener, options?: unknown): void
}

/** A length from here on takes more than one byte. No name of our protocols is that long. */
const longLength = 0x80

/** About what a buffer takes besides its content. */
const chunkOverheadBytes = 200

/** Returns a function that says how many bytes of each chunk belong to the first few short messages. */
function createMeasure(): (chunk: Uint8Array) => number {
  let messagesLeft: number = networkLimits.negotiationMessages
  let missing = 0
  return chunk => {
    let at = 0
    while (at < chunk.length) {
      if (missing === 0) {
        if (chunk[at]! >= longLength) messagesLeft = 0
        if (messagesLeft === 0) break
        messagesLeft -= 1
        missing = 1 + chunk[at]!
      }
      const taken = Math.min(missing, chunk.length - at)
      at += taken
      missing -= taken
    }
    return at
  }
}

/**
 * Lets the first reader of a stream, which is multistream-select, see only a few short messages. What follows may be
 * the protocol's own data, so it is held for the next reader. Aborts the stream if that exceeds `heldBytesMax`. A
 * negotiation that needs more messages runs into its timeout.
 */
export function limitNegotiation(stream: MessageStream, heldBytesMax: number): void {
  const target = stream as unknown as Listening
  const { addEventListener, removeEventListener } = target
  const measure = createMeasure()
  const held: Uint8Array[] = []
  let heldBytes = 0
  let negotiate: Listener

  const onMessage: Listener = ({ data }) => {
    const chunk = data.subarray()
    const length = measure(chunk)
    // both parts are copied, or a single byte would keep its whole packet in memory
    if (length < chunk.length) {
      heldBytes += chunkOverheadBytes + chunk.length - length
      if (heldBytes > heldBytesMax) return stream.abort(new Error('a negotiation without an end'))
      held.push(new Uint8Array(chunk.subarray(length)))
    }
    if (length > 0) negotiate({ data: new Uint8Array(chunk.subarray(0, length)) })
  }

  target.addEventListener = (type, listener, options) => {
    if (type !== 'message') return addEventListener.call(target, type, listener, options)
    negotiate = listener
    target.addEventListener = addEventListener
    target.addEventListener(type, onMessage, options)
  }

  target.removeEventListener = (type, listener, options) => {
    if (listener !== negotiate) return removeEventListener.call(target, type, listener, options)
    target.removeEventListener = removeEventListener
    target.removeEventListener(type, onMessage, options)
    // multistream-select then puts what it has not read in front of this
    if (heldBytes > 0) stream.unshift(Buffer.concat(held))
  }
}
