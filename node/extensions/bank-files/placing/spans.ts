// Orders the statements that cover one day, and finds which of them overlap and which follow each other. No I/O.
// A span is the part of a statement that lies on one day. An export at noon and the day's statement are two spans that
// overlap. A real bank that splits a day into several statements gives spans that follow each other. An equal entry in both
// is one payment in the first case, and two payments in the second. placement.ts explains the other words.
import { groupBy } from '../../../platform/runtime/lists.ts'
import { bankReferenceOf, firstDayOf, type StatementHead, statementName, sumOf } from '../wire.ts'
import { type Booked, haveSameReference, type Line, pair } from './pairing.ts'

/** A statement, joined from all those of its pages that the bank has. */
export interface Statement {
  readonly first: StatementHead
  readonly last: StatementHead
  readonly hasMore?: boolean | undefined
  /** The wires that it shows, whether it was the first to bring them or has repeated them. */
  readonly lines: readonly Booked[]
}

export interface Span {
  readonly statement: Statement
  readonly day: string
  readonly opening: bigint
  readonly closing: bigint
  readonly booked: readonly Booked[]
  /** The booked lines, and those that are being imported. */
  readonly lines: readonly Line[]
  /** Its statement has entries on an earlier day, so no other span of this day can come before it. */
  readonly beginsDay: boolean
  /** Its statement has entries on a later day, so no other span of this day can come after it. */
  readonly endsDay: boolean
}

export const isWhole = ({ first, hasMore }: Statement): boolean => first.page === 1 && !hasMore

/** Cuts a statement and its `added` lines into spans. `days` must be sorted, and include all days on which it has entries. */
export function spansOf(statement: Statement, days: readonly string[], added: readonly Line[] = []): Span[] {
  const { first, last } = statement
  // An export by booking day has backdated entries that count only after its end (BW20), so its spans leave them out.
  const isAfter = ({ wire }: Line): boolean => (wire.countsOn ?? '') > last.closingDate
  const { within = [], after = [] } = Object.groupBy([...statement.lines, ...added], of =>
    isAfter(of) ? 'after' : 'within',
  )
  const [booked, all] = [groupBy(statement.lines, of => of.day), groupBy(within, of => of.day)]
  const own = days.filter(day => all.has(day))
  const from = firstDayOf(first.openingDate, last.closingDate)
  const covered = days.filter(day => all.has(day) || (from <= day && day <= last.closingDate))
  let closing = BigInt(first.opening)
  return covered.map(day => {
    const [opening, lines, endsDay] = [closing, all.get(day) ?? [], day < (own.at(-1) ?? '')]
    closing = endsDay ? opening + sumOf(lines) : BigInt(last.closing) - sumOf(after)
    return { statement, day, opening, closing, booked: booked.get(day) ?? [], lines, beginsDay: day > own[0]!, endsDay }
  })
}

/** Returns whether the sequence numbers of two spans' statements can be compared. */
const areNumbered = (a: Span, b: Span): boolean =>
  [a, b].every(
    ({ statement: { last } }) =>
      last.sequence > 0 && !last.isReport && last.closingDate === a.statement.last.closingDate,
  )

/** Returns a positive number if the real bank says that `b` is the later span, a negative one for `a`, and else 0. */
export function orderOf(a: Span, b: Span): number {
  const [one, other] = [a.statement.last, b.statement.last]
  const byTime = one.made && other.made ? other.made - one.made : 0
  return (areNumbered(a, b) && other.sequence - one.sequence) || byTime || Number(b.endsDay) - Number(a.endsDay)
}

/** `mayAddUpTo` gives up at this many subset sums and answers yes, since almost any amount is then among them. */
const sumsMax = 2_000

/** Returns whether one or more of these lines may add up to an amount. */
function mayAddUpTo(lines: readonly Line[], amount: bigint): boolean {
  if (!lines.some(line => line.amount > 0n) && amount >= 0n) return false
  if (!lines.some(line => line.amount < 0n) && amount <= 0n) return false
  const sums = new Set<bigint>()
  for (const line of lines) {
    for (const sum of [0n, ...sums]) sums.add(sum + line.amount)
    if (sums.has(amount) || sums.size > sumsMax) return true
  }
  return false
}

/** The spans of one day, from the oldest to the newest. */
export class Day {
  readonly spans: Span[] = []
  readonly #trustsReferences: boolean
  readonly #links = new Map<Span, Map<Span, boolean | undefined>>()

  /** Sorts the spans by sequence numbers and times, and else by balances. Where those tie, the given order of import stays. */
  constructor(spans: readonly Span[], trustsReferences: boolean) {
    this.#trustsReferences = trustsReferences
    for (const span of spans) {
      const isLonger = (of: Span): boolean =>
        of.lines.length > span.lines.length && (of.opening === span.opening || of.closing === span.closing)
      const isUnconnected = !this.spans.some(of => of.opening === span.opening || of.closing === span.opening)
      const continues = this.spans.length > 0 && this.#linkOf(this.spans.at(-1)!, span) !== undefined
      const comesAfter = (of: Span): boolean =>
        orderOf(span, of) > 0 ||
        (orderOf(span, of) === 0 && !continues && (isLonger(of) || (isUnconnected && of.opening === span.closing)))
      const at = this.spans.findIndex(comesAfter)
      this.spans.splice(at < 0 ? this.spans.length : at, 0, span)
    }
  }

  get newest(): Span {
    return this.spans.at(-1)!
  }

  /**
   * BW12. Returns true if `b` must begin where `a` ends, false if it may, and undefined if it does not.
   * That `b` opens with the closing balance of `a` is no proof. The two can still overlap, if the entries from the beginning
   * of `b` to the end of `a` add up to zero. So the answer is true only if no such entries can exist.
   */
  #linkOf(a: Span, b: Span): boolean | undefined {
    if (a.closing !== b.opening || a.lines.length === 0 || a.endsDay || b.beginsDay) return undefined
    // A longer copy of a statement begins where the shorter one does.
    const isCopy = (of: Span): boolean =>
      of.opening === b.opening && statementName(of.statement.first) === statementName(b.statement.first)
    if (this.spans.slice(0, this.spans.indexOf(a) + 1).some(isCopy)) return undefined
    const { twins } = pair(b.lines, a.lines as Booked[])
    const common = [...twins.keys()]
    const referenced = common.filter(line => this.#trustsReferences && haveSameReference(line, twins.get(line)!))
    const isLater = orderOf(a, b) > 0
    // `b` can begin before `a` only if some of its other lines lead from its opening balance to that of `a`.
    const mayBeginEarlier = (shared: readonly Line[]): boolean => {
      const others = new Set(b.lines)
      for (const line of shared) others.delete(line)
      return mayAddUpTo([...others], a.opening - a.closing)
    }
    const isAllOf = (span: Span, shared: readonly Line[]): boolean =>
      shared.length > 0 && sumOf(shared) === span.closing - span.opening && shared.length >= span.lines.length
    // The bank references prove that the spans share entries, and the balances allow it, so they overlap.
    if (referenced.length > 0 && (sumOf(referenced) === 0n || (isAllOf(a, referenced) && mayBeginEarlier(referenced))))
      return undefined
    if (!isLater && isAllOf(b, referenced) && mayAddUpTo(a.lines, 0n)) return undefined
    if (!isWhole(a.statement) || !isWhole(b.statement)) return false
    // References may differ between two files, so equal entries with other references may still be the same. Without any,
    // `b` may also overlap entries of `a` that it lacks, because the real bank has moved them.
    const areReferenced = this.#trustsReferences && [...a.lines, ...b.lines].every(of => bankReferenceOf(of.wire))
    if (isLater && areReferenced && referenced.length === 0) {
      // A file's time may be that of its download, so only numbers show that `b` does not end within `a`.
      const mayEndWithin =
        !areNumbered(a, b) &&
        common.length > 0 &&
        ((isAllOf(b, common) && mayAddUpTo(a.lines, 0n)) || (b.lines.length > 1 && mayBeginEarlier([])))
      return !mayEndWithin && !mayAddUpTo(common, 0n) && !(isAllOf(a, common) && mayBeginEarlier(common))
    }
    const mayBeCopy = this.spans.some(of => of !== b && of.opening === b.opening && of.closing === b.closing)
    return !mayBeCopy && !mayAddUpTo(a.lines, 0n) && !mayBeginEarlier([])
  }

  /** Returns the spans that may come right before one, or right after it, and for each whether that is proved. */
  #neighbours(span: Span, isBefore: boolean): [Span, boolean][] {
    const at = this.spans.indexOf(span)
    return (isBefore ? this.spans.slice(0, at) : this.spans.slice(at + 1)).flatMap((other): [Span, boolean][] => {
      const [a, b] = isBefore ? [other, span] : [span, other]
      const links = this.#links.getOrInsertComputed(a, () => new Map())
      if (!links.has(b)) links.set(b, this.#linkOf(a, b))
      return links.get(b) === undefined ? [] : [[other, links.get(b)!]]
    })
  }

  /** Returns all spans that may end before this one begins. */
  possiblyBefore(span: Span): Span[] {
    return this.#reachableFrom(span, true)
  }

  /** Returns all spans that may begin after this one ends. */
  possiblyAfter(span: Span): Span[] {
    return this.#reachableFrom(span, false)
  }

  #reachableFrom(span: Span, isBefore: boolean): Span[] {
    const found = new Set([span])
    for (const next of found) for (const [other] of this.#neighbours(next, isBefore)) found.add(other)
    return [...found].slice(1)
  }

  /** Returns spans that provably overlap neither this one nor each other. */
  disjointFrom(span: Span): Span[] {
    const from = (end: Span, isBefore: boolean): Span[] => {
      const next = this.#neighbours(end, isBefore).findLast(([, isProved]) => isProved)?.[0]
      return next ? [next, ...from(next, isBefore)] : []
    }
    return [...from(span, true), ...from(span, false)]
  }

  /**
   * Returns a sequence of spans that follow each other up to `end`. It begins with the balance `opening` if any such sequence
   * does, and prefers proved links to possible ones.
   */
  pathFrom(opening: bigint, end: Span = this.newest): Span[] {
    const paths = new Map<Span, Span[]>()
    for (const span of this.spans) {
      const before = this.#neighbours(span, true).reverse()
      const via = (isProved: boolean): Span[][] =>
        before.flatMap(([other, proved]) => (proved === isProved ? [[...paths.get(other)!, span]] : []))
      const choices = [...via(true), [span], ...via(false)]
      paths.set(span, choices.find(([first]) => first!.opening === opening) ?? via(false)[0] ?? choices[0]!)
    }
    return paths.get(end)!
  }
}
