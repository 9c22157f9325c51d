// What a wallet has spent on HTTP calls, minute by minute. A budget's period slides, so that no hour, day or week,
// wherever it begins, holds more than the budget's amount.
// U12 A payment for an HTTP call counts against budgets from the write that stores it until the auditor rejects it.

import { assert } from '../../../../proto/errors.ts'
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

/** What was spent from a minute on. */
interface Total {
  readonly first: number
  spent: bigint
}

/** The total of each period that a budget has named, so that a command need not add up a month's minutes. */
const totalsTable = table(
  0x6c,
  [],
  codec.json<Map<Budget['per'], Total>, [Budget['per'], number, string][]>({
    to: totals => [...totals].map(([period, { first, spent }]) => [period, first, String(spent)]),
    from: rows => new Map(rows.map(([period, first, spent]) => [period, { first, spent: BigInt(spent) }])),
  }),
)

/** Returns the rows that are too old to count against any budget. */
export const oldSpendingRange = (): KeyRange => spendingTable.range({ before: [firstMinuteOf('month')] })

export class Spending {
  readonly #state: WalletState
  /** The minutes that have changed since the wallet was opened. The store shows a change only once it is on disk. */
  readonly #changed = new Map<number, bigint>()
  /** Every change of a minute changes these in the same write. */
  readonly #totals: Map<Budget['per'], Total>

  constructor(state: WalletState) {
    this.#state = state
    this.#totals = totalsTable.get(state.store.database, []) ?? new Map()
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

  /** Brings a period's total so close to the present that `spentIn` is cheap. A wallet without a budget has no totals. */
  async load(period: Budget['per']): Promise<void> {
    const [first, known] = [firstMinuteOf(period), this.#totals.get(period)]
    const behind = first - (known?.first ?? Number.NEGATIVE_INFINITY)
    if (Math.abs(behind) <= periodMinutes.hour) return
    // The wallet either takes off the minutes that have left the period, or adds up the whole period anew.
    const slid = behind > 0 && behind < periodMinutes[period] ? known : undefined
    const [from, end] = slid ? [slid.first, first] : [first, Number.MAX_SAFE_INTEGER]
    const rows = await spendingTable.list(this.#state.store.database, { from: [from], before: [end] })
    // Another call has moved the total meanwhile.
    if (this.#totals.get(period) !== known) return
    const sums = new Map([...rows.map(({ key, value }) => [key[0], value] as const), ...this.#changed])
    const sum = [...sums].reduce((all, [minute, each]) => (from <= minute && minute < end ? all + each : all), 0n)
    this.#totals.set(period, { first, spent: slid ? slid.spent - sum : sum })
  }

  #sumOf(minute: number): bigint {
    return this.#changed.get(minute) ?? spendingTable.get(this.#state.store.database, [minute]) ?? 0n
  }

  /** Adds to what was spent at a time, or takes a negative amount off. The caller writes the result. */
  add(time: number, amount: bigint): WriteOp[] {
    const minute = minuteOf(time)
    const sum = this.#sumOf(minute) + amount
    // The payment was never counted in this store.
    if (sum < 0n) return []
    const [oldest = minute] = this.#changed.keys()
    // No total reaches back that far, so a wallet that stays open can forget the minute.
    if (oldest < minute - 2 * periodMinutes.month) this.#changed.delete(oldest)
    this.#changed.set(minute, sum)
    for (const total of this.#totals.values()) if (minute >= total.first) total.spent += amount
    return [spendingTable.put([minute], sum), ...(this.#totals.size > 0 ? [totalsTable.put([], this.#totals)] : [])]
  }

  /**
   * Returns what was spent in the period that ends now. The minute in which the period begins counts in full. Later
   * minutes than the present one count too, so that a clock that was set back frees nothing. Call `load` first.
   */
  spentIn(period: Budget['per']): bigint {
    const [now, total] = [firstMinuteOf(period), this.#totals.get(period)]
    assert(total, `the spending of the ${period} is not loaded`)
    let { first, spent } = total
    while (first < now) spent -= this.#sumOf(first++)
    while (first > now) spent += this.#sumOf(--first)
    if (first !== total.first) this.#totals.set(period, { first, spent })
    return spent
  }
}
