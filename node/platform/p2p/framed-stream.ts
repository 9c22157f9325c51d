// Frames over one libp2p stream. Writes of one tick are sent together, the write queue is limited, and reading pauses
// while handlers are busy.
import type { Stream, StreamCloseEvent, StreamMessageEvent } from '@libp2p/interface'
import { MupibError } from '../../../proto/errors.ts'
import { deadline } from '../runtime/deadline.ts'
import { encodeFrames, type Frame, FrameDecoder } from './frames.ts'
import { networkLimits } from './limits.ts'

/**
 * Why a framed stream ended.
 * `ended`: the peer closed it after a whole frame. `local`: closed here. `lost`: reset, or the connection broke.
 * `malformed`, `too_large`, `truncated`, `unexpected` (data where none is expected): the peer's fault. `overflow`:
 * the peer reads too slowly. `handler`: the frame handler threw.
 */
export type StreamEnd =
  'ended' | 'local' | 'lost' | 'malformed' | 'too_large' | 'truncated' | 'unexpected' | 'overflow' | 'handler'

/** Returns true for ends that only a faulty or hostile peer causes. */
export function isPeersFault(end: StreamEnd): boolean {
  return end === 'malformed' || end === 'too_large' || end === 'truncated' || end === 'unexpected'
}

export interface FramedStreamOptions {
  frameBytesMax: number
  /** A lower limit for the peer's frames. */
  readBytesMax?: number
  /** Bytes and frames that may wait to be written. */
  queueBytesMax: number
  queueFramesMax: number
  /** Unsettled promises of `onFrame` at which reading pauses. */
  inFlightMax?: number
  /** Bytes of their frames at which it pauses too. */
  inFlightBytesMax?: number | undefined
  /** Nothing is read before it resolves. A peer that has to wait must not get ahead with a new stream. */
  rest?: Promise<void> | undefined
  /**
   * Handles one frame. If it throws or rejects, the stream ends. Without a handler, any data from the peer is an
   * error.
   */
  onFrame?: (frame: Uint8Array) => void | Promise<void>
  /** Called exactly once. */
  onEnd?: (end: StreamEnd, error?: Error) => void
}

export class FramedStream {
  readonly #stream: Stream
  readonly #options: FramedStreamOptions
  readonly #decoder: FrameDecoder
  #queue: Frame[] = []
  #queueBytes = 0
  #isFlushing = false
  #inFlight = 0
  #inFlightBytes = 0
  #isResting: boolean
  #isPumping = false
  #hasEnded = false
  #isReadEnded = false
  #hasPeerFinished = false
  #isClosing = false
  #heardAt = performance.now()
  #drainWaiters: (() => void)[] = []
  #endWaiters: (() => void)[] = []

  constructor(stream: Stream, options: FramedStreamOptions) {
    this.#stream = stream
    this.#options = options
    this.#decoder = new FrameDecoder(options.readBytesMax ?? options.frameBytesMax)
    this.#isResting = options.rest !== undefined
    void options.rest?.then(() => {
      this.#isResting = false
      this.#pump()
    })
    stream.maxReadBufferLength = networkLimits.streamReadBytes
    stream.addEventListener('message', this.#onMessage)
    stream.addEventListener('drain', this.#onDrain)
    stream.addEventListener('remoteCloseWrite', this.#onPeerFinished)
    stream.addEventListener('end', this.#onReadEnded)
    stream.addEventListener('close', this.#onClose)
    // the stream may have ended before anybody listened
    if (stream.status !== 'open') queueMicrotask(() => this.#finish('lost'))
    else if (stream.readableEnded) queueMicrotask(this.#onReadEnded)
    else if (stream.remoteWriteStatus === 'closed') this.#hasPeerFinished = true
  }

  get isOpen(): boolean {
    return !this.#hasEnded && !this.#isClosing
  }

  /** When the last bytes arrived, incomplete frames included, or when the stream was opened. Monotonic milliseconds. */
  get heardAt(): number {
    return this.#heardAt
  }

  /** Bytes waiting to be written, here and in the stream below. */
  get bufferedBytes(): number {
    return this.#hasEnded ? 0 : this.#queueBytes + this.#stream.writeBufferLength
  }

  /**
   * Queues a frame, which must not change afterwards. All frames of one tick are written together. Returns false if
   * the stream is not open, or was just cut because the peer reads too slowly.
   */
  send(frame: Frame): boolean {
    if (frame.byteLength === 0 || frame.byteLength > this.#options.frameBytesMax) {
      throw new MupibError(
        'bug',
        `a frame of ${frame.byteLength} bytes cannot be sent: 1 to ${this.#options.frameBytesMax}`,
      )
    }
    if (!this.isOpen) return false
    if (
      this.#queue.length >= this.#options.queueFramesMax ||
      this.bufferedBytes + frame.byteLength > this.#options.queueBytesMax
    ) {
      this.abort('overflow')
      return false
    }
    this.#queue.push(frame)
    this.#queueBytes += frame.byteLength
    this.#scheduleFlush()
    return true
  }

  /**
   * Resolves when nothing waits here any more (the stream below may still hold one write), or when the stream has
   * ended.
   */
  drained(): Promise<void> {
    if (this.#hasEnded || this.#queue.length === 0) return Promise.resolve()
    return new Promise(resolve => this.#drainWaiters.push(resolve))
  }

  /** Writes what is queued, then closes. Passes on no more frames. Cuts the stream if that takes too long. */
  async close(): Promise<void> {
    if (this.#hasEnded || this.#isClosing) return
    this.#isClosing = true
    const signal = deadline(networkLimits.closeTimeoutMs)
    const timeout = new Promise<void>(resolve => signal.addEventListener('abort', () => resolve(), { once: true }))
    try {
      await Promise.race([this.drained(), timeout])
      if (!this.#hasEnded) await this.#stream.close({ signal })
      // the peer closes its direction once it has read everything; an earlier reset would cost it the rest
      if (!this.#hasEnded) await Promise.race([this.#ended(), timeout])
    } catch {
      // if it cannot be closed in time, it is cut below
    }
    this.abort('local')
  }

  #ended(): Promise<void> {
    return new Promise(resolve => this.#endWaiters.push(resolve))
  }

  /** Ends the stream at once. Whatever waits to be written is lost. */
  abort(end: StreamEnd, error?: Error): void {
    if (this.#hasEnded) return
    this.#finish(end, error)
    this.#stream.abort(error ?? new Error(end))
  }

  #scheduleFlush(): void {
    if (this.#isFlushing) return
    this.#isFlushing = true
    queueMicrotask(() => {
      this.#isFlushing = false
      this.#flush()
    })
  }

  /**
   * After a window update, libp2p reports for a microtask that it has room. A peer that times this could pile up writes
   * below, and whoever waits for `drained` while `bufferedBytes` is high would spin.
   */
  #isBlocked(): boolean {
    return this.#stream.writableNeedsDrain || this.#stream.writeBufferLength > 0
  }

  #flush(): void {
    let next = 0
    try {
      while (!this.#hasEnded && next < this.#queue.length && !this.#isBlocked()) {
        const from = next
        let bytes = 0
        do {
          bytes += this.#queue[next]!.byteLength
          next += 1
        } while (next < this.#queue.length && bytes + this.#queue[next]!.byteLength <= networkLimits.writeBytes)
        this.#queueBytes -= bytes
        this.#stream.send(encodeFrames(this.#queue.slice(from, next), bytes))
      }
    } catch (error) {
      // the stream closed meanwhile; its close event may come later or not at all
      this.abort('lost', error instanceof Error ? error : undefined)
      return
    }
    if (this.#hasEnded) return
    this.#queue = next === this.#queue.length ? [] : this.#queue.slice(next)
    if (this.#queue.length === 0) this.#releaseDrainWaiters()
  }

  #releaseDrainWaiters(): void {
    const waiters = this.#drainWaiters
    this.#drainWaiters = []
    for (const resolve of waiters) resolve()
  }

  readonly #onDrain = (): void => {
    // the stream first writes what it holds itself, also in a microtask
    if (this.#queue.length > 0) queueMicrotask(() => this.#scheduleFlush())
  }

  readonly #onMessage = (event: StreamMessageEvent): void => {
    if (!this.isOpen) return
    if (this.#options.onFrame === undefined) {
      this.abort('unexpected')
      return
    }
    this.#heardAt = performance.now()
    for (const chunk of event.data instanceof Uint8Array ? [event.data] : event.data) this.#decoder.push(chunk)
    this.#pump()
  }

  /** Passes frames on while handlers have room. Otherwise the peer's window fills up and it stops sending. */
  #pump(): void {
    if (this.#isPumping) return
    this.#isPumping = true
    while (!this.#hasEnded) {
      this.#handleBuffered()
      if (this.#hasEnded) break
      const isFull = this.#isFull()
      if (this.#isReadEnded) {
        if (!isFull) this.#finishRead()
        break
      }
      try {
        if (isFull) this.#stream.pause()
        if (isFull || this.#stream.readStatus !== 'paused') break
        // Bytes that waited below arrive during this call and are handled in the next round. If a pause is requested
        // inside a resume, yamux (8.0.1) forgets it, keeps widening the window, and resets the stream once its read
        // buffer is full.
        this.#stream.resume()
      } catch {
        // closing or closed, which the close event reports
        break
      }
    }
    this.#isPumping = false
  }

  #isFull(): boolean {
    const { inFlightMax = 1, inFlightBytesMax = Number.POSITIVE_INFINITY } = this.#options
    return this.#isResting || this.#inFlight >= inFlightMax || this.#inFlightBytes >= inFlightBytesMax
  }

  #handleBuffered(): void {
    try {
      while (this.isOpen && !this.#isFull()) {
        const frame = this.#decoder.next()
        if (frame === undefined) return
        this.#handle(frame)
      }
    } catch (error) {
      this.abort(error instanceof MupibError && error.code === 'too_large' ? 'too_large' : 'malformed', error as Error)
    }
  }

  #handle(frame: Uint8Array): void {
    let outcome: void | Promise<void>
    try {
      outcome = this.#options.onFrame!(frame)
    } catch (error) {
      this.abort('handler', error instanceof Error ? error : new Error(String(error)))
      return
    }
    // a handler may return something else when nothing was asked for
    if (!(outcome instanceof Promise)) return
    const { length } = frame
    this.#inFlight += 1
    this.#inFlightBytes += length
    outcome.then(
      () => {
        this.#inFlight -= 1
        this.#inFlightBytes -= length
        this.#pump()
      },
      (error: unknown) => this.abort('handler', error instanceof Error ? error : new Error(String(error))),
    )
  }

  readonly #onPeerFinished = (): void => {
    this.#hasPeerFinished = true
  }

  readonly #onReadEnded = (): void => {
    this.#isReadEnded = true
    // a transport that broke emits 'end' too, followed by 'close'
    if (this.#hasPeerFinished) this.#pump()
  }

  /** The peer has written its last byte and all whole frames are handled. Anything left is an incomplete frame. */
  #finishRead(): void {
    const isTruncated = !this.#isClosing && this.#decoder.bufferedBytes > 0
    if (isTruncated) {
      this.abort('truncated')
      return
    }
    // no protocol here continues half-open, so our own direction closes as well
    this.#finish('ended')
    this.#stream
      .close({ signal: deadline(networkLimits.closeTimeoutMs) })
      .catch((error: Error) => this.#stream.abort(error))
  }

  readonly #onClose = (event: StreamCloseEvent): void => {
    this.#finish(event.error === undefined && this.#hasPeerFinished ? 'ended' : 'lost', event.error)
  }

  #finish(end: StreamEnd, error?: Error): void {
    if (this.#hasEnded) return
    this.#hasEnded = true
    this.#queue = []
    this.#queueBytes = 0
    this.#stream.removeEventListener('message', this.#onMessage)
    this.#stream.removeEventListener('drain', this.#onDrain)
    this.#stream.removeEventListener('remoteCloseWrite', this.#onPeerFinished)
    this.#stream.removeEventListener('end', this.#onReadEnded)
    this.#stream.removeEventListener('close', this.#onClose)
    this.#releaseDrainWaiters()
    for (const resolve of this.#endWaiters.splice(0)) resolve()
    this.#options.onEnd?.(this.#isClosing ? 'local' : end, error)
  }
}
