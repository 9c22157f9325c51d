// The payments for HTTP calls: signs them within the user's limits, and stores what servers and the auditor say about
// them. It sends none of them; paying-client.ts or an x402 client does that (U10).

import { randomBytes } from 'node:crypto'
import { type Digest, sha256Hex } from '../../../../proto/crypto/hash.ts'
import { type ErrorCode, MupibError } from '../../../../proto/errors.ts'
import { formatAmount } from '../../../../proto/money.ts'
import { certificateBytes } from '../../../../proto/payment/certificate-text.ts'
import { paymentDigest } from '../../../../proto/payment/payment.ts'
import { type Demand, encodeHeader, termsOf, type X402Terms, x402Version } from '../../../../proto/x402/headers.ts'
import { sealedItem } from '../../../../proto/x402/item.ts'
import {
  headerBytesMax,
  headerBytesPerToken,
  payloadOf,
  readPayload,
  secretBytes,
  shortHeaderBytes,
} from '../../../../proto/x402/payload.ts'
import { currencyOf } from '../../../party/currency.ts'
import { checkUnexpired } from '../../../party/own-certificate.ts'
import { createBackoff } from '../../../platform/runtime/backoff.ts'
import { atMost, timerMsUntil } from '../../../platform/runtime/timers.ts'
import type { WriteOp } from '../../../platform/storage/database.ts'
import type { WalletContext, WalletRecoveryHooks } from '../../../wallet/context.ts'
import type { PaymentEntry } from '../../../wallet/entries.ts'
import type { Outcome } from '../../../wallet/entry-runner.ts'
import type { Funds } from '../../../wallet/funds.ts'
import type { Payments, VendorReply } from '../../../wallet/payments.ts'
import type { WalletState } from '../../../wallet/state.ts'
import { checkBankServes } from '../../../wallet/state.ts'
import type { WalletParts } from '../../../wallet/wallet.ts'
import { storedMs } from './abandoned-calls.ts'
import type { Budget, Spending } from './spending.ts'
import type { StoredCalls } from './stored-calls.ts'

/** Amounts in minor units. */
export interface CallLimits {
  readonly maxPrice: bigint
  readonly budget: Budget | undefined
  /** What to withdraw if the wallet runs out; 0 for nothing. */
  readonly topUp: bigint
}

/** The request that a payment is for. */
export interface PaidRequest {
  /** It is stored as `KeyedCall.url`. */
  readonly url: string
  /** See `KeyedCall.sealedTarget`. */
  readonly sealedTarget?: string
  /** Digest of its method, URL and body. */
  readonly request: Digest
  /** Digest of its idempotency key. */
  readonly key: Digest | undefined
  /** Only a request with this fingerprint may repeat the call. Without a key, the call is stored under it until it is answered. */
  readonly fingerprint?: Digest
}

/** A stored payment, in the forms in which it is sent. */
export interface SignedCall {
  readonly entry: PaymentEntry
  readonly payload: Record<string, unknown>
  readonly header: string
}

/** Closes idle tabs whose unused credit keeps the budget from covering an amount. */
type FreeBudget = (budget: Budget, amount: bigint) => Promise<unknown>

/** How long a user waits for the tokens of overdue calls, in milliseconds. A silent auditor must not block the wallet. */
const overdueMsMax = 3_000

const hasCode = (error: unknown, ...codes: readonly ErrorCode[]): boolean =>
  error instanceof MupibError && codes.includes(error.code)

export class CallPayments {
  readonly #context: WalletContext
  readonly #payments: Payments
  readonly #recovery: WalletRecoveryHooks
  readonly #funds: Funds
  readonly #spending: Spending
  readonly #stored: StoredCalls
  readonly #overdue: OverdueCalls
  readonly #freeBudget: FreeBudget

  constructor(
    { context, payments, recovery, funds }: WalletParts,
    spending: Spending,
    stored: StoredCalls,
    freeBudget: FreeBudget,
  ) {
    this.#spending = spending
    this.#stored = stored
    this.#freeBudget = freeBudget
    this.#context = context
    this.#payments = payments
    this.#recovery = recovery
    this.#funds = funds
    this.#overdue = new OverdueCalls(context.state, recovery, context.ending)
    this.#overdue.watch()
  }

  /** Waits briefly until the tokens of calls that are past their deadline are back. Never throws. */
  async freeOverdueTokens(): Promise<void> {
    await atMost(overdueMsMax, this.#overdue.inquire())
  }

  /** Throws `price_too_high`, `over_budget`. */
  async checkLimits(terms: X402Terms, limits: CallLimits): Promise<void> {
    if (limits.budget) await this.#spending.load(limits.budget.per)
    this.#checkLoadedLimits(terms, limits)
  }

  #checkLoadedLimits({ vendor, price }: X402Terms, { maxPrice, budget }: CallLimits): void {
    const { home } = this.#context
    const shown = (amount: bigint): string => formatAmount(amount, currencyOf(home))
    if (price > maxPrice)
      throw new MupibError(
        'price_too_high',
        `${vendor} asks for ${shown(price)}, and at most ${shown(maxPrice)} is allowed`,
        {
          price: String(price),
        },
      )
    if (!budget) return
    const spent = this.#spending.spentIn(budget.per)
    if (spent + price <= budget.amount) return
    const room = `${shown(spent)} of ${shown(budget.amount)} per ${budget.per} are spent`
    throw new MupibError('over_budget', `a price of ${shown(price)} exceeds the budget: ${room}`, {
      hint: 'wait, or raise the budget; a failed call counts until its deadline has passed',
      price: String(price),
      spent: String(spent),
    })
  }

  /**
   * Signs and stores a payment on a server's terms. Throws only if nothing was signed: like `checkLimits`,
   * `Payments.begin` and `Funds.pay`, and for a bad certificate.
   */
  async sign(demand: Demand, limits: CallLimits, request?: PaidRequest): Promise<SignedCall> {
    const { home, parties, news, ending } = this.#context
    if (ending.aborted) throw new MupibError('stopped', 'the wallet is closed')
    checkUnexpired(home)
    const { accepted } = demand
    const terms = termsOf(accepted)
    const { vendor: name, price, auditors } = terms
    await this.checkLimits(terms, limits).catch(async error => {
      if (!hasCode(error, 'over_budget')) throw error
      await this.#freeBudget(limits.budget!, price).catch(() => {})
      this.#checkLoadedLimits(terms, limits)
    })
    await Promise.all([news.refresh({ role: 'auditor', name: home.own.auditor }), this.#recovery.checkStore()])
    checkBankServes(home)
    const { publicKey } = (await news.read(() => parties.checkVendor(name, certificateBytes(terms.certificate)))).facts
    // An x402 client does not tell its scheme the URL.
    const url = request ? new URL(request.url).origin : 'unknown'
    const payee = { name, url, publicKey, auditors, prices: new Map() }
    const deadlineMs = Math.min(terms.timeoutSeconds * 1_000, home.genesis.timing.paymentMs)
    const secret = randomBytes(secretBytes)
    const unsealed = terms.takesSealed ? { item: terms.item, salt: sha256Hex(secret) } : undefined
    const item = unsealed ? sealedItem(unsealed) : terms.item
    const begin = async (echoed: Demand, bytesMax: number): Promise<SignedCall> => {
      let signed!: SignedCall
      const rowsFor = (entry: PaymentEntry): WriteOp[] => {
        signed = this.#encode(entry, secret, echoed, bytesMax)
        if (!request) return []
        const { key, fingerprint, ...paid } = request
        const call = { ...paid, entry: entry.number, header: signed.header }
        if (key !== undefined) return [this.#stored.putKeyedCall(key, { ...call, fingerprint })]
        const endsAt = entry.payment.details.deadline + storedMs
        return fingerprint ? [this.#stored.putUnansweredCall({ call, fingerprint, endsAt })] : []
      }
      // Nothing is awaited between this check and the payment's entry, so concurrent calls cannot share what is left.
      this.#checkLoadedLimits(terms, limits)
      await this.#payments.begin({ vendor: name, item, price, deadlineMs }, payee, { rowsFor, unsealed })
      this.#overdue.watch()
      return signed
    }
    try {
      return await this.#funds.pay({ price, deadlineMs, topUp: limits.topUp }, () => begin(demand, shortHeaderBytes))
    } catch (shortage) {
      if (!hasCode(shortage, 'too_many', 'no_change')) throw shortage
      // Change has not helped, and a long header is better than none. The extensions stay out only if no server would
      // take a header with them.
      const withLongHeader = (echoed: Demand): Promise<SignedCall> =>
        this.#funds.payAsItIs(() => begin(echoed, headerBytesMax))
      return withLongHeader(demand)
        .catch(error => (hasCode(error, 'too_many') ? withLongHeader({ accepted }) : Promise.reject(error)))
        .catch(error =>
          Promise.reject(hasCode(error, 'too_many', 'no_change', 'insufficient_tokens') ? shortage : error),
        )
    }
  }

  /** Throws `too_many` if the header is longer than `bytesMax`. Its field `tokensMax` says how many tokens might fit. */
  #encode(entry: PaymentEntry, secret: Uint8Array, demand: Demand, bytesMax: number): SignedCall {
    const { payment } = entry
    const common = { certificate: this.#context.home.certificate.der, secret }
    const payload = payloadOf({ ...common, payment })
    const header = encodeHeader({ x402Version, ...demand, payload })
    if (header.length <= bytesMax) return { entry, payload, header }
    const withoutTokens = payloadOf({ ...common, payment: { ...payment, tokens: [] } })
    const room = bytesMax - encodeHeader({ x402Version, ...demand, payload: withoutTokens }).length
    throw new MupibError('too_many', `a payment of ${payment.tokens.length} tokens does not fit into a header`, {
      hint: 'tokens of few withdrawals take less room: mupib user return --all, then withdraw them at once',
      tokensMax: Math.floor(room / headerBytesPerToken),
    })
  }

  /** Returns the open payment that a payload of this wallet holds. */
  openWith(payload: unknown): PaymentEntry | undefined {
    const { home, state } = this.#context
    const digest = paymentDigest(home.network, readPayload(payload, home.network).payment)
    return state.openEntries.filter(entry => entry.kind === 'payment').find(entry => entry.digest === digest)
  }

  /**
   * Stores what the statements from a server prove. Forged ones change nothing: the payment stays open, and the auditor
   * is asked after its deadline.
   */
  async storeReply(entry: PaymentEntry, reply: VendorReply, withReceipt?: readonly WriteOp[]): Promise<PaymentEntry> {
    const stored = await this.#context.runner.runInTurn(entry, async now =>
      now.state === 'declined' ? now : this.#payments.storeVendorReply(now, reply, withReceipt),
    )
    // Check the store again. Otherwise the next payment might take used tokens too, and the user would be charged again.
    if (stored.entry.authorization?.statement.reason === 'invalid_tokens') this.#recovery.forgetStoreCheck()
    return stored.entry
  }

  /** Asks the auditor about a payment that is still open. The problem is `too_early` if nobody has presented it yet. */
  inquire(entry: PaymentEntry): Promise<Outcome<PaymentEntry>> {
    return this.#context.runner.runInTurn(entry, async now =>
      now.state === 'open' ? this.#payments.inquire(now) : now,
    )
  }
}

/**
 * Brings back the tokens of HTTP calls that were never charged. Once the deadline of such a payment has passed, the
 * wallet asks the auditor, whose rejection frees the tokens (U3, U10). This goes on for as long as the wallet is open.
 */
class OverdueCalls {
  readonly #state: WalletState
  readonly #recovery: WalletRecoveryHooks
  readonly #ending: AbortSignal
  /** Pauses after a round that has left a payment open: the auditor is away, or its clock is behind. */
  readonly #backoff = createBackoff({ firstMs: 200, capMs: 10_000 })
  #timer: NodeJS.Timeout | undefined

  constructor(state: WalletState, recovery: WalletRecoveryHooks, ending: AbortSignal) {
    this.#state = state
    this.#recovery = recovery
    this.#ending = ending
    ending.addEventListener('abort', () => clearTimeout(this.#timer))
  }

  #undecided(): PaymentEntry[] {
    return this.#state.openEntries
      .filter(entry => entry.kind === 'payment')
      .filter(({ isCall, state }) => isCall && state === 'open')
  }

  /** Asks the auditor about all calls that are past their deadline. Returns whether it has decided all. Never throws. */
  async inquire(): Promise<boolean> {
    const overdue = this.#undecided().filter(({ payment }) => payment.details.deadline < Date.now())
    const outcomes = await this.#recovery.resume(overdue)
    // Tokens that the ledger calls used suggest that the store is an old copy.
    if (
      outcomes.some(
        ({ entry }) => entry.kind === 'payment' && entry.authorization?.statement.reason === 'invalid_tokens',
      )
    )
      this.#recovery.forgetStoreCheck()
    return outcomes.every(({ entry }) => entry.kind !== 'payment' || entry.state !== 'open')
  }

  /** Asks about calls as they become overdue, until none is open. Call it after each new one. It keeps no process alive. */
  watch(pauseMs = 0): void {
    if (this.#timer || this.#ending.aborted || this.#state.hasFailed) return
    const first = this.#undecided().reduce((time, { payment }) => Math.min(time, payment.details.deadline), Infinity)
    if (first === Infinity) return
    this.#timer = setTimeout(() => void this.#wake(), Math.max(pauseMs, timerMsUntil(first + 1))).unref()
  }

  async #wake(): Promise<void> {
    const areAllDecided = await this.inquire()
    if (areAllDecided) this.#backoff.reset()
    this.#timer = undefined
    this.watch(areAllDecided ? 0 : this.#backoff.next())
  }
}
