// The purchases of an experiment: an open-loop load at the rate of its file, with the cheats that it names.

import { rounded } from '../../../cli/terminal/statistics.ts'
import { atMost } from '../../../node/platform/runtime/timers.ts'
import type { CheatingShopper } from '../../load/cheating-shopper.ts'
import { type CustomerPlan, closeAll, openCustomers } from '../../load/customers.ts'
import type { NetworkClient } from '../../load/network-client.ts'
import { type RefundedSale, Refunder } from '../../load/refunder.ts'
import { type Customer, shop } from '../../load/shop.ts'
import type { Outcome, Shopper } from '../../load/shopper.ts'
import { Swindler } from '../../load/swindler.ts'
import { WalletShopper } from '../../load/wallet-shopper.ts'
import { SeededRandom } from '../../shared/random.ts'
import type { Manifest } from '../file/manifest.ts'
import type { Seen } from '../history.ts'
import { type PlanOptions, planOfNewUser, plansOf } from './purchase-plans.ts'
import { Thief } from './thief.ts'

export interface PurchaseLoadOptions
  extends Pick<PlanOptions, 'vendors' | 'newcomers' | 'seconds' | 'seed' | 'ownCode'> {
  readonly see: (seen: Seen) => void
}

/** Payments that one user may have in flight. */
const atOnce = 16
/** Pause between two flushes at the end, in milliseconds. */
const flushEveryMs = 250

const seenOf = ({ purchase, payment, tokens, result, reason, waited, latencyMs, lateMs }: Outcome): Seen => ({
  type: 'payment',
  user: purchase.user,
  vendor: purchase.vendor,
  payment,
  tokens,
  behaviour: purchase.behaviour,
  outcome: result,
  reason,
  waited,
  latencyMs: rounded(latencyMs),
  lateMs: rounded(lateMs),
})

/**
 * Waits for `answered`, and flushes the auditors meanwhile, because no further payments will fill their blocks. Returns
 * undefined after the limit.
 */
export async function flushingUntil<T>(
  answered: Promise<T>,
  limitMs: number,
  flush: () => Promise<unknown>,
): Promise<T | undefined> {
  const endsAt = performance.now() + limitMs
  for (; performance.now() < endsAt; await flush()) {
    const result = await atMost(flushEveryMs, answered)
    if (result !== undefined) return result
  }
  return undefined
}

export class PurchaseLoad {
  readonly #networkClient: NetworkClient
  readonly #rates: Manifest['load']
  readonly #options: PlanOptions & PurchaseLoadOptions
  readonly #random: SeededRandom
  readonly #customers: Customer[] = []
  /** The plans of users that were added after the start, by name. */
  readonly #shopping: Promise<void>[] = []
  readonly #ending = new AbortController()
  readonly #refunder: Refunder | undefined
  #thief: Thief | undefined
  #swindler: Swindler | undefined

  private constructor(networkClient: NetworkClient, rates: Manifest['load'], options: PurchaseLoadOptions) {
    this.#networkClient = networkClient
    this.#rates = rates
    const { banks, auditors, tokenValue } = networkClient
    this.#options = { ...options, banks: [...banks.keys()], auditors: [...auditors.keys()], tokenValue }
    this.#random = new SeededRandom(options.seed)
    this.#refunder = rates.refunds > 0 ? new Refunder(networkClient.files, rates.refunds, options.seed) : undefined
  }

  /** Creates the users with their tokens. */
  static async open(
    networkClient: NetworkClient,
    rates: Manifest['load'],
    options: PurchaseLoadOptions,
  ): Promise<PurchaseLoad> {
    const load = new PurchaseLoad(networkClient, rates, options)
    load.#customers.push(...(await openCustomers(networkClient, plansOf(rates, load.#options), rates.deadline)))
    if (rates.thefts > 0) load.#thief = await Thief.open(networkClient.files, rates, options.seed)
    if (rates.swindles > 0) load.#swindler = await Swindler.open(networkClient.files, options.seed)
    return load
  }

  get shoppers(): readonly Shopper[] {
    return this.#customers.map(({ shopper }) => shopper)
  }

  get honest(): WalletShopper[] {
    return this.shoppers.filter(shopper => shopper instanceof WalletShopper)
  }

  get refunded(): readonly RefundedSale[] {
    return this.#refunder?.sales ?? []
  }

  /** Begins the purchases. */
  start(): void {
    const lured = ({ shopper, purchases }: Customer): Customer => ({
      shopper,
      purchases:
        shopper instanceof WalletShopper && this.#swindler
          ? this.#swindler.lure(purchases, this.#rates.swindles)
          : purchases,
    })
    this.#shop(this.#customers.map(lured))
    this.#thief?.rob(this.honest)
  }

  /** Lets one more honest user pay, from the wallet of this name or a new one. Throws if the bank is away. */
  async addUser(name: string, auditor = this.#options.auditors[0]!): Promise<void> {
    await this.#add(planOfNewUser(name, auditor, this.#rates, this.#options))
  }

  /** Adds a user who has the money for so many tokens, and buys nothing by itself. Throws if the bank is away. */
  async addCheat(name: string, auditor: string, tokens = 3): Promise<CheatingShopper> {
    const funds = { tokens, startsEmpty: true, money: BigInt(tokens) * this.#networkClient.tokenValue }
    return (await this.#add({ name, purchases: [], isHonest: false, auditors: [auditor], ...funds })) as CheatingShopper
  }

  async #add(plan: CustomerPlan): Promise<Shopper> {
    const added = await openCustomers(this.#networkClient, [plan], this.#rates.deadline)
    this.#customers.push(...added)
    this.#shop(added)
    return added[0]!.shopper
  }

  #shop(customers: readonly Customer[]): void {
    const start = performance.now()
    const shopping = shop(customers, {
      dueAt: ({ time }) => start + time,
      atOnce,
      ending: this.#ending.signal,
      see: async (outcome, shopper) => {
        this.#options.see(seenOf(outcome))
        if (shopper instanceof WalletShopper) this.#refunder?.see(outcome)
        if (this.#random.fraction() < this.#rates.returns) await shopper.giveBack()
      },
    })
    // Avoid an unhandled rejection: `drain` rethrows the failure.
    shopping.catch(() => {})
    this.#shopping.push(shopping)
  }

  /** Ends the load and waits until all payments are answered, up to a limit. Returns whether they are. */
  async drain(limitMs: number, flush: () => Promise<unknown>): Promise<boolean> {
    this.#ending.abort()
    const answered = Promise.all(this.#shopping).then(async () => {
      await Promise.all([this.#thief?.stop(), ...this.honest.map(shopper => shopper.reclaim())])
      if (this.#refunder) await this.#refunder.finish()
      return true
    })
    return (await flushingUntil(answered, limitMs, flush)) ?? false
  }

  /** Has a user buy for one token, after the load has ended. */
  async buyOnce(user: WalletShopper, vendor: string): Promise<Outcome> {
    const price = this.#networkClient.tokenValue
    const outcome = await user.buy({
      time: 0,
      user: user.name,
      vendor,
      item: `item at ${price}`,
      price,
      behaviour: 'honest',
    })
    this.#options.see(seenOf(outcome))
    await user.settle(({ kind }) => kind === 'withdrawal')
    return outcome
  }

  /** Resolves when no wallet has a pledged token or an open order, even if its user stopped waiting long ago. */
  async whenDecided(): Promise<true> {
    await Promise.all(this.honest.map(user => user.settle(entry => entry.kind !== 'payment' || entry.state === 'open')))
    return true
  }

  /** Closes all users. Open payments become `unknown`. */
  async close(): Promise<void> {
    this.#ending.abort()
    await this.#thief?.close()
    await closeAll(this.#customers)
    await this.#swindler?.close()
    await Promise.allSettled([...this.#shopping, this.#refunder?.close()])
  }
}
