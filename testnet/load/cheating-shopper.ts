// A user without a wallet, who sends vendors payments that no wallet would sign, through all auditors in turn.
import { randomBytes } from 'node:crypto'
import { MemberNews } from '../../node/party/members/member-news.ts'
import { identityOf } from '../../node/party/party-home.ts'
import { serviceNamed } from '../../node/party/services.ts'
import { type CallerIdentity, replyBytes, signedCall } from '../../node/platform/http/client.ts'
import { CertificateChecks } from '../../node/platform/http/identity.ts'
import { createMemoryDatabase } from '../../node/platform/storage/memory-database.ts'
import type { WalletHome } from '../../node/wallet/home.ts'
import { checkWithdrawn } from '../../node/wallet/withdrawn.ts'
import { readAuthorization } from '../../proto/payment/authorization.ts'
import { informationDigest } from '../../proto/payment/information.ts'
import { type PresentedPayment, returnTo, returnToJson, userPaymentToJson } from '../../proto/payment/payment.ts'
import type { Authorization } from '../../proto/statements.ts'
import type { LooseToken } from '../../proto/token.ts'
import type { TrustState } from '../../proto/trust/trust.ts'
import type { CheatBehaviour } from '../paper/cheat.ts'
import { pause } from '../shared/waiting.ts'
import { asMade, type MadePayment, Purse } from './purse.ts'
import {
  againMs,
  lastWordMs,
  type OpenOrder,
  type Outcome,
  type Payment,
  refusalIn,
  Shopper,
  type ShopperOptions,
  serialOf,
  type TokensGone,
  tokensFor,
  unlessBug,
} from './shopper.ts'
import type { Purchase } from './trace/trace.ts'

/** An auditor's authorization, or a vendor's refusal to ask for one. */
type LastWord = Pick<Authorization, 'answer' | 'block' | 'reason'>

/** A payment with what it buys, and the purse that its tokens are from. */
export type SignedPurchase = MadePayment & { readonly payment: PresentedPayment; readonly purse: Purse }

const unanswered: ReadonlySet<string> = new Set([
  'unreachable',
  'timeout',
  'stopped',
  'disk_full',
  'store_write_failed',
])

export class CheatingShopper extends Shopper {
  readonly purse: Purse
  /** Its tokens of twice the base value, with which it makes every second payment. */
  readonly #doubles: Purse
  /** All tokens that the bank issued to this user and has not refunded. */
  readonly #withdrawn = new Set<LooseToken>()
  readonly #auditors: readonly string[]
  readonly #caller: CallerIdentity
  openOrders: OpenOrder[] = []
  readonly #news: MemberNews
  #payments = 0
  #purchases = 0
  /** W and γ, as an auditor last told them. */
  #trustState: TrustState | undefined

  static async open(
    home: WalletHome,
    options: ShopperOptions,
    auditors: readonly string[] = [home.own.auditor],
  ): Promise<CheatingShopper> {
    const known = auditors.filter(name => home.members.find('auditor', name))
    const news = await MemberNews.open({ home, database: createMemoryDatabase(), bank: home.own.bank, auditors: known })
    return new CheatingShopper(home, options, auditors, news)
  }

  private constructor(home: WalletHome, options: ShopperOptions, auditors: readonly string[], news: MemberNews) {
    super(home, options)
    this.#news = news
    this.purse = new Purse(home.network, home.key)
    this.#doubles = new Purse(home.network, home.key)
    this.#auditors = auditors
    const { signal } = this.leaving
    const checks = new CertificateChecks(home.roots)
    this.#caller = { identity: identityOf(home), checks, news, signal, replyBytesMax: replyBytes.long }
  }

  protected get free(): number {
    return this.purse.balance
  }

  #ask<T>(name: string, role: 'bank' | 'vendor' | 'auditor', path: string, body: unknown): Promise<T> {
    const service = serviceNamed(this.home.servicesFile, name, role)
    return signedCall<T>(this.#caller, service, body === undefined ? 'GET' : 'POST', path, body)
  }

  /** Repeats a request until the bank answers: it may have acted on one whose answer was lost. */
  async #askBank<T>(path: string, body: unknown, until = Number.POSITIVE_INFINITY): Promise<T> {
    const { signal } = this.leaving
    for (;;) {
      try {
        return await this.#ask<T>(this.home.own.bank, 'bank', path, body)
      } catch (error) {
        if (signal.aborted || Date.now() > until || !unanswered.has(unlessBug(error).code)) throw error
        await pause(againMs, signal)
      }
    }
  }

  protected async order(count: number, until: number): Promise<void> {
    const { tokenValueMax } = await this.#fill({ count }, this.purse, until)
    const value = 2n * this.baseValue
    if (!this.options.denominations || BigInt(String(tokenValueMax)) < value || this.#doubles.balance >= count) return
    await this.#fill({ count: Math.ceil(count / 2), value }, this.#doubles, until)
  }

  /** Withdraws tokens of one value into a purse, and returns the bank's reply. */
  async #fill(wanted: Omit<OpenOrder, 'order'>, purse: Purse, until: number): Promise<Record<string, unknown>> {
    const order = randomBytes(16).toString('hex')
    this.openOrders.push({ order, ...wanted })
    const reply = await this.#askBank<Record<string, unknown>>('/withdrawals', { order, ...wanted }, until)
    const { tokens } = await this.#news.read(() =>
      checkWithdrawn(reply, this.home, wanted.count, this.home.own.bank, wanted.value),
    )
    this.openOrders = this.openOrders.filter(open => open.order !== order)
    for (const token of tokens) this.#withdrawn.add(token)
    purse.add(tokens)
    return reply
  }

  /** Lets the user's own cheat, if it has one, choose how to pay. Throws `bad_input` if that cheat fails. */
  override async buy(purchase: Purchase, dueAt?: number): Promise<Outcome> {
    const { cheat } = this.options
    if (!cheat) return super.buy(purchase, dueAt)
    const auditor = this.#auditors[this.#payments % this.#auditors.length]!
    try {
      this.#trustState = await this.#ask<TrustState>(auditor, 'auditor', `/trust/${this.key}`, undefined)
    } catch (error) {
      unlessBug(error)
    }
    const { blockSize, gamma } = this.#trustState ?? { blockSize: cheat.w0, gamma: 0 }
    const planned = { tokens: tokensFor(purchase, this.baseValue), doubleSpends: purchase.doubleSpends ?? 0 }
    const outcome = await super.buy({ ...purchase, ...cheat.choose({ blockSize, gamma, ...planned }) }, dueAt)
    const { purchase: made, tokens, result, waited } = outcome
    if (result === 'delivered' || result === 'declined')
      cheat.outcomes.push({
        behaviour: made.behaviour as CheatBehaviour,
        tokens,
        isDelivered: result === 'delivered',
        waited,
      })
    return outcome
  }

  protected async pay(purchase: Purchase, count: number): Promise<Payment> {
    const made = this.#signInTurn(purchase, count)
    return { ...(await this.offer(made)), purchase: asMade(purchase, made) }
  }

  #signInTurn(purchase: Purchase, count: number): SignedPurchase {
    const doubles = Math.ceil(count / 2)
    if (this.#purchases++ % 2 === 0 || this.#doubles.balance < doubles) return this.sign(purchase, count)
    const price = BigInt(2 * doubles) * this.baseValue
    const rounded = { ...purchase, item: `item at ${price}`, price }
    return this.sign(rounded, doubles, this.options.deadlineMs, this.#doubles)
  }

  /** Signs a payment of so many tokens, to be offered within `deadlineMs`. Throws `insufficient_tokens`. */
  sign(
    purchase: Omit<Purchase, 'time' | 'user'>,
    count: number,
    deadlineMs = this.options.deadlineMs,
    purse = this.purse,
  ): SignedPurchase {
    const { vendor, item, price, behaviour, doubleSpends, forgeries } = purchase
    const { network, key } = this.home
    const time = Date.now()
    const nonce = randomBytes(16).toString('hex')
    const details = { vendor, item, price, nonce, deadline: time + deadlineMs }
    const auditor = this.#auditors[this.#payments++ % this.#auditors.length]!
    const heading = { auditor, time, information: informationDigest(network, details) }
    const made = purse.pay(behaviour, count, heading, behaviour === 'forged' ? forgeries : doubleSpends)
    return { ...made, purse, payment: { ...made.payment, holder: key.publicKey, details } }
  }

  /** Sends a payment to its vendor, and waits for the final answer. */
  async offer(made: SignedPurchase): Promise<Payment> {
    const start = performance.now()
    const { digest, auditor, details } = made.payment
    const body = userPaymentToJson({ certificate: this.home.certificate.der, payment: made.payment })
    const said = await this.#lastWordOn(digest, details.vendor, auditor, body, details.deadline)
    const isDelivered = said?.answer === 'approved'
    if (said && !isDelivered) made.purse.returnTokens(made)
    return {
      payment: digest,
      tokens: made.payment.tokens.length,
      result: isDelivered ? 'delivered' : said ? 'declined' : 'unknown',
      reason: isDelivered ? undefined : said?.reason,
      waited: (said?.block ?? 0) !== 0,
      latencyMs: performance.now() - start,
    }
  }

  async #lastWordOn(
    digest: string,
    vendor: string,
    auditor: string,
    body: unknown,
    deadline: number,
  ): Promise<LastWord | undefined> {
    const { signal } = this.leaving
    while (!signal.aborted && Date.now() < deadline + lastWordMs) {
      try {
        const said = await this.#ask<{ authorization?: unknown }>(vendor, 'vendor', '/payments?wait=1', body)
        if (said.authorization !== undefined) {
          const { statement } = await this.#news.read(() =>
            readAuthorization(said.authorization, this.home, auditor, digest),
          )
          if (statement.answer !== 'pending') return statement
        }
      } catch (error) {
        // a vendor that checks tokens itself refuses bad ones without asking the auditor
        const reason = refusalIn(unlessBug(error))
        if (reason !== undefined) return { answer: 'declined', block: 0, reason }
      }
      await pause(againMs, signal)
    }
    return undefined
  }

  /**
   * Cheats by returning to the bank the token that it spent last. The bank refunds it if the return reaches the ledger
   * before the payment.
   */
  async giveBack(): Promise<void> {
    const { own } = this.home
    const token = this.purse.spentLast
    if (!token) return
    const time = Date.now()
    const { signature } = this.purse.sign([token], returnTo(own.bank, time))
    const body = returnToJson({ time, signature, tokens: [token] })
    await this.#askBank<{ refundedTokens: number }>('/returns', body).then(({ refundedTokens }) => {
      if (refundedTokens > 0) this.#withdrawn.delete(token)
    }, unlessBug)
  }

  held({ isConsumed, isExpired }: TokensGone): { free: number; pledged: number } {
    const serials = [...this.#withdrawn].map(token => serialOf(this.home, token))
    return { free: serials.filter(serial => !isConsumed(serial) && !isExpired(serial)).length, pledged: 0 }
  }

  override async close(): Promise<void> {
    await super.close()
    await this.#news.close()
  }
}
