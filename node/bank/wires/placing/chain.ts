// Follows the balances from day to day, with a statement among the booked ones. No I/O.
// BW6 A day ends with the closing balance of its newest span. If no spans lead there from the end of the day before, entries
//    are missing, and a gap holds their sum. A statement that opens with no balance of its first day is refused and changes
//    nothing, unless it lies in a gap, or the operator accepts one before it. Wires that wait never hold up the chain.
import { groupBy } from '../../../common/runtime/lists.ts'
import type { StoredWire } from '../store.ts'
import { firstDayOf, type Gap, hashOf, laterOf, type StatementHead, sumOf } from '../wire.ts'
import type { History, Incoming } from './history.ts'
import type { Booked, Line } from './pairing.ts'
import { ageOf, Day, isWhole, type Span, type Statement, spansOf } from './spans.ts'

/** What holds once a statement is booked. */
export interface Ending {
  /** The newest statement, and the day before which a new wire is late. */
  readonly head: StatementHead
  readonly day: string
  /** Set if the balance before the account's first day was looked at. */
  readonly opening?: bigint | undefined
  /** The gaps around the statement, with the sums that are still missing in them. */
  readonly gaps: readonly Gap[]
  /** The ids of the wires that the newest statements of their day lack. */
  readonly lacking: readonly string[]
}

/** A wire that waits as a repeat, or that the operator has settled, does not stand for an entry that may come again. */
const mayComeAgain = ({ doubt, account, booking, decision, hasMoved }: StoredWire): boolean =>
  !hasMoved && !(doubt === 'maybe_repeat' && !account) && !(booking?.as === 'own' && decision)

export class Chain {
  /** The spans of the incoming statement. */
  readonly own: readonly Span[]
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
    this.own = spansOf(own, all, lines)
    const spans = groupBy([...statements.flatMap(of => spansOf(of, all)), ...this.own], ({ day }) => day)
    this.#dates = all.filter(day => spans.has(day) && day >= since && day <= (until || '9'))
    this.#days = new Map([...spans].map(([day, ofDay]) => [day, new Day(ofDay, !references.areReused)]))
  }

  day({ day }: Span): Day {
    return this.#days.get(day)!
  }

  #dayBefore(day: string): string | undefined {
    return this.#dates[this.#dates.indexOf(day) - 1]
  }

  /** Returns whether the incoming statement may also cover the day before its first, whose entries then add up to zero. */
  mayCover(day: string): boolean {
    const [span] = this.own as [Span]
    return day === this.#dayBefore(span.day) && this.#days.get(day)!.spans.some(of => of.opening === span.opening)
  }

  openingOf(day: string): bigint {
    const before = this.#dayBefore(day)
    return before ? this.#days.get(before)!.newest.closing : this.#days.get(day)!.spans[0]!.opening
  }

  #runOf(day: string): Span[] {
    return this.#days.get(day)!.run(this.openingOf(day))
  }

  #isBroken(day: string): boolean {
    return this.#runOf(day)[0]!.opening !== this.openingOf(day)
  }

  /** Returns whether the incoming statement ends the chain. */
  isNewest(): boolean {
    return !this.#history.until && this.#days.get(this.#dates.at(-1)!)!.newest === this.own.at(-1)
  }

  /** Returns whether newer statements end all days of the incoming one, so that its balances change nothing. */
  isCovered(): boolean {
    return this.own.every(span => this.day(span).newest !== span)
  }

  /** Returns why the incoming statement has no place in the chain. */
  misfit(): 'gap' | 'older' | undefined {
    const { head, gaps, day: end } = this.#history
    const [span] = this.own as [Span]
    const { day, opening, lines } = span
    const { spans, newest } = this.day(span)
    const others = spans.filter(other => other !== span)
    const hasDayBefore = this.#dayBefore(day) !== undefined
    const fits =
      (hasDayBefore && opening === this.openingOf(day)) || others.some(of => [of.opening, of.closing].includes(opening))
    if (!head || fits) return undefined
    // It may reach back into the missing entries of its day, but must not leave others out.
    const reachesBack = span !== newest || day < end || others.every(of => of.lines.length < lines.length)
    if (reachesBack && (!hasDayBefore || gaps.some(gap => gap.from <= day && day <= gap.to))) return undefined
    if (span.statement.last.closingDate >= end) return others.length === 0 && day < end ? undefined : 'gap'
    // Days without a statement are missing even if no balance has shown that. But if the statement continues the chain's end,
    // that may have a wrong date.
    const next = this.#dates.find(other => other > this.own.at(-1)!.day)
    const continuesEnd = String(opening) === head.closing && !(next && !this.#isBroken(next))
    return others.length > 0 || continuesEnd ? 'older' : undefined
  }

  /** Returns whether a part of a statement is safe without its other pages, which may have entries of any of its days. */
  mayTakePage(): boolean {
    const { own, day, head } = this.#history
    const { openingDate, opening } = own.first
    return (
      openingDate === own.last.closingDate ||
      openingDate > day ||
      (openingDate === day && opening === head?.closing) ||
      own.lines.length > 0
    )
  }

  /** Returns the first day of an export that would take the place of a statement that does not fit. */
  settlingDay(): string {
    const [span] = this.own as [Span]
    return this.#dayBefore(span.day) ?? span.day
  }

  /** Returns why the new lines of one of the incoming spans have to wait. */
  doubtOn(span: Span): 'late' | 'maybe_repeat' | undefined {
    const { day } = span
    const { spans, newest } = this.day(span)
    const run = this.#runOf(day)
    // The day is complete without them, so the real bank has taken them back or moved them.
    // On the account's first day, a span that adds up to zero may also come before the others.
    const mayBeginAccount = !this.#dayBefore(day) && span.opening === span.closing
    if (!run.includes(span) && !this.#isBroken(day) && !mayBeginAccount) return 'maybe_repeat'
    if (day < this.#history.day || span !== newest) return 'late'
    const isInGap = !this.#dayBefore(day) || this.#history.gaps.some(({ to }) => to === day)
    const known = spans.filter(other => other !== span)
    const beginsEarlier = known.length > 0 && !known.some(of => [of.opening, of.closing].includes(span.opening))
    return this.#history.fillsIn || (isInGap && beginsEarlier && !this.misfit()) ? 'late' : undefined
  }

  /** Returns the days whose spans or whose opening balance the incoming statement changes. */
  #touched(): string[] {
    const [from, to] = [this.own[0]!.day, this.own.at(-1)!.day]
    return this.#dates.filter(day => day >= from && (this.#dayBefore(day) ?? '') <= to)
  }

  /**
   * Returns the wires that the newest statements of their day lack, and that the real bank may show again on another day.
   * `paired` are the wires that pair with incoming lines.
   */
  lacking(paired: readonly Booked[]): Booked[] {
    const repeated = groupBy(paired, ({ day }) => day)
    const { booked, lacking } = this.#history
    const days = new Set(this.#touched())
    const goneFrom = (runs: readonly Span[]): Booked[] => {
      const shown = new Set<string>()
      for (const span of runs)
        for (const { id, day, wire } of [
          ...span.booked,
          ...(this.own.includes(span) ? (repeated.get(span.day) ?? []) : []),
        ]) {
          shown.add(`${day} ${id}`)
          // A wire that waits stands for the one of its day that it may repeat.
          if (!wire.account) shown.add(`${day} ${wire.rivals}`)
        }
      const ofRuns = new Set(runs.map(({ day }) => day))
      return booked.filter(({ id, day }) => ofRuns.has(day) && !shown.has(`${day} ${id}`))
    }
    const all = [
      ...lacking.filter(({ day }) => !days.has(day)),
      ...goneFrom([...days].flatMap(day => this.#runOf(day))),
      ...goneFrom([...days].flatMap(day => this.#otherRunBefore(day))),
    ]
    return [...new Map(all.map(of => [of.id, of])).values()].filter(({ wire }) => mayComeAgain(wire))
  }

  /**
   * Files without numbers and useful times hide their order. If a day opens where such a span of the day before closes,
   * and not where the newest does, that span may be the true end. Returns the spans that lead to it.
   */
  #otherRunBefore(day: string): Span[] {
    const before = this.#dayBefore(day)
    if (!before || !this.#isBroken(day)) return []
    const [ofDay, { opening }] = [this.#days.get(before)!, this.#runOf(day)[0]!]
    const end = ofDay.spans.findLast(span => span.closing === opening && ageOf(span, ofDay.newest) === 0)
    return end ? ofDay.run(this.openingOf(before), end) : []
  }

  /** `added` are the new wires. With `restarts`, the statement becomes the newest although later ones are booked. */
  ending(added: readonly Line[], lacking: readonly Booked[], accepted: Gap | undefined, restarts: boolean): Ending {
    const { booked, own, since, head, day: end, gaps: known } = this.#history
    const wires = groupBy([...booked, ...added], ({ day }) => day)
    const gaps = [...known, ...(accepted ? [accepted] : [])].map(({ id, from, to }) => ({ id, from, to, amount: 0n }))
    const touched = this.#touched().filter(day => !restarts || day <= this.own.at(-1)!.day)
    let opening = since ? undefined : this.openingOf(this.#dates[0]!)
    for (const day of this.#dates.filter(other => other > since && this.#isBroken(other))) {
      const from = this.#dayBefore(day)
      const amount = this.#days.get(day)!.newest.closing - this.openingOf(day) - sumOf(wires.get(day) ?? [])
      const gap =
        gaps.find(of => of.from < day && day <= of.to) ??
        gaps.find(of => of.to === day) ??
        (accepted && day === this.own[0]!.day ? gaps.at(-1) : undefined)
      if (gap) gap.amount += amount
      else if (!from) opening! += amount
      else if (touched.includes(day))
        gaps.push({ id: `gap-${hashOf(own.first.account, from, day).slice(0, 12)}`, from, to: day, amount })
    }
    const isNewest = restarts || !head || this.isNewest()
    // Further pages may have entries of earlier days, and an export may name a closing day that has not come yet.
    const reached = this.own.findLast(({ lines }) => lines.length > 0 && isWhole(own))?.day ?? own.first.openingDate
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
