// What a wallet has spent on HTTP calls, minute by minute. A budget's period slides, so that no hour, day or week,
// wherever it begins, holds more than the budget's amount.
// U12 A payment for an HTTP call counts against budgets from the write that stores it until the auditor rejects it.

import { codec, column, table } from '../../../party/table.ts'
import type { WriteOp } from '../../../platform/storage/database.ts'
import type { KeyRange } from '../../../platform/storage/keys.ts'
import type { WalletEntry } from '../../../wallet/entries.ts'
import type { WalletState } from '../../../wallet/state.ts'

/** The length of each period, in minutes. A month has 31 days, so that no calendar month exceeds its budget. */
export const periodMinutes = { minute: 1, hour: 60, day: 1_440, week: 7 * 1_440, month: 31 * 1_440 } as const

export interface Budget {
  /** In minor units. */
  readonly amount: bigint
  readonly per: keyof typeof periodMinutes
}

const minuteOf = (time: number): number => Math.floor(time / 60_000)

/** Returns the minute in which the period that ends now begins. */
export const firstMinuteOf = (period: Budget['per']): number => minuteOf(Date.now()) - periodMinutes[period]

/** Minutes since 1970 → the sum of the payments for HTTP calls that were signed then, and not rejected. */
export const spendingTable = table(0x69, [column.number], codec.json<bigint, string>({ from: BigInt }))

/** Returns the rows that are too old to count against any budget. */
export const oldSpendingRange = (): KeyRange => spendingTable.range({ before: [firstMinuteOf('month')] })

export class Spending {
  readonly #state: WalletState
  /** By minutes since 1970. It has every minute from `#loadedFrom` on, and those that have changed lately. */
  readonly #sums = new Map<number, bigint>()
  #loadedFrom = Number.POSITIVE_INFINITY

  constructor(state: WalletState) {
    this.#state = state
  }

  /** Counts a new payment for an HTTP call, and takes a rejected one out again (U12). The caller writes the result. */
  count(entry: WalletEntry, wasOpen: boolean): WriteOp[] {
    if (entry.kind !== 'payment' || !entry.isCall) return []
    const { price } = entry.payment.details
    if (!wasOpen) return entry.state === 'open' ? this.add(entry.time, price) : []
    // A payment that came with a backup was never counted in this store.
    const wasCounted = this.#state.freeOrUnchecked(entry.time) === 'free'
    return entry.state === 'declined' && wasCounted ? this.add(entry.time, -price) : []
  }

  /** Reads what `spentIn` needs for a period. A wallet without a budget never reads its spending. */
  async load(period: Budget['per']): Promise<void> {
    // An hour more, because the clock may be set back between this call and `spentIn`.
    const from = firstMinuteOf(period) - periodMinutes.hour
    if (from >= this.#loadedFrom) return
    for (const { key, value } of await spendingTable.list(this.#state.store.database, { from: [from] }))
      if (!this.#sums.has(key[0])) this.#sums.set(key[0], value)
    this.#loadedFrom = Math.min(from, this.#loadedFrom)
  }

  /** Adds to what was spent at a time, or takes a negative amount off. The caller writes the result. */
  add(time: number, amount: bigint): WriteOp[] {
    const minute = minuteOf(time)
    const sum = (this.#sums.get(minute) ?? spendingTable.get(this.#state.store.database, [minute]) ?? 0n) + amount
    // The payment was never counted in this store.
    if (sum < 0n) return []
    this.#sums.set(minute, sum)
    return [spendingTable.put([minute], sum)]
  }

  /**
   * Returns what was spent in the period that ends now. The minute in which the period begins counts in full. Later
   * minutes than the present one count too, so that a clock that was set back frees nothing. Call `load` first.
   */
  spentIn(period: Budget['per']): bigint {
    const [first, oldest] = [firstMinuteOf(period), firstMinuteOf('month')]
    let spent = 0n
    for (const [minute, sum] of this.#sums)
      if (minute >= first) spent += sum
      else if (minute < oldest) this.#sums.delete(minute)
    return spent
  }
}
