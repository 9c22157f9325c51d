// A buyer's books of one tab, without clock, store or network. Amounts are in micros, unless a comment says otherwise.
// TB1 The buyer reveals a word only if its own sums need one: the charges that it has heard of, and the maximum of every
//     other call. It then reveals `ahead` more. Nothing that a seller says raises the credit beyond that.
// TB2 New credit fits into the deposit and into the budget.
// TB3 The buyer counts no more for a call than the maximum that it has signed, and that much while it knows no better.
// TB4 After a restart, the buyer counts all that it may have spent, until the till says less.
// TB5 A settlement above the buyer's own sum, rounded up once, shows that the seller has taken unused credit.
//
// Limit: A wallet cannot notice a seller who takes credit that was in doubt. That is all unused credit of a tab after a
// crash of the wallet, and the maximum of a call whose charge the wallet never heard. A seller that cuts a metered
// stream can charge the stream's whole window, and can do so at every call.
import type { ChannelTerms } from '../../../../proto/channel/terms.ts'
import { micro, unitsFor } from '../../../../proto/tabs/price.ts'
import { tabLimits } from '../../../../proto/tabs/wire.ts'

type Size = Pick<ChannelTerms, 'unit' | 'paymentsMax'>

/** What a buyer stores of its books. */
export interface BuyerState {
  /** Of the highest word that may have been revealed. */
  readonly index: number
  /** The sum of the charges that the buyer has heard of. */
  readonly acknowledged: bigint
  /** The most that an honest seller can have charged. */
  readonly bound: bigint
}

export const least = (a: bigint, b: bigint): bigint => (a < b ? a : b)
export const greatest = (a: bigint, b: bigint): bigint => (a > b ? a : b)

/** A longer chain takes long to make, so a larger deposit gets a larger unit instead. */
const wordsWanted = 4_096n

/**
 * Returns the size of a tab for a deposit in minor units. The close rounds up to a unit, so the unit stays within
 * `maxPrice`, or at one minor unit. That may leave a part of the deposit out.
 */
export function sizeOfTab(deposit: bigint, maxPrice: bigint): Size {
  const unit = greatest(1n, least((deposit + wordsWanted - 1n) / wordsWanted, maxPrice / micro))
  return { unit, paymentsMax: Number(least(deposit / unit, BigInt(tabLimits.wordsMax))) }
}

export class BuyerBooks implements BuyerState {
  readonly #size: Size
  readonly deposit: bigint
  index: number
  acknowledged: bigint
  /** What calls whose charge was never heard may have cost. */
  doubted: bigint
  /** The sum of the maxima of open calls. */
  reserved = 0n

  constructor(size: Size, { index, acknowledged, bound }: BuyerState) {
    this.#size = size
    this.deposit = BigInt(size.paymentsMax) * size.unit * micro
    this.index = index
    this.acknowledged = acknowledged
    this.doubted = bound - acknowledged
  }

  get credit(): bigint {
    return BigInt(this.index) * this.#size.unit * micro
  }

  get bound(): bigint {
    return this.acknowledged + this.doubted + this.reserved
  }

  /** What the deposit has left once the open calls have ended, at best. */
  get rest(): bigint {
    return this.deposit - this.acknowledged - this.doubted
  }

  /** The credit that a close would return, at best, in minor units. */
  get unused(): bigint {
    const { unit } = this.#size
    return (BigInt(this.index) - unitsFor(this.acknowledged, unit)) * unit
  }

  /**
   * Returns the highest index that the budget allows (TB2).
   * @param room what the budget has left, in minor units; undefined if there is no budget
   */
  #indexMax(room: bigint | undefined): bigint {
    const { unit, paymentsMax } = this.#size
    const all = BigInt(paymentsMax)
    return room === undefined ? all : least(all, BigInt(this.index) + greatest(0n, room) / unit)
  }

  /** Returns how much more may be reserved (TB2). */
  affordable(room: bigint | undefined): bigint {
    return this.#indexMax(room) * this.#size.unit * micro - this.bound
  }

  /** Reserves an affordable amount for a call (TB1). Returns the new credit that this takes, in minor units. */
  reserve(amount: bigint, ahead: bigint, room: bigint | undefined): bigint {
    this.reserved += amount
    if (this.bound <= this.credit) return 0n
    const before = this.index
    this.index = Number(least(unitsFor(this.bound + ahead, this.#size.unit), this.#indexMax(room)))
    return BigInt(this.index - before) * this.#size.unit
  }

  /** Ends a call with this maximum (TB3). Unless the charge is final, the rest of the maximum stays in doubt. */
  end(max: bigint, charged: bigint, isFinal: boolean): void {
    const counted = least(charged, max)
    this.reserved -= max
    this.acknowledged += counted
    if (!isFinal) this.doubted += max - counted
  }

  /** Takes the till's sums after a restart, while no call is open. They can only lower the bound (TB4). */
  adopt({ spent, reserved }: { readonly spent: bigint; readonly reserved: bigint }): void {
    const bound = greatest(this.acknowledged, least(spent + reserved, this.bound))
    this.acknowledged = greatest(this.acknowledged, least(spent, bound))
    this.doubted = bound - this.acknowledged
  }

  /** TB5. A claim above the buyer's highest word shows instead that the buyer's store is an old copy. */
  isOverclaimed(settledIndex: number): boolean {
    return settledIndex <= this.index && BigInt(settledIndex) > unitsFor(this.bound, this.#size.unit)
  }
}
