// Sorts the lines of one statement into repeats, new ones, late ones and those in doubt, for placement.ts. No I/O.

import type { NamedStatement, StoredWire } from '../store.ts'
import { beforeFirst, type Gap, hashOf, sumOf } from '../wire.ts'
import type { History, Incoming } from './history.ts'
import { isFurtherPage, overlapOf } from './overlap.ts'
import { type Booked, haveSameReference, type Line, type Pairing, pair } from './pairing.ts'

/** How to book a line. A line without a mark is plainly new. */
export interface Mark extends Pick<StoredWire, 'doubt' | 'rivals' | 'isEarly'> {
  /** The booked line that it repeats. */
  readonly twin?: Booked
  readonly isGuess?: boolean
  /** The gap that it lies in, whose sum the booked balance has already. */
  readonly gap?: Gap
  /** It is a line of a report, and is left for the statement. */
  readonly isLeft?: boolean
}

const gapBetween = ({ first }: Incoming, from: string, to: string): Gap => ({
  id: `gap-${hashOf(first.account, from, to).slice(0, 12)}`,
  from,
  to,
  amount: '0',
})

export const gapBefore = (oldest: NamedStatement): Gap => ({ id: beforeFirst, from: '', to: oldest.from, amount: '0' })

/** Returns the gap that a booked day lies in. Days without a statement are one, even if no balance has shown them. */
function gapOn(day: string, incoming: Incoming, { gaps, statements, balance, day: end }: History): Gap | undefined {
  const open =
    gaps.find(gap => gap.from < day && day < gap.to) ?? gaps.findLast(gap => gap.from <= day && day <= gap.to)
  const [oldest] = statements
  if (open || !oldest) return open
  if (day < oldest.from || (day === oldest.from && (incoming.from < day || incoming.first.opening !== oldest.opening)))
    return gapBefore(oldest)
  if (day >= end || statements.some(of => of.from <= day && day <= of.to)) return undefined
  // If it continues only the chain's end, that may have a wrong date, and the operator has to decide.
  const { first, last } = incoming
  const hasPlace = statements.some(of => (of.to < day ? of.closing === first.opening : of.opening === last.closing))
  if (first.opening === balance && last.closingDate < end && !hasPlace) return undefined
  const days = [end, ...statements.flatMap(of => [of.from, of.to])].sort()
  return gapBetween(incoming, days.findLast(other => other < day)!, days.find(other => other > day)!)
}

export class Sorting {
  readonly twins: Pairing['twins']
  /** The lines that have paired, also if they are in doubt by now. */
  readonly paired: ReadonlySet<Line>
  /** True if the statement shows a wire that has waited as a repeat, beside the one that it seemed to repeat. */
  readonly showsWaited: boolean
  readonly #incoming: Incoming
  readonly #history: History
  readonly #pairing: Pairing
  readonly #gaps = new Map<string, Gap | undefined>()

  constructor(incoming: Incoming, history: History) {
    this.#incoming = incoming
    this.#history = history
    const { apart, unsure } = overlapOf(incoming, history)
    const pool = history.booked.filter(line => !apart.has(line))
    this.#pairing = pair(incoming.lines, [...pool.filter(of => !unsure.has(of)), ...pool.filter(of => unsure.has(of))])
    this.twins = this.#pairing.twins
    this.paired = new Set(this.twins.keys())
    const shown = new Set([...this.twins.values()].map(({ id }) => id))
    this.showsWaited = [...this.twins.values()].some(({ wire }) => shown.has(wire.rivals ?? ''))
    // The operator took this wire for a repeat, and the statement shows it beside the wire that it seemed to repeat.
    const isDisowned = ({ wire, amount }: Booked): boolean =>
      amount > 0n && wire.booking?.as === 'own' && shown.has(wire.rivals ?? '')
    // A wire that may be a repeat must not hide an entry with other texts.
    const hides = (line: Line, { wire }: Booked): boolean => wire.doubt === 'maybe_repeat' && this.guesses.has(line)
    this.doubtPairs((line, twin) => unsure.has(twin) || isDisowned(twin) || hides(line, twin))
    for (const [line, { id, day }] of history.references.known)
      if (day !== line.day && !this.twins.has(line)) this.#pairing.rivals.set(line, id)
  }

  get fresh(): Line[] {
    return this.#incoming.lines.filter(line => !this.twins.has(line))
  }

  get guesses(): ReadonlySet<Line> {
    return this.#pairing.guesses
  }

  get inDoubt(): Line[] {
    return [...this.#pairing.rivals.keys()]
  }

  /** The pairs that no reference of the real bank bears out. */
  get unproved(): [Line, Booked][] {
    return [...this.twins].filter(both => this.#history.references.areReused || !haveSameReference(...both))
  }

  /** The booked lines that the statement does not show, except those that a wire in doubt accounts for. */
  get lacking(): Booked[] {
    const cited = new Set([...this.#history.booked.map(({ wire }) => wire.rivals), ...this.#pairing.rivals.values()])
    return [...this.#pairing.left].filter(({ id, wire }) => !cited.has(id) && wire.doubt !== 'maybe_repeat')
  }

  doubtPairs(isDoubted: (line: Line, twin: Booked) => boolean): void {
    for (const [line, twin] of this.unproved)
      if (isDoubted(line, twin) && this.twins.delete(line)) this.#pairing.rivals.set(line, twin.id)
  }

  /** Makes the new lines wait that may be these booked ones on another day, and returns each with its twin. */
  doubtMoved(booked: readonly Booked[], mayBeMoved = (_line: Line, _twin: Booked): boolean => true): [Line, Booked][] {
    if (booked.length === 0) return []
    const undated = <T extends Line>(line: T): T => ({ ...line, day: '' })
    const fresh = new Map(this.fresh.map(line => [undated(line), line]))
    const { twins, rivals } = pair([...fresh.keys()], booked.map(undated))
    const moved = [...twins].filter(both => mayBeMoved(...both))
    const ids = new Set(moved.map(([, { id }]) => id))
    for (const [line, { id }] of moved) rivals.set(line, id)
    for (const [line, id] of rivals) if (ids.has(id)) this.#pairing.rivals.set(fresh.get(line)!, id)
    return moved
  }

  gapOn(day: string): Gap | undefined {
    if (!this.#gaps.has(day)) this.#gaps.set(day, gapOn(day, this.#incoming, this.#history))
    return this.#gaps.get(day)
  }

  /** Returns the new lines before the chain's end. A further page of the chain's last statement has none. */
  late(): Line[] {
    const { day } = this.#history
    return isFurtherPage(this.#incoming, this.#history) ? [] : this.fresh.filter(line => line.day < day)
  }

  /** Returns by how much the new lines overshoot the closing balance. */
  excess(): bigint {
    const inGaps = this.late().filter(({ day }) => this.gapOn(day))
    return BigInt(this.#history.balance) + sumOf(this.fresh) - sumOf(inGaps) - BigInt(this.#incoming.last.closing)
  }

  /** The `late` lines wait, and those of them that are `placed` come out of their gaps. */
  placement(late: readonly Line[], placed = late): { marks: Map<Line, Mark>; details: Pairing['details'] } {
    const marks = new Map<Line, Mark>(
      [...this.twins].map(([line, twin]) => [line, { twin, isGuess: this.guesses.has(line) }]),
    )
    for (const line of late) marks.set(line, { doubt: 'late' })
    for (const line of placed) {
      const gap = this.gapOn(line.day)
      if (gap) marks.set(line, { doubt: 'late', gap })
    }
    for (const [line, rivals] of this.#pairing.rivals)
      marks.set(line, { ...marks.get(line), doubt: 'maybe_repeat', rivals })
    return { marks, details: new Map([...this.#pairing.details].filter(([, [line]]) => this.twins.has(line!))) }
  }
}
