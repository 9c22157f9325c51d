// Stands between a handler and the connection. It lets the body of a response pass only as far as the buyer has paid, and
// notices when the handler ends it.
//
// A metered body must not be compressed, so the paywall turns compressing middleware off. It replaces a byte order mark
// at the beginning of an event stream with empty lines, so that both sides count the first event. It turns nginx's
// buffering off with `X-Accel-Buffering`. Plain JSON counts as one event however long it is, so the till warns if a
// route with `perEvent` answers with it.
import type { ServerResponse } from 'node:http'
import { createMeter, isEventStream, type Meter } from '../../../../proto/tabs/meter.ts'
import type { TabPrice } from '../../../../proto/tabs/price.ts'
import type { AdmittedCall } from '../seller/tab.ts'

type Method = (...given: unknown[]) => unknown

interface Piece {
  chunk: Buffer
  readonly callback: (() => void) | undefined
  readonly isEnd: boolean
}

const noBytes = Buffer.alloc(0)
const byteOrderMark = Buffer.from('\ufeff')

export class Gate {
  readonly #response: ServerResponse
  readonly #call: AdmittedCall
  readonly #write: Method
  readonly #end: Method
  /** What the handler has written beyond the call's maximum. It gets `false` from `write` meanwhile. */
  #waiting: Piece[] = []
  #meter: Meter | undefined
  /** What is left of the length that the head has announced. */
  #bytesLeft = Number.NaN
  /** What may still come of a byte order mark at the beginning of an event stream. */
  #markLeft: Buffer = noBytes
  #hasEnded = false
  #isLast = false
  #isShut = false
  /** Whether any byte of a body that is not metered has passed. */
  hasSent = false
  /** Called when the handler's `end` has passed, or all bytes of a metered response that states its length. */
  onEnd = (): void => {}

  /** Create it before the `HeldResponse`, whose release then goes through this gate. */
  constructor(response: ServerResponse, call: AdmittedCall) {
    this.#response = response
    this.#call = call
    this.#write = response.write.bind(response) as Method
    this.#end = response.end.bind(response) as Method
    const write: Method = (...given) => {
      if (this.#meter) return this.#offer(given, false)
      this.hasSent ||= Boolean((given[0] as Buffer | undefined)?.length)
      return this.#write(...given)
    }
    const end: Method = (...given) => {
      if (this.#meter) this.#offer(given, true)
      else this.#finish(given)
      return response
    }
    Object.assign(response, { write, end })
  }

  /** From now on, counts the body and charges for it. */
  meter(price: TabPrice, contentType: string): void {
    this.#meter = createMeter(price, contentType)
    if (price.kind === 'perEvent' && isEventStream(contentType)) this.#markLeft = byteOrderMark
    this.#bytesLeft = Number(this.#response.getHeader('content-length'))
  }

  /** Lets more pass after the call's maximum has risen. With `isLast`, the response is cut where the maximum ends. */
  raised(isLast: boolean): void {
    this.#isLast ||= isLast
    if (this.#waiting.length > 0 && this.#pass()) this.#response.emit('drain')
  }

  /** Drops what waits, and all that the handler still writes to a metered response. */
  shut(): void {
    this.#isShut = true
    for (const { callback } of this.#waiting.splice(0)) if (callback) setImmediate(callback)
  }

  #finish(given: readonly unknown[]): void {
    this.#end(...given)
    this.onEnd()
  }

  #offer(given: readonly unknown[], isEnd: boolean): boolean {
    const [data, encoding] = given.filter(argument => typeof argument !== 'function')
    const callback = given.find(argument => typeof argument === 'function') as Piece['callback']
    if (this.#isShut || this.#hasEnded) {
      if (callback) setImmediate(callback)
      return false
    }
    const bytes = Buffer.isBuffer(data) ? data : Buffer.from((data ?? '') as string, encoding as BufferEncoding)
    const chunk = this.#markLeft.length > 0 ? this.#withoutMark(bytes) : bytes
    this.#hasEnded = isEnd
    // Frameworks read this to see whether the handler has answered.
    if (isEnd) Object.defineProperty(this.#response, 'writableEnded', { configurable: true, value: true })
    return this.#waiting.push({ chunk, callback, isEnd }) === 1 && this.#pass()
  }

  /**
   * Turns a byte order mark into empty lines, which keeps the length. Meters do not count an event behind such a mark, and
   * a wallet would take a seller that counts more than its own meter for a cheat.
   */
  #withoutMark(chunk: Buffer): Buffer {
    const length = Math.min(chunk.length, this.#markLeft.length)
    const isMark = chunk.subarray(0, length).equals(this.#markLeft.subarray(0, length))
    this.#markLeft = isMark ? this.#markLeft.subarray(length) : noBytes
    return isMark ? Buffer.from(chunk).fill('\n', 0, length) : chunk
  }

  /** Sends what is paid for. Returns whether the handler may write on. */
  #pass(): boolean {
    const meter = this.#meter!
    let hasRoom = true
    for (const [at, piece] of this.#waiting.entries()) {
      const { chunk, callback, isEnd } = piece
      const length = meter.take(chunk, this.#call.max)
      this.#call.chargeUpTo(meter.cost)
      this.#bytesLeft -= length
      if (length < chunk.length) {
        piece.chunk = chunk.subarray(length)
        this.#waiting = this.#waiting.slice(at)
        // Even without any bytes, this sends the head, which tells the buyer that the stream has begun.
        this.#write(chunk.subarray(0, length))
        if (this.#isLast) this.#cut()
        return false
      }
      if (isEnd) this.#finish([chunk, callback])
      else hasRoom = this.#write(chunk, callback) === true
    }
    this.#waiting = []
    if (this.#bytesLeft === 0) this.onEnd()
    return hasRoom && !this.#hasEnded
  }

  /** Breaks the connection once the paid bytes are sent, so that the buyer cannot take the response for a whole one. */
  #cut(): void {
    this.shut()
    this.#call.end(true)
    this.#write(noBytes, () => this.#response.destroy())
  }
}
