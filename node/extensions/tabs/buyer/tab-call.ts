// One call on a tab at its buyer: reserves its maximum within the user's limits, and learns what it has cost.
import { MupibError } from '../../../../proto/errors.ts'
import { formatAmount } from '../../../../proto/money.ts'
import { createMeter } from '../../../../proto/tabs/meter.ts'
import { formatMicros, isMetered, type TabPrice } from '../../../../proto/tabs/price.ts'
import { callName, type TabReport } from '../../../../proto/tabs/wire.ts'
import { currencyOf } from '../../../party/currency.ts'
import { createBackoff } from '../../../platform/runtime/backoff.ts'
import type { TabLimits } from './limits.ts'
import { greatest, least } from './rules.ts'
import type { BuyerTab, Reservation, TabContext } from './tab.ts'

/** How often a message about a call is sent while no answer comes. */
const attemptsMax = 4

/** Returns how far a stream is paid beyond what has been read, in micros: `ahead`, but at least an event or 64 KiB. */
export const windowOf = (price: TabPrice, { ahead }: TabLimits): bigint =>
  greatest(ahead, price.kind === 'perEvent' ? price.amount : (price.amount + 15n) / 16n)

/** Returns the maximum with which a call begins, in micros. */
export const firstMaxOf = (price: TabPrice, limits: TabLimits): bigint =>
  isMetered(price) ? least(windowOf(price, limits), limits.maxPrice) : price.amount

/** Returns the least maximum with which a call can begin, in micros. A stream needs one event or byte, or it would stall. */
export const leastMaxOf = (price: TabPrice): bigint => (isMetered(price) ? createMeter(price).nextCost : price.amount)

/** Returns what the budget has left, in minor units; undefined if there is none. Its period must be loaded. */
export const roomIn = ({ spending }: TabContext, { budget }: TabLimits): bigint | undefined =>
  budget && budget.amount - spending.spentIn(budget.per)

export function overBudget({ home, spending }: TabContext, { budget }: TabLimits): MupibError {
  const currency = currencyOf(home)
  const spent = spending.spentIn(budget!.per)
  const room = `${formatAmount(spent, currency)} of ${formatAmount(budget!.amount, currency)} per ${budget!.per} are spent`
  return new MupibError('over_budget', `the call needs more credit than the budget has left: ${room}`, {
    hint: 'wait, or raise the budget; the credit of a tab counts from the moment it is given, until a close returns it',
    spent: String(spent),
  })
}

/** Returns whether an error is that of `overBudget`. A full `tab.total` has the same code. */
export const isOverBudget = (error: unknown): error is MupibError =>
  error instanceof MupibError && error.code === 'over_budget' && 'spent' in error.fields

export class BuyerCall {
  readonly tab: BuyerTab
  readonly price: TabPrice
  readonly limits: TabLimits
  /** `transaction` in the seller's PAYMENT-RESPONSE. */
  readonly name: string
  /** In micros; undefined until the final charge is known. */
  charged: bigint | undefined
  readonly #context: TabContext
  readonly #reservation: Reservation
  #inquiry: Promise<TabReport | undefined> | undefined

  /** Begins a call on a tab whose deposit has room for it. Throws `over_budget`. */
  constructor(context: TabContext, tab: BuyerTab, price: TabPrice, limits: TabLimits) {
    this.#context = context
    this.tab = tab
    this.price = price
    this.limits = limits
    this.#reservation = tab.begin()
    this.name = callName({ channel: tab.channel, call: this.#reservation.number })
    const wanted = firstMaxOf(price, limits)
    const needed = leastMaxOf(price)
    const obstacle = this.raiseTo(wanted, needed)
    if (!obstacle || this.max >= needed) return
    tab.end(this.#reservation, 0n, true)
    throw obstacle
  }

  /** In micros. */
  get max(): bigint {
    return this.#reservation.max
  }

  /** Raises the maximum as far as the limits allow, if that adds `stepMin`. Returns what keeps it below the wanted one. */
  raiseTo(wanted: bigint, stepMin = 1n): MupibError | undefined {
    const { tab, limits } = this
    const { books } = tab
    if (this.#context.ending.aborted) return new MupibError('stopped', 'the wallet is closed')
    if (!tab.calls.has(this.#reservation) || tab.isClosing || tab.endedBy === 'seller')
      return new MupibError('stopped', 'the tab was closed')
    const more = least(wanted, limits.maxPrice) - this.max
    const room = books.bound + more > books.credit ? roomIn(this.#context, limits) : undefined
    const isBeyondDeposit = books.bound + more > books.deposit
    const granted = least(more, books.affordable(room))
    if (granted >= stepMin) tab.reserve(this.#reservation, granted, limits.ahead, room)
    if (this.max >= wanted) return undefined
    if (granted < more && !isBeyondDeposit) return overBudget(this.#context, limits)
    if (granted < more)
      return new MupibError('insufficient_funds', 'the stream has used up its tab', { hint: 'raise tab.deposit' })
    const most = formatMicros(limits.maxPrice, currencyOf(this.#context.home))
    return new MupibError('price_too_high', `the stream costs more than ${most}, which is the most allowed`)
  }

  /** Closes idle tabs if their credit keeps the budget from covering one more unit for this call. Never throws. */
  async freeBudget(): Promise<void> {
    if (this.limits.budget) await this.#context.freeBudget(this.limits.budget, this.tab.terms.unit)
  }

  /** Signs the voucher for a request. Call it once: with a second voucher, the till would refuse the call as used. */
  voucher(item: string): Promise<string> {
    return this.tab.voucher('call', this.#reservation, item)
  }

  /** Sends a message about the call, again if no answer comes. Throws like `BuyerTab.tell`. */
  async tell(purpose: 'raise' | 'last' | 'end'): Promise<TabReport> {
    const backoff = createBackoff({ firstMs: 250, capMs: 2_000 })
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.tab.tell(purpose, this.#reservation)
      } catch (error) {
        if (attempt === attemptsMax || (error as MupibError).code !== 'unreachable') throw error
      }
      await backoff.pause(this.#context.ending)
    }
  }

  /**
   * Takes what the response reports. Returns false if that leaves the charge open, in which case call `inquire` once the
   * response has ended. A failed call is free, whatever the seller says.
   */
  hear(report: TabReport | undefined, status: number): boolean {
    if (!report || report.refusal === 'used') return false
    this.tab.hear(report)
    const charged = report.refusal || status >= 400 ? 0n : report.charged
    if (charged === undefined) return false
    // A metered response costs something only while it streams.
    this.end(isMetered(this.price) ? 0n : charged)
    return true
  }

  /** Makes a charge final, unless one is already. */
  end(charged: bigint): void {
    this.charged ??= least(charged, this.max)
    this.tab.end(this.#reservation, charged, true)
  }

  /**
   * Ends the call at the till, and asks for its charge. Never throws: without an answer, the maximum stays in doubt.
   * @param received what the part of a stream that has arrived costs, which a till may have forgotten in a crash
   * @param isWhole whether the application gets a metered body as a whole one, which then costs exactly `received`
   */
  inquire(received = 0n, isWhole?: (report: TabReport | undefined) => boolean): Promise<TabReport | undefined> {
    this.#inquiry ??= this.#finalReport().then(report => {
      if (isWhole?.(report)) this.end(received)
      else if (report?.charged === undefined) this.tab.end(this.#reservation, received, false)
      else this.end(report.charged)
      return report
    })
    return this.#inquiry
  }

  /**
   * Waits until the till has ended the call, and returns whether it has charged it. A till that has restarted or closed the
   * tab no longer knows, which counts as no charge. Throws like `tell`, and `timeout`.
   */
  async isCharged(): Promise<boolean> {
    const report = (await this.inquire()) ?? (await this.tell('end'))
    if (report.isOpen) throw new MupibError('timeout', `${this.tab.vendor} is still working on an equal request`)
    return (report.charged ?? 0n) > 0n
  }

  async #finalReport(): Promise<TabReport | undefined> {
    const backoff = createBackoff({ firstMs: 250, capMs: 10_000 })
    while (this.tab.calls.has(this.#reservation) && Date.now() < this.tab.terms.expiry) {
      const report = await this.tell('end').catch(() => undefined)
      if (!report?.isOpen) return report
      await backoff.pause(this.#context.ending)
    }
    return undefined
  }
}
