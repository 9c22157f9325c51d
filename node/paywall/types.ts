// What applications see of a till and a paywall. This file imports nothing of ours, so that no internal type is published.

import type { EventEmitter } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'

export interface TillOptions {
  /** Which vendor, if the folder is that of a network. */
  readonly vendor?: string
  /** Is told what the operator should know, such as an exception in a handler. By default it goes to `console.warn`. */
  readonly onWarning?: (message: string, cause?: unknown) => void
}

/** A payment that the auditor has approved. */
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

export interface RefundOptions {
  /** By default, all of the price that has not been refunded yet. */
  readonly amount?: Price
  /** Names the refund among those of its payment, so that a repeat changes nothing. With an amount, the default is random. */
  readonly reference?: string
}

/** The bank's answer to a refund. Amounts are in minor units. */
export interface Refund {
  /** `repeated` if no money has moved now, because this refund was made before. */
  readonly state: 'refunded' | 'repeated'
  readonly payment: string
  readonly reference: string
  readonly amount: number
  /** The sum of all refunds of the payment. */
  readonly refunded: number
}

export interface TillEvents {
  sale: [sale: Sale]
  /** The till cannot go on, for example because its disk is full. It takes no more payments. */
  error: [error: Error]
}

/** A vendor's till, running in this process. */
export interface Till extends EventEmitter<TillEvents> {
  /** The vendor's name: `payTo` in x402. */
  readonly name: string
  /** The network's name in x402. */
  readonly network: `mupib:${string}`
  /** Moves money of a sale from the vendor's account to the buyer's. */
  refund(payment: string, options?: RefundOptions): Promise<Refund>
  /** Stops the till. Its next start resumes the sales that are open. */
  close(): Promise<void>
}

/** Minor units, such as `2`, or an amount with its unit, such as `'19.99EUR'`. A price of 0 is free. */
export type Price = number | bigint | string

/** Computes a price from a request and its whole body. Is called for the unpaid request and again for the paid one. */
export type PriceFunction<Request> = (request: Request, body: Buffer) => Price | Promise<Price>

export interface PricedRoute<Request> {
  readonly price: Price | PriceFunction<Request>
  /** Presents the payment before the handler runs. No work is wasted on a bad payment, but a failure is charged. */
  readonly settleFirst?: boolean
  /** Replaces the paywall's own. */
  readonly timeoutSeconds?: number
}

/** Prices by route, such as `GET /articles/*`, `POST /users/:id/ask`, or `/files/*` for every method. */
export type Prices<Request = IncomingMessage> = Readonly<
  Record<string, Price | PriceFunction<Request> | PricedRoute<Request>>
>

export interface PaywallOptions {
  /** How long a handler may take before its payment expires. Default: 30. */
  readonly timeoutSeconds?: number | undefined
  /** The longest body of a request with a price. Default: 8 MiB. */
  readonly requestBytesMax?: number | undefined
  /** The longest response that is stored for repeats; a longer one counts as a stream. Default: 1 MiB. */
  readonly responseBytesMax?: number | undefined
  /** Believes `X-Forwarded-Host` and `X-Forwarded-Proto`. Set it only if a proxy in front sets both. */
  readonly trustProxy?: boolean | undefined
  /** Origins whose pages may call priced routes, such as `https://app.example.com`, or `*` for all. */
  readonly cors?: string | readonly string[] | undefined
}

/** What the handler of a paid call finds in `request.payment`. */
export interface CallInfo {
  /** The payment's digest. */
  readonly payment: string
  /** The buyer's public key in hex. */
  readonly user: string
  /** In minor units. */
  readonly price: number
  /** Aborts when nobody can get the rest of the response any more, such as after the deadline. */
  readonly signal: AbortSignal
}

/** Middleware for Node's `http` and Express, and an `onRequest` hook for Fastify. Never passes an error to `next`. */
export type Paywall = (
  request: IncomingMessage | { readonly raw: IncomingMessage },
  response: ServerResponse | { readonly raw: ServerResponse },
  next: () => unknown,
) => void
