// `paywall`: middleware that asks for a payment before a handler runs. calls.ts has the rules; this file is their HTTP.

import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http'
import { MupibError, transientCodes } from '../../proto/errors.ts'
import { headerNames, readPaymentSignature } from '../../proto/x402/headers.ts'
import { itemOf } from '../../proto/x402/item.ts'
import { readPayload } from '../../proto/x402/payload.ts'
import { toMupibError } from '../common/runtime/errors.ts'
import { type Demand, errorAnswer, outcomeAnswer, outcomeHeader, paidHeaders, unpaidAnswer } from './answers.ts'
import type { StoredResponse } from './call-store.ts'
import { type Call, type Outcome, reasonOf } from './calls.ts'
import { Cors } from './cors.ts'
import { HeldResponse } from './held-response.ts'
import { originForClient } from './origin.ts'
import { splitTarget } from './paths.ts'
import { peekBody } from './request-body.ts'
import { Routes } from './routes.ts'
import { type Seller, sellerOf } from './seller.ts'
import { sendAnswer, setHeaders } from './sending.ts'
import type { CallInfo, Paywall, PaywallOptions, PriceFunction, Prices, Till } from './types.ts'

const MiB = 1024 * 1024

interface Route {
  readonly name: string
  readonly price: bigint | PriceFunction<unknown>
  readonly timeoutSeconds: number
  readonly settlesFirst: boolean
}

/** One request on its way through the paywall. */
interface Exchange {
  /** The request as the framework passed it. */
  readonly given: object
  /** Express cuts the path at which middleware is mounted off `url`, and keeps the whole in `originalUrl`. */
  readonly request: IncomingMessage & { readonly originalUrl?: string }
  readonly response: ServerResponse
  readonly next: () => unknown
  /** Set once the handler runs. */
  held?: HeldResponse
}

/**
 * Returns middleware that charges for the routes in `prices`, and lets all others pass. Throws `bad_input` for a route or
 * a fixed price that cannot work.
 * @example
 * app.use(paywall(till, { 'GET /articles/*': 2, 'POST /reports': '19.99EUR' }))
 */
export function paywall<Request = IncomingMessage>(
  till: Till,
  prices: Prices<Request>,
  options: PaywallOptions = {},
): Paywall {
  const wall = new Wall(sellerOf(till), prices as Prices<unknown>, options)
  return (given, reply, next) => {
    const request = 'raw' in given ? given.raw : given
    const response = 'raw' in reply ? reply.raw : reply
    const exchange: Exchange = { given, request, response, next }
    let route: Route | undefined
    try {
      route = wall.routeOf(exchange)
    } catch (error) {
      return wall.send(exchange, errorAnswer(400, toMupibError(error)))
    }
    if (!route || route.price === 0n) return void next()
    // Fastify keeps the headers of earlier hooks, such as those for CORS, to itself until it answers.
    if ('raw' in reply) setHeaders(response, (reply as { getHeaders?(): OutgoingHttpHeaders }).getHeaders?.() ?? {})
    void wall
      .charge(exchange, route)
      .catch(error => wall.answerToError(error))
      .then(answer => answer && wall.send(exchange, answer))
      .catch(error => wall.cutOff(exchange, error))
  }
}

/** Says in an error which route it is about. */
function aboutRoute(name: string, error: unknown): MupibError {
  const { code, message, hint } = toMupibError(error)
  return new MupibError(code, `${name}: ${message}`, hint ? { hint } : {})
}

class Wall {
  readonly #seller: Seller
  readonly #routes: Routes<Route>
  readonly #requestBytesMax: number
  readonly #responseBytesMax: number
  readonly #trustsProxy: boolean
  readonly #cors: Cors | undefined

  constructor(seller: Seller, prices: Prices<unknown>, options: PaywallOptions) {
    this.#seller = seller
    const { requestBytesMax = 8 * MiB, responseBytesMax = MiB } = options
    if (![requestBytesMax, responseBytesMax].every(bytes => Number.isSafeInteger(bytes) && bytes >= 0))
      throw new MupibError('bad_input', 'requestBytesMax and responseBytesMax are whole numbers of bytes')
    this.#requestBytesMax = requestBytesMax
    this.#responseBytesMax = responseBytesMax
    this.#trustsProxy = options.trustProxy === true
    this.#cors = options.cors === undefined ? undefined : new Cors(options.cors)
    const routes = Object.entries(prices).map(([name, entry]): [string, Route] => {
      const priced = typeof entry === 'object' && entry !== null ? entry : { price: entry }
      try {
        const price = typeof priced.price === 'function' ? priced.price : seller.amountOf(priced.price)
        const timeoutSeconds = seller.timeoutOf(priced.timeoutSeconds ?? options.timeoutSeconds)
        return [name, { name, price, timeoutSeconds, settlesFirst: priced.settleFirst === true }]
      } catch (error) {
        throw aboutRoute(name, error)
      }
    })
    this.#routes = new Routes(routes)
  }

  /**
   * Throws `ambiguous_path`. Below a mount path, a route may be written with or without it. With `cors`, a preflight has the
   * route of the request that it asks about, if that one has a price.
   */
  routeOf({ request }: Exchange): Route | undefined {
    const { method = 'GET', url = '/', originalUrl = url } = request
    const paths = (url === originalUrl ? [url] : [originalUrl, url]).map(target => splitTarget(target).path)
    const askedMethod = this.#cors?.methodAskedBy(request)
    const asked = askedMethod ? this.#routes.find(askedMethod, ...paths) : undefined
    return asked && asked.price !== 0n ? asked : this.#routes.find(method, ...paths)
  }

  /** Returns the response to send, or undefined if the handler's own is on its way. */
  async charge(exchange: Exchange, route: Route): Promise<StoredResponse | undefined> {
    const seller = this.#seller
    const { request, response } = exchange
    if (this.#cors?.methodAskedBy(request)) return this.#cors.preflightAnswer(request)
    const demand = await this.#demandOf(exchange, route)
    if (demand.price === 0n) {
      setHeaders(response, this.#corsHeaders(exchange))
      return void (await exchange.next())
    }
    const header = request.headers[headerNames.signature]
    if (header === undefined) return unpaidAnswer(seller, demand)
    let call: Call
    try {
      const { network } = seller.home
      call = seller.calls.callOf(readPayload(readPaymentSignature(String(header), network), network))
    } catch (error) {
      return outcomeAnswer(seller, demand, undefined, { kind: 'refused', reason: reasonOf(error) })
    }
    const outcome = await seller.calls.serve(call, demand, () => this.#run(exchange, call).produced)
    if (!exchange.held) return outcomeAnswer(seller, demand, call, outcome)
    return this.#afterHandler(exchange, exchange.held, demand, call, outcome)
  }

  async #demandOf({ given, request, response }: Exchange, route: Route): Promise<Demand> {
    const { method = 'GET', headers, socket } = request
    const body = await peekBody(request, this.#requestBytesMax)
    let { price } = route
    if (typeof price === 'function') {
      const computed = await price(given, body)
      try {
        price = this.#seller.amountOf(computed)
      } catch (error) {
        throw aboutRoute(route.name, error)
      }
    }
    const { path, query } = splitTarget(request.originalUrl ?? request.url ?? '/')
    const { scheme, host } = originForClient(request, this.#trustsProxy)
    const url = `${scheme}://${host}${path}${query}`
    const hasLeft = (): boolean => socket.destroyed || response.headersSent
    const isBrowser = headers.accept?.includes('text/html') ?? false
    return { ...route, price, item: itemOf({ method, url, path, body }), method, url, isBrowser, hasLeft }
  }

  /** Starts the handler, with its response held back. */
  #run(exchange: Exchange, call: Call): HeldResponse {
    const held = new HeldResponse(exchange.response, this.#responseBytesMax)
    exchange.held = held
    const price = Number(call.payment.details.price)
    const payment: CallInfo = { payment: call.digest, user: call.user, price, signal: held.signal }
    for (const request of [exchange.given, exchange.request]) Object.assign(request, { payment })
    const run = async (): Promise<unknown> => exchange.next()
    run().catch(error => {
      held.break(500)
      this.#seller.warn(`the handler of ${call.payment.details.item} has thrown`, error)
    })
    return held
  }

  /** Releases the handler's response, or returns the one that replaces it. */
  #afterHandler(exchange: Exchange, held: HeldResponse, demand: Demand, call: Call, outcome: Outcome) {
    const seller = this.#seller
    const failure = outcome.kind === 'not_charged' ? outcome.reason : undefined
    if (failure === 'deadline_passed') {
      const error = new MupibError('timeout', "the response was not ready by the payment's deadline")
      return errorAnswer(504, error, outcomeHeader(seller, call, outcome))
    }
    if (outcome.kind !== 'paid' && failure !== 'handler_failed') return outcomeAnswer(seller, demand, call, outcome)
    if (held.brokenWith) {
      const error = new MupibError('unreachable', 'the handler has failed before its response was whole')
      return errorAnswer(held.brokenWith, error, outcomeHeader(seller, call, outcome))
    }
    const cacheControl = exchange.response.getHeader('cache-control')
    held.release({ ...paidHeaders(seller, call, outcome, cacheControl), ...this.#corsHeaders(exchange) })
    return undefined
  }

  #corsHeaders({ request, response }: Exchange, own: StoredResponse['headers'] = {}): Record<string, string> {
    return this.#cors?.headersFor(request, { ...response.getHeaders(), ...own }) ?? {}
  }

  /** Sends an answer in the handler's place. */
  send(exchange: Exchange, answer: StoredResponse): void {
    const whole = { ...answer, headers: { ...answer.headers, ...this.#corsHeaders(exchange, answer.headers) } }
    if (exchange.held) exchange.held.replace(whole)
    else sendAnswer(exchange.response, whole)
  }

  /** Ends a request whose answer could not be written. The buyer can repeat it, and the process goes on. */
  cutOff({ request }: Exchange, error: unknown): void {
    request.socket.destroy()
    this.#seller.warn('an answer could not be sent', error)
  }

  /** Returns the answer to a request that has ended with an error. Passing that to `next` would run a plain handler for free. */
  answerToError(error: unknown): StoredResponse {
    const failure = toMupibError(error)
    const { code } = failure
    const isOurs = error instanceof MupibError
    if (isOurs && code === 'too_large') return errorAnswer(413, failure, { connection: 'close' })
    if (isOurs && transientCodes.includes(code)) return errorAnswer(code === 'rate_limited' ? 429 : 503, failure)
    const isBadPrice = isOurs && code === 'bad_input'
    if (isBadPrice) this.#seller.warn(failure.message)
    else this.#seller.warn('a request with a price has failed', error)
    // The message of any other error is not for the seller's clients.
    return errorAnswer(500, isBadPrice ? failure : new MupibError(code, 'the seller has failed; its log says why'))
  }
}
