// A wallet: withdraws tokens, pays with them, returns them, and finishes what was interrupted. Whatever it signs is
// on disk before anybody sees it, and whatever it hears is verified before it counts. A library as well as the engine
// of the commands, so nothing here prints.
import { randomBytes } from 'node:crypto'
import { setMaxListeners } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import { abandon, shutDown } from '../../node/shut-down.ts'
import type { Database } from '../../node/storage/database.ts'
import { openLevelDatabase } from '../../node/storage/level-database.ts'
import { bytesOfHex, toHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { parseAmount } from '../../proto/money.ts'
import { isoTime } from '../../proto/time.ts'
import { signPayload } from '../../proto/token.ts'
import type { PartyHome } from '../shared/actor-home.ts'
import { checkReceipt, readAuthorization, statementFromJson } from '../shared/authorization.ts'
import { toMupibError } from '../shared/errors.ts'
import { informationDigest, type PaymentInformation } from '../shared/information.ts'
import { MemberNews } from '../shared/member-news.ts'
import { type PresentedPayment, paymentDigest, presentedToJson, userPaymentToJson } from '../shared/payment.ts'
import { WalletBook } from './book.ts'
import { Counterparties, type KnownVendor } from './counterparties.ts'
import type { Entry, PaymentEntry, ReturnEntry, Withdrawal } from './entries.ts'
import { Orders } from './orders.ts'
import { checkRestored, refuseOldCopy } from './restored.ts'
import { beginReturns, dropUsed, endPayment, finishReturn } from './returns.ts'
import { chooseTokens, eventOf, paymentState, type WalletEvent } from './rules.ts'
import { type Restoration, WalletStore } from './store.ts'

export interface WalletSettings {
  /** Name of the bank that issues its tokens. */
  readonly bank: string
  /** Name of the auditor that handles its payments. */
  readonly auditor: string
}

export type WalletHome = PartyHome & { readonly own: WalletSettings }

export interface WalletOptions {
  readonly home: WalletHome
  /** The store; opened where the home says if omitted. */
  readonly database?: Database
}

export interface Purchase {
  /** A vendor's name in services.json, its address, or `name@address`. */
  readonly vendor: string
  readonly item: string
  /** In minor units; by default the vendor's listed price. */
  readonly price?: bigint
  /** Milliseconds from now until the auditor refuses the payment. */
  readonly deadlineMs?: number
}

/** An entry after an attempt, and the problem that stopped it, if any. */
export interface Outcome<T extends Entry = Entry> {
  readonly entry: T
  readonly problem: MupibError | undefined
}

const defaultDeadlineMs = 120_000

/** A vendor's answer. Only the statements in it are trusted. */
interface VendorReply {
  readonly authorization?: unknown
  readonly receipt?: unknown
  readonly reason?: unknown
}

export class Wallet {
  readonly home: WalletHome
  readonly book: WalletBook
  readonly #parties: Counterparties
  readonly #news: MemberNews
  readonly #orders: Orders
  readonly #ending = new AbortController()
  #isCurrent: Promise<void> | undefined
  /** Entries in progress, by number; nothing else works on them meanwhile. */
  readonly #busy = new Map<number, Promise<Outcome>>()

  private constructor(home: WalletHome, book: WalletBook, news: MemberNews) {
    this.#news = news
    this.home = home
    this.book = book
    // one for each call in progress
    setMaxListeners(0, this.#ending.signal)
    this.#parties = new Counterparties(home, news, this.#ending.signal)
    this.#orders = new Orders(home, book, this.#parties, news)
  }

  /** Opens the store. Open entries wait for `recover`. Throws what opening a store throws, `not_admitted`. */
  static async open({ home, database }: WalletOptions): Promise<Wallet> {
    const opened = database ?? (await openLevelDatabase(home.store, { genesisHash: bytesOfHex(home.network) }))
    const store = new WalletStore(opened, home.network)
    let news: MemberNews | undefined
    try {
      const { bank, auditor } = home.own
      news = await MemberNews.open({ home, database: opened, bank, auditors: [auditor] })
      return new Wallet(home, await WalletBook.open(home, store), news)
    } catch (error) {
      return abandon(error, news, store)
    }
  }

  /** Returns when the store was restored; undefined if it was not. */
  get restoration(): Restoration | undefined {
    return this.book.restoration
  }

  get tokenValue(): bigint {
    return this.home.members.named('bank', this.home.own.bank).tokenValue
  }

  /**
   * Orders tokens from the bank and receives them. Throws the bank's refusal. After any other failure, an order
   * that was sent stays open for `recover`.
   */
  async withdraw(count: number): Promise<Withdrawal> {
    const entry = await this.#orders.begin(count)
    const outcome = await this.#once(entry, () => this.#orders.take(entry, true))
    if (outcome.problem) throw outcome.problem
    return outcome.entry
  }

  /** Does not ask before every payment, because a store can be replaced by an old copy only while it is closed. */
  #checkStore(): Promise<void> {
    this.#isCurrent ??= refuseOldCopy(this.#parties, this.home, this.book).catch(error => {
      this.#isCurrent = undefined
      throw error
    })
    return this.#isCurrent
  }

  /**
   * Pays for an item. The payment's state says how it went. Throws only if nothing was signed, for example
   * `store_behind` if the wallet's store is an old copy.
   */
  async pay(purchase: Purchase): Promise<Outcome<PaymentEntry>> {
    const [vendor] = await Promise.all([this.#parties.offer(purchase.vendor), this.#news.refresh(), this.#checkStore()])
    const { auditor, details, time } = this.#agree(purchase, vendor)
    const { network, key } = this.home
    const chosen = chooseTokens(this.book.usable, details.price, this.tokenValue, details.deadline)
    const tokens = chosen.map(({ group, index, signature }) => ({ group, index, signature }))
    const information = informationDigest(network, details)
    const digest = paymentDigest(network, { auditor, time, information, tokens })
    const payment: PresentedPayment = {
      auditor,
      time,
      information,
      signature: signPayload(digest, key),
      tokens,
      holder: key.publicKey,
      details,
    }
    const { name, url, publicKey } = vendor
    const entry: PaymentEntry = {
      kind: 'payment',
      number: this.book.nextNumber(),
      time,
      digest,
      vendor: { name, url, publicKey },
      payment,
      state: 'open',
      authorization: undefined,
      receipt: undefined,
    }
    await this.book.note(entry, { type: 'pledge', to: digest, tokens })
    const outcome = await this.#once(entry, () => this.#askVendor(entry, true))
    // the vendor may have changed its prices
    if (outcome.problem) this.#parties.forgetOffer(url)
    return outcome
  }

  /** Returns price, auditor and deadline of a purchase. Throws `usage`, `refused`, `certificate_dead`. */
  #agree(
    purchase: Purchase,
    vendor: KnownVendor,
  ): { readonly auditor: string; readonly details: PaymentInformation; readonly time: number } {
    const { auditor } = this.home.own
    const { paymentMs } = this.home.genesis.timing
    const { item, deadlineMs = Math.min(defaultDeadlineMs, paymentMs) } = purchase
    const listed = vendor.prices[item]
    const price = purchase.price ?? (listed === undefined ? undefined : parseAmount(listed))
    if (price === undefined)
      throw new MupibError('usage', `${vendor.name} lists no price of "${item}"`, { hint: 'say it with --price' })
    if (listed !== undefined && price !== parseAmount(listed))
      throw new MupibError('refused', `${vendor.name} sells "${item}" for ${listed}, not for ${price}`)
    if (!vendor.auditors.includes(auditor))
      throw new MupibError('refused', `${vendor.name} does not accept the auditor ${auditor}`, {
        hint: `it accepts: ${vendor.auditors.join(', ')}`,
      })
    if (!(deadlineMs > 0 && deadlineMs <= paymentMs))
      throw new MupibError('usage', `the deadline of a payment is at most ${paymentMs} ms ahead in this network`)
    const time = Date.now()
    this.home.members.current('auditor', auditor, time)
    const nonce = randomBytes(16).toString('hex')
    return { auditor, time, details: { vendor: vendor.name, item, price, nonce, deadline: time + deadlineMs } }
  }

  /** Works on an entry, alone. If that fails, returns the problem with the entry as far as it came. */
  #once<T extends Entry>(entry: T, work: () => Promise<T>): Promise<Outcome<T>> {
    const busy = this.#busy.get(entry.number)
    if (busy) return busy as Promise<Outcome<T>>
    const run = work()
      .then(
        done => ({ entry: done, problem: undefined }),
        error => ({ entry: this.#latest(entry), problem: toMupibError(error) }),
      )
      .finally(() => this.#busy.delete(entry.number))
    this.#busy.set(entry.number, run)
    return run
  }

  #latest<T extends Entry>(entry: T): T {
    return (this.book.openEntries.find(({ number }) => number === entry.number) as T | undefined) ?? entry
  }

  /**
   * Sends the payment, always with the same bytes, while the auditor may still accept it. Afterwards asks what
   * happened to it.
   */
  async #askVendor(entry: PaymentEntry, wait: boolean): Promise<PaymentEntry> {
    const { vendor, payment, digest } = entry
    const query = wait ? '?wait=1' : ''
    const body = userPaymentToJson({ certificate: this.home.certificate.der, payment })
    const reply =
      Date.now() <= payment.details.deadline
        ? await this.#parties.vendor<VendorReply>(vendor, 'POST', `/payments${query}`, body)
        : await this.#parties.vendor<VendorReply>(vendor, 'GET', `/payments/${digest}${query}`)
    return this.#hear(entry, reply, 'another')
  }

  /** Updates a payment from what somebody says about it, using only statements that are valid. */
  async #hear(
    entry: PaymentEntry,
    { authorization: said, receipt: shown }: VendorReply,
    toldBy: 'auditor' | 'another' = 'auditor',
  ): Promise<PaymentEntry> {
    const { network } = this.home
    const { digest, payment } = entry
    const { item } = payment.details
    // a final authorization is not replaced
    const isLast = entry.authorization !== undefined && entry.authorization.statement.answer !== 'pending'
    const heard =
      isLast || said === undefined
        ? undefined
        : await this.#news
            .read(() => readAuthorization(said, this.home, payment.auditor, digest, toldBy))
            .catch((error: unknown) => {
              // the vendor's receipt holds whatever has become of the auditor
              if (shown === undefined || toMupibError(error).code !== 'certificate_dead') throw error
              return undefined
            })
    const given = entry.receipt || shown === undefined ? undefined : statementFromJson('receipt', shown)
    const vendor = given ? this.#parties.signerOf(given, entry.vendor) : entry.vendor
    if (given) checkReceipt(given, network, vendor, digest, item)
    const receipt = given ?? entry.receipt
    const authorization = heard ?? entry.authorization
    const next = paymentState({ answer: authorization?.statement.answer, outcome: receipt?.statement.outcome })
    const wasOpen = entry.state === 'open'
    const state = wasOpen || next === 'delivered' ? next : entry.state
    if (authorization === entry.authorization && receipt === entry.receipt) return entry
    const change = wasOpen ? eventOf(state) : undefined
    if (change === 'free') await this.#outlast(authorization!.statement.time)
    const told: PaymentEntry = { ...entry, vendor, authorization, receipt, state }
    await this.book.note(told, change && this.#eventFor(entry, change))
    return told
  }

  /**
   * Waits until the date of a rejection has passed. An auditor that dated it after a later use of the tokens could put
   * the payment into a block after all, and the rejection would prove nothing (U3). Throws `too_early` if that is far off.
   */
  async #outlast(time: number): Promise<void> {
    const aheadMs = time - Date.now()
    if (aheadMs > this.home.genesis.timing.driftMs)
      throw new MupibError('too_early', `the auditor has dated its rejection ${isoTime(time)}`, {
        hint: 'check this clock; mupib user recover frees the tokens after that time',
      })
    if (aheadMs > 0) await pause(aheadMs)
  }

  #eventFor(entry: PaymentEntry, type: 'spend' | 'free'): WalletEvent {
    const about = { to: entry.digest, tokens: entry.payment.tokens }
    return type === 'spend' ? { type, ...about } : { type, ...about, as: this.book.surenessOf(entry.time) }
  }

  /**
   * Continues everything that is open: orders, payments, returns, tokens of a restored wallet. Returns how far each
   * came, and why restored tokens are still unchecked. Only an auditor's signed answer frees tokens.
   * @param mayBeOld also ask bank and auditor for what the store lacks
   */
  async recover(
    mayBeOld = this.restoration !== undefined,
  ): Promise<{ readonly outcomes: readonly Outcome[]; readonly problem: MupibError | undefined }> {
    await this.#news.refresh()
    const unasked = await this.#findOrders(mayBeOld)
    const outcomes = await Promise.all(
      this.book.openEntries.map(entry => {
        // a bank that has lost its store would fill an order a second time
        const problem = entry.kind === 'withdrawal' && unasked.get(this.book.bankOf(entry))
        return problem ? { entry, problem } : this.#recoverEntry(entry)
      }),
    )
    // the bank was not asked about tokens that have arrived or become free just now
    if (outcomes.length > 0) this.#isCurrent = undefined
    // returns that came of them; an order that was begun meanwhile must not be repeated before its bank is asked
    const began = this.book.openEntries.filter(
      ({ kind, number }) => kind === 'return' && !outcomes.some(({ entry }) => entry.number === number),
    )
    outcomes.push(...(await Promise.all(began.map(entry => this.#recoverEntry(entry)))))
    const old = mayBeOld ? await this.#checkStore().then(() => undefined, toMupibError) : undefined
    const problem = await this.checkRestored().then(returns => void outcomes.push(...returns), toMupibError)
    return { outcomes, problem: problem ?? unasked.get(this.home.own.bank) ?? old }
  }

  /** Asks the banks of all orders that are to be repeated for their lists. Returns what failed, by bank. */
  async #findOrders(mayBeOld: boolean): Promise<ReadonlyMap<string, MupibError>> {
    const { own, members } = this.home
    const repeated = this.book.openEntries.filter(
      ({ kind, number }) => kind === 'withdrawal' && !this.#busy.has(number),
    )
    const banks = repeated.map(entry => this.book.bankOf(entry)).filter(bank => !members.hasEnded('bank', bank))
    const failures = new Map<string, MupibError>()
    for (const bank of new Set([...(mayBeOld ? [own.bank] : []), ...banks]))
      await this.#orders.find(bank).catch(error => failures.set(bank, toMupibError(error)))
    return failures
  }

  #recoverEntry(entry: Entry): Promise<Outcome> {
    switch (entry.kind) {
      case 'withdrawal':
        return this.#once(entry, () => this.#orders.take(entry))
      case 'payment':
        return this.#recoverPayment(entry)
      case 'return':
        return this.#once(entry, () => finishReturn(this.home, this.#parties, this.book, entry))
    }
  }

  /**
   * Asks the vendor first, who has the item; if it is silent, the auditor; then the vendor again for the missing
   * receipt.
   */
  async #recoverPayment(entry: PaymentEntry): Promise<Outcome<PaymentEntry>> {
    const asked = await this.#once(entry, () => this.#askVendor(entry, false))
    if (asked.entry.state !== 'open') return asked
    if (this.home.members.hasEnded('auditor', entry.payment.auditor))
      return this.#once(asked.entry, async () => {
        // this may sign a return; if the store turns out to be old, the tokens become unchecked instead
        await this.#checkStore().catch(() => {})
        return endPayment(this.home, this.#parties, this.book, asked.entry)
      })
    const ruled = await this.#once(asked.entry, () => this.#inquire(asked.entry))
    if (ruled.entry.state !== 'claim' || asked.problem) return ruled
    return this.#once(ruled.entry, () => this.#askVendor(ruled.entry, false))
  }

  /**
   * Asks the auditor about one of the wallet's payments, and waits for a verdict in progress. Throws `too_early`
   * before the deadline.
   */
  async #inquire(entry: PaymentEntry): Promise<PaymentEntry> {
    const { digest, payment } = entry
    const { auditor } = payment
    const inquiry = presentedToJson(payment)
    const told = await this.#hear(entry, await this.#parties.auditor(auditor, 'POST', '/inquiries', inquiry))
    if (told.authorization?.statement.answer !== 'pending') return told
    return this.#hear(told, await this.#parties.auditor(auditor, 'GET', `/payments/${digest}?wait=1`))
  }

  /**
   * Returns free tokens to the bank: `count` of them, earliest pay-by date first; all by default. Throws
   * `insufficient_tokens`, and `store_behind` if the wallet's store is an old copy.
   */
  async returnTokens(count?: number): Promise<readonly Outcome<ReturnEntry>[]> {
    const before = this.restoration?.restoredAt
    await this.#checkStore().catch(error => {
      // Only the wallet's own finding counts: an auditor must not hold back its users' money, by silence or by an error.
      if (this.restoration?.restoredAt !== before) throw error
    })
    return this.#finishReturns(await beginReturns(this.home, this.book, count))
  }

  /**
   * Returns all unchecked tokens without asking the auditor, who could otherwise hold them back until they expire (U6).
   * One that does wait in its queue is then spent twice, and charged. Throws what asking the bank throws.
   */
  async returnUnchecked(): Promise<readonly Outcome<ReturnEntry>[]> {
    // a restored store knows only the certificates in genesis
    await this.#news.refresh()
    await dropUsed(this.home, this.#parties, this.book)
    return this.#finishReturns(await beginReturns(this.home, this.book, undefined, this.book.tokensIn('unchecked')))
  }

  #finishReturns(entries: readonly ReturnEntry[]): Promise<readonly Outcome<ReturnEntry>[]> {
    return Promise.all(
      entries.map(entry => this.#once(entry, () => finishReturn(this.home, this.#parties, this.book, entry))),
    )
  }

  /**
   * Asks auditor and bank about the tokens of a restored wallet (U6), and returns to the bank those that must not be
   * spent. Throws `too_early`, and if one of them does not answer.
   */
  async checkRestored(): Promise<readonly Outcome<ReturnEntry>[]> {
    const { home, book, restoration } = this
    if (!restoration) return []
    const stranded = await checkRestored(this.#parties, home, book, restoration)
    return this.#finishReturns(
      await beginReturns(
        home,
        book,
        undefined,
        stranded.filter(token => book.isUnchanged(token)),
      ),
    )
  }

  /** Returns what the wallet holds. Amounts in minor units. */
  balance(now = Date.now()): Record<string, unknown> {
    const free = this.book.tokensIn('free')
    const spendable = free.filter(({ group }) => group.payBy > now)
    return {
      name: this.home.name,
      publicKey: toHex(this.home.key.publicKey),
      bank: this.home.own.bank,
      auditor: this.home.own.auditor,
      tokenValue: this.tokenValue,
      amount: BigInt(spendable.length) * this.tokenValue,
      tokens: spendable.length,
      /** Too old for payments, but the bank takes them back until they expire. */
      payByPassed: free.filter(({ group }) => group.payBy <= now && group.expiry > now).length,
      expired: free.filter(({ group }) => group.expiry <= now).length,
      pledged: this.book.tokensIn('pledged').length,
      returning: this.book.tokensIn('returning').length,
      unchecked: this.book.tokensIn('unchecked').length,
      ofOtherBanks: this.book.tokens.size - [...this.book.usable].length,
      open: this.book.openEntries.length,
      totals: this.book.totals,
    }
  }

  /** Returns the account at the bank, according to the bank. */
  account(): Promise<Record<string, unknown>> {
    return this.#parties.bank(this.home.own.bank, 'GET', '/account')
  }

  /** Returns the newest entries, newest first. */
  async history(limit = 1_000): Promise<readonly Entry[]> {
    const entries: Entry[] = []
    for await (const entry of this.book.store.newest(limit)) entries.push(entry)
    return entries
  }

  /** Ends calls in progress and closes the store. */
  async close(): Promise<void> {
    this.#ending.abort()
    await Promise.allSettled([...this.#busy.values()])
    await shutDown(
      () => this.#news.close(),
      () => this.book.store.close(),
    )
  }
}
