// A wallet: withdraws tokens, pays with them, and returns them. Everything that it signs is on disk before it is sent,
// and everything that it receives is checked before it is used. This file also connects the wallet to recovery/, which
// finishes interrupted work. Commands and other programs use this class alike, so nothing here prints.
// Shipped programs open it with its extensions, as a `FullWallet` (node/extensions/wallet.ts).

import { setMaxListeners } from 'node:events'
import { bytesOfHex, toHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { type Refund, refundsFromJson, refundsPerPage } from '../../proto/payment/refund.ts'
import { currencyOf } from '../party/currency.ts'
import { MemberNews } from '../party/members/member-news.ts'
import { checkUnexpired } from '../party/own-certificate.ts'
import { bankRequests } from '../party/requests/bank.ts'
import type { CallLimits } from '../platform/http/client.ts'
import { toMupibError } from '../platform/runtime/errors.ts'
import { abandon, shutDown } from '../platform/runtime/shut-down.ts'
import type { Database } from '../platform/storage/database.ts'
import type { KeyRange } from '../platform/storage/keys.ts'
import { openLevelDatabase } from '../platform/storage/level-database.ts'
import type { WalletContext, WalletRecoveryHooks } from './context.ts'
import { Counterparties } from './counterparties.ts'
import { isOpenEntry, type PaymentEntry, type ReturnEntry, type WalletEntry, type Withdrawal } from './entries.ts'
import { EntryRunner, type Outcome } from './entry-runner.ts'
import { Funds } from './funds.ts'
import type { WalletHome } from './home.ts'
import { countOf, oldestOf } from './inventory.ts'
import { Orders } from './orders.ts'
import { deadlineMsOf, Payments, type Purchase } from './payments.ts'
import type { LeftAtBank } from './recovery/missing-orders.ts'
import { type Recovered, WalletRecovery } from './recovery/recovery.ts'
import { returnToBank } from './returns.ts'
import { worthOf } from './rules.ts'
import { checkBankServes, WalletState } from './state.ts'
import { historyRanges, type Restoration, WalletStore } from './store.ts'

export interface WalletOptions {
  readonly home: WalletHome
  /** The store. By default, the wallet opens the one that its config names. */
  readonly database?: Database
}

/** A wallet's open store, and its news of members. */
export type OpenedWallet = Pick<WalletContext, 'home' | 'state' | 'news'>

/** The parts of a wallet with which an extension makes payments of its own. */
export interface WalletParts {
  readonly context: WalletContext
  readonly payments: Payments
  readonly funds: Funds
  readonly recovery: WalletRecoveryHooks
}

/**
 * Opens a wallet's store. Throws like opening a store, and `not_admitted`.
 * @param moreHistory the rows of extensions that continue `historyRanges`
 */
export async function openWalletStore(
  { home, database }: WalletOptions,
  moreHistory: readonly KeyRange[] = [],
): Promise<OpenedWallet> {
  const options = { genesisHash: bytesOfHex(home.network), history: [...historyRanges, ...moreHistory] }
  const opened = database ?? (await openLevelDatabase(home.store, options))
  const store = new WalletStore(opened, home.network)
  let news: MemberNews | undefined
  try {
    const { bank, auditor } = home.own
    news = await MemberNews.open({ home, database: opened, bank, auditors: [auditor] })
    return { home, state: await WalletState.open(home, store), news }
  } catch (error) {
    return abandon(error, news, store)
  }
}

export class WalletCore {
  readonly home: WalletHome
  readonly state: WalletState
  readonly #funds: Funds
  readonly #context: WalletContext
  readonly #orders: Orders
  readonly #payments: Payments
  readonly #recovery: WalletRecovery
  readonly #ending = new AbortController()

  protected constructor({ home, state, news }: OpenedWallet) {
    this.home = home
    this.state = state
    // Every call in progress listens to this signal, so there is no limit to its listeners.
    setMaxListeners(0, this.#ending.signal)
    const parties = new Counterparties(home, news, this.#ending.signal)
    this.#context = { home, state, news, parties, runner: new EntryRunner(state), ending: this.#ending.signal }
    this.#orders = new Orders(this.#context)
    this.#payments = new Payments(this.#context)
    this.#recovery = new WalletRecovery(this.#context, this.#orders, this.#payments)
    this.#funds = new Funds(this.#context, this.#orders, this.#recovery)
  }

  /** Opens a wallet without extensions. Open entries wait for `recover`. Throws like `openWalletStore`. */
  static async open(options: WalletOptions): Promise<WalletCore> {
    return new WalletCore(await openWalletStore(options))
  }

  protected get parts(): WalletParts {
    return { context: this.#context, payments: this.#payments, funds: this.#funds, recovery: this.#recovery }
  }

  /** Returns when the store was restored; undefined if it was not. */
  get restoration(): Restoration | undefined {
    return this.state.restoration
  }

  get tokenValue(): bigint {
    return this.home.members.named('bank', this.home.own.bank).tokenValue
  }

  /**
   * Orders tokens of the base value from the bank and receives them. Throws the bank's refusal. After any other failure, an order that
   * was sent stays open for `recover`.
   */
  async withdraw(count: number): Promise<Withdrawal> {
    checkUnexpired(this.home)
    const [entry] = (await this.#orders.begin([{ value: this.tokenValue, count }])) as [Withdrawal]
    const outcome = await this.#context.runner.run(entry, () => this.#orders.send(entry, true))
    if (outcome.problem) throw outcome.problem
    return outcome.entry
  }

  /** Withdraws a mix of tokens for an amount in minor units. Throws `bad_input`, and like `withdraw`. */
  async withdrawAmount(amount: bigint): Promise<Withdrawal[]> {
    this.checkOpen()
    checkUnexpired(this.home)
    return this.#funds.withdraw(amount)
  }

  /**
   * Pays for an item, after making change if it needs that. The payment's state says how it went. Throws only if no payment was signed, for example
   * `store_behind` if the wallet's store is an old copy.
   * @param agree is asked about the vendor's listed price if the purchase names none, and throws to refuse it
   */
  async pay(
    purchase: Purchase,
    agree?: (vendor: string, price: bigint) => Promise<void>,
  ): Promise<Outcome<PaymentEntry>> {
    checkUnexpired(this.home)
    const auditor = { role: 'auditor', name: this.home.own.auditor } as const
    const [vendor] = await Promise.all([
      this.#context.parties.offer(purchase.vendor, auditor),
      this.#recovery.checkStore(),
    ])
    checkBankServes(this.home)
    const price = purchase.price ?? vendor.prices.get(purchase.item) ?? 0n
    if (purchase.price === undefined && vendor.prices.has(purchase.item)) await agree?.(vendor.name, price)
    const need = { price, deadlineMs: deadlineMsOf(purchase, this.home), topUp: 0n }
    const entry = await this.#funds.pay(need, () => this.#payments.begin(purchase, vendor))
    const outcome = await this.#context.runner.run(entry, () => this.#payments.askVendor(entry, true))
    // The payment may have failed because the vendor has changed its prices.
    if (outcome.problem) this.#context.parties.forgetOffer(vendor.url)
    if (outcome.entry.state === 'open') this.state.noteUnspent(entry.payment.tokens)
    // Check the store again. Otherwise the next payment would take the same used tokens, and the user would be charged
    // for them again.
    if (outcome.entry.authorization?.statement.reason === 'invalid_tokens') this.#recovery.forgetStoreCheck()
    return outcome
  }

  /**
   * Returns free tokens to the bank: `count` of them, earliest pay-by date first; all by default. Throws
   * `insufficient_tokens`, `certificate_dead`, `store_behind` if the wallet's store is an old copy, and what asking the
   * auditor about that throws.
   * @param isAnyway continue without the auditor's answer, so that a silent auditor cannot hold back a user's money
   */
  async returnTokens(count?: number, isAnyway = false): Promise<readonly Outcome<ReturnEntry>[]> {
    checkUnexpired(this.home)
    checkBankServes(this.home)
    await this.#recovery.checkStoreForReturn(isAnyway)
    const [free, unchecked] = [this.state.runsIn('free'), countOf(this.state.runsIn('unchecked'))]
    // A user who empties the wallet before its key is revoked must learn that money is left in it.
    if (count === undefined && unchecked > 0 && free.length === 0)
      throw new MupibError('insufficient_tokens', `no token is free, and ${unchecked} are unchecked`, {
        hint: 'mupib user recover checks them; mupib user return --unchecked gives them back at once',
      })
    const unexpired = free.filter(({ group }) => group.expiry > Date.now())
    const tokens = this.state.tokensOf(count === undefined ? free : oldestOf(unexpired, count))
    return returnToBank(this.#context, this.#recovery, tokens, count)
  }

  /**
   * Continues all open orders, payments and returns, and checks the tokens of a restored wallet.
   * @param mayBeOld also ask bank and auditor for what the store lacks, and then return tokens that are too old to pay
   */
  recover(mayBeOld = this.restoration !== undefined): Promise<Recovered> {
    return this.#recovery.recover(mayBeOld)
  }

  /** Continues those of these entries that are open, and returns the outcomes of all. Unlike `recover`, it waits for a vendor's answer. */
  async finish<T extends WalletEntry>(entries: readonly T[]): Promise<Outcome<T>[]> {
    await this.#context.news.refresh()
    const finish = async (entry: WalletEntry): Promise<Outcome> => {
      if (!isOpenEntry(entry)) return { entry, problem: undefined }
      if (entry.kind === 'payment' && Date.now() <= entry.payment.details.deadline)
        return this.#context.runner.run(entry, () => this.#payments.askVendor(entry, true))
      return (await this.#recovery.resume([entry]))[0]!
    }
    return (await Promise.all(entries.map(finish))) as Outcome<T>[]
  }

  /** Asks auditor and bank about the unchecked tokens of a restored wallet (U6). */
  checkRestored(): Promise<readonly Outcome<ReturnEntry>[]> {
    return this.#recovery.checkRestored()
  }

  /** Returns all unchecked tokens to the bank without asking the auditor. */
  returnUnchecked(): Promise<readonly Outcome<ReturnEntry>[]> {
    return this.#recovery.returnUnchecked()
  }

  /** Lets `recover` fetch tokens that somebody else has ordered for this wallet's account. */
  adoptUnordered(): Promise<void> {
    return this.#recovery.adoptUnordered()
  }

  /** Returns the former banks that list tokens which this wallet lacks, or do not answer. */
  leftAtFormerBanks(): Promise<LeftAtBank[]> {
    return this.#recovery.leftAtFormerBanks()
  }

  /** Returns what the wallet holds. Amounts in minor units. */
  balance(): Record<string, unknown> {
    const now = Date.now()
    const { usable } = this.state
    const { free = [], pledged = [], returning = [], unchecked = [] } = Object.groupBy(usable, run => run.state.kind)
    const spendable = free.filter(({ group }) => group.payBy > now)
    return {
      name: this.home.name,
      publicKey: toHex(this.home.key.publicKey),
      bank: this.home.own.bank,
      auditor: this.home.own.auditor,
      tokenValue: this.tokenValue,
      amount: worthOf(spendable),
      tokens: countOf(spendable),
      /** Too old for payments, but the bank refunds them until they expire. */
      payByPassed: countOf(free.filter(({ group }) => group.payBy <= now && group.expiry > now)),
      /**
       * Expired by this machine's clock. Outages of the ledger extend an expiry, so returning all tokens may still
       * bring money.
       */
      expired: countOf(free.filter(({ group }) => group.expiry <= now)),
      pledged: countOf(pledged),
      returning: countOf(returning),
      unchecked: countOf(unchecked),
      ofOtherBanks: this.state.tokens.size - countOf(usable),
      open: this.state.openEntries.length,
      totals: this.state.totals,
    }
  }

  /** Asks for news if the wallet knows no currency, because its bank may have named one since. Never throws. */
  async learnCurrency(): Promise<void> {
    if (currencyOf(this.home) === undefined) await this.#context.news.refresh()
  }

  /** Returns the account at the bank, according to the bank. */
  account(limits?: CallLimits): Promise<Record<string, unknown>> {
    return this.#context.parties.bank(this.home.own.bank, bankRequests.account(), limits)
  }

  /** Returns the newest refunds that vendors have paid into the account, oldest first. Throws what asking the bank throws. */
  async refunds(limit: number, limits?: CallLimits): Promise<Refund[]> {
    let newest: Refund[] = []
    for (let after = 0; ; after = newest.at(-1)!.entry) {
      const reply = await this.#context.parties.bank(this.home.own.bank, bankRequests.refunds({ after }), limits)
      const page = refundsFromJson(reply).filter(({ entry }) => entry > after)
      newest = [...newest, ...page].slice(-limit)
      if (page.length < refundsPerPage) return newest
    }
  }

  /** Returns a page of the account's statement, from after an entry. Throws what asking the bank throws. */
  statement(after: number, limits?: CallLimits): Promise<unknown> {
    return this.#context.parties.bank(this.home.own.bank, bankRequests.statement({ after }), limits)
  }

  /**
   * Throws if the bank is unreachable or refuses this wallet, as it does for a wrong clock. Commands call this first,
   * because an order or a return cannot be cancelled once it is begun, and would tie up money meanwhile.
   */
  async reachBank(): Promise<void> {
    checkUnexpired(this.home)
    // Learn of revocations first. Otherwise the thief of a revoked key could answer as the bank, and confirm a return.
    await this.#context.news.refresh()
    await this.account().catch(error => {
      // A removed bank need not answer: the wallet can still do the work that does not depend on it.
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
  async history(limit = 1_000): Promise<readonly WalletEntry[]> {
    const entries: WalletEntry[] = []
    for await (const entry of this.state.store.newest(limit)) entries.push(entry)
    return entries
  }

  /** Throws `stopped` once the wallet is closed. */
  checkOpen(): void {
    if (this.#ending.signal.aborted) throw new MupibError('stopped', 'the wallet is closed')
  }

  /** Ends calls in progress and closes the store. */
  async close(): Promise<void> {
    this.#ending.abort()
    await this.#context.runner.drained()
    await shutDown(
      () => this.closeExtensions(),
      () => this.#context.news.close(),
      () => this.state.store.close(),
    )
  }

  /** `close` calls this after the work on entries has ended, and while the store is still open. */
  protected async closeExtensions(): Promise<void> {}
}
