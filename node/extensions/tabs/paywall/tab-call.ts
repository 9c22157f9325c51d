// Serves one call on a tab: runs the handler once the till has admitted the voucher, and decides what the call costs.
// TC1 A status from 400 on, a redirect to the same price, and a failure before the response has begun, cost nothing.
// TC2 A fixed price is due once the response begins, or if the buyer closes the tab while the handler works.
// TC3 With perEvent and perMiB, a call costs what has passed the gate.
// TC4 With upTo, a call costs what its handler has charged. After an early end, the handler still has its time to charge.
// TC5 It costs the maximum only if the buyer has ended it after receiving a part of the body, and a charge is still due
//     when that time is over. Otherwise a buyer could read an answer, and leave just before its charge.
// TC6 A call that is charged uses up its idempotency key. A repeat costs nothing, and gets the stored response, or
//     `response_gone` if the response was a stream, was metered or was interrupted. A download at a fixed price runs again
//    for free, as in PW2.
// TC7 A retry that names a charged call without a key is answered in the same way, but from memory. It runs no handler.
//
// Limit: A seller can charge a call on a tab, and then withhold its response.

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { toHex } from '../../../../proto/bytes.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { isMetered, minorText, type TabPrice } from '../../../../proto/tabs/price.ts'
import { callName, reportHeader, type TabPayment, type TabReport } from '../../../../proto/tabs/wire.ts'
import { headerNames } from '../../../../proto/x402/headers.ts'
import { currencyOf } from '../../../party/currency.ts'
import { type Demand, errorAnswer, goneAnswer, privateHeader, termsHeader } from '../../paywall/seller/answers.ts'
import type { StoredResponse } from '../../paywall/seller/call-store.ts'
import { type Produced, rerunsMax } from '../../paywall/seller/calls.ts'
import type { HeldResponse } from '../../paywall/seller/held-response.ts'
import { keyOf } from '../../paywall/seller/keys.ts'
import type { Seller } from '../../paywall/seller/seller.ts'
import { hasBody } from '../../paywall/seller/sending.ts'
import type { CallInfo } from '../../paywall/seller/types.ts'
import type { AdmittedCall, CallListener, Side } from '../seller/tab.ts'
import { Charges, chargesKey, refuseCharge } from './charges.ts'
import { Gate } from './gate.ts'

/** What a call needs of the paywall. */
export interface TabExchange {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  /** The request's idempotency key; see `keyIn`. */
  readonly key: string | undefined
  /** Starts the handler, with its response held back. */
  run(info: Omit<CallInfo, 'signal'>): HeldResponse
  corsHeaders(): Record<string, string>
  /** Whether the handler's response is a redirect to where the buyer will pay the same price. */
  isFreeRedirect(): boolean
}

export class TabCall implements CallListener {
  readonly #seller: Seller
  readonly #exchange: TabExchange
  readonly #demand: Demand
  readonly #payment: TabPayment
  readonly #price: TabPrice
  /** The handler's response, or what takes its place: an answer of the paywall, or nothing if the buyer has left. */
  readonly #outcome = Promise.withResolvers<Produced | { readonly instead: StoredResponse | undefined }>()
  #call: AdmittedCall | undefined
  #gate: Gate | undefined
  #held: HeldResponse | undefined
  /** Only with upTo. */
  #charges: Charges | undefined
  /** `interrupted`: a call with upTo has ended early, and waits for its handler's charges. */
  #phase: 'working' | 'streaming' | 'interrupted' | 'ended' = 'working'
  #hasHandlerEnded = false
  /** An earlier call has paid for this download (TC6). */
  #isRerun = false
  /** The first condition of TC5. */
  #hasBuyerLeftWithBody = false
  #timer: NodeJS.Timeout | undefined
  /** Ends the call's turn among those with its key, once the key is stored if the call was charged (TC6). */
  #endTurn: (() => void) | undefined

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
    const { retryOf, voucher } = this.#payment
    // Only the same buyer gets a response again, and only for the same request.
    const recentName = `${user} ${this.#demand.item} ${retryOf ?? callName(voucher)}`
    if (retryOf !== undefined) return this.#repeat(this.#seller.recentResponses.get(recentName))
    const key = keyOf(user, this.#demand.item, this.#exchange.key)
    const repeat = key && (await this.#repeatOf(key))
    if (repeat) return repeat
    if (this.#hasEnded() || this.#demand.hasLeft?.()) return this.#fail(503, 'stopped', 'the call has not begun')
    const held = this.#run(call, user)
    const outcome = await this.#outcome.promise
    if ('instead' in outcome) return outcome.instead
    if (this.#phase === 'working') clearTimeout(this.#timer)
    const isDue = outcome.status < 400 && !this.#isRerun && !this.#exchange.isFreeRedirect()
    if (isDue && key && outcome.isDownload && this.#price.kind === 'fixed' && this.#phase === 'working')
      await this.#keep(key, undefined, rerunsMax)
    if (isDue && outcome.response && !isMetered(this.#price) && this.#phase === 'working') {
      if (key) await this.#keep(key, outcome.response)
      else this.#seller.recentResponses.set(recentName, outcome.response)
    }
    if (this.#phase === 'interrupted') return undefined
    if (this.#hasEnded()) return this.#fail(503, 'stopped', 'the till has stopped')
    if (held.brokenWith)
      return this.#fail(held.brokenWith, 'unreachable', 'the seller has broken its response off, so the call is free')
    return this.#release(call, held, outcome, isDue)
  }

  async #admit(): Promise<StoredResponse | { readonly call: AdmittedCall; readonly user: string }> {
    const { item, tab: offered } = this.#demand
    try {
      const tab = this.#seller.tabs.find(this.#payment.voucher.channel)
      if (typeof tab === 'string') return this.#refusal({ refusal: tab })
      const begun = await tab.begin(this.#payment, { item, price: offered?.price }, this)
      return 'end' in begun ? { call: begun, user: toHex(tab.terms.client) } : this.#refusal(begun)
    } catch {
      // The till is stopping, or has reported that its store has failed.
      return this.#fail(503, 'stopped', 'the till has stopped')
    }
  }

  /** Waits for the call's turn, and returns its answer unless the handler has to run (TC6). */
  async #repeatOf(key: Digest): Promise<StoredResponse | undefined> {
    const { calls } = this.#seller
    const endTurn = await calls.takeTurn({ key }, 1_000 * this.#demand.timeoutSeconds)
    const earlier = calls.chargedWith(key)
    if (endTurn && !earlier && !this.#hasEnded()) {
      this.#endTurn = () =>
        void (this.#call!.charged > 0n && !calls.chargedWith(key) ? this.#keep(key).then(endTurn) : endTurn())
      return undefined
    }
    if (endTurn && earlier && this.#price.kind === 'fixed')
      this.#isRerun = await calls.store.takeRerun(key).catch(() => false)
    endTurn?.()
    if (this.#isRerun) return undefined
    if (!earlier || earlier.isOpen)
      return this.#fail(409, 'payment_pending', 'another call with this key has not ended')
    return this.#repeat(calls.store.response(earlier.name))
  }

  /** Ends the call free of charge, and returns the response of the earlier call that has paid for it. */
  #repeat(stored: StoredResponse | undefined): StoredResponse {
    this.#end()
    const report = this.#header({ charged: 0n })
    if (!stored) return goneAnswer(report)
    return { ...stored, headers: { ...stored.headers, ...report, ...privateHeader(stored.headers['cache-control']) } }
  }

  /** Never rejects. A write that fails stops the till, which then cuts this call. */
  #keep(key: Digest, response?: StoredResponse, reruns = 0): Promise<void> {
    return this.#seller.calls.store.putTabCall(key, callName(this.#payment.voucher), response, reruns).catch(() => {})
  }

  #run(call: AdmittedCall, user: string): HeldResponse {
    const { request, response } = this.#exchange
    const { kind, amount } = this.#price
    if (kind !== 'fixed') {
      this.#gate = new Gate(response, call)
      this.#gate.onEnd = () => this.#handlerEnded()
      watchConnection(response, by => this.#connectionEnded(by))
    }
    if (kind === 'upTo') this.#charges = new Charges(currencyOf(this.#seller.home), () => this.#charged())
    // The buyer counts the body after it has decompressed it.
    if (isMetered(this.#price)) request.headers['accept-encoding'] = 'identity'
    const late = (): void =>
      this.#outcome.resolve({ instead: this.#fail(504, 'timeout', 'the response was not ready in time') })
    this.#timer = setTimeout(late, 1_000 * this.#demand.timeoutSeconds)
    const charges = this.#charges
    const info = { payment: callName(this.#payment.voucher), user, price: Number(minorText(amount)) }
    const charging = charges ? { charge: charges.add.bind(charges), [chargesKey]: charges } : { charge: refuseCharge }
    this.#held = this.#exchange.run(Object.assign(info, charging))
    void this.#held.produced.then(this.#outcome.resolve)
    return this.#held
  }

  /** Sends the handler's response. Its header has the final charge, unless that depends on the rest of a stream. */
  #release(call: AdmittedCall, held: HeldResponse, produced: Produced, isDue: boolean): StoredResponse | undefined {
    const { status, response: whole } = produced
    const { response } = this.#exchange
    const price = this.#price
    const isCounted = isDue && isMetered(price) && hasBody(response, status)
    if (isCounted && (response.getHeader('content-encoding') ?? 'identity') !== 'identity') {
      this.#seller.warn(`${this.#demand.item}: a response with a price ${price.kind} must not be compressed`)
      return this.#fail(500, 'bad_config', 'the seller has failed; its log says why')
    }
    if (isCounted) this.#meter(String(response.getHeader('content-type')))
    if (isDue) call.chargeUpTo(price.kind === 'fixed' ? price.amount : (this.#charges?.sum ?? 0n))
    const isStream = isCounted || (isDue && price.kind === 'upTo' && !whole)
    if (!isStream) this.#endWhole(status)
    else if (response.destroyed) this.#end(true)
    else this.#phase = 'streaming'
    const caching = privateHeader(response.getHeader('cache-control'))['cache-control']!
    held.release({
      ...this.#header(isStream ? {} : { charged: call.charged }, !isDue),
      // A proxy that compresses or collects a stream would keep the buyer from reading, and so from paying on or stopping.
      ...(isStream && { 'x-accel-buffering': 'no' }),
      'cache-control': isCounted ? `${caching}, no-transform` : caching,
      ...this.#exchange.corsHeaders(),
    })
    return undefined
  }

  #meter(contentType: string): void {
    this.#gate!.meter(this.#price, contentType)
    if (this.#price.kind === 'perEvent' && /^application\/json\s*(;|$)/i.test(contentType))
      this.#warn('has answered with JSON, not with events, so a whole answer may cost one event; an LLM needs upTo')
  }

  #warn(message: string): void {
    this.#seller.warnOnce(`${this.#demand.name} ${message}`)
  }

  /** Ends a call whose response is whole. */
  #endWhole(status: number): void {
    const isUncharged = this.#charges && this.#charges.sum === undefined
    if (isUncharged && status < 300 && this.#demand.method !== 'HEAD')
      this.#warn(
        'has served a call for free, because nothing was charged: use payment.charge, Mupib-Charge or --per-token',
      )
    this.#end()
  }

  #handlerEnded(): void {
    this.#hasHandlerEnded = true
    // A handler may charge right after it has ended the response.
    queueMicrotask(() => {
      if (this.#phase === 'streaming') this.#endWhole(this.#exchange.response.statusCode)
      else this.#charged()
    })
  }

  /** Books the handler's charges, and ends an interrupted call once no more of them will come. */
  #charged(): void {
    const charges = this.#charges
    if (!charges || this.#phase === 'working' || this.#hasEnded()) return
    this.#call!.chargeUpTo(charges.sum ?? 0n)
    const isComplete = charges.isComplete || (this.#hasHandlerEnded && !charges.isDue)
    if (this.#phase === 'interrupted' && isComplete) queueMicrotask(() => this.#endInterrupted())
  }

  #connectionEnded(by: Side): void {
    // If the seller fails before the response has begun, `serve` hears of it, and the call is free (TC1).
    const isEarly = this.#phase === 'working' ? by === 'buyer' : !this.#hasHandlerEnded
    if (isEarly) this.#interrupt(by)
  }

  /** Notes that a call has ended before its response was whole. Only the first such end counts. */
  #interrupt(by: Side): void {
    const phase = this.#phase
    if (phase === 'interrupted' || phase === 'ended') return
    if (!this.#charges) {
      if (phase === 'streaming') this.#end(true)
      return
    }
    this.#phase = 'interrupted'
    this.#charges.endedBy = by
    this.#hasBuyerLeftWithBody = by === 'buyer' && this.#gate!.hasSent
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => this.#endInterrupted(), 1_000 * this.#demand.timeoutSeconds)
    if (phase === 'working') {
      this.#outcome.resolve({ instead: undefined })
      // The connection is closed, so nobody gets what the handler writes. But the gate sees its end.
      this.#held!.release({})
    }
    this.#held!.abort()
    this.#charged()
  }

  /** TC4, TC5. */
  #endInterrupted(): void {
    if (this.#hasEnded()) return
    this.#charges?.onLastChance?.()
    if (this.#hasBuyerLeftWithBody && this.#charges?.isDue) {
      this.#call!.chargeUpTo(this.#price.amount)
      this.#warn('has charged its maximum to a buyer who stopped a stream, because no final charge came in time')
    }
    this.#end(true)
  }

  #hasEnded(): boolean {
    return this.#phase === 'ended'
  }

  #end(isCut = false): void {
    if (this.#hasEnded()) return
    this.#phase = 'ended'
    clearTimeout(this.#timer)
    if (isCut) this.#gate?.shut()
    this.#call?.end(isCut)
    this.#charges?.finalize()
    this.#endTurn?.()
  }

  raised(isLast: boolean): void {
    this.#gate?.raised(isLast)
  }

  /** A proxy in between may keep the connection open after the buyer has left. */
  left(): void {
    this.#hangUp('buyer')
  }

  closing(by: Side): void {
    if (this.#phase === 'streaming') this.#hangUp(by)
  }

  #hangUp(by: Side): void {
    closeConnection(this.#exchange.response, by)
    this.#interrupt(by)
  }

  cut(by: Side): void {
    const isWorking = this.#phase === 'working'
    // A seller that does not give its handler the whole time has itself to blame for a missing charge.
    if (by === 'seller') this.#hasBuyerLeftWithBody = false
    // The buyer must not get a status, because it takes any failed call to be free.
    if (by === 'buyer' || !isWorking) this.#hangUp(by)
    // TC2. Otherwise a buyer could have handlers run for nothing.
    if (by === 'buyer' && this.#held && this.#price.kind === 'fixed' && !this.#isRerun)
      this.#call?.chargeUpTo(this.#price.amount)
    this.#endInterrupted()
    if (isWorking)
      this.#outcome.resolve({ instead: this.#fail(503, 'stopped', 'the till has closed the tab or stopped') })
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

/** A buyer can send several calls on one connection, and have it closed by ending any of them. */
const closedForBuyer = new WeakSet<Socket>()

function closeConnection({ req: { socket } }: ServerResponse, by: Side): void {
  if (by === 'buyer' && !socket.destroyed) closedForBuyer.add(socket)
  socket.destroy()
}

/**
 * Calls `onEnd` with the side that has ended a connection: when the handler destroys a response, and when the connection
 * closes, which also happens after a whole response. A buyer must not be able to make its own hang-up look like a failure
 * of the seller, so every doubt counts against the buyer.
 * Call this before the handler runs, because the handler's own listeners may destroy the response after a hang-up.
 */
function watchConnection(response: ServerResponse, onEnd: (by: Side) => void): void {
  const { socket } = response.req
  const { bytesRead } = socket
  const destroy = response.destroy.bind(response)
  response.destroy = error => {
    if (!socket.destroyed && !socket.readableEnded) onEnd('seller')
    return destroy(error)
  }
  // A server with a timeout closes the socket of a buyer who has stopped reading.
  const onTimeout = (): unknown => socket.writableLength > 0 && closedForBuyer.add(socket)
  socket.prependListener('timeout', onTimeout)
  response.once('close', () => {
    socket.off('timeout', onTimeout)
    // Express closes the socket if a handler throws midway, and so does a server that stops. Node also closes it without
    // an error for some bytes that a buyer can send.
    const isSilent = !socket.readableEnded && !socket.errored && socket.bytesRead === bytesRead
    onEnd(isSilent && !closedForBuyer.has(socket) ? 'seller' : 'buyer')
  })
}
