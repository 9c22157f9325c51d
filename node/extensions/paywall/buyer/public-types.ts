// The wallet as applications see it. This file imports nothing, so that its declarations show no internals.

/**
 * Whole minor units, such as cents, or a text with the network's currency, such as `'19.99EUR'`.
 * @example
 * await wallet.withdraw(500)
 * await wallet.withdraw('5EUR')
 */
export type AmountInput = number | bigint | string

/**
 * What a wallet may pay by itself.
 * @example
 * const limits: SpendingLimits = { maxPrice: 5, budget: { amount: '5EUR', per: 'day' }, topUp: 200 }
 */
export interface SpendingLimits {
  /** The highest price of one call. A higher one fails with `price_too_high`. */
  readonly maxPrice: AmountInput
  /**
   * The most that all paid calls of this wallet may cost in any period of that length, across restarts. A call beyond
   * it fails with `over_budget`. A call counts for up to a minute longer than the period, and a month has 31 days. A
   * tab's prepaid balance counts from when the wallet gives it until a close returns it, so a seller may use yesterday's
   * balance for today's calls.
   */
  readonly budget?: { readonly amount: AmountInput; readonly per: 'minute' | 'hour' | 'day' | 'week' | 'month' }
  /**
   * How much to withdraw from the account when the wallet runs out; more, if one price needs it. Without it, the call
   * fails with `insufficient_tokens`.
   */
  readonly topUp?: AmountInput
}

/**
 * Options of `wallet.fetch`, in addition to those of `SpendingLimits`.
 * @example
 * const pay = wallet.fetch({ maxPrice: 5, allowPlainHttp: true })
 */
export interface FetchOptions extends SpendingLimits {
  /** Also pay servers other than this machine over `http:`. Whoever reads a payment on its way can take the response. */
  readonly allowPlainHttp?: boolean
  /**
   * Pay through a tab wherever the seller offers one. `maxPrice` then also caps a whole stream, and may have a part of
   * a minor unit.
   */
  readonly tab?: TabOptions | undefined
}

/**
 * What a wallet may put into tabs. It opens, renews and closes them by itself. A call opens the next tab when twenty
 * minutes or a quarter of the deposit are left.
 *
 * A stream that reaches a limit delivers what is paid for. Its body then fails with `price_too_high` at `maxPrice`, with
 * `over_budget`, or with `insufficient_funds` if it has used up its tab.
 *
 * A body with a fixed price that is cut midway is charged, and fails as with any `fetch`: with a `TypeError`, which has
 * no code.
 * @example
 * const pay = wallet.fetch({ maxPrice: 50, tab: { deposit: '5EUR' } })
 */
export interface TabOptions {
  /**
   * What the bank holds from the user's account for one tab. The unspent part comes back when the tab closes. The close
   * rounds the charges up to a multiple of a step. That step is a 4,096th of the deposit, at most `maxPrice`, and at least
   * one minor unit.
   */
  readonly deposit: AmountInput
  /**
   * The prepaid balance that the seller gets beyond what open calls need, and the window of a stream. A stream may always
   * be one event or 64 KiB ahead. Default: one minor unit.
   */
  readonly ahead?: AmountInput | undefined
  /**
   * The most that all tabs of the wallet may hold together. A tab that is unsettled an hour after its expiry stops counting,
   * and a vendor with two such tabs gets no further one (`too_many`). So a vendor can lock this sum and one more deposit.
   * Default: four deposits.
   */
  readonly total?: AmountInput | undefined
  /** Names of vendors who get a tab although they have claimed too much of one, or closed three in a row early. */
  readonly forgive?: string | readonly string[] | undefined
}

/**
 * A tab that the ledger has settled. Amounts are in minor units.
 * @example
 * for (const { vendor, paid } of await wallet.closeTabs()) console.log(`${vendor} got ${paid}`)
 */
export interface ClosedTab {
  /** The digest of the tab's channel. */
  readonly channel: string
  readonly vendor: string
  readonly paid: number
  /** The rest of the deposit, which goes back to the user's account. */
  readonly returned: number
}

/**
 * The second argument of a paying `fetch`.
 * @example
 * await pay(url, { method: 'POST', body: 'march', idempotencyKey: 'order-17' })
 */
export interface PaidRequestInit extends RequestInit {
  /**
   * Calls with the same key are paid once. They must have the same method, URL, body and headers, apart from those for
   * retries and tracing. A repeat gets the same response while the server keeps it, and else fails with `response_gone`;
   * a stream or a long response is never kept. Without this option, an `Idempotency-Key` header serves as the key.
   * After a call that has failed free of charge, the headers may change, as for new credentials. With this option, tokens
   * pay in place of a tab wherever the seller takes them.
   */
  readonly idempotencyKey?: string | undefined
}

/**
 * Like the global `fetch`, but pays if the server answers 402. It sends a request twice, first without a payment, so it
 * holds the body in memory. It returns a paid redirect without following it. After an unpaid redirect, it pays only for
 * a GET or HEAD on the same server. It rejects with a `MupibError` if it cannot pay.
 * @example
 * const pay = wallet.fetch({ maxPrice: 5 })
 * const article = await (await pay(url)).text()
 */
export type PayingFetch = (input: string | URL | Request, init?: PaidRequestInit) => Promise<Response>

/**
 * The tokens in a wallet, in minor units.
 * @example
 * if (wallet.balance().available < 100) await wallet.withdraw(500)
 */
export interface WalletBalance {
  /** What the wallet can pay with now. */
  readonly available: number
  /** What is in payments that are not decided yet. */
  readonly pledged: number
}

/**
 * A payment in the history of a wallet.
 * @example
 * for (const { vendor, price, state } of await wallet.payments(10)) console.log(vendor, price, state)
 */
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

/**
 * A user's wallet, open in this process.
 * @example
 * const wallet = await openWallet('.mupib/users/alice')
 * console.log(wallet.name, wallet.balance())
 * await wallet.close()
 */
export interface Wallet {
  /** The user's name. */
  readonly name: string
  /** The name that x402 has for the wallet's network. */
  readonly network: `mupib:${string}`
  /** Returns a `fetch` that pays within these limits. */
  fetch(options: FetchOptions): PayingFetch
  /** Returns what the wallet's tokens are worth, without the money in the account. */
  balance(): WalletBalance
  /** Moves money from the user's account at the bank into the wallet. */
  withdraw(amount: AmountInput): Promise<void>
  /** Returns the newest payments, newest first; 100 by default. */
  payments(limit?: number): Promise<WalletPayment[]>
  /**
   * Has every tab closed by its seller, and waits until the ledger has settled them. Streams are cut, and
   * other calls get five seconds to finish. Throws if a seller does not answer; the other tabs are closed all the same.
   */
  closeTabs(): Promise<ClosedTab[]>
  /** Closes the store, so that another program can open the wallet. Tabs stay open for the wallet's next start. */
  close(): Promise<void>
}

/**
 * What `x402Client.register` of @x402/core takes.
 * @example
 * const scheme: ClientScheme = clientScheme(wallet, { maxPrice: 5 })
 */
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

/**
 * Options of `tabScheme`, in addition to `maxPrice` and `budget` of `SpendingLimits`.
 * @example
 * const options: TabSchemeOptions = { sellers: 'https://api.example.com', maxPrice: 5, tab: { deposit: '5EUR' } }
 */
export interface TabSchemeOptions extends Omit<SpendingLimits, 'topUp'> {
  /** The servers that may get a tab. The client does not tell a scheme which one has answered, so a 402 could name any. */
  readonly sellers: string | readonly string[]
  /** What the wallet may put into tabs. */
  readonly tab: TabOptions
}

/**
 * What `x402Client.register` of @x402/core takes for tabs.
 * @example
 * const scheme: TabScheme = tabScheme(wallet, { sellers: url, maxPrice: 5, tab: { deposit: '5EUR' } })
 */
export interface TabScheme {
  readonly scheme: 'batch-settlement'
  readonly createPaymentPayload: ClientScheme['createPaymentPayload']
  readonly schemeHooks: {
    onBeforePaymentCreation(context: {
      readonly paymentRequired: { readonly resource?: { readonly url?: string } }
      readonly selectedRequirements: object
    }): Promise<void>
    onPaymentResponse(context: {
      readonly paymentPayload: { readonly payload: Readonly<Record<string, unknown>> }
      readonly settleResponse?: { readonly success: boolean } | undefined
    }): Promise<{ recovered: true } | undefined>
  }
}
