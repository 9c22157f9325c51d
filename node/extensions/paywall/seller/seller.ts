// What stands behind the till that an application holds: its paid calls, its terms, and which prices it can ask.
//
// The highest price depends on the bank's largest token. The till asks for that at its start and once a minute, and
// assumes denominations until the bank has answered.

import { LRUCache } from 'lru-cache'
import { MupibError } from '../../../../proto/errors.ts'
import { formatAmount, parseAmount } from '../../../../proto/money.ts'
import { certificateToText } from '../../../../proto/payment/certificate-text.ts'
import { denominationsOf } from '../../../../proto/payment/denominations.ts'
import {
  type FailureReason,
  networkId,
  type PaymentResponse,
  type Requirements,
  requirementsOf,
  type X402Terms,
} from '../../../../proto/x402/headers.ts'
import { withPassSeconds } from '../../../../proto/x402/pass.ts'
import { headerTokensMax } from '../../../../proto/x402/payload.ts'
import { currencyOf } from '../../../party/currency.ts'
import type { CallSupport, StoredResponse } from './call-store.ts'
import { type Ask, type Call, Calls, type Outcome } from './calls.ts'
import type { Price, Till, TillOptions } from './types.ts'

/** The property under which a public till has its seller. */
export const sellerKey = Symbol.for('mupib.seller')

/** Throws `usage` if this is not what `openTill` gave. */
export function sellerOf(till: Till): Seller {
  const seller = (till as { [sellerKey]?: Seller } | undefined)?.[sellerKey]
  if (seller) return seller
  throw new MupibError('usage', 'that is not an open till', { hint: 'const till = await openTill(FOLDER)' })
}

const defaultTimeoutSeconds = 30
const recentBytesMax = 64 * 1024 * 1024
/** What the headers of a response are taken to need. Gateways pass no more. */
const headerBytes = 4_096

const failureReasons = {
  pending: 'settlement_pending',
  declined: 'payment_declined',
  refused: 'payment_refused',
  not_charged: 'not_charged',
} as const satisfies Record<string, FailureReason>

export class Seller {
  readonly home: CallSupport['home']
  readonly calls: Calls
  /** The newest responses on tabs (TC7). They stay in memory, because storing them would cost each call two synced writes. */
  readonly recentResponses = new LRUCache<string, StoredResponse>({
    maxSize: recentBytesMax,
    sizeCalculation: ({ body }) => body.length + headerBytes,
  })
  readonly warn: NonNullable<TillOptions['onWarning']>
  /** The largest token that the vendor's bank issues; undefined while the bank has not answered. */
  tokenValueMax: bigint | undefined
  readonly tabs: CallSupport['tabs']
  /** The longest life of a payment in this network. */
  readonly timeoutSecondsMax: number
  /** Aborts when the till stops. */
  readonly signal: AbortSignal
  /** How many paywalls with passes the program has made for this till. */
  wallsWithPasses = 0
  readonly #warned = new Set<string>()

  constructor(till: CallSupport, warn: Seller['warn']) {
    this.home = till.home
    this.calls = new Calls(till, warn)
    this.tabs = till.tabs
    this.warn = warn
    this.signal = till.signal
    this.timeoutSecondsMax = Math.max(1, Math.floor(till.home.genesis.timing.paymentMs / 1_000))
  }

  /** Warns of a mistake in a route's setup, which every call would repeat. The message must not depend on the call. */
  warnOnce(message: string): void {
    if (this.#warned.has(message)) return
    this.#warned.add(message)
    this.warn(message)
  }

  /** What the terms of all calls share. The certificate changes when the till fetches its renewal. */
  get vendorTerms(): Pick<X402Terms, 'vendor' | 'certificate' | 'auditors' | 'takesSealed'> {
    const { name, certificate, own } = this.home
    return { vendor: name, certificate: certificateToText(certificate), auditors: own.auditors, takesSealed: true }
  }

  /** Returns a price in minor units. Throws `bad_input` if it is none, or if no payment of it fits into a header. */
  amountOf(price: Price): bigint {
    const amount = parseAmount(String(price), currencyOf(this.home))
    const { name, tokenValue } = this.home.members.named('bank', this.home.own.bank)
    const refuse = (why: string, hint: string): never => {
      throw new MupibError('bad_input', `a price of ${this.format(amount)} ${why}`, { hint })
    }
    if (amount % tokenValue !== 0n)
      refuse(
        `cannot be paid: the smallest token of ${name} is worth ${this.format(tokenValue)}`,
        'ask for a multiple of that',
      )
    let rest: bigint = amount
    let tokens = 0n
    for (const value of denominationsOf(tokenValue, this.tokenValueMax).toSorted((a, b) => (a < b ? 1 : -1))) {
      tokens += rest / value
      rest %= value
    }
    if (tokens > headerTokensMax)
      refuse(
        `takes ${tokens} tokens of ${name}, and at most ${headerTokensMax} fit into a header`,
        this.tokenValueMax === tokenValue ? 'ask for less, or use a bank that issues denominations' : 'ask for less',
      )
    return amount
  }

  /** Returns an amount for people, in the network's currency if it has one. */
  format(amount: bigint): string {
    return formatAmount(amount, currencyOf(this.home))
  }

  /** Returns the timeout to ask for. Throws `bad_input` if the network does not allow the one that is wanted. */
  timeoutOf(wanted: number | undefined): number {
    const most = this.timeoutSecondsMax
    // The default leaves half of a payment's life for its way, also in a network whose payments live only briefly.
    if (wanted === undefined) return Math.min(defaultTimeoutSeconds, Math.ceil(most / 2))
    if (Number.isInteger(wanted) && wanted >= 1 && wanted <= most) return wanted
    throw new MupibError('bad_input', `a timeout is a whole number of seconds from 1 to ${most} in this network`)
  }

  /** Returns how long a payment should live. Its way to the seller and a buyer's slow clock take some of that time (PW7). */
  paymentSecondsOf(timeoutSeconds: number): number {
    return Math.min(2 * timeoutSeconds, this.timeoutSecondsMax)
  }

  requirementsOf(ask: Ask): Requirements {
    const timeoutSeconds = this.paymentSecondsOf(ask.timeoutSeconds)
    const requirements = requirementsOf(this.home.network, { ...ask, ...this.vendorTerms, timeoutSeconds })
    return ask.passSeconds ? withPassSeconds(requirements, ask.passSeconds) : requirements
  }

  /** Returns the content of PAYMENT-RESPONSE. Without a call, the payment could not be read. */
  paymentResponseOf(call: Call | undefined, outcome: Outcome, lacksResponse = false): PaymentResponse {
    const { receipt, authorization, reason } = {
      ...('answer' in outcome ? outcome.answer : {}),
      ...('reason' in outcome ? { reason: outcome.reason } : {}),
    }
    return {
      success: outcome.kind === 'paid',
      transaction: call?.digest ?? '',
      network: networkId(this.home.network),
      ...(call ? { payer: call.user } : {}),
      ...(outcome.kind === 'paid' ? {} : { errorReason: failureReasons[outcome.kind] }),
      extra: {
        ...(receipt ? { receipt } : {}),
        ...(authorization ? { authorization } : {}),
        ...(reason ? { reason } : {}),
        ...('paidBy' in outcome ? { paidBy: outcome.paidBy } : {}),
        ...(lacksResponse ? { responseGone: true } : {}),
      },
    }
  }
}
