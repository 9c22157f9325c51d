// An honest user with a real wallet. Only the vendor may cheat in its purchases.

import { dirname, join } from 'node:path'
import { backUp } from '../../cli/wallet/operations.ts'
import { FullWallet } from '../../node/extensions/wallet.ts'
import { atMost } from '../../node/platform/runtime/timers.ts'
import { isOpenEntry, type PaymentEntry, type WalletEntry, type Withdrawal } from '../../node/wallet/entries.ts'
import { openWalletHome, type WalletHome } from '../../node/wallet/home.ts'
import { placesIn } from '../../node/wallet/inventory.ts'
import type { Recovered } from '../../node/wallet/recovery/recovery.ts'
import { worthOf } from '../../node/wallet/rules.ts'
import { issuerOf } from '../../node/wallet/state.ts'
import { editConfig } from '../network/folders.ts'
import { pause } from '../shared/waiting.ts'
import { sellAgain } from './network-client.ts'
import {
  againMs,
  lastWordMs,
  noReceipt,
  notInBackup,
  type Payment,
  refusalIn,
  Shopper,
  type ShopperOptions,
  serialOf,
  type TokensGone,
  unlessBug,
} from './shopper.ts'
import type { Purchase } from './trace/trace.ts'

/**
 * Returns whether the auditor approved a payment whose vendor signed a refusal. The wallet keeps such a payment in the
 * state `claim`.
 */
const isSwindled = (entry: WalletEntry): boolean =>
  entry.kind === 'payment' && entry.state === 'claim' && entry.receipt !== undefined

const isOpen = (entry: PaymentEntry): boolean => isOpenEntry(entry) && !isSwindled(entry)

const givesUpAt = ({ payment }: PaymentEntry): number => payment.details.deadline + lastWordMs

/** A bank handles one return of a user at a time, so on slow links more open returns would outlast the run. */
const openReturnsMax = 4

/** Pauses between two attempts. The pause grows with the time already spent, because some payments never close. */
const pauseAfter = (since: number, signal: AbortSignal): Promise<void> =>
  pause(Math.max(againMs, (performance.now() - since) / 8), signal)

export class WalletShopper extends Shopper {
  /** Replaced at each restart. */
  wallet: FullWallet
  #restarting: Promise<void> | undefined
  #recovery: Promise<unknown> | undefined
  /** When the last complete recovery began, in milliseconds since 1970. */
  #askedAt = 0
  /** How far the last recovery came with each open entry. */
  #recovered: Recovered | undefined

  private constructor(wallet: FullWallet, options: ShopperOptions) {
    super(wallet.home, options)
    this.wallet = wallet
  }

  static async open(home: WalletHome, options: ShopperOptions): Promise<WalletShopper> {
    return new WalletShopper(await FullWallet.open({ home }), options)
  }

  /** Closes the wallet in the middle of its work and opens it again, as between two commands. */
  restart(meanwhile?: (folder: string) => unknown): Promise<void> {
    const folder = dirname(this.home.store)
    const reopen = async (): Promise<void> => {
      await this.wallet.close()
      await meanwhile?.(folder)
      this.wallet = await FullWallet.open({ home: openWalletHome(folder) })
      this.#recovered = undefined
      this.#restarting = undefined
    }
    return this.#withWallet(() => (this.#restarting = reopen()))
  }

  /** Writes a backup to a new file. */
  async backUp(file: string): Promise<void> {
    await this.#read(wallet => backUp(wallet, file, undefined))
  }

  /** Recovers until a restored wallet has found its orders and knows what became of every token, or the shopper closes. */
  checkRestored(): Promise<void> {
    const isUnsure = (): boolean =>
      this.#recovered === undefined ||
      this.#recovered.problem !== undefined ||
      this.wallet.state.runsIn('unchecked').length > 0
    return this.#recoverWhile(() => this.#restarting !== undefined || (!!this.wallet.restoration && isUnsure()))
  }

  /** After a restore, names the other bank if orders or unchecked tokens are left there, and recovers at that bank too. */
  async checkRestoredEverywhere(): Promise<void> {
    await this.checkRestored()
    if (!this.wallet.restoration) return
    const left = await this.#read(wallet => wallet.leftAtFormerBanks())
    const { home, state } = this.wallet
    const unchecked = state.tokens.runs.filter(run => run.state.kind === 'unchecked')
    const [bank] = [
      ...left.flatMap(at => ('tokens' in at ? at.bank : [])),
      ...unchecked.map(run => issuerOf(home, [run])),
    ]
    if (bank === undefined) return
    await this.restart(folder => editConfig(join(folder, 'config.json'), () => ({ bank })))
    await this.checkRestored()
  }

  /**
   * Runs `user recover` twice, the second time for orders that a thief has misstated. Then repeats it while the answer
   * is `too_early`.
   */
  async recoverFromTheft(): Promise<void> {
    await this.restart()
    const { wallet } = this
    await wallet.recover(true)
    this.#recovered = await wallet.recover(true)
    await this.#recoverWhile(() => this.#recovered!.outcomes.some(({ problem }) => problem?.code === 'too_early'))
  }

  #withWallet<T>(work: (wallet: FullWallet) => Promise<T>): Promise<T> {
    return this.#restarting !== undefined ? this.#restarting.then(() => this.#withWallet(work)) : work(this.wallet)
  }

  /** Reads the wallet's store, and begins again if a restart closes it meanwhile. */
  #read<T>(read: (wallet: FullWallet) => Promise<T>): Promise<T> {
    return this.#withWallet(wallet =>
      read(wallet).catch(error => {
        const isReplaced = this.#restarting !== undefined || wallet !== this.wallet
        if (isReplaced && unlessBug(error).code === 'stopped') return this.#read(read)
        throw error
      }),
    )
  }

  protected get free(): number {
    const deadline = Date.now() + this.options.deadlineMs
    const worth = worthOf(this.wallet.state.runsIn('free').filter(({ group }) => group.payBy > deadline))
    return Number(worth / this.baseValue)
  }

  protected async order(count: number, until: number): Promise<void> {
    const isAwaited = ({ kind }: WalletEntry): boolean => kind === 'withdrawal' && Date.now() <= until
    try {
      await this.#withWallet<unknown>(wallet =>
        this.options.denominations ? wallet.withdrawAmount(BigInt(count) * this.baseValue) : wallet.withdraw(count),
      )
    } catch (error) {
      if (!this.wallet.state.openEntries.some(isAwaited)) throw error
      unlessBug(error)
      await this.settle(isAwaited)
    }
  }

  protected async pay({ vendor, item, price, behaviour }: Purchase): Promise<Payment> {
    const { deadlineMs } = this.options
    const start = performance.now()
    const { entry, problem } = await this.#withWallet(wallet => wallet.pay({ vendor, item, price, deadlineMs }))
    const refused = problem && refusalIn(problem)
    const last = refused === undefined ? await this.#lastWordOn(entry) : entry
    const latencyMs = performance.now() - start
    const tokens = entry.payment.tokens.length
    if (!last)
      return { payment: entry.digest, tokens, result: 'unknown', reason: notInBackup, waited: false, latencyMs }
    const { state, digest, authorization, payment } = last
    const refusal = isSwindled(last) ? 'swindled' : refused
    if (behaviour === 'replay' && state === 'delivered') await sellAgain(this.home, payment).catch(unlessBug)
    const isDeclined = state === 'declined' || refusal !== undefined
    return {
      payment: digest,
      tokens,
      result: state === 'delivered' ? state : isDeclined ? 'declined' : 'unknown',
      reason: refusal ?? (isDeclined ? authorization?.statement.reason : state === 'claim' ? noReceipt : undefined),
      waited: (authorization?.statement.block ?? 0) !== 0,
      latencyMs,
    }
  }

  /** Waits until a payment is closed, the shopper closes or the time is up. Returns its latest entry, unless that was lost. */
  async #lastWordOn(entry: PaymentEntry): Promise<PaymentEntry | undefined> {
    const since = performance.now()
    const { signal } = this.leaving
    let latest = entry
    const endsAt = givesUpAt(entry)
    const recover = this.#recoveries()
    while (isOpen(latest) && !signal.aborted && Date.now() < endsAt) {
      await atMost(endsAt - Date.now(), recover())
      while (this.#restarting !== undefined) await this.#restarting
      const stored = this.#stored(entry)
      if (!stored) return undefined
      latest = stored
      if (isOpen(latest)) await pauseAfter(since, signal)
    }
    if (!isOpen(latest) || signal.aborted || this.#askedAt > entry.payment.details.deadline) return latest
    // A recovery waits for the long poll of any payment, so the auditor may never have been asked about this one.
    await atMost(againMs, this.#withWallet(wallet => wallet.recover()).catch(unlessBug))
    return signal.aborted ? latest : this.#withWallet(async () => this.#stored(entry))
  }

  #stored({ number, digest }: PaymentEntry): PaymentEntry | undefined {
    const stored = this.wallet.state.store.entry(number)
    return stored?.kind === 'payment' && stored.digest === digest ? stored : undefined
  }

  /** Recovers the tokens of payments that vendors refused. Only the auditor's answer can free them. */
  async reclaim(): Promise<void> {
    // After long faults, the wait for some payments may already be over, so recover once for those.
    const isOverdue = (entry: WalletEntry): boolean => entry.kind === 'payment' && Date.now() >= givesUpAt(entry)
    if (this.wallet.state.openEntries.some(isOverdue)) await this.#recover()
    await Promise.all(this.wallet.state.openEntries.map(entry => entry.kind === 'payment' && this.#lastWordOn(entry)))
    // Also finish withdrawals and returns: a fault may have started some that nobody else waits for.
    await this.settle(({ kind }) => kind !== 'payment')
  }

  /** Its payments, with what vendors and auditors have signed about them. */
  async payments(): Promise<PaymentEntry[]> {
    return (await this.#read(wallet => wallet.history())).filter(entry => entry.kind === 'payment')
  }

  /** Returns all tokens that it has withdrawn. A backup leaves out expired publications. */
  async withdrawn(): Promise<{ serial: string; value: bigint }[]> {
    const groups = await this.#read(wallet => wallet.state.store.groups())
    const indicesOf = ([first, last]: readonly [number, number]): number[] =>
      Array.from({ length: last - first + 1 }, (_, at) => first + at)
    return groups.flatMap(({ group, ranges }) =>
      ranges
        .flatMap(indicesOf)
        .map(index => ({ serial: serialOf(this.wallet.home, { group, index }), value: group.value })),
    )
  }

  /** Returns what it has given back in order to get change, and what it meant to order for that, in minor units. */
  async change(): Promise<{ given: bigint; ordered: bigint }> {
    const sums = { given: 0n, ordered: 0n }
    for (const entry of await this.#read(wallet => wallet.history(Number.POSITIVE_INFINITY))) {
      if (entry.kind !== 'return' || !entry.change) continue
      sums.given += worthOf(entry.payment.tokens)
      for (const { value, count } of entry.change) sums.ordered += value * BigInt(count)
    }
    return sums
  }

  async giveBack(): Promise<void> {
    if (this.wallet.state.openEntries.filter(({ kind }) => kind === 'return').length >= openReturnsMax) return
    try {
      const [begun] = await this.#withWallet(wallet => wallet.returnTokens(1, true))
      // a restored wallet may have a payment under the same number, which can stay open for good
      await this.settle(({ kind, number }) => kind === 'return' && number === begun!.entry.number)
    } catch (error) {
      // For example, the wallet has no token left to return.
      unlessBug(error)
    }
  }

  /** Recovers until none of these entries is open, or the shopper closes. By default all, including what a crash left. */
  settle(isMeant: (entry: WalletEntry) => boolean = () => true): Promise<void> {
    return this.#recoverWhile(() => this.wallet.state.openEntries.some(isMeant))
  }

  async #recoverWhile(isNeeded: () => boolean): Promise<void> {
    const since = performance.now()
    const { signal } = this.leaving
    const recover = this.#recoveries()
    while (isNeeded() && !signal.aborted) {
      await recover()
      await pauseAfter(since, signal)
    }
  }

  /**
   * Returns what a waiter calls after each pause. The first call recovers, and later ones only if nobody else has since: a
   * recovery goes through all open entries, so one for each waiter and pause would be quadratic work.
   */
  #recoveries(): () => Promise<void> {
    let seen = this.#askedAt
    return async () => {
      if (seen === this.#askedAt) await this.#recover()
      seen = this.#askedAt
    }
  }

  /** Runs one recovery for everybody who asks for it at the same time. */
  #recover(): Promise<unknown> {
    this.#recovery ??= this.#withWallet(async wallet => {
      const began = Date.now()
      const recovered = await wallet.recover()
      this.#askedAt = began
      for (const { problem } of [recovered, ...recovered.outcomes]) if (problem) unlessBug(problem)
      if (wallet === this.wallet) this.#recovered = recovered
    })
      .catch(unlessBug)
      .finally(() => {
        this.#recovery = undefined
      })
    return this.#recovery
  }

  /** Describes what is open in its wallet, and why. */
  unfinished(): string[] {
    const open = this.wallet.state.openEntries.filter(entry => !isSwindled(entry))
    return open.map(({ kind, number }) => {
      const problem = this.#recovered?.outcomes.find(({ entry }) => entry.number === number)?.problem
      return `${kind} ${number} of ${this.name}${problem ? ` (${problem.code}: ${problem.message})` : ''}`
    })
  }

  get openOrders(): Withdrawal[] {
    return this.wallet.state.openEntries.filter(entry => entry.kind === 'withdrawal')
  }

  held({ isConsumed, isExpired }: TokensGone): { free: number; pledged: number } {
    const { home, state } = this.wallet
    const held = placesIn(state.tokens.runs).filter(token => !isExpired(serialOf(home, token)))
    const free = held.filter(token => token.state.kind === 'free').length
    const pledged = held.filter(token => token.state.kind !== 'free' && !isConsumed(serialOf(home, token))).length
    return { free, pledged }
  }

  override async close(): Promise<void> {
    await super.close()
    await this.#restarting
    await this.wallet.close()
  }
}
