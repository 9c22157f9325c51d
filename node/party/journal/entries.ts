// A party's double-entry journal as it is exported. Banks and auditors store different entries, and show them in this
// one form. Amounts are in minor units; a debit is positive, and a credit negative.

/** An account's name has parts that are joined by colons, such as `liabilities:users:alice`. */
export type JournalPosting = readonly [account: string, amount: bigint]

/** Its postings sum to 0. */
export interface JournalEntry {
  readonly number: number
  /** Milliseconds since 1970. */
  readonly time: number
  readonly kind: string
  readonly reference: string
  /** The day on which the real bank has booked the transfer behind it, as YYYY-MM-DD. */
  readonly bankDate?: string | undefined
  readonly postings: readonly JournalPosting[]
}

/** A period in milliseconds since 1970. `end` is no longer part of it. */
export interface Span {
  readonly start?: number | undefined
  readonly end?: number | undefined
}

/** The entries of a period, as far as their numbers are above `after`. */
export type AskedEntries = Span & { readonly after?: number | undefined }

/** The entries with numbers above `after`, up to `last`. */
export interface EntryRange {
  readonly after: number
  readonly last: number
}

/** A range with all entries of a period, and the balances before and after them. An account may have several rows, which add up. */
export interface JournalPeriod extends EntryRange {
  readonly opening: readonly JournalPosting[]
  readonly closing: readonly JournalPosting[]
  /** How many entries are before the period, and before its end. */
  readonly counts: readonly [number, number]
  /** A restore may have moved entries into the period, or out of it. */
  readonly isShifted: boolean
}

/** A page of entries takes its service a few milliseconds. */
export const entriesPerPage = 1_000

/** Returns the highest number up to `most` for which `holds` is true, or 0. It must be true for all lower ones too. */
export function lastWhere(most: number, holds: (number: number) => boolean): number {
  let [low, high] = [0, most]
  while (low < high) {
    const middle = low + Math.ceil((high - low) / 2)
    if (holds(middle)) low = middle
    else high = middle - 1
  }
  return low
}

/** When a party began a recovery, and the time of the last entry in its store then, in milliseconds since 1970. */
export interface RecoveryMark {
  readonly at: number
  readonly booksUpTo: number
}

/**
 * Returns whether a period begins or ends between the last entry of a restored copy and its recovery. If no note or
 * signature has the date of a lost entry, the recovery books it at its own time, and so on the other side of that bound.
 */
export const isShiftedBy = ({ start, end }: Span, recoveries: readonly RecoveryMark[]): boolean =>
  recoveries.some(({ at, booksUpTo }) => [start, end].some((bound = 0) => booksUpTo < bound && bound <= at))
