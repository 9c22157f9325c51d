// The body of a response whose cost is known only at its end. The application reads it like any other. For a metered
// stream, the wallet pays at most one window beyond what the application has read.
//
// A whole stream costs exactly what the wallet has counted. If the `Content-Length` of a download with `perMiB` shows
// that it exceeds `maxPrice`, the call fails at once, and costs its first window at most. A range (status 206) runs up
// to `maxPrice` all the same, because a player asks for all the rest of a film.
import { MupibError } from '../../../../proto/errors.ts'
import { createMeter, type Meter } from '../../../../proto/tabs/meter.ts'
import { isMetered } from '../../../../proto/tabs/price.ts'
import type { TabReport } from '../../../../proto/tabs/wire.ts'
import { toMupibError } from '../../../platform/runtime/errors.ts'
import { atMost } from '../../../platform/runtime/timers.ts'
import { type BuyerCall, isOverBudget, windowOf } from './tab-call.ts'

/** How long the end of a body waits for the final charge, in milliseconds. The wallet goes on asking afterwards. */
const finalChargeMs = 5_000

class PaidStream {
  readonly #call: BuyerCall
  readonly #reader: ReadableStreamDefaultReader<Uint8Array>
  readonly #meter: Meter | undefined
  readonly #signal: AbortSignal | undefined
  readonly #hasLength: boolean
  #isPaying = false
  #hasSaidLast = false
  #hasEnded = false
  /** Why the wallet pays no further. */
  #obstacle: MupibError | undefined

  constructor(call: BuyerCall, { body, headers }: Response, signal: AbortSignal | undefined) {
    this.#call = call
    this.#reader = body!.getReader()
    this.#meter = isMetered(call.price) ? createMeter(call.price, headers.get('content-type') ?? '') : undefined
    this.#signal = signal
    this.#hasLength = headers.has('content-length')
    // An application that aborts its request need not read again.
    this.#reader.closed.catch(() => this.#end())
  }

  async pull(controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> {
    const read = await this.#reader.read().catch((cause: unknown) => ({ done: 'broken' as const, cause }))
    if (read.done === false) {
      this.#meter?.take(read.value, this.#call.max)
      controller.enqueue(read.value)
      return this.#payOn()
    }
    const hasRunOut = read.done === true && !this.#hasEnded
    // A proxy may pass a cut stream on as a whole one, so the till is asked.
    const isWhole = (report: TabReport | undefined): boolean => hasRunOut && (this.#hasLength || !report?.isCut)
    const inquiry = this.#end(this.#meter && isWhole)
    if (read.done === 'broken') this.#signal?.throwIfAborted()
    if (isWhole(await atMost(finalChargeMs, inquiry))) {
      // Otherwise a seller could keep its answer back, and gain the rest of the window from every stream.
      if (this.#meter) this.#call.end(this.#meter.cost)
      return controller.close()
    }
    const cause = 'cause' in read ? read.cause : undefined
    throw this.#obstacle ?? new MupibError('unreachable', 'the stream was cut before its end', { cause })
  }

  async cancel(reason?: unknown): Promise<void> {
    const inquiry = this.#end()
    await this.#reader.cancel(reason).catch(() => {})
    if (this.#meter) await atMost(finalChargeMs, inquiry)
  }

  #end(isWhole?: Parameters<BuyerCall['inquire']>[1]): ReturnType<BuyerCall['inquire']> {
    this.#hasEnded = true
    return this.#call.inquire(this.#meter?.cost, isWhole)
  }

  /** Raises the maximum once half a window is read. One message is under way at a time. */
  #payOn(hasFreedBudget = false): void {
    const [call, meter] = [this.#call, this.#meter]
    if (!meter || this.#isPaying || this.#hasSaidLast || this.#hasEnded) return
    const window = windowOf(call.price, call.limits)
    const before = call.max
    if (before - meter.cost > window / 2n) return
    const obstacle = call.raiseTo(meter.cost + window)
    const isStuck = obstacle !== undefined && meter.nextCost > call.max
    if (isStuck && isOverBudget(obstacle) && !hasFreedBudget && call.max === before) return void this.#freeBudget()
    // Only the seller knows whether the stream needs more, so the wallet leaves it to the seller to cut it.
    this.#hasSaidLast = isStuck && (hasFreedBudget || !isOverBudget(obstacle))
    if (this.#hasSaidLast) this.#obstacle = obstacle
    else if (call.max === before) return
    this.#isPaying = true
    call.tell(this.#hasSaidLast ? 'last' : 'raise').then(
      ({ refusal }) => {
        this.#isPaying = false
        // After these, the stream has ended at the seller, and the application may read what is still on its way.
        if (refusal === 'closed' || refusal === 'new_run' || refusal === 'unknown_tab') return
        if (refusal) this.#stop(new MupibError('refused', 'the seller takes no more payments for the stream'))
        else this.#payOn()
      },
      error => this.#stop(toMupibError(error)),
    )
  }

  async #freeBudget(): Promise<void> {
    this.#isPaying = true
    await this.#call.freeBudget()
    this.#isPaying = false
    this.#payOn(true)
  }

  /** Ends a stream for which the seller would wait in vain. */
  #stop(obstacle: MupibError): void {
    this.#obstacle ??= obstacle
    void this.cancel()
  }
}

/** Returns a response like this one, whose call ends when the application has read or cancelled its body. */
export function paidStream(call: BuyerCall, response: Response, signal: AbortSignal | undefined): Response {
  const source = new PaidStream(call, response, signal)
  // Without a buffer of its own, the stream is read only when the application reads.
  const body = new ReadableStream<Uint8Array>(source, { highWaterMark: 0 })
  return Object.defineProperty(new Response(body, response), 'url', { value: response.url })
}
