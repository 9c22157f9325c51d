// One direction of one connection: forwards bytes from one socket to another, under the rules of its link. Bytes, the
// end of the stream and a reset all keep their order. The buffer is bounded: when it is full, the flow stops reading
// from the sender.
import type * as net from 'node:net'
import { lossDelayMs } from './loss.ts'

/** How a direction of a link treats its bytes at the moment. */
export interface Treatment {
  readonly delayMs: number
  readonly jitterMs: number
  readonly bytesPerSecond: number | undefined
  /** Share of the packets that are sent again. */
  readonly lossRate: number
  /** If true, no bytes are forwarded. */
  readonly waits: boolean
}

/** The line on which a validator sends to all others. Bytes pass it in the order in which they came. */
export interface Uplink {
  readonly bytesPerSecond: number
  /** Monotonic milliseconds until which it is taken. */
  takenUntil: number
}

/** The state that all flows of one direction share: their rules, bandwidth, random source and byte count. */
export interface Lane {
  treatment: Treatment
  /** The sender's, if its bandwidth is limited. */
  readonly uplink: Uplink | undefined
  /** Monotonic milliseconds until which its bandwidth is taken. */
  takenUntil: number
  /** Uniform in [0, 1). */
  readonly random: () => number
  bytes: number
}

/** `sentAt` is when bytes have passed the uplink, and `at` when the item is handed on. */
type Item = { at: number; sentAt?: number } & (
  | { readonly type: 'bytes'; readonly bytes: Buffer }
  | { readonly type: 'end' | 'reset' }
)

/** Bytes that a flow holds at most: what a link of 16 MB/s has under way in 250 ms. */
const heldBytesMax = 4 * 1024 * 1024
/** The smallest buffer, as in a router, however slow the link is. */
const heldBytesMin = 64 * 1024
/** Milliseconds that bytes wait at most in front of a slow line. */
const queueMsMax = 250
/** A slow line hands on so many pieces a second. */
const piecesPerSecond = 50
const pieceBytesMin = 1_024

/** Returns the bytes per second of the narrower of link and uplink; undefined if neither is limited. */
const rateOf = ({ treatment: { bytesPerSecond }, uplink }: Lane): number | undefined =>
  uplink ? Math.min(uplink.bytesPerSecond, bytesPerSecond ?? Number.POSITIVE_INFINITY) : bytesPerSecond

function heldMost(lane: Lane): number {
  const { waits, delayMs, jitterMs } = lane.treatment
  const bytesPerSecond = rateOf(lane)
  if (waits) return heldBytesMin
  if (bytesPerSecond === undefined) return heldBytesMax
  const underWay = (bytesPerSecond * (delayMs + jitterMs + queueMsMax)) / 1_000
  return Math.min(heldBytesMax, Math.max(heldBytesMin, underWay))
}

/**
 * Sends RST now, dropping unwritten bytes. `resetAndDestroy` alone first ends the stream gracefully. An error during
 * that would reset a socket that is shutting down, which libuv refuses, and Node would leak the handle. A socket that
 * is already ending, or not yet connected, is closed without RST.
 */
export function resetSocket(socket: net.Socket): void {
  const isEnding = socket.writableEnded && !socket.writableFinished
  if (!socket.destroyed && !socket.connecting && !isEnding) socket.resetAndDestroy()
  socket.destroy()
}

export class Flow {
  readonly #source: net.Socket
  readonly #sink: net.Socket
  readonly #lane: Lane
  readonly #queue: Item[] = []
  #heldBytes = 0
  /** When the last item goes: later ones do not overtake it. */
  #lastAt = 0
  #isSinkFull = false
  #hasEnded = false
  #timer: NodeJS.Timeout | undefined

  constructor(source: net.Socket, sink: net.Socket, lane: Lane) {
    this.#source = source
    this.#sink = sink
    this.#lane = lane
    source.on('data', bytes => this.#take(bytes as Buffer))
    source.on('end', () => {
      this.#hasEnded = true
      this.#hold({ type: 'end', at: 0 })
    })
    // The source closed without ending its stream, so pass a reset on to the other side.
    source.on('close', () => {
      if (!this.#hasEnded) this.#hold({ type: 'reset', at: 0 })
    })
    sink.on('drain', () => {
      this.#isSinkFull = false
      this.#pump()
    })
    sink.on('close', () => this.#drop())
  }

  /**
   * Reschedules the buffered items after the lane's rules have changed, as if they had just arrived. Without a
   * bandwidth limit, no item leaves later than it would have.
   */
  retreat(): void {
    const { bytesPerSecond } = this.#lane.treatment
    this.#lastAt = 0
    for (const item of this.#queue) {
      const at = this.#dueAt(item.type === 'bytes' ? item.bytes.length : 0, item.sentAt)
      item.at = bytesPerSecond === undefined ? Math.min(item.at, at) : at
    }
    this.#pump()
  }

  #take(bytes: Buffer): void {
    const { delayMs, jitterMs, lossRate, waits } = this.#lane.treatment
    const bytesPerSecond = rateOf(this.#lane)
    const isPlain = delayMs + jitterMs + lossRate === 0 && bytesPerSecond === undefined && !waits
    if (isPlain && this.#queue.length === 0) {
      this.#write(bytes)
      if (this.#isSinkFull) this.#source.pause()
      return
    }
    const most =
      bytesPerSecond === undefined
        ? bytes.length
        : Math.max(pieceBytesMin, Math.floor(bytesPerSecond / piecesPerSecond))
    for (let at = 0; at < bytes.length; at += most)
      this.#hold({ type: 'bytes', bytes: bytes.subarray(at, at + most), at: 0 })
  }

  #hold(item: Item): void {
    if (this.#sink.destroyed) return
    const length = item.type === 'bytes' ? item.bytes.length : 0
    const { uplink } = this.#lane
    if (uplink) {
      uplink.takenUntil = Math.max(performance.now(), uplink.takenUntil) + (length * 1_000) / uplink.bytesPerSecond
      item.sentAt = uplink.takenUntil
    }
    item.at = this.#dueAt(length, item.sentAt)
    this.#queue.push(item)
    this.#heldBytes += length
    if (this.#heldBytes >= heldMost(this.#lane)) this.#source.pause()
    if (this.#queue.length === 1) this.#pump()
  }

  #dueAt(length: number, sentAt = 0): number {
    const lane = this.#lane
    const { delayMs, jitterMs, bytesPerSecond, lossRate } = lane.treatment
    let at = Math.max(performance.now(), sentAt)
    if (bytesPerSecond !== undefined) {
      lane.takenUntil = Math.max(at, lane.takenUntil) + (length * 1_000) / bytesPerSecond
      at = lane.takenUntil
    }
    at += delayMs + (jitterMs === 0 ? 0 : (2 * lane.random() - 1) * jitterMs)
    if (lossRate > 0) at += lossDelayMs(length, lossRate, 2 * delayMs, () => lane.random())
    this.#lastAt = Math.max(at, this.#lastAt)
    return this.#lastAt
  }

  #pump(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
    const { waits } = this.#lane.treatment
    while (!waits && !this.#isSinkFull) {
      const [next] = this.#queue
      if (!next) break
      const restMs = next.at - performance.now()
      if (restMs > 0) {
        this.#timer = setTimeout(() => this.#pump(), restMs)
        break
      }
      this.#queue.shift()
      this.#pass(next)
    }
    if (!this.#isSinkFull && this.#heldBytes < heldMost(this.#lane)) this.#source.resume()
  }

  #pass(item: Item): void {
    switch (item.type) {
      case 'bytes':
        this.#heldBytes -= item.bytes.length
        this.#write(item.bytes)
        break
      case 'end':
        this.#sink.end()
        break
      case 'reset':
        resetSocket(this.#sink)
        break
    }
  }

  #write(bytes: Buffer): void {
    if (this.#sink.destroyed) return
    this.#lane.bytes += bytes.length
    this.#isSinkFull = !this.#sink.write(bytes)
  }

  // Drops the buffer once the sink has closed. The source is still read, so that its end is noticed.
  #drop(): void {
    clearTimeout(this.#timer)
    this.#queue.length = 0
    this.#heldBytes = 0
    this.#isSinkFull = false
    this.#source.resume()
  }
}
