// Checks that the balances of the booked statements and an incoming one form a chain, in which each day opens with the
// closing balance of the day before. No I/O. placement.ts explains the words.
// BW6 A day ends with the closing balance of its newest span. If no sequence of spans leads there from the end of the day
//    before, entries are missing, and the bank records their sum as a gap. The bank refuses a statement, and changes nothing,
//    if its opening balance is none that the bank knows for its first day. It takes such a statement only if that lies in a
//    known gap, or if the operator accepts a gap before it. Wires that wait never hold up the chain.
import { groupBy } from '../../../platform/runtime/lists.ts'
import type { StoredWire } from '../store.ts'
import { firstDayOf, type Gap, hashOf, laterOf, type StatementHead, sumOf } from '../wire.ts'
import type { History, Incoming } from './history.ts'
import type { Booked, Line } from './pairing.ts'
import { Day, isWhole, orderOf, type Span, type Statement, spansOf } from './spans.ts'

/** The state of the chain after the incoming statement, which the bank stores once it has booked all lines. */
export interface Ending {
  /** The newest statement, and the day before which a new wire is late. */
  readonly head: StatementHead
  readonly day: string
  /** The balance before the account's first day. Set only if the history reaches back that far. */
  readonly opening?: bigint | undefined
  /** The gaps around the statement, with the sums that are still missing in them. */
  readonly gaps: readonly Gap[]
  /** The ids of the wires that the newest statements of their day lack. */
  readonly lacking: readonly string[]
}

/**
 * Returns whether the real bank may show a lacking wire again on another day. The bank does not expect that if the wire itself
 * waits as a possible repeat, or if the operator has settled it.
 */
const mayComeAgain = ({ doubt, account, booking, decision, hasMoved }: StoredWire): boolean =>
  !hasMoved && !(doubt === 'maybe_repeat' && !account) && !(booking?.as === 'own' && decision)

/** The days around an incoming statement, each with its booked and its incoming spans. */
export class Chain {
  readonly incomingSpans: readonly Span[]
  readonly #history: History
  readonly #days: Map<string, Day>
  /** The days that have spans, in their order. */
  readonly #dates: readonly string[]

  constructor({ lines }: Incoming, history: History) {
    const { statements, own, since, until, references } = history
    const datesOf = ({ first, last, lines: booked }: Statement, added: readonly Line[] = []): string[] => {
      const days = new Set([...booked, ...added].map(({ day }) => day))
      return days.size > 0 ? [...days] : [firstDayOf(first.openingDate, last.closingDate)]
    }
    const all = [...new Set([since, ...statements.flatMap(of => datesOf(of)), ...datesOf(own, lines)])].sort()
    this.#history = history
    this.incomingSpans = spansOf(own, all, lines)
    const spans = groupBy([...statements.flatMap(of => spansOf(of, all)), ...this.incomingSpans], ({ day }) => day)
    this.#dates = all.filter(day => spans.has(day) && day >= since && day <= (until || '9'))
    this.#days = new Map([...spans].map(([day, ofDay]) => [day, new Day(ofDay, !references.areReused)]))
  }

  day({ day }: Span): Day {
    return this.#days.get(day)!
  }

  #dayBefore(day: string): string | undefined {
    return this.#dates[this.#dates.indexOf(day) - 1]
  }

  /** Returns whether the incoming statement may also cover the day before its first, because that day's entries may add up to zero. */
  mayAlsoCover(day: string): boolean {
    const [span] = this.incomingSpans as [Span]
    return day === this.#dayBefore(span.day) && this.#days.get(day)!.spans.some(of => of.opening === span.opening)
  }

  /** Returns the balance with which a day has to open. */
  openingOf(day: string): bigint {
    const before = this.#dayBefore(day)
    return before ? this.#days.get(before)!.newest.closing : this.#days.get(day)!.spans[0]!.opening
  }

  #pathOf(day: string): Span[] {
    return this.#days.get(day)!.pathFrom(this.openingOf(day))
  }

  /** Returns whether entries are missing between the end of the day before and the spans of this day. */
  #hasGap(day: string): boolean {
    return this.#pathOf(day)[0]!.opening !== this.openingOf(day)
  }

  /** Returns whether the incoming statement ends the chain. */
  isNewest(): boolean {
    return !this.#history.until && this.#days.get(this.#dates.at(-1)!)!.newest === this.incomingSpans.at(-1)
  }

  /** Returns whether newer statements end all days of the incoming one, so that its balances change nothing. */
  isSuperseded(): boolean {
    return this.incomingSpans.every(span => this.day(span).newest !== span)
  }

  /**
   * BW6. Returns why the incoming statement has no place in the chain, if it has none: `gap` if entries before it are missing,
   * and `older` if it contradicts what is booked for past days.
   */
  misfit(): 'gap' | 'older' | undefined {
    const { head, gaps, day: end } = this.#history
    const [span] = this.incomingSpans as [Span]
    const { day, opening, lines } = span
    const { spans, newest } = this.day(span)
    const others = spans.filter(other => other !== span)
    const hasDayBefore = this.#dayBefore(day) !== undefined
    const fits =
      (hasDayBefore && opening === this.openingOf(day)) || others.some(of => [of.opening, of.closing].includes(opening))
    if (!head || fits) return undefined
    // The statement may begin among the missing entries of its day, unless it would hide booked entries of the last day.
    const reachesBack = span !== newest || day < end || others.every(of => of.lines.length < lines.length)
    if (reachesBack && (!hasDayBefore || gaps.some(gap => gap.from <= day && day <= gap.to))) return undefined
    if (span.statement.last.closingDate >= end) return others.length === 0 && day < end ? undefined : 'gap'
    // A past day without any span is simply missing, even if no balance has shown that, so the statement may fill it. But if
    // the statement opens with the chain's last balance, the last booked statement may have a wrong date.
    const next = this.#dates.find(other => other > this.incomingSpans.at(-1)!.day)
    const continuesEnd = String(opening) === head.closing && !(next && !this.#hasGap(next))
    return others.length > 0 || continuesEnd ? 'older' : undefined
  }

  /** Returns whether the bank may book an incomplete statement, whose missing pages may have entries of any of its days. */
  isSafeWithoutOtherPages(): boolean {
    const { own, day, head } = this.#history
    const { openingDate, opening } = own.first
    return (
      openingDate === own.last.closingDate ||
      openingDate > day ||
      (openingDate === day && opening === head?.closing) ||
      own.lines.length > 0
    )
  }

  /** Returns the day from which the operator should export again, if the incoming statement does not fit. */
  refetchFrom(): string {
    const [span] = this.incomingSpans as [Span]
    return this.#dayBefore(span.day) ?? span.day
  }

  /** Returns why the new lines of an incoming span have to wait, if they do. */
  reasonToWait(span: Span): 'late' | 'maybe_repeat' | undefined {
    const { day } = span
    const { spans, newest } = this.day(span)
    const path = this.#pathOf(day)
    // If the day's balances add up without this span, the real bank has since taken its lines back or moved them. The exception
    // is the account's first day, where a span that adds up to zero may come before all others.
    const mayBeginAccount = !this.#dayBefore(day) && span.opening === span.closing
    if (!path.includes(span) && !this.#hasGap(day) && !mayBeginAccount) return 'maybe_repeat'
    if (day < this.#history.day || span !== newest) return 'late'
    const isInGap = !this.#dayBefore(day) || this.#history.gaps.some(({ to }) => to === day)
    const known = spans.filter(other => other !== span)
    const beginsEarlier = known.length > 0 && !known.some(of => [of.opening, of.closing].includes(span.opening))
    return this.#history.fillsIn || (isInGap && beginsEarlier && !this.misfit()) ? 'late' : undefined
  }

  /** Returns the days whose spans or whose opening balance the incoming statement changes. */
  #affectedDays(): string[] {
    const [from, to] = [this.incomingSpans[0]!.day, this.incomingSpans.at(-1)!.day]
    return this.#dates.filter(day => day >= from && (this.#dayBefore(day) ?? '') <= to)
  }

  /**
   * Returns the wires that the newest statements of their day lack, and that the real bank may show again on another day.
   * `paired` are the wires that pair with incoming lines.
   */
  lackingWires(paired: readonly Booked[]): Booked[] {
    const repeated = groupBy(paired, ({ day }) => day)
    const { booked, lacking } = this.#history
    const days = new Set(this.#affectedDays())
    const lackingIn = (onPaths: readonly Span[]): Booked[] => {
      const shown = new Set<string>()
      for (const span of onPaths)
        for (const { id, day, wire } of [
          ...span.booked,
          ...(this.incomingSpans.includes(span) ? (repeated.get(span.day) ?? []) : []),
        ]) {
          shown.add(`${day} ${id}`)
          // If the span shows a waiting wire, the rival of that wire does not count as lacking.
          if (!wire.account) shown.add(`${day} ${wire.rivals}`)
        }
      const pathDays = new Set(onPaths.map(({ day }) => day))
      return booked.filter(({ id, day }) => pathDays.has(day) && !shown.has(`${day} ${id}`))
    }
    const all = [
      ...lacking.filter(({ day }) => !days.has(day)),
      ...lackingIn([...days].flatMap(day => this.#pathOf(day))),
      ...lackingIn([...days].flatMap(day => this.#otherPathBefore(day))),
    ]
    return [...new Map(all.map(of => [of.id, of])).values()].filter(({ wire }) => mayComeAgain(wire))
  }

  /**
   * The bank cannot tell the order of files that have neither sequence numbers nor useful times. If a day opens with the closing
   * balance of such a span of the day before, and not with that of the newest, that span may be the true end of its day.
   * Returns the spans that lead to it.
   */
  #otherPathBefore(day: string): Span[] {
    const before = this.#dayBefore(day)
    if (!before || !this.#hasGap(day)) return []
    const [ofDay, { opening }] = [this.#days.get(before)!, this.#pathOf(day)[0]!]
    const end = ofDay.spans.findLast(span => span.closing === opening && orderOf(span, ofDay.newest) === 0)
    return end ? ofDay.pathFrom(this.openingOf(before), end) : []
  }

  /**
   * Returns the state of the chain once the lines in `added` are booked. `accepted` is the gap that the operator accepts before
   * the statement. With `restarts`, the statement becomes the newest, although statements with later dates are booked.
   */
  ending(added: readonly Line[], lacking: readonly Booked[], accepted: Gap | undefined, restarts: boolean): Ending {
    const { booked, own, since, head, day: end, gaps: known } = this.#history
    const wires = groupBy([...booked, ...added], ({ day }) => day)
    const gaps = [...known, ...(accepted ? [accepted] : [])].map(({ id, from, to }) => ({ id, from, to, amount: 0n }))
    const affected = this.#affectedDays().filter(day => !restarts || day <= this.incomingSpans.at(-1)!.day)
    let opening = since ? undefined : this.openingOf(this.#dates[0]!)
    for (const day of this.#dates.filter(other => other > since && this.#hasGap(other))) {
      const from = this.#dayBefore(day)
      const amount = this.#days.get(day)!.newest.closing - this.openingOf(day) - sumOf(wires.get(day) ?? [])
      const gap =
        gaps.find(of => of.from < day && day <= of.to) ??
        gaps.find(of => of.to === day) ??
        (accepted && day === this.incomingSpans[0]!.day ? gaps.at(-1) : undefined)
      if (gap) gap.amount += amount
      else if (!from) opening! += amount
      else if (affected.includes(day))
        gaps.push({ id: `gap-${hashOf(own.first.account, from, day).slice(0, 12)}`, from, to: day, amount })
    }
    const isNewest = restarts || !head || this.isNewest()
    // Wires before `day` will count as late, so the bank does not trust the closing date alone: missing pages may have entries
    // of earlier days, and an export may name a closing day that has not come yet.
    const reached =
      this.incomingSpans.findLast(({ lines }) => lines.length > 0 && isWhole(own))?.day ?? own.first.openingDate
    const day = [reached, own.last.closingDate].sort()[0]!
    return {
      head: isNewest ? own.last : head,
      day: restarts ? day : isNewest ? laterOf(day, end) : end,
      opening,
      gaps: gaps.map(gap => ({ ...gap, amount: String(gap.amount) })),
      lacking: lacking.map(({ id }) => id),
    }
  }
}
