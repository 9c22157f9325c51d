// A wallet: withdraws tokens, pays with them, returns them, and finishes what was interrupted. Whatever it signs is
// on disk before anybody sees it, and whatever it hears is verified before it counts. A library as well as the engine
// of the commands, so nothing here prints.
import { setMaxListeners } from 'node:events'
import { bytesOfHex, toHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import type { CallLimits } from '../common/http/client.ts'
import { MemberNews } from '../common/party/members/member-news.ts'
import { checkUnexpired, type PartyHome } from '../common/party/party-home.ts'
import { toMupibError } from '../common/runtime/errors.ts'
import { Mutex } from '../common/runtime/mutex.ts'
import { passingCodes } from '../common/runtime/parts.ts'
import { abandon, shutDown } from '../common/runtime/shut-down.ts'
import type { Database } from '../common/storage/database.ts'
import { openLevelDatabase } from '../common/storage/level-database.ts'
import { Counterparties } from './counterparties.ts'
import type { Entry, PaymentEntry, ReturnEntry, Withdrawal } from './entries.ts'
import { type LeftAtBank, Orders } from './orders.ts'
import { Payments, type Purchase } from './payments.ts'
import { checkBankServes, checkRestored, refuseOldCopy } from './recovery/restored.ts'
import { reviewWriteOffs } from './recovery/write-offs.ts'
import { Redelivery } from './repeats.ts'
import { beginReturns, dropUsed, endPayment, finishReturn } from './returns.ts'
import type { OwnToken } from './rules.ts'
import { WalletState } from './state.ts'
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

/** What the parts of a wallet share. */
export interface WalletContext {
  readonly home: WalletHome
  readonly book: WalletState
  readonly parties: Counterparties
  readonly news: MemberNews
}

/** An entry after an attempt, and the problem that stopped it, if any. */
export interface Outcome<T extends Entry = Entry> {
  readonly entry: T
  readonly problem: MupibError | undefined
  /** An order has failed for good, so the wallet has dropped it. */
  readonly isRefused?: boolean
}

export interface Recovered {
  readonly outcomes: readonly Outcome[]
  readonly problem: MupibError | undefined
  /** Tokens for which the bank says that the account has paid, although this wallet has not ordered them. */
  readonly unordered: number
}

/** Returns the error for a check of the store that the auditor has not answered. */
function unconfirmed(cause: unknown, hint: string): MupibError {
  const { code, message } = toMupibError(cause)
  const what = `the auditor does not confirm that this wallet is no old copy: ${message}`
  return new MupibError(passingCodes.includes(code) ? code : 'refused', what, { hint, cause })
}

export class Wallet {
  readonly home: WalletHome
  readonly book: WalletState
  readonly #context: WalletContext
  readonly #orders: Orders
  readonly #payments: Payments
  readonly #repeats = new Redelivery()
  readonly #reviewing = new Mutex()
  readonly #ending = new AbortController()
  #isCurrent: Promise<void> | undefined
  /** Entries in progress, by number; nothing else works on them meanwhile. */
  readonly #busy = new Map<number, Promise<Outcome>>()

  private constructor(home: WalletHome, book: WalletState, news: MemberNews) {
    this.home = home
    this.book = book
    // one for each call in progress
    setMaxListeners(0, this.#ending.signal)
    this.#context = { home, book, news, parties: new Counterparties(home, news, this.#ending.signal) }
    this.#orders = new Orders(this.#context)
    this.#payments = new Payments(this.#context)
  }

  /** Opens the store. Open entries wait for `recover`. Throws what opening a store throws, `not_admitted`. */
  static async open({ home, database }: WalletOptions): Promise<Wallet> {
    const opened = database ?? (await openLevelDatabase(home.store, { genesisHash: bytesOfHex(home.network) }))
    const store = new WalletStore(opened, home.network)
    let news: MemberNews | undefined
    try {
      const { bank, auditor } = home.own
      news = await MemberNews.open({ home, database: opened, bank, auditors: [auditor] })
      return new Wallet(home, await WalletState.open(home, store), news)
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
    checkUnexpired(this.home)
    const entry = await this.#orders.begin(count)
    const outcome = await this.#once(entry, () => this.#orders.take(entry, true))
    if (outcome.problem) throw outcome.problem
    return outcome.entry
  }

  /** Does not ask before every payment, because a store can be replaced by an old copy only while it is closed. */
  #checkStore(): Promise<void> {
    this.#isCurrent ??= refuseOldCopy(this.#context).catch(error => {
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
    checkUnexpired(this.home)
    const auditor = { role: 'auditor', name: this.home.own.auditor } as const
    const [vendor] = await Promise.all([this.#context.parties.offer(purchase.vendor, auditor), this.#checkStore()])
    checkBankServes(this.home)
    const entry = await this.#payments.begin(purchase, vendor)
    const outcome = await this.#once(entry, () => this.#payments.askVendor(entry, true))
    // the vendor may have changed its prices
    if (outcome.problem) this.#context.parties.forgetOffer(vendor.url)
    // the next payment would take the same tokens, and a used one is charged each time
    if (outcome.entry.authorization?.statement.reason === 'invalid_tokens') this.#isCurrent = undefined
    return outcome
  }

  /** Works on an entry, alone. If that fails, returns the problem with the entry as far as it came. */
  #once<T extends Entry>(entry: T, work: () => Promise<T>): Promise<Outcome<T>> {
    const busy = this.#busy.get(entry.number)
    if (busy) return busy as Promise<Outcome<T>>
    // `recover` may have come upon an entry that another call is still writing
    const run = this.book
      .written()
      .then(work)
      .then(
        done => ({ entry: done, problem: undefined }),
        error => this.#failed(entry, toMupibError(error)),
      )
      .finally(() => this.#busy.delete(entry.number))
    this.#busy.set(entry.number, run)
    return run
  }

  #failed<T extends Entry>(entry: T, problem: MupibError): Outcome<T> {
    const open = this.book.openEntries.find(({ number }) => number === entry.number) as T | undefined
    // an order whose tokens could not be written is no longer open in memory either
    const isRefused = !open && entry.kind === 'withdrawal' && !this.book.hasFailed
    return { entry: open ?? entry, problem, isRefused }
  }

  /**
   * Continues everything that is open: orders, payments, returns, tokens of a restored wallet. Returns how far each
   * came, and why restored tokens are still unchecked. Only an auditor's signed answer frees tokens.
   * @param mayBeOld also ask bank and auditor for what the store lacks, and then give back what is too old to pay
   */
  async recover(mayBeOld = this.restoration !== undefined): Promise<Recovered> {
    const { news } = this.#context
    const unheard = await (mayBeOld ? news.catchUp() : news.refresh()).then(() => undefined, toMupibError)
    const canAsk = mayBeOld && !this.home.members.hasEnded('bank', this.home.own.bank)
    const found = canAsk ? await this.#orders.find().catch(toMupibError) : 0
    const [unordered, unasked] = typeof found === 'number' ? [found] : [0, found]
    const unreviewed = await this.#reviewing
      .run(() => reviewWriteOffs(this.#context))
      .then(() => undefined, toMupibError)
    const outcomes = await this.#recoverAll(this.book.openEntries)
    // the bank was not asked about tokens that have arrived or become free just now
    if (outcomes.length > 0) this.#isCurrent = undefined
    // returns that came of them
    const began = this.book.openEntries.filter(
      ({ kind, number }) => kind === 'return' && !outcomes.some(({ entry }) => entry.number === number),
    )
    outcomes.push(...(await this.#recoverAll(began)))
    const old = mayBeOld ? await this.#checkStore().then(() => undefined, toMupibError) : undefined
    const problem = await this.checkRestored().then(returns => void outcomes.push(...returns), toMupibError)
    // only from a store that is known to be current, or some might be spent already
    if (mayBeOld && !unasked && !old) outcomes.push(...(await this.#returnLate()))
    return { outcomes, unordered, problem: problem ?? unasked ?? old ?? unreviewed ?? unheard }
  }

  /**
   * Lets `recover` fetch tokens that the bank's operator, or a thief of its key, has ordered. Another program may have
   * spent some, so the wallet goes on as after a restore if there are any (U6). Throws what asking the bank throws.
   */
  async adoptUnordered(): Promise<void> {
    await this.#context.news.catchUp()
    if ((await this.#orders.find()) > 0) await this.book.doubt(Date.now())
  }

  /** Returns the former banks that list tokens which this wallet lacks, or do not answer. */
  leftAtFormerBanks(): Promise<LeftAtBank[]> {
    return this.#orders.leftAtFormerBanks()
  }

  /** Gives back tokens that are too old to pay. Those that have only just arrived or become free may be about to expire. */
  async #returnLate(): Promise<readonly Outcome[]> {
    const late = this.book.tokensIn('free').filter(({ group }) => group.payBy <= Date.now())
    return this.#giveBack(late)
  }

  /** Begins small returns first: one that is too large for the link would keep them from their turn. */
  #recoverAll(entries: readonly Entry[]): Promise<Outcome[]> {
    const sizeOf = (entry: Entry): number => (entry.kind === 'return' ? entry.payment.tokens.length : 0)
    const bySize = entries.toSorted((a, b) => sizeOf(a) - sizeOf(b))
    const begun = new Map(bySize.map(entry => [entry, this.#recoverEntry(entry)]))
    return Promise.all(entries.map(entry => begun.get(entry)!))
  }

  #recoverEntry(entry: Entry): Promise<Outcome> {
    switch (entry.kind) {
      case 'withdrawal':
        return this.#repeat(entry, () => this.#orders.take(entry))
      case 'payment':
        return this.#recoverPayment(entry)
      case 'return':
        return this.#repeat(entry, () => finishReturn(this.#context, entry))
    }
  }

  /** Each kind has its own queue: an order that always times out must not hold up the return of tokens that expire. */
  #repeat<T extends Entry>(entry: T, send: () => Promise<T>): Promise<Outcome<T>> {
    return this.#once(entry, () => this.#repeats.run(`${entry.kind} ${this.book.bankOf(entry)}`, send))
  }

  /**
   * Asks the vendor first, who has the item; if it is silent, the auditor; then the vendor again for the missing
   * receipt. The auditor is also asked about a claim, because it may have lost its approval.
   */
  async #recoverPayment(entry: PaymentEntry): Promise<Outcome<PaymentEntry>> {
    const asked = await this.#once(entry, () => this.#payments.askVendor(entry, false))
    const hasEnded = this.home.members.hasEnded('auditor', entry.payment.auditor)
    if (asked.entry.state === 'claim' && !hasEnded) {
      const isUnsold = asked.problem?.code === 'not_found' || asked.entry.receipt?.statement.outcome === 'refused'
      const ruled = await this.#once(asked.entry, () => this.#payments.regain(asked.entry, isUnsold))
      // the user has to hear that a later attempt can bring the tokens back
      if (ruled.entry.state !== 'claim' || ruled.problem?.code === 'too_early') return ruled
      return { ...ruled, problem: asked.problem ?? ruled.problem }
    }
    if (asked.entry.state !== 'open') return asked
    if (hasEnded)
      return this.#once(asked.entry, async () => {
        // this may sign a return; if the store turns out to be old, the tokens become unchecked instead
        const before = this.restoration?.restoredAt
        await this.#checkStore().catch((error: unknown) => {
          const isAsked = !this.home.members.hasEnded('auditor', this.home.own.auditor)
          if (!isAsked || this.restoration?.restoredAt !== before) return
          throw unconfirmed(error, 'try again later, or name another auditor in config.json')
        })
        return endPayment(this.#context, asked.entry)
      })
    const ruled = await this.#once(asked.entry, () => this.#payments.inquire(asked.entry))
    if (ruled.entry.state !== 'claim' || asked.problem) return ruled
    return this.#once(ruled.entry, () => this.#payments.askVendor(ruled.entry, false))
  }

  /**
   * Returns free tokens to the bank: `count` of them, earliest pay-by date first; all by default. Throws
   * `insufficient_tokens`, `certificate_dead`, `store_behind` if the wallet's store is an old copy, and what asking the auditor about that throws.
   * @param isAnyway go on without the auditor's answer: it must not be able to hold back its users' money
   */
  async returnTokens(count?: number, isAnyway = false): Promise<readonly Outcome<ReturnEntry>[]> {
    checkUnexpired(this.home)
    checkBankServes(this.home)
    const before = this.restoration?.restoredAt
    await this.#checkStore().catch(error => {
      // only the wallet's own finding counts
      if (this.restoration?.restoredAt !== before) throw error
      if (isAnyway) return
      throw unconfirmed(error, 'if you are sure, add --anyway; tokens that you did spend count as spent twice')
    })
    const unchecked = this.book.tokensIn('unchecked').length
    // whoever empties a wallet before its key is revoked must not take this for done
    if (count === undefined && unchecked > 0 && this.book.tokensIn('free').length === 0)
      throw new MupibError('insufficient_tokens', `no token is free, and ${unchecked} are unchecked`, {
        hint: 'mupib user recover checks them; mupib user return --unchecked gives them back at once',
      })
    return this.#giveBack(this.book.tokensIn('free'), count)
  }

  /**
   * Returns all unchecked tokens without asking the auditor, who could otherwise hold them back until they expire (U6).
   * One that does wait in its queue is then spent twice, and charged. Throws what asking the bank throws.
   */
  async returnUnchecked(): Promise<readonly Outcome<ReturnEntry>[]> {
    // a restored store knows only the certificates in genesis
    await this.#context.news.refresh()
    checkBankServes(this.home)
    await dropUsed(this.#context)
    return this.#giveBack(this.book.tokensIn('unchecked'))
  }

  /** Returns `count` of these tokens to the bank; all by default. */
  async #giveBack(tokens: readonly OwnToken[], count?: number): Promise<readonly Outcome<ReturnEntry>[]> {
    const entries = await beginReturns(this.#context, count, tokens)
    return Promise.all(entries.map(entry => this.#once(entry, () => finishReturn(this.#context, entry))))
  }

  /**
   * Asks auditor and bank about the tokens of a restored wallet (U6), and returns to the bank those that must not be
   * spent. Throws `too_early`, and if one of them does not answer.
   */
  async checkRestored(): Promise<readonly Outcome<ReturnEntry>[]> {
    const { book, restoration } = this
    if (!restoration) return []
    const stranded = await checkRestored(this.#context, restoration)
    return this.#giveBack(stranded.filter(token => book.isUnchanged(token)))
  }

  /** Returns what the wallet holds. Amounts in minor units. */
  balance(): Record<string, unknown> {
    const now = Date.now()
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
      /** By this machine's clock. Outages of the ledger extend an expiry, so returning all tokens may still bring money. */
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
  account(limits?: CallLimits): Promise<Record<string, unknown>> {
    return this.#context.parties.bank(this.home.own.bank, 'GET', '/account', undefined, limits)
  }

  /**
   * Throws if the bank is away or refuses this wallet, as it does for a wrong clock. An order or a return cannot be taken
   * back, and would tie up money meanwhile.
   */
  async reachBank(): Promise<void> {
    checkUnexpired(this.home)
    // or the thief of a key that is revoked by now could answer, and confirm a return
    await this.#context.news.refresh()
    await this.account().catch(error => {
      // what needs no answer of a removed bank goes on
      if (this.home.members.hasEnded('bank', this.home.own.bank)) return
      const { code, message, hint, fields } = toMupibError(error)
      throw new MupibError(code, message, {
        ...fields,
        hint: `nothing was begun${hint ? `; ${hint}` : ''}`,
        cause: error,
      })
    })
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
      () => this.#context.news.close(),
      () => this.book.store.close(),
    )
  }
}
