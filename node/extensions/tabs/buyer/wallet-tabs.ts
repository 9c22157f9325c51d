// A wallet's tabs: finds one for each call, opens the next before money or time runs out, closes those that it has left,
// and checks what their sellers have claimed. They are in the wallet's channel store. See docs/building/tabs.md.
//
// A call waits while the maxima of open calls fill the deposits or the budget. It fails if no call to that server ends
// for a minute, or for the seller's timeout if that is longer. A wallet that is short of budget first closes its idle
// tabs, which returns their unused credit. A stream begins on a tab with at least 15 minutes left, unless no fresh one
// can open.
//
// Limit: A dishonest vendor can take the unused credit of several tabs before the wallet sees its first claim. A wallet
// has a tab for each origin, and more than one while it replaces a tab or old ones still carry streams. `tab.total`
// bounds the loss.
import { bytesEqual } from '../../../../proto/bytes.ts'
import type { Certificate } from '../../../../proto/certificates.ts'
import { channelEscrow } from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { formatAmount } from '../../../../proto/money.ts'
import { certificateBytes } from '../../../../proto/payment/certificate-text.ts'
import { formatMicros, formatPrice, isMetered, micro, unitsFor } from '../../../../proto/tabs/price.ts'
import { type TabTerms, tabLimits } from '../../../../proto/tabs/wire.ts'
import { isoTime } from '../../../../proto/time.ts'
import type { ChannelStatus } from '../../../../proto/verdict.ts'
import { currencyOf } from '../../../party/currency.ts'
import { checkUnexpired } from '../../../party/own-certificate.ts'
import { toMupibError } from '../../../platform/runtime/errors.ts'
import { KeyedMutex, SingleFlight } from '../../../platform/runtime/mutex.ts'
import { abandon, shutDown } from '../../../platform/runtime/shut-down.ts'
import { atMost } from '../../../platform/runtime/timers.ts'
import type { WalletContext } from '../../../wallet/context.ts'
import { checkBankServes } from '../../../wallet/state.ts'
import { draftChannel } from '../../channels/buyer/draft.ts'
import { channelLimits } from '../../channels/limits.ts'
import { ChannelLedger } from '../../channels/relays.ts'
import { type ChannelStore, openChannelStore } from '../../channels/store.ts'
import type { Budget, Spending } from '../../paywall/buyer/spending.ts'
import type { TabLimits } from './limits.ts'
import { greatest, least, sizeOfTab } from './rules.ts'
import { SellerRecords } from './seller-records.ts'
import { type BuyerRow, BuyerTab, type TabContext } from './tab.ts'
import { BuyerCall, firstMaxOf, isOverBudget, leastMaxOf, overBudget, roomIn } from './tab-call.ts'
import { type BuyerTabShown, showTabs } from './views.ts'

/** A seller's terms, once its certificate is checked. */
export interface Quote extends TabTerms {
  /** The tab's address, in full. */
  readonly address: string
  readonly origin: string
  readonly publicKey: Uint8Array
  /** `certificate`, as it was checked. */
  readonly checked: Certificate
}

interface BeginOptions {
  readonly signal?: AbortSignal | undefined
  /** The caller can pay with tokens instead. */
  readonly takesTokens?: boolean
}

const sellerKey = ({ origin, checked }: Quote): string => `${origin} ${checked.facts.fingerprint}`

// The stages of a wallet's tab. A stream cannot move to another tab, so the wallet replaces one long before it ends.

/** The tab in use, and the one before or after it. A seller gets no third until it has settled one, or one is draining. */
const tabsOfSellerMax = 2

/** In milliseconds. */
const times = {
  /** With less time left, the next call opens a fresh tab in the background. */
  renew: 1_200_000,
  /** With less time left, a call waits for a fresh tab. So every stream has at least this long. */
  aging: 900_000,
  /** With less time left, a tab gets no call even if no fresh one opens. */
  lastCall: 60_000,
  /** How long a call waits for room while no other call ends: the seller's timeout, within these bounds. */
  room: 60_000,
  roomMax: 600_000,
  /** After a failure, how long the wallet does not try to open or close a tab in the background. */
  rest: 15_000,
  sweep: 2_000,
  /** If a tab is not settled this long after its expiry, the wallet takes its seller to be away. */
  overdue: 3_600_000,
} as const

const msLeft = ({ terms }: BuyerTab): number => terms.expiry - Date.now()

const isLow = (tab: BuyerTab): boolean => tab.books.rest < tab.books.deposit / 4n || msLeft(tab) < times.renew

const isAging = (tab: BuyerTab): boolean => msLeft(tab) < times.aging

const isOver = (tab: BuyerTab): boolean =>
  msLeft(tab) < times.lastCall || (!tab.isReady && Date.now() > tab.terms.openBy && !tab.status)

const isOverdue = (tab: BuyerTab): boolean => msLeft(tab) < -times.overdue

/** The buyer has left the tab, and keeps it open only for its remaining calls. */
const isDraining = (tab: BuyerTab): boolean => tab.endedBy === 'buyer' && tab.calls.size > 0

/** Returns whether closing an idle tab would remove the reason why the next one has not opened. */
function isInTheWay({ calls, books }: BuyerTab, { code, fields }: MupibError): boolean {
  if (calls.size > 0) return false
  if (code !== 'insufficient_funds') return code === 'over_budget' && !('spent' in fields)
  // The account gets the deposit back, less what was spent.
  return /^\d+$/.test(`${fields.balance}`) && BigInt(`${fields.balance}`) * micro >= books.credit
}

export class WalletTabs {
  readonly #context: TabContext
  readonly #records: SellerRecords
  /** The tabs that are not settled and reviewed. */
  readonly #tabs = new Set<BuyerTab>()
  readonly #closing = new SingleFlight<BuyerTab, void>()
  /** Calls to one seller take turns at making room, so that they open one tab between them. */
  readonly #sellers = new KeyedMutex<string>()
  readonly #renewing = new SingleFlight<string, unknown>()
  /** Why a tab has last failed to close, or a seller's to open, and when by the monotonic clock. */
  readonly #failures = new Map<BuyerTab | string, { readonly at: number; readonly error: MupibError }>()
  /** Deposits of the tabs that are being drafted, in minor units. */
  #drafting = 0n
  #callEnded: ReturnType<typeof Promise.withResolvers<void>> | undefined
  #timer: ReturnType<typeof setInterval> | undefined

  private constructor(wallet: WalletContext, spending: Spending, store: ChannelStore) {
    const { home, ending, news } = wallet
    const auditors = home.members.all('auditor').map(({ name }) => name)
    const ledger = new ChannelLedger(home, home.own.bank, auditors, ending, news)
    const freeBudget = this.freeBudget.bind(this)
    this.#context = { ...wallet, spending, store, ledger, onCallEnded: () => this.#wake(), freeBudget }
    this.#records = new SellerRecords(store.database)
  }

  /** Opens the channel store, and resumes the tabs in it. Throws what opening a store throws. */
  static async open(wallet: WalletContext, spending: Spending): Promise<WalletTabs> {
    const store = await openChannelStore(wallet.home)
    try {
      const tabs = new WalletTabs(wallet, spending, store)
      await store.indexTabs('wallet')
      for (const channel of await store.unreviewedTabs()) {
        // The deposit of a former key's tab comes back at its expiry.
        const isOwn = bytesEqual(store.channel(channel)!.terms.client, wallet.home.key.publicKey)
        if (isOwn) tabs.#tabs.add(new BuyerTab(tabs.#context, channel))
      }
      tabs.#timer = setInterval(() => tabs.#sweep(), times.sweep)
      tabs.#timer.unref?.()
      return tabs
    } catch (error) {
      return abandon(error, store)
    }
  }

  /** Checks the terms in the answer of a URL. Throws `refused`, and for a bad certificate. */
  async quote(terms: TabTerms, url: string): Promise<Quote> {
    const { home, news, parties } = this.#context
    const { origin } = new URL(url)
    const address = URL.canParse(terms.address, url) ? new URL(terms.address, url) : undefined
    if (address?.origin !== origin) throw new MupibError('refused', `${origin} wants its tab opened at another server`)
    await news.refresh()
    const checked = await news.read(() => parties.checkVendor(terms.vendor, certificateBytes(terms.certificate)))
    if (terms.bank !== home.own.bank)
      throw new MupibError(
        'refused',
        `a tab needs both accounts at one bank, and ${terms.vendor} is not at ${home.own.bank}`,
      )
    return { ...terms, address: address.href, origin, publicKey: checked.facts.publicKey, checked }
  }

  /**
   * Begins a call, after opening a tab if that is needed. Throws `price_too_high`, `over_budget`, `blocked`, and why no
   * tab could be opened.
   */
  async begin(quote: Quote, limits: TabLimits, { signal, takesTokens }: BeginOptions = {}): Promise<BuyerCall> {
    const begunAt = performance.now()
    // Calls that have waited together fail together. One that tokens can pay does not repeat a recent failure either.
    const since = takesTokens ? begunAt - times.rest : begunAt
    const attempt = async (): Promise<BuyerCall | undefined> => {
      // Enough rounds to close a tab, find the next one ended, and open a third.
      for (let round = 0; round < 6; round++) {
        signal?.throwIfAborted()
        const call = this.beginAtOnce(quote, limits)
        if (call || !(await this.#makeRoom(quote, limits, since))) return call
      }
      throw new MupibError('refused', `${quote.vendor} serves none of its tabs`)
    }
    await this.loadBudget(limits)
    for (;;) {
      let shortage: MupibError | undefined
      try {
        const call = this.beginAtOnce(quote, limits) ?? (await this.#sellers.run(sellerKey(quote), attempt, signal))
        if (call) return call
      } catch (error) {
        if (!isOverBudget(error) || !limits.budget) throw error
        shortage = error
        const credit = await this.freeBudget(limits.budget, unitsFor(leastMaxOf(quote.price), 1n))
        if (credit === 'spent') throw error
        if (credit === 'freed') continue
      }
      const waitMs = Math.min(Math.max(times.room, 1_000 * quote.timeoutSeconds), times.roomMax)
      if (performance.now() > Math.max(begunAt, ...this.#tabsAt(quote).map(tab => tab.lastEndAt)) + waitMs)
        throw (
          shortage ??
          new MupibError('timeout', `open calls hold all of the tab with ${quote.vendor}, and none of them ends`, {
            hint: 'read or cancel their responses, or raise tab.deposit',
          })
        )
      await this.#someCallEnded()
      signal?.throwIfAborted()
    }
  }

  /**
   * Closes idle tabs, if the budget would cover an amount in minor units without the unused credit of all tabs. Never throws.
   * @returns `freed` if a tab has closed, `held` if open calls hold the missing credit, and `spent` if waiting cannot help
   */
  async freeBudget(budget: Budget, amount: bigint): Promise<'freed' | 'held' | 'spent'> {
    const holding = this.#counted().filter(tab => tab.books.unused > 0n && !this.#failureOf(tab))
    const unused = holding.reduce((sum, { books }) => sum + books.unused, 0n)
    if (budget.amount - this.#context.spending.spentIn(budget.per) + unused < amount) return 'spent'
    const idle = holding.filter(tab => tab.calls.size === 0)
    if ((await Promise.all(idle.map(tab => this.#tryToClose(tab)))).includes(undefined)) return 'freed'
    return holding.length > idle.length ? 'held' : 'spent'
  }

  /** Reads what the budget has counted so far. */
  async loadBudget({ budget }: TabLimits): Promise<void> {
    if (budget) await this.#context.spending.load(budget.per)
  }

  /** Begins a call if an open tab has room for it. Call `loadBudget` first. Throws like `begin`. */
  beginAtOnce(quote: Quote, limits: TabLimits): BuyerCall | undefined {
    const { home, news } = this.#context
    this.#checkAllowed(quote, limits)
    void news.refresh()
    home.roots.checkCounts(quote.checked, Date.now())
    if (home.members.isDead(quote.checked.facts.fingerprint))
      throw new MupibError('certificate_dead', `${quote.vendor} was revoked`)
    const own = this.#tabsAt(quote)
    const { unit, deposit } = this.#planOf(limits)
    // A stream cannot move to another tab, so it begins only where it has room to grow.
    const max = firstMaxOf(quote.price, limits)
    const wanted = isMetered(quote.price) ? greatest(max, least(limits.maxPrice, deposit / 2n)) : max
    const hasFresh = own.some(tab => !tab.endedBy && tab.isReady && !isLow(tab))
    // If no fresh tab opens, an aging one gives its deposit back for that, or else serves on.
    const failure = own.some(isAging) ? this.#failureOf(sellerKey(quote)) : undefined
    for (const tab of own) {
      const isTooCoarse = tab.terms.unit > greatest(unit, limits.maxPrice / micro)
      const isOtherDraft = tab.isIdleDraft && (tab.books.deposit !== deposit || tab.terms.windowMs !== quote.windowMs)
      const isReplaced = (hasFresh && isLow(tab)) || (failure && isAging(tab) && isInTheWay(tab, failure))
      if (isTooCoarse || isOtherDraft || isOver(tab) || tab.books.rest < wanted || isReplaced) tab.leave('buyer')
    }
    // The seller has ended a tab, and gets no more credit until the wallet has seen what it claims.
    if (own.some(tab => tab.endedBy === 'seller')) return undefined
    const hasRoom = ({ endedBy, isReady, books }: BuyerTab): boolean =>
      !endedBy && isReady && books.bound + max <= books.deposit
    const tab = own.find(tab => hasRoom(tab) && (failure || !isAging(tab)))
    if (!tab) return undefined
    const call = new BuyerCall(this.#context, tab, quote.price, limits)
    if (isLow(tab)) this.#renew(quote, limits, tab)
    return call
  }

  #planOf({ deposit, maxPrice }: TabLimits) {
    const size = sizeOfTab(deposit, maxPrice)
    return { deposit: channelEscrow(size) * micro, ...size }
  }

  #checkAllowed({ vendor, price }: Quote, limits: TabLimits): void {
    const { home, ending } = this.#context
    if (ending.aborted) throw new MupibError('stopped', 'the wallet is closed')
    const refuse = (most: bigint, what: string): never => {
      const [asked, allowed] = [formatPrice(price, currencyOf(home)), formatMicros(most, currencyOf(home))]
      throw new MupibError('price_too_high', `${vendor} asks for ${asked}, and ${what} is ${allowed}`)
    }
    if (leastMaxOf(price) > limits.maxPrice) refuse(limits.maxPrice, 'the most allowed')
    const { deposit } = this.#planOf(limits)
    if (firstMaxOf(price, limits) > deposit) refuse(deposit, 'the deposit of a tab')
    if (!limits.forgive.includes(vendor)) this.#records.check(vendor)
  }

  /** Overdue tabs do not count, or a seller who is gone would keep the wallet from all others for a whole window. */
  #counted(): BuyerTab[] {
    return [...this.#tabs].filter(tab => !isOverdue(tab))
  }

  /** Returns a vendor's overdue tabs under any origin, because a vendor can have as many origins as it likes. */
  #overdueAt({ publicKey }: Quote): BuyerTab[] {
    return [...this.#tabs].filter(tab => isOverdue(tab) && bytesEqual(tab.terms.vendor, publicKey))
  }

  #tabsAt({ origin, publicKey }: Quote): BuyerTab[] {
    return this.#counted().filter(tab => tab.origin === origin && bytesEqual(tab.terms.vendor, publicKey))
  }

  /**
   * Takes one step towards a tab with room. Returns false if the caller has to wait for open calls.
   * @param since a step that has failed after this time is not tried again
   */
  async #makeRoom(quote: Quote, limits: TabLimits, since: number): Promise<boolean> {
    const own = this.#tabsAt(quote)
    // Old tabs too. A wallet that runs only now and then would otherwise never see what the seller has claimed of them.
    const due = [...own, ...this.#overdueAt(quote)].filter(tab => this.#isDue(tab))
    const failures = await Promise.all(due.map(tab => this.#failureOf(tab, since) ?? this.#tryToClose(tab)))
    if (failures.includes(undefined)) return true
    const ended = due.findIndex(tab => tab.endedBy === 'seller' && own.includes(tab))
    if (ended >= 0) throw failures[ended]
    const isBusy = own.some(tab => tab.calls.size > 0 && (tab.isReady || tab.endedBy))
    const earlier = this.#failureOf(sellerKey(quote), isBusy ? undefined : since)
    const obstacle = earlier ?? (await this.#openNext(quote, limits))
    if (obstacle && !earlier && own.some(tab => isAging(tab) && !tab.endedBy)) return true
    if (obstacle && !isBusy) throw obstacle
    return !obstacle
  }

  #failureOf(key: BuyerTab | string, since = performance.now() - times.rest): MupibError | undefined {
    const failure = this.#failures.get(key)
    return failure && failure.at > since ? failure.error : undefined
  }

  #noteFailure(key: BuyerTab | string, cause: unknown): MupibError {
    const error = toMupibError(cause)
    this.#failures.set(key, { at: performance.now(), error })
    return error
  }

  /** Opens a seller's next tab, or goes on with one that is not ready. Returns why that has failed or is not allowed. */
  async #openNext(quote: Quote, limits: TabLimits): Promise<MupibError | undefined> {
    const begun = this.#tabsAt(quote).find(({ endedBy, isReady }) => !endedBy && !isReady)
    const { deposit } = this.#planOf(limits)
    try {
      if (begun && !begun.isIdleDraft) await begun.open()
      else await this.#openWithinTotal(deposit / micro, limits, () => begun ?? this.#draft(quote, limits))
      this.#failures.delete(sellerKey(quote))
      return undefined
    } catch (error) {
      // The next round closes a tab that its seller has refused.
      return begun?.endedBy ? undefined : this.#noteFailure(sellerKey(quote), error)
    }
  }

  /** Opens the tab that will replace this one, while calls go on. */
  #renew(quote: Quote, limits: TabLimits, low: BuyerTab): void {
    const key = sellerKey(quote)
    const isNeeded = (): boolean =>
      !low.endedBy &&
      !this.#failureOf(key) &&
      !this.#tabsAt(quote).some(tab => tab !== low && !tab.endedBy && tab.isReady)
    if (isNeeded())
      void this.#renewing.run(key, () =>
        this.#sellers.run(key, async () => isNeeded() && this.#openNext(quote, limits)),
      )
  }

  /** Opens a tab if its deposit, in minor units, keeps all deposits within the user's total. Throws `over_budget`. */
  async #openWithinTotal(
    deposit: bigint,
    { total }: TabLimits,
    draft: () => BuyerTab | Promise<BuyerTab>,
  ): Promise<void> {
    const held = (): bigint =>
      this.#counted().reduce((sum, tab) => sum + (tab.isIdleDraft ? 0n : channelEscrow(tab.terms)), this.#drafting)
    if (held() + deposit > total)
      await Promise.all(this.#counted().map(tab => this.#isDue(tab) && this.#tryToClose(tab)))
    if (held() + deposit > total)
      throw new MupibError('over_budget', `tabs hold ${formatAmount(held(), currencyOf(this.#context.home))} already`, {
        hint: 'raise tab.total, or call wallet.closeTabs()',
      })
    this.#drafting += deposit
    try {
      // Not awaited here: once its opening has begun, the tab counts by itself.
      return (await draft()).open()
    } finally {
      this.#drafting -= deposit
    }
  }

  /** Stores the terms of a new tab, within the user's limits. */
  async #draft(quote: Quote, limits: TabLimits): Promise<BuyerTab> {
    const { home, store } = this.#context
    checkUnexpired(home)
    checkBankServes(home)
    const { unit, paymentsMax } = this.#planOf(limits)
    const [room, needed] = [roomIn(this.#context, limits), leastMaxOf(quote.price)]
    if (room !== undefined && room < unitsFor(needed, unit) * unit) throw overBudget(this.#context, limits)
    const locked = this.#overdueAt(quote).filter(({ terms }) => Date.now() <= terms.expiry + terms.windowMs)
    if (Math.max(locked.length, this.#tabsAt(quote).filter(tab => !isDraining(tab)).length) >= tabsOfSellerMax)
      throw new MupibError('too_many', `${quote.vendor} has not settled its last ${tabsOfSellerMax} tabs`)
    const now = Date.now()
    const bank = home.members.current('bank', home.own.bank, now).fingerprint
    const parties = { network: home.network, bank, vendor: quote.publicKey }
    const dates = { openBy: now + channelLimits.openWithinMs, expiry: now + tabLimits.lifeMs }
    const terms = { ...parties, ...dates, suite: 'xor', unit, paymentsMax, windowMs: quote.windowMs } as const
    const row: BuyerRow = { index: 0, acknowledged: '0', bound: '0', isReviewed: false }
    const place = { name: quote.vendor, url: quote.address }
    const { channel } = await draftChannel(store, terms, home.key.publicKey, place, row)
    const tab = new BuyerTab(this.#context, channel)
    tab.mayHoldMoney = false
    this.#tabs.add(tab)
    return tab
  }

  #wake(): void {
    this.#callEnded?.resolve()
    this.#callEnded = undefined
  }

  async #someCallEnded(): Promise<void> {
    this.#callEnded ??= Promise.withResolvers<void>()
    await atMost(times.sweep, this.#callEnded.promise)
  }

  /** Returns whether a tab waits to be closed. One that the buyer has left first finishes its calls. */
  #isDue(tab: BuyerTab): boolean {
    if (isOver(tab)) tab.leave('buyer')
    if (tab.endedBy === 'buyer') return tab.calls.size === 0 || Date.now() > tab.terms.expiry
    return tab.endedBy === 'seller'
  }

  #sweep(): void {
    for (const key of this.#failures.keys()) if (!this.#failureOf(key)) this.#failures.delete(key)
    for (const tab of this.#tabs) if (this.#isDue(tab) && !this.#failureOf(tab)) void this.#tryToClose(tab)
  }

  /** Closes and reviews a tab. Returns why it is not settled yet. */
  #tryToClose(tab: BuyerTab): Promise<MupibError | undefined> {
    const close = async (): Promise<void> => {
      if (!this.#tabs.has(tab)) return
      const settlement = await tab.close()
      await (settlement ? this.#review(tab, settlement) : this.#context.store.drop(tab.channel))
      this.#tabs.delete(tab)
      // What has kept another tab from opening may have been this one.
      for (const key of this.#failures.keys()) if (typeof key === 'string') this.#failures.delete(key)
      for (const call of tab.calls) tab.end(call, 0n, false)
    }
    return this.#closing.run(tab, close).then(
      () => undefined,
      error => this.#noteFailure(tab, error),
    )
  }

  /** Notes how the seller has behaved, and takes credit that has come back out of the budget. */
  async #review(tab: BuyerTab, { index, paid }: ChannelStatus): Promise<void> {
    const { state, spending } = this.#context
    const { books } = tab
    await this.#records.note(tab.vendor, {
      isOverclaimed: books.isOverclaimed(index),
      isEarly: tab.endedBy === 'seller',
    })
    await tab.save(books.bound, true)
    // What comes back is the newest credit. Each part leaves the minute in which it was counted.
    let returned = books.credit / micro - paid
    for (const [time, amount] of tab.counted) {
      if (returned > 0n) await state.store.write(spending.add(time, -least(returned, BigInt(amount))))
      returned -= BigInt(amount)
    }
  }

  /** Has every tab closed by its seller, which cuts open calls. Returns the settled ones. Throws if one stays open. */
  async closeAll(channel?: Digest): Promise<BuyerTabShown[]> {
    const tabs = [...this.#tabs].filter(tab => channel === undefined || tab.channel === channel)
    const failures = await Promise.all(tabs.map(tab => this.#tryToClose(tab)))
    for (const [at, { vendor, terms, channel }] of tabs.entries()) {
      const cause = failures[at]
      if (!cause) continue
      const hint = `try again later; what ${vendor} does not claim comes back after ${isoTime(terms.expiry + terms.windowMs)}`
      throw new MupibError(cause.code, `the tab with ${vendor} is not settled: ${cause.message}`, {
        hint,
        channel,
        cause,
      })
    }
    const shown = await Promise.all(tabs.map(tab => this.list(tab.channel)))
    return shown.flat().sort((a, b) => a.expiry - b.expiry)
  }

  /** Returns all tabs that the wallet has ever opened, or those whose digests so begin, oldest first. */
  list(begins = ''): Promise<BuyerTabShown[]> {
    return showTabs(this.#context.store, { begins }, [...this.#tabs])
  }

  /** Stores the books and closes the store. The tabs stay open. The wallet's `ending` must have aborted. */
  async close(): Promise<void> {
    clearInterval(this.#timer)
    this.#wake()
    await shutDown(
      () => this.#renewing.settled(),
      () => this.#closing.settled(),
      () => Promise.all([...this.#tabs].map(tab => tab.stop())),
      () => this.#tabs.clear(),
      () => this.#context.store.close(),
    )
  }
}
