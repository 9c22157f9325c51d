// A party's double-entry journal as it is exported. Banks and auditors store different entries, and show them in this
// one form. Amounts are in minor units; a debit is positive, and a credit negative.

/** An account's name has parts that are joined by colons, such as `liabilities:users:alice`. */
export type Posting = readonly [account: string, amount: bigint]

/** Its postings sum to 0. */
export interface JournalEntry {
  readonly number: number
  /** Milliseconds since 1970. */
  readonly time: number
  readonly kind: string
  readonly reference: string
  /** The day on which the real bank has booked the transfer behind it, as YYYY-MM-DD. */
  readonly bankDate?: string | undefined
  readonly postings: readonly Posting[]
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

/** The entries of a period, with the balances before and after them. An account may have several rows, which add up. */
export interface JournalPeriod extends EntryRange {
  readonly opening: readonly Posting[]
  readonly closing: readonly Posting[]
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

/**
 * Returns the number of the last entry before a time, or 0. The search reads the same entries however long the journal
 * is. So its answer stays the same as the journal grows, even if a clock that stepped back has left times out of order.
 */
export const lastEntryBefore = (time: number, timeOf: (entry: number) => number | undefined): number =>
  lastWhere(Number.MAX_SAFE_INTEGER, entry => (timeOf(entry) ?? Infinity) < time)

/**
 * Returns the latest bound of a period that has passed, or 0. A party that reports on the period stores this time, and
 * dates no later entry before it. Otherwise a clock that steps back would change the report.
 */
export const passedBoundOf = ({ start = 0, end = 0 }: Span): number =>
  Math.max(0, ...[start, end].filter(bound => bound <= Date.now()))

/** When a party began a recovery, and the time of the last entry in its store then, in milliseconds since 1970. */
export interface Recovery {
  readonly at: number
  readonly booksUpTo: number
}

/**
 * Returns whether a period begins or ends between the last entry of a restored copy and its recovery. The recovery books
 * what was lost at its own time, and so on the other side of that bound.
 */
export const isShiftedBy = ({ start, end }: Span, recoveries: readonly Recovery[]): boolean =>
  recoveries.some(({ at, booksUpTo }) => [start, end].some((bound = 0) => booksUpTo < bound && bound <= at))

/** Cuts a period out of a journal by numbers. So periods that follow each other share no entry, and skip none. */
export function rangeOf(asked: AskedEntries, lastBefore: (time: number) => number): EntryRange {
  const { start = 0, end = Infinity, after = 0 } = asked
  const last = lastBefore(end)
  return { after: Math.min(last, Math.max(after, lastBefore(start))), last }
}
