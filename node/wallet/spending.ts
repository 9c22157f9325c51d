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

export class Spending {
  readonly #store: WalletStore
  /** By minutes since 1970. */
  readonly #sums: Map<number, bigint>

  private constructor(store: WalletStore, sums: Map<number, bigint>) {
    this.#store = store
    this.#sums = sums
  }

  static async open(store: WalletStore): Promise<Spending> {
    return new Spending(store, await store.spendingFrom(minuteOf(Date.now()) - periodMinutes.month))
  }

  /** Adds to what was spent at a time, or takes a negative amount off. The caller writes the result. */
  add(time: number, amount: bigint): WriteOp[] {
    const minute = minuteOf(time)
    const sum = (this.#sums.get(minute) ?? 0n) + amount
    // The payment is older than every period, so its minute is no longer in memory.
    if (sum < 0n) return []
    this.#sums.set(minute, sum)
    return [this.#store.putSpending(minute, sum)]
  }

  /**
   * Returns what was spent in the period that ends now. The minute in which the period begins counts in full. Later
   * minutes than the present one count too, so that a clock that was set back frees nothing.
   */
  spentIn(period: Budget['per']): bigint {
    const now = minuteOf(Date.now())
    let spent = 0n
    for (const [minute, sum] of this.#sums)
      if (minute >= now - periodMinutes[period]) spent += sum
      else if (minute < now - periodMinutes.month) this.#sums.delete(minute)
    return spent
  }
}
