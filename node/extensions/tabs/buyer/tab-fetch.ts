// Pays for a request through a tab. It remembers prices, so that later calls need no 402 first. It signs another voucher
// for a request only if the seller has refused the last one, and never after a lost response. If the caller then retries, the
// wallet asks the till what the lost call has cost. If it was charged, the retry asks for its response (TC7).
//
// With `coversSiblings`, a remembered price also holds for the paths beside it. Behind a proxy that rewrites URLs, the
// wallet needs the 402 each time.
//
// Limit: A call on a tab can be paid and run twice if a proxy repeats its request across a restart of the till. The
// till refuses the repeat, and the wallet takes that refusal for the first answer and signs a new voucher.

import { MupibError } from '../../../../proto/errors.ts'
import { costOfBytes } from '../../../../proto/tabs/meter.ts'
import { formatMicros, formatPrice, isMetered } from '../../../../proto/tabs/price.ts'
import { readReportHeader, readTabTerms, voucherHeader } from '../../../../proto/tabs/wire.ts'
import { decodeHeader, headerNames, readDemand } from '../../../../proto/x402/headers.ts'
import { takesIdentifier, withIdentifier } from '../../../../proto/x402/identifier.ts'
import { currencyOf } from '../../../party/currency.ts'
import { isOutcomeUnknown, toMupibError } from '../../../platform/runtime/errors.ts'
import { unlessAborted } from '../../../platform/runtime/interrupt.ts'
import { createLru } from '../../../platform/runtime/lru.ts'
import { keptMs } from '../../paywall/buyer/abandoned-calls.ts'
import { discard, mayBeFromGateway } from '../../paywall/buyer/paid-answer.ts'
import type { RepeatableRequest } from '../../paywall/buyer/repeatable-request.ts'
import type { FullWallet } from '../../wallet.ts'
import type { TabLimits } from './limits.ts'
import { paidStream } from './paid-stream.ts'
import type { BuyerCall } from './tab-call.ts'
import type { Quote } from './wallet-tabs.ts'

/** Without `call`, no tab has paid: the response is free, or is a 402 that tokens may pay. */
export interface TabFetched {
  readonly response: Response
  readonly call?: BuyerCall
  /** The call asks for the response of an earlier one, which has paid. */
  readonly isRepeat?: boolean
  /** Why no tab has paid, although the seller offers one. */
  readonly failure?: MupibError
}

/** A call that is ready to be sent. */
interface Begun {
  readonly call: BuyerCall
  readonly quote: Quote
  readonly url: string
  readonly item: string
}

/** The SDKs of OpenAI and Anthropic repeat a failed call twice unless this header of its answer is `false`. */
export const retryHeader = 'x-should-retry'

/** A restart of the till, a new price and a new tab may each cost one voucher. */
const vouchersMax = 5
const pricesMax = 4_096

/** Returns the keys under which a request's price may be known: its own path, and that of its siblings. */
function keysOf({ method, url }: RepeatableRequest): [own: string, siblings: string] {
  const own = `${method} ${url.replace(/[?#].*/s, '')}`
  return [own, `${own.slice(0, own.lastIndexOf('/'))} *`]
}

/** Throws `tab_required` if a 402 that tokens cannot pay offers a tab. */
export function checkNeedsNoTab({ home }: FullWallet, request: RepeatableRequest, required: string): void {
  const terms = readTabTerms(required, home.network)
  if (!terms) return
  const keepsKeys = takesIdentifier(decodeHeader(headerNames.required, required).raw('extensions'))
  const hint =
    request.idempotencyKey === undefined || keepsKeys
      ? "allow tabs: wallet.fetch({ maxPrice, tab: { deposit: '5EUR' } })"
      : 'leave the idempotency key out: this seller would not honour it on a tab'
  const price = formatPrice(terms.price, currencyOf(home))
  throw new MupibError('tab_required', `${request.origin} asks for ${price}, which only a tab can pay`, {
    hint,
    keepsKeys,
  })
}

export class TabFetch {
  readonly #wallet: FullWallet
  readonly #prices = createLru<string, Quote>(pricesMax)
  readonly #lost = new LostCalls()

  constructor(wallet: FullWallet) {
    this.#wallet = wallet
  }

  /** Throws if only a tab could pay and none can, and `unreachable` for a call that may be charged. */
  async fetch(request: RepeatableRequest, limits: TabLimits, allowsPlainHttp: boolean): Promise<TabFetched> {
    const fetch = (paid?: BuyerCall): Promise<TabFetched> => this.#fetch(request, limits, allowsPlainHttp, paid)
    const lost = request.key === undefined && this.#lost.take(request)
    if (!lost) return fetch()
    const signal = request.signal ?? new AbortController().signal
    const isCharged = await this.#asRetry(request, lost, () => unlessAborted(signal, lost.isCharged()))
    return isCharged ? this.#asRetry(request, lost, () => fetch(lost)) : fetch()
  }

  /** Runs `pay` for a request with a key. The seller remembers the key, so tokens may also pay for the retry of a lost call. */
  withKey<T>(request: RepeatableRequest, pay: () => Promise<T>): Promise<T> {
    const lost = this.#lost.take(request)
    return lost && lost.charged !== 0n ? this.#asRetry(request, lost, pay) : pay()
  }

  /** A refusal of a retry says nothing about the lost call, so the caller must not take that call to be free. */
  #asRetry<T>(request: RepeatableRequest, lost: BuyerCall, work: () => Promise<T>): Promise<T> {
    const fail = (error: unknown): never => {
      if (!(error instanceof MupibError) || mayBeChargedAfter(error)) throw error
      throw mayBeCharged(lost, `a response was lost, and its retry has failed: ${error.message}`, error)
    }
    return this.#lost.watch(request, lost, () => work().catch(fail))
  }

  /** With `paid`, asks for the response of that call, and lets nothing pay again. */
  async #fetch(
    request: RepeatableRequest,
    limits: TabLimits,
    allowsPlainHttp: boolean,
    paid?: BuyerCall,
  ): Promise<TabFetched> {
    let begun = await this.#beginRemembered(request, limits, allowsPlainHttp)
    let response = begun ? undefined : await request.send()
    for (let vouchers = 1; ; vouchers++) {
      const next = begun ?? (await this.#beginAsked(request, response!, limits, allowsPlainHttp, paid))
      if ('response' in next) return next
      const send = () => this.#send(request, next, paid)
      const sent = await (paid ? send() : this.#lost.watch(request, next.call, send))
      if (!sent.refusal) return { response: sent.response, call: next.call, isRepeat: paid !== undefined }
      if (vouchers === vouchersMax) {
        await discard(sent.response)
        const reason = sent.refusal.slice(0, 64)
        throw new MupibError('refused', `${next.quote.vendor} does not take the voucher (${reason})`, { reason })
      }
      ;[begun, response] = [undefined, sent.response]
    }
  }

  /** A remembered price may be out of date, so it neither opens a tab nor makes the call fail. */
  async #beginRemembered(
    request: RepeatableRequest,
    limits: TabLimits,
    allowsPlainHttp: boolean,
  ): Promise<Begun | undefined> {
    const [own, siblings] = keysOf(request)
    const quote = this.#prices.get(own) ?? this.#prices.get(siblings)
    if (!quote) return undefined
    const tabs = await this.#wallet.tabs()
    await tabs.loadBudget(limits)
    try {
      const [url, item] = [request.urlToPay(undefined, allowsPlainHttp), request.item]
      const call = tabs.beginAtOnce(quote, limits)
      return call && { call, quote, url, item }
    } catch {
      return undefined
    }
  }

  /** Begins a call on the terms of a 402. Returns the response instead if it has none, or if tokens have to pay. */
  async #beginAsked(
    request: RepeatableRequest,
    response: Response,
    limits: TabLimits,
    allowsPlainHttp: boolean,
    paid: BuyerCall | undefined,
  ): Promise<Begun | TabFetched> {
    const { network } = this.#wallet.home
    const required = response.status === 402 ? response.headers.get(headerNames.required) : null
    const terms = required === null ? undefined : readTabTerms(required, network)
    if (!terms) {
      this.#forget(request)
      if (paid && response.status === 402) {
        await discard(response)
        throw mayBeCharged(paid, `the call is paid, and ${request.origin} offers no tab that could fetch its response`)
      }
      if (paid && mayBeFromGateway(response)) this.#lost.keep(request, paid)
      return { response }
    }
    await discard(response)
    const url = request.urlToPay(response, allowsPlainHttp)
    const takesTokens = !paid && readDemand(required!, network) !== undefined
    try {
      const tabs = await this.#wallet.tabs()
      const quote = await tabs.quote(terms, url)
      const call = await tabs.begin(quote, limits, { signal: request.signal, takesTokens })
      // Behind a proxy that rewrites URLs, only the seller can tell the item.
      if (url === request.url && terms.item === request.item) this.#remember(request, quote)
      else this.#forget(request)
      return { call, quote, url, item: terms.item }
    } catch (failure) {
      if (takesTokens && failure instanceof MupibError) return { response, failure }
      throw failure
    }
  }

  #remember(request: RepeatableRequest, quote: Quote): void {
    const [own, siblings] = keysOf(request)
    this.#prices.delete(own)
    this.#prices.set(quote.coversSiblings ? siblings : own, quote)
  }

  #forget(request: RepeatableRequest): void {
    for (const key of keysOf(request)) this.#prices.delete(key)
  }

  async #send(
    request: RepeatableRequest,
    begun: Begun,
    paid: BuyerCall | undefined,
  ): Promise<{ response: Response; refusal?: string | undefined }> {
    const { call, quote, url, item } = begun
    let response: Response
    try {
      request.attempt?.store()
      const [voucher, extensions] = [await call.voucher(item), withIdentifier(undefined, request.identifier)]
      const header = voucherHeader(this.#wallet.home.network, quote, voucher, extensions, paid?.name)
      response = await request.sendPaid(url, header)
    } catch (error) {
      // Until the server answers again, requests go without a voucher. Each lost one holds credit.
      if (!request.signal?.aborted) this.#forget(request)
      void call.inquire()
      throw error instanceof MupibError && error.code === 'unreachable' && !isUnsent(error)
        ? mayBeCharged(call, error.message, error)
        : error
    }
    const report = readReportHeader(response.headers.get(headerNames.response), call.name)
    if (call.hear(report, response.status)) return { response, refusal: report?.refusal }
    if (!report) this.#forget(request)
    if (report?.refusal) {
      await discard(response)
      void call.inquire()
      throw mayBeCharged(call, `${quote.vendor} has got this request twice, and the first response is lost`)
    }
    if (report && response.body)
      return { response: await this.#unlessTooDear(call, paidStream(call, response, request.signal)) }
    void call.inquire()
    // No paywall has counted this response, so a seller cannot charge a window for it.
    if (isMetered(call.price) && response.ok) call.end(0n)
    // A gateway has answered in the paywall's place, so the call may be charged.
    if (!response.ok) this.#lost.keep(request, paid ?? call)
    if (response.status < 400 || response.status > 599) return { response }
    const failed = Object.defineProperty(new Response(response.body, response), 'url', { value: response.url })
    failed.headers.set(retryHeader, 'false')
    return { response: failed }
  }

  /**
   * Throws `price_too_high` for a download whose length shows that it would be paid up to `maxPrice`, and then cut. A range
   * passes, because a player asks for all the rest of a film, and reads only what it plays.
   */
  async #unlessTooDear({ price, limits, tab, name }: BuyerCall, response: Response): Promise<Response> {
    const bytes = Number(response.headers.get('content-length'))
    const cost = price.kind === 'perMiB' && Number.isSafeInteger(bytes) ? costOfBytes(BigInt(bytes), price.amount) : 0n
    if (cost <= limits.maxPrice || response.status === 206) return response
    await response.body!.cancel()
    const [asked, allowed] = [cost, limits.maxPrice].map(sum => formatMicros(sum, currencyOf(this.#wallet.home)))
    throw new MupibError('price_too_high', `${tab.vendor} asks for ${asked}, and the most allowed is ${allowed}`, {
      hint: 'the first window of this download may be charged',
      payment: name,
    })
  }
}

/** A server that refuses the connection has not seen the voucher. */
const isUnsent = ({ cause }: MupibError): boolean =>
  (cause as { cause?: { code?: unknown } } | undefined)?.cause?.code === 'ECONNREFUSED'

const mayBeCharged = (call: BuyerCall, message: string, cause?: unknown): MupibError =>
  new MupibError('unreachable', message, {
    hint: 'the call may be charged; a repeat is paid once with an idempotency key, from this process within a minute, or by the same mupib fetch',
    payment: call.name,
    cause,
  })

const mayBeChargedAfter = ({ code }: MupibError): boolean =>
  isOutcomeUnknown(code) || code === 'payment_pending' || code === 'response_gone'

/** Attempts of one call have the same name. */
const nameOf = ({ key, fingerprint }: RepeatableRequest): string => `${key} ${fingerprint}`

/**
 * The calls on tabs whose callers have got no status line from the paywall. An SDK that
 * times out sends such a request again, and should not pay twice (TC7). Unlike `AbandonedCalls`, they are only in
 * memory, because a call on a tab writes nothing.
 */
class LostCalls {
  /** Oldest first. */
  readonly #calls = new Map<BuyerCall, { readonly name: string; readonly endsAt: number }>()

  keep(request: RepeatableRequest, call: BuyerCall): void {
    this.#calls.set(call, { name: nameOf(request), endsAt: Date.now() + keptMs })
  }

  /** Runs `send`, and keeps the call if its caller aborts it, or if no answer comes. */
  async watch<T>(request: RepeatableRequest, call: BuyerCall, send: () => Promise<T>): Promise<T> {
    const { signal } = request
    const keep = (): void => this.keep(request, call)
    // A caller may retry right after its abort, before `send` has failed.
    if (signal?.aborted) keep()
    else signal?.addEventListener('abort', keep)
    try {
      return await send()
    } catch (error) {
      if (!signal?.aborted && isOutcomeUnknown(toMupibError(error).code)) keep()
      throw error
    } finally {
      signal?.removeEventListener('abort', keep)
    }
  }

  /** Hands out the oldest call that an equal request has lost. Only one request gets it. */
  take(request: RepeatableRequest): BuyerCall | undefined {
    for (const [call, { name, endsAt }] of this.#calls) {
      if (Date.now() > endsAt) this.#calls.delete(call)
      else if (name === nameOf(request) && this.#calls.delete(call)) return call
    }
    return undefined
  }
}
