// The wallet as applications see it. This file imports nothing, so that its declarations show no internals.

/** Whole minor units, such as cents, or a text with the network's currency, such as `'19.99EUR'`. */
export type AmountInput = number | bigint | string

/** What a wallet may pay by itself. */
export interface SpendingLimits {
  /** The highest price of one call. A higher one fails with `price_too_high`. */
  readonly maxPrice: AmountInput
  /**
   * The most that all paid calls of this wallet may cost in any period of that length, across restarts. A call beyond
   * it fails with `over_budget`.
   */
  readonly budget?: { readonly amount: AmountInput; readonly per: 'minute' | 'hour' | 'day' | 'week' | 'month' }
  /** How much to withdraw from the account when the wallet runs out. Without it, the call fails with `insufficient_tokens`. */
  readonly topUp?: AmountInput
}

export interface FetchOptions extends SpendingLimits {
  /** Also pay servers other than this machine over `http:`. Whoever reads a payment on its way can take the response. */
  readonly allowPlainHttp?: boolean
}

export interface PaidRequestInit extends RequestInit {
  /**
   * Calls with the same key are paid once, and get the same response. They must have the same method, URL and body.
   * Without this option, an `Idempotency-Key` header serves as the key.
   */
  readonly idempotencyKey?: string | undefined
}

/** Like the global `fetch`, but pays if the server answers 402. */
export type PayingFetch = (input: string | URL | Request, init?: PaidRequestInit) => Promise<Response>

/** In minor units. */
export interface WalletBalance {
  /** What the wallet can pay with now. */
  readonly available: number
  /** What is in payments that are not decided yet. */
  readonly pledged: number
}

export interface WalletPayment {
  /** The payment's digest, by which the vendor knows it too. */
  readonly payment: string
  readonly time: Date
  readonly vendor: string
  readonly item: string
  /** In minor units. */
  readonly price: number
  /** `open`: not decided yet. `delivered`: paid, with a receipt. `claim`: paid, without one. `declined`: not paid. */
  readonly state: 'open' | 'delivered' | 'claim' | 'declined'
}

export interface Wallet {
  /** The user's name. */
  readonly name: string
  /** The name that x402 has for the wallet's network. */
  readonly network: `mupib:${string}`
  /** Returns a `fetch` that pays within these limits. */
  fetch(options: FetchOptions): PayingFetch
  balance(): WalletBalance
  /** Moves money from the user's account at the bank into the wallet. */
  withdraw(amount: AmountInput): Promise<void>
  /** Returns the newest payments, newest first; 100 by default. */
  payments(limit?: number): Promise<WalletPayment[]>
  /** Closes the store, so that another program can open the wallet. */
  close(): Promise<void>
}

/** What `x402Client.register` of @x402/core takes. */
export interface ClientScheme {
  readonly scheme: 'exact'
  createPaymentPayload(
    x402Version: number,
    requirements: object,
  ): Promise<{ x402Version: number; payload: Record<string, unknown> }>
  readonly schemeHooks: {
    onPaymentResponse(context: {
      readonly paymentPayload: { readonly payload: unknown }
      readonly settleResponse?: { readonly extra?: Record<string, unknown> | undefined } | undefined
    }): Promise<void>
  }
}
