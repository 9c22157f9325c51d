// Serves one call on a tab: runs the handler once the till has admitted the voucher, and decides what the call costs.
//   a status from 400 on, or a failure before the response has begun   nothing
//   a fixed price                                                      the price, once the response begins
//   perEvent, perMiB                                                   what has passed the gate
//   upTo                                                               what the handler has charged when it ends the response
//   upTo, begun and never ended by the handler                         the maximum
//   still working when the tab closes                                  the price or the maximum
import type { IncomingMessage, ServerResponse } from 'node:http'
import { toHex } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { createMeter } from '../../../proto/tabs/meter.ts'
import { isMetered, minorText, parseMicros, type TabPrice, timesCount } from '../../../proto/tabs/price.ts'
import { callName, reportHeader, type TabPayment, type TabReport } from '../../../proto/tabs/wire.ts'
import { headerNames } from '../../../proto/x402/headers.ts'
import { currencyOf } from '../../common/party/currency.ts'
import { withResolvers } from '../../common/runtime/with-resolvers.ts'
import type { AdmittedCall, CallListener } from '../../till/tabs/tab.ts'
import { type Demand, errorAnswer, privateHeader, termsHeader } from '../answers.ts'
import type { StoredResponse } from '../call-store.ts'
import type { Produced } from '../calls.ts'
import type { HeldResponse } from '../held-response.ts'
import type { Seller } from '../seller.ts'
import type { CallInfo, Price } from '../types.ts'
import { Gate } from './gate.ts'

/** What a call needs of the paywall. */
export interface TabExchange {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  /** Starts the handler, with its response held back. */
  run(info: Omit<CallInfo, 'signal'>): HeldResponse
  corsHeaders(): Record<string, string>
}

/** What `charge` does for a call whose price is not `upTo`. */
export function refuseCharge(): never {
  throw new MupibError('usage', 'only a route with the price { upTo } can charge', { hint: "{ upTo: '0.05EUR' }" })
}

export class TabCall implements CallListener {
  readonly #seller: Seller
  readonly #exchange: TabExchange
  readonly #demand: Demand
  readonly #payment: TabPayment
  readonly #price: TabPrice
  /** The handler's response, or the answer that takes its place because it is late or has been cut. */
  readonly #outcome = withResolvers<Produced | { readonly instead: StoredResponse }>()
  #call: AdmittedCall | undefined
  #gate: Gate | undefined
  #phase: 'working' | 'streaming' | 'ended' = 'working'
  /** The sum of the handler's charges, in micros; undefined until the first. */
  #asked: bigint | undefined
  #hasLeft = false
  #timer: NodeJS.Timeout | undefined

  constructor(seller: Seller, exchange: TabExchange, demand: Demand, payment: TabPayment) {
    this.#seller = seller
    this.#exchange = exchange
    this.#demand = demand
    this.#payment = payment
    this.#price = payment.price
  }

  /** Returns the response to send, or undefined if the handler's own is on its way. */
  async serve(): Promise<StoredResponse | undefined> {
    const admitted = await this.#admit()
    if ('status' in admitted) return admitted
    const { call, user } = admitted
    this.#call = call
    if (this.#hasEnded() || this.#demand.hasLeft?.()) return this.#fail(503, 'stopped', 'the call has not begun')
    const held = this.#run(call, user)
    const outcome = await this.#outcome.promise
    clearTimeout(this.#timer)
    if ('instead' in outcome) return outcome.instead
    if (this.#hasEnded()) return this.#fail(503, 'stopped', 'the till has stopped')
    if (held.brokenWith)
      return this.#fail(held.brokenWith, 'unreachable', 'the handler has failed before its response was whole')
    return this.#release(call, held, outcome)
  }

  async #admit(): Promise<StoredResponse | { readonly call: AdmittedCall; readonly user: string }> {
    const { item, tab: offered } = this.#demand
    try {
      const tab = this.#seller.tabs?.find(this.#payment.voucher.channel) ?? 'unknown_tab'
      if (typeof tab === 'string') return this.#refusal({ refusal: tab })
      const begun = await tab.begin(this.#payment, { item, price: offered?.price }, this)
      return 'end' in begun ? { call: begun, user: toHex(tab.terms.client) } : this.#refusal(begun)
    } catch {
      // The till is stopping, or has reported that its store has failed.
      return this.#fail(503, 'stopped', 'the till has stopped')
    }
  }

  #run(call: AdmittedCall, user: string): HeldResponse {
    const { request, response } = this.#exchange
    const { kind, amount } = this.#price
    if (kind !== 'fixed') this.#gate = new Gate(response, call)
    // The buyer counts the body after it has decompressed it.
    if (isMetered(this.#price)) request.headers['accept-encoding'] = 'identity'
    const late = (): void =>
      this.#outcome.resolve({ instead: this.#fail(504, 'timeout', 'the response was not ready in time') })
    this.#timer = setTimeout(late, 1_000 * this.#demand.timeoutSeconds)
    const charge = kind === 'upTo' ? (price: Price, count: unknown = 1) => this.#charge(price, count) : refuseCharge
    const payment = callName(this.#payment.voucher)
    const held = this.#exchange.run({ payment, user, price: Number(minorText(amount)), charge })
    void held.produced.then(this.#outcome.resolve)
    return held
  }

  #charge(price: Price, count: unknown): void {
    this.#asked = (this.#asked ?? 0n) + timesCount(parseMicros(String(price), currencyOf(this.#seller.home)), count)
    if (this.#phase === 'streaming') this.#call!.chargeUpTo(this.#asked)
  }

  /** Sends the handler's response. Its header has the final charge, unless that depends on the rest of a stream. */
  #release(call: AdmittedCall, held: HeldResponse, { status, response: whole }: Produced): StoredResponse | undefined {
    const { request, response } = this.#exchange
    const price = this.#price
    const hasBody = request.method !== 'HEAD' && status !== 204 && status !== 304
    const isCounted = status < 400 && isMetered(price) && hasBody
    if (isCounted && (response.getHeader('content-encoding') ?? 'identity') !== 'identity') {
      this.#seller.warn(`${this.#demand.item}: a response with a price ${price.kind} must not be compressed`)
      return this.#fail(500, 'bad_config', 'the seller has failed; its log says why')
    }
    if (isCounted) this.#gate!.meter(createMeter(price, String(response.getHeader('content-type'))))
    if (status < 400) call.chargeUpTo(price.kind === 'fixed' ? price.amount : (this.#asked ?? 0n))
    const isStream = isCounted || (status < 400 && price.kind === 'upTo' && !whole)
    if (isStream) this.#stream()
    else this.#end()
    const caching = privateHeader(response.getHeader('cache-control'))['cache-control']!
    held.release({
      ...this.#header(isStream ? {} : { charged: call.charged }, status >= 400),
      // A proxy that compresses or collects a stream would keep the buyer from reading, and so from paying on.
      ...(isCounted && { 'x-accel-buffering': 'no' }),
      'cache-control': isCounted ? `${caching}, no-transform` : caching,
      ...this.#exchange.corsHeaders(),
    })
    return undefined
  }

  #stream(): void {
    const { response } = this.#exchange
    this.#phase = 'streaming'
    const onClose = (): void => this.#connectionClosed()
    this.#gate!.onEnd = () => {
      // Node also emits `close` for a whole response, and may do so before the microtask.
      response.off('close', onClose)
      // A handler may charge right after it has ended the response.
      queueMicrotask(() => this.#handlerEnded())
    }
    if (response.destroyed) onClose()
    else response.once('close', onClose)
  }

  /** A handler that gives up on a buyer who has left may not have come to its charge. */
  #handlerEnded(): void {
    if (this.#hasEnded()) return
    if (this.#hasLeft && this.#asked === undefined) this.#endUnfinished()
    else this.#end()
  }

  #connectionClosed(): void {
    if (this.#phase !== 'streaming' || this.#hasLeft) return
    this.#hasLeft = true
    if (isMetered(this.#price)) this.#endUnfinished()
    else this.#timer = setTimeout(() => this.#endUnfinished(), 1_000 * this.#demand.timeoutSeconds)
  }

  /** Ends a stream without the handler's final charge. Otherwise a buyer could read it and hang up just before that. */
  #endUnfinished(): void {
    if (this.#phase === 'streaming' && this.#price.kind === 'upTo') this.#call!.chargeUpTo(this.#price.amount)
    this.#end(true)
  }

  #hasEnded(): boolean {
    return this.#phase === 'ended'
  }

  #end(isCut = false): void {
    this.#phase = 'ended'
    clearTimeout(this.#timer)
    if (isCut) this.#gate?.shut()
    this.#call?.end(isCut)
  }

  raised(isLast: boolean): void {
    this.#gate?.raised(isLast)
  }

  /** A proxy in between may keep the connection open after the buyer has left. */
  left(): void {
    this.#exchange.request.socket.destroy()
    this.#connectionClosed()
  }

  closing(): void {
    if (this.#phase === 'streaming') this.cut('closed')
  }

  /**
   * A close charges in full, or a buyer could have handlers run and then close its tab. A till that stops has itself to
   * blame, so it keeps only what has been charged so far.
   */
  cut(why: 'closed' | 'stopped'): void {
    const isWorking = this.#phase === 'working'
    if (why === 'closed' && !isMetered(this.#price)) this.#call?.chargeUpTo(this.#price.amount)
    if (why === 'closed' || !isWorking) this.#exchange.request.socket.destroy()
    this.#end(true)
    if (isWorking) this.#outcome.resolve({ instead: this.#fail(503, 'stopped', 'the till has stopped') })
  }

  #header(report: TabReport, hasFailed = false): Record<string, string> {
    const name = callName(this.#payment.voucher)
    return { [headerNames.response]: reportHeader(this.#seller.home.network, name, report, hasFailed) }
  }

  /** Ends the call free of charge, and returns the answer that says so. */
  #fail(status: number, code: MupibError['code'], message: string): StoredResponse {
    this.#end()
    return errorAnswer(status, new MupibError(code, message), this.#header({ charged: 0n }, true))
  }

  #refusal(report: TabReport): StoredResponse {
    const reason = report.refusal
    const error = new MupibError('payment_required', `the voucher is not taken: ${reason}`, { reason })
    return errorAnswer(402, error, { ...this.#header(report), ...termsHeader(this.#seller, this.#demand, reason) })
  }
}
