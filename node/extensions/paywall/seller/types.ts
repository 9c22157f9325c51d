// What applications see of a till and a paywall. This file imports nothing of ours, so that no internal type is published.

import type { EventEmitter } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'

/**
 * Options of `openTill`.
 * @example
 * const till = await openTill('.mupib', { vendor: 'shop', onWarning: message => console.error(message) })
 */
export interface TillOptions {
  /** Which vendor, if the folder is that of a network. */
  readonly vendor?: string
  /** Is told what the operator should know, such as an exception in a handler. By default it goes to `console.warn`. */
  readonly onWarning?: (message: string, cause?: unknown) => void
}

/**
 * A payment that the auditor has approved.
 * @example
 * till.on('sale', ({ item, price }) => console.log(`sold ${item} for ${price}`))
 */
export interface Sale {
  /** Order in which the till took payments, from 1. */
  readonly number: number
  /** The payment's digest, which names it everywhere. */
  readonly payment: string
  /** When the till took it, in ISO 8601. */
  readonly time: string
  /** The buyer's public key in hex. */
  readonly user: string
  /** For an HTTP call: method, path and a hash of the whole request. */
  readonly item: string
  /** In minor units. */
  readonly price: number
  /** `till` if the buyer paid the till directly. It then chose the item itself, and the price too unless that is listed. */
  readonly via: 'paywall' | 'till'
}

/**
 * Options of `till.refund`.
 * @example
 * await till.refund(sale.payment, { amount: '5EUR', reference: 'late delivery' })
 */
export interface RefundOptions {
  /** By default, all of the price that has not been refunded yet. */
  readonly amount?: Price
  /** Names the refund among those of its payment, so that a repeat changes nothing. With an amount, the default is random. */
  readonly reference?: string
}

/**
 * The bank's answer to a refund. Amounts are in minor units.
 * @example
 * const { state, refunded } = await till.refund(sale.payment)
 */
export interface Refund {
  /** `repeated` if no money has moved now, because this refund was made before. */
  readonly state: 'refunded' | 'repeated'
  readonly payment: string
  readonly reference: string
  readonly amount: number
  /** The sum of all refunds of the payment. */
  readonly refunded: number
}

/**
 * A delivered sale or a refund, as `till.events` yields it. A sale that is `owed` was never delivered, so only its refund
 * has an event. `mupib vendor events` prints `amount` as text.
 * @example
 * for await (const { type, item, amount } of till.events()) console.log(type, item, amount)
 */
export interface SaleEvent {
  /** Its number, from 1 and without gaps. */
  readonly event: number
  /** Store it with what you do about the event, and give it as `after` when you read on. */
  readonly cursor: string
  readonly type: 'sale' | 'refund'
  /** When the sale was delivered or the refund booked, in ISO 8601. */
  readonly time: string
  /** The digest of the payment that was made or refunded. */
  readonly payment: string
  /** The buyer's public key in hex. */
  readonly user: string
  readonly item: string
  /** In minor units: the price of a sale, or what a refund has given back. */
  readonly amount: number
  /** Names a refund among those of its payment. It is empty if the vendor gave none. */
  readonly reference?: string
}

/**
 * Options of `till.events`.
 * @example
 * for await (const event of till.events({ from: 1, follow: true })) console.log(event.cursor)
 */
export interface EventsOptions {
  /** Begins after the event with this cursor. */
  readonly after?: string | undefined
  /** Without `after`, begins at the event with this number (default: 1). A number does not reveal a restored store. */
  readonly from?: number
  /** Waits for new events, until the signal aborts or the till closes. */
  readonly follow?: boolean
  /** Ends the events, without an error. */
  readonly signal?: AbortSignal
}

/**
 * What a till emits.
 * @example
 * till.on('error', error => console.error('the till has stopped', error))
 */
export interface TillEvents {
  /** The auditor has approved a payment. A crash at that moment loses this call; `till.events` misses nothing. */
  sale: [sale: Sale]
  /**
   * The till cannot go on, for example because its disk is full. It takes no more payments. Without a listener, the
   * process ends.
   */
  error: [error: Error]
}

/**
 * A vendor's till, running in this process.
 * @example
 * const till = await openTill('.mupib/vendors/shop')
 * console.log(till.name, till.network)
 * await till.close()
 */
export interface Till extends EventEmitter<TillEvents> {
  /** The vendor's name: `payTo` in x402. */
  readonly name: string
  /** The network's name in x402. */
  readonly network: `mupib:${string}`
  /**
   * Moves money of a sale from the vendor's account to the buyer's, like `mupib vendor refund`. It needs the payment's
   * whole digest, which `mupib vendor sales` prints with `--json` or `--follow`.
   */
  refund(payment: string, options?: RefundOptions): Promise<Refund>
  /**
   * Yields sales and refunds in the order in which the till stored them, like `mupib vendor events`. Throws
   * `unknown_cursor` if the till's store does not have the event of `after`, because it was lost or restored.
   */
  events(options?: EventsOptions): AsyncIterable<SaleEvent>
  /** Stops the till. Its next start resumes the sales that are open. */
  close(): Promise<void>
}

/**
 * Minor units, such as `2`, or an amount with its unit, such as `'19.99EUR'`. A price of 0 is free. A tab can pay
 * down to a millionth of a minor unit, such as `'0.0001EUR'` or `'250micro'`. A payment holds at most 96 tokens: the
 * paywall does not start with a fixed price that needs more, and answers 500 if a computed price does.
 * @example
 * const prices: Price[] = [2, 1999n, '19.99EUR']
 */
export type Price = number | bigint | string

/**
 * Computes a price from a request and its whole body. Is called for the unpaid request and again for the paid one.
 * @example
 * paywall(till, { 'POST /translate': (_request, body) => Math.ceil(body.length / 1000) })
 */
export type PriceFunction<Request> = (request: Request, body: Buffer) => Price | Promise<Price>

/**
 * A price with options for its route.
 * @example
 * paywall(till, { 'POST /render': { price: '1.99EUR', settleFirst: true, timeoutSeconds: 120 } })
 */
export interface PricedRoute<Request> {
  /** What a call costs. */
  readonly price: Price | PriceFunction<Request>
  /** Presents the payment before the handler runs. No work is wasted on a bad payment, but a failure is charged. */
  readonly settleFirst?: boolean
  /**
   * Lets people pay in a browser, at the paywall's `wallet`. For so many seconds, one payment opens the page to GET and
   * HEAD, and the handler runs each time. On a route such as `/articles/:id/*`, a page is all that has one id.
   * A pass lasts at most `responses.keepSeconds` of the vendor's settings, a day by default. A full refund ends it.
   */
  readonly passSeconds?: number
  /** Replaces the paywall's own. */
  readonly timeoutSeconds?: number
}

/**
 * A route whose cost is known only afterwards, so that only a tab can pay for it. `upTo` is the most that its handler
 * can `charge`. `perEvent` is the price of each server-sent event, or else of each line. `perMiB` counts the body's bytes.
 * An event without data and an empty line are free. A counted body with a `Content-Encoding` is replaced by status 500.
 * @example
 * paywall(till, { 'POST /chat': { upTo: '0.05EUR' }, 'GET /feed': { perEvent: '0.00001EUR' } })
 */
export type TabRoute<Request> = (
  | { readonly upTo: Price | PriceFunction<Request> }
  | { readonly perEvent: Price | PriceFunction<Request> }
  | { readonly perMiB: Price | PriceFunction<Request> }
) & {
  /** Replaces the paywall's own. It limits the wait for the response to begin, and for the charges after an early end. */
  readonly timeoutSeconds?: number
}

/**
 * Prices by route, such as `GET /articles/*`, `POST /users/:id/ask`, or `/files/*` for every method.
 * @example
 * const prices: Prices = { 'GET /articles/*': 2, 'POST /users/:id/ask': '0.25EUR' }
 */
export type Prices<Request = IncomingMessage> = Readonly<
  Record<string, Price | PriceFunction<Request> | PricedRoute<Request> | TabRoute<Request>>
>

/**
 * Options of `paywall`.
 * @example
 * paywall(till, { '/api/*': 2 }, { trustProxy: true, cors: 'https://app.example.com' })
 */
export interface PaywallOptions {
  /** How long a handler may take, in seconds. Buyers are asked for payments that last twice as long. Default: 30. */
  readonly timeoutSeconds?: number | undefined
  /** The longest body of a request with a price; a longer one gets status 413. Default: 8 MiB. */
  readonly requestBytesMax?: number | undefined
  /** The longest response that is stored for repeats; a longer one counts as a stream. Default: 1 MiB. */
  readonly responseBytesMax?: number | undefined
  /** Believes `X-Forwarded-Host` and `X-Forwarded-Proto`. Set it only if a proxy in front sets both. */
  readonly trustProxy?: boolean | undefined
  /**
   * Origins whose pages may call priced routes, such as `https://app.example.com`, or `*` for all. The paywall answers
   * their preflights for free, and allows no cookies. On free routes, CORS is left to your server. Passes need no `cors`.
   */
  readonly cors?: string | readonly string[] | undefined
  /** The address of a wallet's page (`mupib user page`). The 402 page of a route with `passSeconds` links to it. */
  readonly wallet?: string | undefined
  /** Also offers tabs for prices that tokens can pay, except on routes with passes. */
  readonly tabs?: boolean | undefined
  /**
   * Answers 404 to every request that has no route, and 403 to such a WebSocket. A price of 0 then opens a path. To keep
   * a WebSocket open even before the paywall has learnt its mount path, give its whole path the price 0.
   */
  readonly refuseUnpriced?: boolean | undefined
}

/**
 * What the handler of a paid call finds in `request.payment`. TypeScript knows that field only in Express. With Node's
 * `http`, write `(request as IncomingMessage & { payment?: CallInfo }).payment`.
 * @example
 * app.get('/articles/:id', (request, response) => response.send(`paid by ${request.payment?.user}`))
 */
export interface CallInfo {
  /** The payment's digest. On a tab, the channel's digest, a colon and the call's number. */
  readonly payment: string
  /** The buyer's public key in hex. */
  readonly user: string
  /** In minor units. On a tab, it may have a fraction, and is the maximum or the rate if the route has one. */
  readonly price: number
  /**
   * Adds `count` times a price to the cost of a call on a route with `upTo`, up to that maximum. The product is rounded to
   * micros. Call it before the response ends, or within `timeoutSeconds` after `signal` has aborted.
   * A closing tab waits only five seconds. The till warns of a route that charges nothing; `charge(0)` marks a call as free.
   * Throws `usage` on any other route.
   */
  charge(price: Price, count?: number | bigint): void
  /** Aborts when nobody can get the rest of the response any more, such as after the deadline. */
  readonly signal: AbortSignal
}

/**
 * Middleware for Node's `http` and Express, and an `onRequest` hook for Fastify. Never passes an error to `next`.
 * In Express, a body parser may come first. The paywall then checks that the payment is for the parsed `request.body`.
 * @example
 * const wall = paywall(till, { 'GET /articles/*': 2 }, { refuseUnpriced: true })
 * createServer((request, response) => wall(request, response, () => response.end('the article'))).listen(8080)
 */
export type Paywall = (
  request: IncomingMessage | { readonly raw: IncomingMessage },
  response: ServerResponse | { readonly raw: ServerResponse },
  next: () => unknown,
) => void
