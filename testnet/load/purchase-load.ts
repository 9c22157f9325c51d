// The purchases of an experiment: an open-loop load at the rate of its file, with the cheats that it names.

import { atMost } from '../../cli/shared/timers.ts'
import type { Seen } from '../experiments/history.ts'
import { SeededRandom } from '../shared/random.ts'
import { closeAll, openCustomers } from './customers.ts'
import type { Market } from './market.ts'
import { type PlanOptions, type PurchaseRates, plansOf } from './purchase-plans.ts'
import { type Customer, shop } from './shop.ts'
import type { Outcome, Shopper } from './shopper.ts'
import { type TheftRates, Thief } from './thief.ts'
import { WalletShopper } from './wallet-shopper.ts'

export interface PurchaseLoadOptions extends Pick<PlanOptions, 'vendors' | 'seconds' | 'seed'> {
  readonly see: (seen: Seen) => void
}

interface LoadRates extends PurchaseRates, TheftRates {
  /** How long a payment may be presented, in milliseconds. */
  readonly deadline: number
}

/** Payments that one user may have in flight. */
const atOnce = 16
/** Pause between two flushes at the end, in milliseconds. */
const flushEveryMs = 250

const seenOf = ({ purchase, payment, tokens, result, reason, waited, latencyMs }: Outcome): Seen => ({
  type: 'payment',
  user: purchase.user,
  vendor: purchase.vendor,
  payment,
  tokens,
  behaviour: purchase.behaviour,
  outcome: result,
  reason,
  waited,
  latencyMs: Math.round(latencyMs * 10) / 10,
})

export class PurchaseLoad {
  readonly #customers: readonly Customer[]
  readonly #returns: number
  readonly #random: SeededRandom
  readonly #see: (seen: Seen) => void
  readonly #ending = new AbortController()
  readonly #thief: Thief | undefined
  #shopping: Promise<void> = Promise.resolve()

  private constructor(
    customers: readonly Customer[],
    returns: number,
    thief: Thief | undefined,
    { seed, see }: PurchaseLoadOptions,
  ) {
    this.#customers = customers
    this.#returns = returns
    this.#thief = thief
    this.#random = new SeededRandom(seed)
    this.#see = see
  }

  /** Creates the users with their tokens. */
  static async open(market: Market, rates: LoadRates, options: PurchaseLoadOptions): Promise<PurchaseLoad> {
    const auditors = [...market.auditors.keys()]
    const plans = plansOf(rates, { ...options, auditors, tokenValue: market.tokenValue })
    const customers = await openCustomers(market, plans, rates.deadline)
    const thief = rates.thefts > 0 ? await Thief.open(market.files, rates, options.seed) : undefined
    return new PurchaseLoad(customers, rates.returns, thief, options)
  }

  get shoppers(): readonly Shopper[] {
    return this.#customers.map(({ shopper }) => shopper)
  }

  get honest(): WalletShopper[] {
    return this.shoppers.filter(shopper => shopper instanceof WalletShopper)
  }

  /** Begins the purchases. */
  start(): void {
    const start = performance.now()
    this.#shopping = shop(this.#customers, {
      dueAt: ({ time }) => start + time,
      atOnce,
      ending: this.#ending.signal,
      see: async (outcome, shopper) => {
        this.#see(seenOf(outcome))
        if (this.#random.fraction() < this.#returns) await shopper.giveBack()
      },
    })
    // `drain` throws a failure
    this.#shopping.catch(() => {})
    this.#thief?.rob(this.honest)
  }

  /** Ends the load and waits until all payments are answered, up to a limit. Returns whether they are. */
  async drain(limitMs: number, flush: () => Promise<unknown>): Promise<boolean> {
    this.#ending.abort()
    const answered = this.#shopping.then(async () => {
      await Promise.all([this.#thief?.stop(), ...this.honest.map(shopper => shopper.reclaim())])
      return true
    })
    const endsAt = performance.now() + limitMs
    while (performance.now() < endsAt) {
      if (await atMost(flushEveryMs, answered)) return true
      // no further purchase fills an auditor's queue, so the auditor has to be asked to submit it
      await flush()
    }
    return false
  }

  /** Closes all users. Open payments become `unknown`. */
  async close(): Promise<void> {
    this.#ending.abort()
    await this.#thief?.close()
    await closeAll(this.#customers)
    await this.#shopping.catch(() => {})
  }
}
