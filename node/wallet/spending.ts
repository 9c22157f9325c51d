// What a wallet has spent on HTTP calls, minute by minute (U12). A budget's period slides, so that
// no hour, day or week, wherever it begins, holds more than the budget's amount.
import type { WriteOp } from '../common/storage/database.ts'
import type { WalletStore } from './store.ts'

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

export class Spending {
  readonly #store: WalletStore
  /** By minutes since 1970. It has every minute from `#loadedFrom` on, and those that have changed lately. */
  readonly #sums = new Map<number, bigint>()
  #loadedFrom = Number.POSITIVE_INFINITY

  constructor(store: WalletStore) {
    this.#store = store
  }

  /** Reads what `spentIn` needs for a period. A wallet without a budget never reads its spending. */
  async load(period: Budget['per']): Promise<void> {
    // An hour more, because the clock may be set back between this call and `spentIn`.
    const from = firstMinuteOf(period) - periodMinutes.hour
    if (from >= this.#loadedFrom) return
    for (const [minute, sum] of await this.#store.spendingFrom(from))
      if (!this.#sums.has(minute)) this.#sums.set(minute, sum)
    this.#loadedFrom = Math.min(from, this.#loadedFrom)
  }

  /** Adds to what was spent at a time, or takes a negative amount off. The caller writes the result. */
  add(time: number, amount: bigint): WriteOp[] {
    const minute = minuteOf(time)
    const sum = (this.#sums.get(minute) ?? this.#store.spendingIn(minute)) + amount
    // The payment was never counted in this store.
    if (sum < 0n) return []
    this.#sums.set(minute, sum)
    return [this.#store.putSpending(minute, sum)]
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
