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

/** Cuts a period out of a journal by numbers. So periods that follow each other share no entry, and skip none. */
export function rangeOf(asked: AskedEntries, lastBefore: (time: number) => number): EntryRange {
  const { start = 0, end = Infinity, after = 0 } = asked
  const last = lastBefore(end)
  return { after: Math.min(last, Math.max(after, lastBefore(start))), last }
}
