// `paywall`: middleware that asks for a payment before a handler runs. calls.ts has the rules; this file is their HTTP.

import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http'
import { toHex } from '../../../../proto/bytes.ts'
import { MupibError, transientCodes } from '../../../../proto/errors.ts'
import { readTabPayment, type TabPayment } from '../../../../proto/tabs/wire.ts'
import { decodeHeader, headerNames, payloadIn } from '../../../../proto/x402/headers.ts'
import { itemOf } from '../../../../proto/x402/item.ts'
import { isItemFor, passHeaders, splitOffTicket, withoutEndSlash } from '../../../../proto/x402/pass.ts'
import { readPayload } from '../../../../proto/x402/payload.ts'
import { toMupibError } from '../../../platform/runtime/errors.ts'
import { atMost } from '../../../platform/runtime/timers.ts'
import type { Sale } from '../../../till/store.ts'
import { answerAtTabAddress, isTabAddress, tabOfferOf } from '../../tabs/paywall/address.ts'
import { refuseCharge } from '../../tabs/paywall/charges.ts'
import { type Cost, costOf, priceIn, type TabPolicy } from '../../tabs/paywall/prices.ts'
import { TabCall } from '../../tabs/paywall/tab-call.ts'
import {
  type Demand,
  errorAnswer,
  failureAnswer,
  methodAnswer,
  outcomeAnswer,
  outcomeHeader,
  paidHeaders,
  privateHeader,
  unpaidAnswer,
} from './answers.ts'
import type { StoredResponse } from './call-store.ts'
import { type Call, type Outcome, type Produced, reasonOf } from './calls.ts'
import { Cors, methodAskedBy } from './cors.ts'
import { HeldResponse } from './held-response.ts'
import { keyIn } from './keys.ts'
import { isBrowsersPreflight, methodsInstead } from './methods.ts'
import { originForClient } from './origin.ts'
import { type Page, Passes, pageDepthOf, pageOf, redirectTarget, waitFor } from './passes.ts'
import { splitTarget, withoutEmpty } from './paths.ts'
import { peekBody } from './request-body.ts'
import { Routes } from './routes.ts'
import { type Seller, sellerOf } from './seller.ts'
import { sendAnswer, setHeaders } from './sending.ts'
import type { CallInfo, Paywall, PaywallOptions, Price, PricedRoute, PriceFunction, Prices, Till } from './types.ts'
import { Mounts, refuseUpgrades } from './upgrades.ts'

const MiB = 1024 * 1024

interface Route {
  readonly name: string
  readonly cost: Cost | ((request: unknown, body: Buffer) => Promise<Cost>)
  readonly timeoutSeconds: number
  readonly settlesFirst: boolean
  /** Set if people can pay for the route in a browser. */
  readonly pass: { readonly seconds: number; readonly depth: number | undefined } | undefined
  /** Set if the request's method is refused: the methods that its path takes. */
  readonly allowed?: readonly string[]
}

/** Stands for the tab's address, where the paywall answers by itself. */
const tabAddress = Symbol('tab address')

const isFree = ({ cost }: Route): boolean => typeof cost !== 'function' && cost.price === 0n

const hasPrice = (route: Route | undefined): route is Route => route !== undefined && !isFree(route)

/** With `refuseUnpriced`, the route of whatever no other route matches. Nothing can pay for it. */
const unpriced: Route = {
  name: '/*',
  cost: { price: 1n, takesTokens: false, onTab: undefined },
  timeoutSeconds: 1,
  settlesFirst: false,
  pass: undefined,
}

/** A request with a price. It has a page if a pass could open it. */
interface PricedRequest extends Demand {
  readonly page?: Page
  /** The ticket in its query. */
  readonly ticket?: string | undefined
}

/** One request on its way through the paywall. */
interface Exchange {
  /** The request as the framework passed it. */
  readonly given: object
  /** Express cuts the path at which middleware is mounted off `url`, and keeps the whole in `originalUrl`. */
  readonly request: IncomingMessage & { readonly originalUrl?: string; readonly baseUrl?: string }
  readonly response: ServerResponse
  readonly next: () => unknown
  /** The path at which Express has mounted the paywall. Express changes `baseUrl` as the request moves on. */
  readonly mount: string
  /** The rules for other origins that hold for this request, if any. */
  cors?: Cors | undefined
  /** Set once the handler runs. */
  held?: HeldResponse
  /** Set if the handler has redirected the wallet to another page with a pass. */
  movedTo?: string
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
    const exchange: Exchange = { given, request, response, next, mount: (request as Exchange['request']).baseUrl ?? '' }
    let route: Route | typeof tabAddress | undefined
    try {
      route = wall.routeOf(exchange)
    } catch (error) {
      return wall.send(exchange, errorAnswer(400, toMupibError(error)))
    }
    if (!route || (route !== tabAddress && isFree(route))) return void next()
    // Fastify keeps the headers of earlier hooks, such as those for CORS, to itself until it answers.
    if ('raw' in reply) setHeaders(response, (reply as { getHeaders?(): OutgoingHttpHeaders }).getHeaders?.() ?? {})
    void wall
      .charge(exchange, route)
      .catch(error => wall.answerToError(request, error))
      .then(answer => answer && wall.send(exchange, answer))
      .catch(error => wall.cutOff(exchange, error))
  }
}

/** Says in an error which route it is about. */
function aboutRoute(name: string, error: unknown): MupibError {
  const { code, message, hint } = toMupibError(error)
  return new MupibError(code, `${name}: ${message}`, hint ? { hint } : {})
}

type Paid = Omit<CallInfo, 'signal'>

/** Returns what a handler learns about a payment of tokens. */
const infoOf = (digest: string, { payment: { holder, details } }: Sale['given']): Paid => ({
  payment: digest,
  user: toHex(holder),
  price: Number(details.price),
  charge: refuseCharge,
})

const lateError = (): MupibError => new MupibError('timeout', 'the response was not ready in time')

const brokenError = (): MupibError =>
  new MupibError('unreachable', 'the handler has failed before its response was whole')

class Wall {
  readonly #seller: Seller
  /** Counts the till's paywalls that have passes, in the order in which the program makes them. */
  readonly #number: number
  readonly #routes: Routes<Route>
  readonly #requestBytesMax: number
  readonly #responseBytesMax: number
  readonly #trustsProxy: boolean
  readonly #cors: Cors | undefined
  readonly #passes: Passes | undefined
  readonly #mounts = new Mounts()

  constructor(seller: Seller, prices: Prices<unknown>, options: PaywallOptions) {
    this.#seller = seller
    this.#number = options.wallet === undefined ? 0 : ++seller.wallsWithPasses
    const { requestBytesMax = 8 * MiB, responseBytesMax = MiB } = options
    if (![requestBytesMax, responseBytesMax].every(bytes => Number.isSafeInteger(bytes) && bytes >= 0))
      throw new MupibError('bad_input', 'requestBytesMax and responseBytesMax are whole numbers of bytes')
    this.#requestBytesMax = requestBytesMax
    this.#responseBytesMax = responseBytesMax
    this.#trustsProxy = options.trustProxy === true
    this.#cors = options.cors === undefined ? undefined : new Cors(options.cors)
    this.#passes = options.wallet === undefined ? undefined : new Passes(seller, options.wallet)
    const routes = Object.entries(prices).map(([name, entry]): [string, Route] => {
      const priced: Partial<PricedRoute<unknown>> =
        typeof entry === 'object' && entry !== null ? entry : { price: entry }
      try {
        const timeoutSeconds = seller.timeoutOf(priced.timeoutSeconds ?? options.timeoutSeconds)
        const pass = this.#passOf(name, priced.passSeconds)
        const cost = this.#costOf(name, priced, pass ? 'never' : options.tabs === true ? 'always' : 'needed')
        return [name, { name, cost, timeoutSeconds, settlesFirst: priced.settleFirst === true, pass }]
      } catch (error) {
        throw aboutRoute(name, error)
      }
    })
    this.#routes = new Routes(options.refuseUnpriced ? [...routes, [unpriced.name, unpriced]] : routes)
    refuseUpgrades(request => this.#isPriced(request), seller.signal)
  }

  /** A price holds for upgrades on every server, and `refuseUnpriced` only where the paywall is mounted. */
  #isPriced(request: IncomingMessage): boolean {
    const { path } = splitTarget(request.url ?? '/')
    const below = this.#mounts.pathsBelow(request)
    try {
      return (below.length > 0 ? below : [path])
        .map(each => this.#routeFor(request, [path, each]))
        .some(route => (route === unpriced ? this.#mounts.covers(request) : hasPrice(route)))
    } catch {
      // Some reading of the path has a price.
      return true
    }
  }

  /** Throws `bad_input`, as does the function that it returns for a computed price. */
  #costOf(route: string, priced: Partial<PricedRoute<unknown>>, policy: TabPolicy): Route['cost'] {
    const { kind, given } = priceIn<Price | PriceFunction<unknown>>(priced)
    if (typeof given !== 'function') return costOf(this.#seller, kind, given, policy)
    return async (request, body) => {
      const computed = await given(request, body)
      try {
        return costOf(this.#seller, kind, computed, policy)
      } catch (error) {
        throw aboutRoute(route, error)
      }
    }
  }

  /** Throws `bad_input`. */
  #passOf(route: string, seconds: number | undefined): Route['pass'] {
    if (seconds === undefined) return undefined
    if (!this.#passes)
      throw new MupibError('bad_input', 'passes need a wallet', {
        hint: 'name its page with the option wallet (--wallet)',
      })
    if (!/^(GET\s|\*\s|\/)/i.test(route.trim())) throw new MupibError('bad_input', 'passes are only for GET')
    this.#passes.checkSeconds(seconds)
    return { seconds, depth: pageDepthOf(route) }
  }

  /**
   * Throws `ambiguous_path`. Below a mount path, a route may be written with or without it. With `cors`, a preflight has the
   * route of the request that it asks about, if that one has a price. So has the wallet's for a route with passes.
   */
  routeOf(exchange: Exchange): Route | typeof tabAddress | undefined {
    const { request } = exchange
    const { url = '/', originalUrl = url } = request
    const paths = (url === originalUrl ? [url] : [originalUrl, url]).map(target => splitTarget(target).path)
    this.#mounts.note(request)
    exchange.cors = this.#cors
    if (isTabAddress(this.#seller, request)) return tabAddress
    if (this.#passes?.isFromWallet(request) && this.#routes.find('GET', ...paths)?.pass)
      exchange.cors = this.#passes.cors
    const askedMethod = exchange.cors && methodAskedBy(request)
    const asked = askedMethod ? this.#routes.find(askedMethod, ...paths) : undefined
    return hasPrice(asked) ? asked : this.#routeFor(request, paths)
  }

  /** Returns a route with `allowed` if the path has a price that the request's method would avoid. Throws `ambiguous_path`. */
  #routeFor(request: IncomingMessage, paths: readonly string[]): Route | undefined {
    const route = this.#routes.find(request.method ?? 'GET', ...paths)
    const allowed = route !== unpriced && methodsInstead(request, { routes: this.#routes, paths, route, hasPrice })
    return allowed ? { ...unpriced, allowed } : route
  }

  /** Returns the response to send, or undefined if the handler's own is on its way. */
  async charge(exchange: Exchange, route: Route | typeof tabAddress): Promise<StoredResponse | undefined> {
    const seller = this.#seller
    const { request, response } = exchange
    if (route !== tabAddress && route.allowed)
      return isBrowsersPreflight(request) ? this.#passPreflight(exchange) : methodAnswer(route.allowed)
    if (exchange.cors && methodAskedBy(request)) return exchange.cors.preflightAnswer(request)
    if (route === tabAddress) return answerAtTabAddress(seller, request)
    if (route === unpriced) {
      const hint = 'the seller can open it with a price of 0'
      return errorAnswer(404, new MupibError('not_found', 'this method and path are not for sale', { hint }))
    }
    const demand = await this.#demandOf(exchange, route)
    if (demand.price === 0n) {
      setHeaders(response, this.#corsHeaders(exchange))
      return void (await exchange.next())
    }
    const header = request.headers[headerNames.signature]
    if (header === undefined) return this.#withoutPayment(exchange, demand)
    let call: Call
    try {
      const { network } = seller.home
      const fields = decodeHeader(headerNames.signature, String(header))
      const key = keyIn(fields.raw('extensions'), name => request.headers[name])
      const onTab = readTabPayment(fields, network)
      if (onTab) return this.#serveOnTab(exchange, demand, onTab, key)
      if (!demand.takesTokens) throw new MupibError('tab_required', 'tokens cannot pay this price')
      call = seller.calls.callOf(readPayload(payloadIn(fields, network), network), demand.item, key)
    } catch (error) {
      return outcomeAnswer(seller, demand, undefined, { kind: 'refused', reason: reasonOf(error) })
    }
    const outcome = await seller.calls.serve(call, demand, payer => this.#runForPayment(exchange, demand, payer))
    if (!exchange.held) return outcomeAnswer(seller, demand, call, outcome)
    return this.#afterHandler(exchange, exchange.held, demand, call, outcome)
  }

  /** Lets the application answer a preflight. Anybody can forge one, so only the status and the headers of CORS leave. */
  async #passPreflight(exchange: Exchange): Promise<StoredResponse> {
    exchange.cors = undefined
    exchange.held = new HeldResponse(exchange.response, 0)
    this.#callHandler(exchange, exchange.held, 'a preflight')
    const produced = await atMost(1_000 * this.#seller.timeoutOf(undefined), exchange.held.produced)
    const headers = Object.entries(exchange.response.getHeaders())
      .filter(([name]) => /^(access-control-.*|vary|allow)$/.test(name))
      .map(([name, value]) => [name, String(value)])
    return { status: produced?.status ?? 504, headers: Object.fromEntries(headers), body: Buffer.alloc(0) }
  }

  /** A reader in a browser pays for a page, and so not for a redirect that leads away from it. */
  async #runForPayment(exchange: Exchange, demand: PricedRequest, call: Call): Promise<Produced> {
    const { request, response } = exchange
    const produced = await this.#run(exchange, demand, infoOf(call.digest, call)).produced
    const target = redirectTarget(response, demand.url)
    if (!target) return produced
    if (!demand.page || !this.#passes?.isFromWallet(request))
      return this.#isFreeRedirect(exchange, demand) ? { ...produced, failure: 'same_price' } : produced
    const route = demand.url.startsWith(`${target.origin}/`) ? this.#routeAt(exchange, 'GET', target) : undefined
    if (route?.name === demand.name && isItemFor(demand.item, target)) return produced
    // Any address that is not for sale may itself be the goods, so the wallet does not learn it for free.
    if (route?.pass && !isFree(route)) exchange.movedTo = target.href
    return { ...produced, failure: 'redirect' }
  }

  /** Returns the route of a redirect's target, unless that is ambiguous or outside of the paywall's mount path. */
  #routeAt({ mount }: Exchange, method: string, { pathname }: URL): Route | undefined {
    if (!`${pathname}/`.startsWith(`${mount}/`)) return undefined
    try {
      return this.#routes.find(method, pathname, pathname.slice(mount.length) || '/')
    } catch {
      return undefined
    }
  }

  /**
   * Returns whether the handler has redirected a GET or HEAD to where the buyer will pay the same price again. Any other
   * address may itself be the goods. The buyer chooses the `Host`, so the paywall cannot tell its own host from that of a
   * download, and it cannot compute the price of another URL. In those two cases, only the last slash may differ.
   */
  #isFreeRedirect(exchange: Exchange, { method, url, name }: Demand): boolean {
    const { request, response } = exchange
    const target = (method === 'GET' || method === 'HEAD') && redirectTarget(response, url)
    const route = target && this.#routeAt(exchange, method, target)
    // With one of these signs in its `Host`, a buyer could choose where a relative address seems to lead.
    if (!route || route.name !== name || /[/\\?#]/.test(originForClient(request, this.#trustsProxy).host)) return false
    const namesHost = /^\s*([^/?#]*:|[/\\]\s*[/\\])/.test(String(response.getHeader('location')))
    const placeOf = ({ host, pathname, search }: URL): string => host + withoutEndSlash(pathname) + search
    return (!namesHost && typeof route.cost !== 'function') || placeOf(target) === placeOf(new URL(url))
  }

  #serveOnTab(
    exchange: Exchange,
    demand: Demand,
    payment: TabPayment,
    key?: string,
  ): Promise<StoredResponse | undefined> {
    const { request, response } = exchange
    const run = (info: Paid): HeldResponse => this.#run(exchange, demand, info)
    const corsHeaders = (): Record<string, string> => this.#corsHeaders(exchange)
    const isFreeRedirect = (): boolean => this.#isFreeRedirect(exchange, demand)
    const onTab = { request, response, run, corsHeaders, isFreeRedirect, key }
    return new TabCall(this.#seller, onTab, demand, payment).serve()
  }

  /** Serves a request that has a pass, or else asks for a payment. */
  async #withoutPayment(exchange: Exchange, demand: PricedRequest): Promise<StoredResponse | undefined> {
    const { page, ticket, url } = demand
    const passes = this.#passes
    if (!page || !passes) return unpaidAnswer(this.#seller, demand)
    if (ticket !== undefined) return passes.admit(exchange.request, ticket, page, url)
    const sale = passes.saleInCookies(exchange.request, page)
    if (sale) return this.#runUnderPass(exchange, demand, sale)
    return (
      passes.ticketAnswer(exchange.request, page) ??
      unpaidAnswer(this.#seller, { ...demand, payLink: passes.linkToPay(url) })
    )
  }

  /** Holds the response back until its head is written, so that no handler can make it public. */
  async #runUnderPass(exchange: Exchange, demand: Demand, sale: Sale): Promise<StoredResponse | undefined> {
    const held = this.#run(exchange, demand, infoOf(sale.digest, sale.given), 0)
    const { request } = exchange
    const { limitMs, headers } = waitFor(request, 1_000 * demand.timeoutSeconds)
    if (!(await atMost(limitMs, held.produced))) return failureAnswer(request, 504, lateError(), headers)
    if (held.brokenWith) return failureAnswer(request, held.brokenWith, brokenError())
    held.release({ ...privateHeader(exchange.response.getHeader('cache-control')), ...this.#corsHeaders(exchange) })
    return undefined
  }

  /** Returns how many segments of a request's path name its page. Those of a mount path come before the route's own. */
  #pageDepthOf({ url = '/', originalUrl = url }: Exchange['request'], route: Route): number | undefined {
    const depth = route.pass?.depth
    const [whole, below] = [splitTarget(originalUrl).path, splitTarget(url).path]
    if (depth === undefined || whole === below || this.#routes.find('GET', below) !== route) return depth
    const [mounted, own] = [whole, below].map(path => withoutEmpty(path.split('/')).length) as [number, number]
    // An application that has rewritten the URL in another way gets a pass for each single URL.
    return whole.endsWith(below) ? depth + mounted - own : undefined
  }

  async #demandOf({ given, request, response }: Exchange, route: Route): Promise<PricedRequest> {
    const { method = 'GET', headers, socket } = request
    const body = await peekBody(request, this.#requestBytesMax)
    const { price, takesTokens, onTab } = typeof route.cost === 'function' ? await route.cost(given, body) : route.cost
    const tab = onTab && tabOfferOf(this.#seller, request, route.name, onTab)
    const { path, query } = splitTarget(request.originalUrl ?? request.url ?? '/')
    const { scheme, host: claimed } = originForClient(request, this.#trustsProxy)
    // With a slash in the host, two requests could have one URL, and a payment for the cheaper would be a pass for the other.
    const host = this.#passes ? claimed.replaceAll('/', '%2F') : claimed
    const url = `${scheme}://${host}${path}${query}`
    const hasLeft = (): boolean => socket.destroyed || response.headersSent
    const isBrowser = headers.accept?.includes('text/html') ?? false
    const item = itemOf({ method, url, path, body })
    const demand = { price, takesTokens, tab, item, method, url, isBrowser, hasLeft, ...route }
    if (!route.pass || (method !== 'GET' && method !== 'HEAD')) return demand
    const plain = splitOffTicket(url)
    const passSeconds = route.pass.seconds
    const named = pageOf(
      { origin: `${scheme}://${host}`, path, url: plain.url, body },
      this.#pageDepthOf(request, route),
    )
    const place = typeof route.cost === 'function' ? undefined : `${this.#number} ${route.name}`
    const page = { ...named, passSeconds, price, place }
    return { ...demand, ...plain, page, ...(method === 'GET' && { item: page.item, passSeconds, place }) }
  }

  /** Starts the handler, with its response held back. */
  #run(exchange: Exchange, { item }: Demand, paid: Paid, bytesMax = this.#responseBytesMax): HeldResponse {
    const held = new HeldResponse(exchange.response, bytesMax)
    exchange.held = held
    // Node makes a signal when it is first read, which is slow, and few handlers read it.
    const payment: CallInfo = {
      get signal() {
        return held.signal
      },
      ...paid,
    }
    for (const request of [exchange.given, exchange.request]) Object.assign(request, { payment })
    this.#callHandler(exchange, held, item)
    return held
  }

  #callHandler({ next }: Exchange, held: HeldResponse, name: string): void {
    Promise.try(next).catch(error => {
      held.break(500)
      this.#seller.warn(`the handler of ${name} has thrown`, error)
    })
  }

  /** Releases the handler's response, or returns the one that replaces it. */
  #afterHandler(exchange: Exchange, held: HeldResponse, demand: Demand, call: Call, outcome: Outcome) {
    const seller = this.#seller
    const failure = outcome.kind === 'not_charged' ? outcome.reason : undefined
    if (failure === 'deadline_passed') return errorAnswer(504, lateError(), outcomeHeader(seller, call, outcome))
    if (exchange.movedTo) {
      const answer = outcomeAnswer(seller, demand, call, outcome)
      return { ...answer, headers: { ...answer.headers, [passHeaders.movedTo]: exchange.movedTo } }
    }
    const mayLeave = outcome.kind === 'paid' || failure === 'handler_failed' || failure === 'same_price'
    if (!mayLeave) return outcomeAnswer(seller, demand, call, outcome)
    if (held.brokenWith) return errorAnswer(held.brokenWith, brokenError(), outcomeHeader(seller, call, outcome))
    held.release({
      ...paidHeaders(seller, call, outcome, exchange.response.getHeaders()),
      ...this.#corsHeaders(exchange),
    })
    return undefined
  }

  #corsHeaders({ request, response, cors }: Exchange, own: StoredResponse['headers'] = {}): Record<string, string> {
    return cors?.headersFor(request, { ...response.getHeaders(), ...own }) ?? {}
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
  answerToError(request: IncomingMessage, error: unknown): StoredResponse {
    const failure = toMupibError(error)
    const { code } = failure
    const isOurs = error instanceof MupibError
    if (isOurs && code === 'too_large') return errorAnswer(413, failure, { connection: 'close' })
    if (isOurs && transientCodes.includes(code))
      return failureAnswer(request, code === 'rate_limited' ? 429 : 503, failure)
    const isBadPrice = isOurs && code === 'bad_input'
    if (isBadPrice) this.#seller.warn(failure.message)
    else this.#seller.warn('a request with a price has failed', error)
    // The message of any other error is not for the seller's clients.
    const shown = isBadPrice ? failure : new MupibError(code, 'the seller has failed; its log says why')
    return failureAnswer(request, 500, shown)
  }
}
