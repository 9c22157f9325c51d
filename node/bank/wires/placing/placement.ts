// Decides which lines of a statement are repeats, which are new, and which wait. No I/O.
// BW12 A line is a repeat only if it pairs with a wire (BW11) that no span before or after its own may have shown. It is new
//    only if every equal wire of its day pairs with another of its lines, or lies in spans that are proved apart from it.
//    Every other line waits. So does a new one that may have moved from another day, that comes late, or that may be a
//    booked wire in another shape (regrouped.ts).
//
// Why no entry is booked twice. Take one day, one amount and one customer. True spans that cannot overlap, and together show
// n such entries, prove that the real bank has at least n. A line is new only if such spans show more than the bank has wires,
// so the bank never books more than the real bank has. This holds wherever a statement begins, however it orders, words or
// references its entries, and in whichever order the files come. Balances take no part in it, except to prove spans apart.
// What remains is an entry that changes its day. The statement of its new day fits only once the bank has the true end of the
// former day (BW6), whose spans lack the wire. From then on, every equal new line waits, until the operator has settled the
// wire. If the files come the other way round, the entry is late on its former day. Reports only credit early (BW19).
//
// Why none is lost. The day's own statements follow each other, so they are among the spans that may. Two such spans never
// share a wire: if a later file links two that do, the line that passed for a repeat becomes a wire that waits.
//
// Limit: Entries are booked again if the real bank moves them to another day, gives them no lasting references, and the
// balances hide the move. They do so if the moved entries add up to zero, alone or with other entries of their former day.
// A gap that the operator has accepted hides it too, except from the statement right after the gap.
import { groupBy } from '../../../common/runtime/lists.ts'
import type { StoredWire } from '../store.ts'
import { type Gap, hashOf, laterOf, type StatementHead, skipsNumber, sumOf } from '../wire.ts'
import { Chain, type Ending } from './chain.ts'
import type { History, Incoming } from './history.ts'
import {
  areOfTwoCustomers,
  type Booked,
  contradicts,
  haveOtherReferences,
  haveSameReference,
  type Line,
  type Pairing,
  pair,
} from './pairing.ts'
import { regroupedFrom } from './regrouped.ts'
import { isWhole, type Span } from './spans.ts'

/** How to book a line. A line without a mark is plainly new. */
export interface Mark extends Pick<StoredWire, 'doubt' | 'rivals' | 'isEarly'> {
  /** The booked line that it repeats. */
  readonly twin?: Booked
  readonly isGuess?: boolean
  /** It is a line of a report, and is left for the statement. */
  readonly isLeft?: boolean
}

export interface Placement {
  readonly marks: ReadonlyMap<Line, Mark>
  readonly details?: Pairing['details']
  /** Lines of booked statements that have passed for repeats, and have to wait after all. */
  readonly revived?: readonly Booked[]
  readonly ending?: Ending
  /** Set if the statement can only be booked after this gap. `since` is the first day of the export that settles it. */
  readonly misfit?: { readonly reason: 'gap' | 'older' | 'pages'; readonly gap: Gap; readonly since: string }
  /** A booked statement whose number suggests that a statement is missing between the two. */
  readonly skips?: StatementHead | undefined
}

const idsOf = (lines: readonly Line[]): Set<string> => new Set(lines.map(({ id }) => id))
const bookedIn = (spans: readonly Span[]): Booked[] => spans.flatMap(({ booked }) => booked)

/** Pairs the lines with the wires that they may repeat, and leaves in `twins` only those that they do repeat. */
function pairRepeats(
  { lines }: Incoming,
  { booked, references }: History,
  chain: Chain,
): Pairing & { paired: Booked[] } {
  const proved = chain.own.flatMap(span => bookedIn(chain.day(span).apartFrom(span)).filter(of => !of.isGuess))
  const apart = idsOf([...bookedIn(chain.own), ...proved])
  const unsure = idsOf(
    chain.own.flatMap(span => bookedIn([true, false].flatMap(is => chain.day(span).mayLie(span, is)))),
  )
  const days = new Set([...chain.own, ...lines].map(({ day }) => day))
  const pool = booked.filter(({ id, day }) => days.has(day) && !apart.has(id))
  const pairing = pair(lines, [...pool.filter(of => !unsure.has(of.id)), ...pool.filter(of => unsure.has(of.id))])
  const { twins, guesses, rivals } = pairing
  const shown = idsOf([...twins.values()])
  // A statement that fits nowhere may begin anywhere within its day.
  const looseDay = chain.misfit() && !chain.isCovered() && chain.own[0]!.day
  for (const [line, twin] of twins) {
    const { wire } = twin
    // The operator took this wire for a repeat, and the statement shows it beside the wire that it seemed to repeat.
    const isDisowned = twin.amount > 0n && wire.booking?.as === 'own' && shown.has(wire.rivals ?? '')
    const mayBeOther = guesses.has(line) && (wire.doubt === 'maybe_repeat' || contradicts(line, twin))
    const isNamed = !references.areReused && haveSameReference(line, twin)
    if (!unsure.has(twin.id) && !mayBeOther && (isNamed || !(isDisowned || line.day === looseDay))) continue
    twins.delete(line)
    rivals.set(line, twin.id)
  }
  for (const [line, { id }] of references.known) if (!twins.has(line)) rivals.set(line, id)
  return { ...pairing, paired: pool.filter(line => !pairing.left.has(line)) }
}

/** Returns for each new line that may be one of these wires on another day the id of that wire. */
function movedFrom(
  fresh: readonly Line[],
  wires: readonly Booked[],
  fits = (_: Line, _twin: Booked): boolean => true,
): Map<Line, string> {
  if (wires.length === 0) return new Map()
  const undated = <T extends Line>(line: T): T => ({ ...line, day: '' })
  const lines = new Map(fresh.map(line => [undated(line), line]))
  const { twins, rivals } = pair([...lines.keys()], wires.map(undated))
  const moved = new Map([...twins].flatMap(([line, twin]) => (fits(line, twin) ? [[line, twin.id] as const] : [])))
  const ids = new Set(moved.values())
  return new Map([...moved, ...[...rivals].filter(([, id]) => ids.has(id))].map(([line, id]) => [lines.get(line)!, id]))
}

/** BW20. Returns for each new line the id of an equal wire that has the same booking day, but counts on another day. */
function backdatedFrom(fresh: readonly Line[], booked: readonly Booked[]): [Line, string][] {
  const equal = groupBy(booked, ({ wire }) => `${wire.date} ${wire.amount}`)
  return fresh.flatMap((line): [Line, string][] => {
    const twins = (line.wire.date && equal.get(`${line.wire.date} ${line.amount}`)) || []
    const twin = twins.find(of => of.day !== line.day && !areOfTwoCustomers(line, of))
    return twin ? [[line, twin.id]] : []
  })
}

/** Returns the lines of booked statements that share their wire with a span before or after theirs. */
function revivedOn(chain: Chain): Booked[] {
  const revived = new Map<string, Booked>()
  for (const day of chain.own.map(span => chain.day(span)))
    for (const span of day.spans) {
      const earlier = groupBy(bookedIn(day.mayLie(span, true)), ({ id }) => id)
      for (const line of span.booked)
        for (const other of earlier.get(line.id) ?? []) {
          const repeat = line.alias ? line : other
          if (line.alias !== other.alias) revived.set(repeat.alias!, repeat)
        }
    }
  return [...revived.values()]
}

function gapBefore(
  { first, last, from }: Incoming,
  { head, day }: History,
  fresh: readonly Line[],
  isOlder: boolean,
): Gap {
  const amount = String(BigInt(last.closing) - BigInt(head!.closing) - sumOf(fresh))
  const id = `gap-${hashOf(first.account, day, head!.closing, amount).slice(0, 12)}`
  return { id, from: isOlder || from < day ? from : day, to: isOlder || from > day ? from : day, amount }
}

export function place(incoming: Incoming, history: History): Placement {
  const { head, booked, own } = history
  const chain = new Chain(incoming, history)
  const { twins, guesses, rivals, details, paired } = pairRepeats(incoming, history, chain)
  const fresh = incoming.lines.filter(line => !twins.has(line))
  const { openingDate } = own.first
  const lacking = chain.lacking(paired)
  const doubts = new Map(chain.own.map(span => [span.day, chain.doubtOn(span)]))
  const doubtOn = ({ day, wire }: Line): Mark['doubt'] =>
    doubts.get(day) ?? (wire.countsOn && wire.date < history.day ? 'late' : undefined)
  // A line that waits anyway must not take the place of the one that has moved, unless the real bank's reference names it.
  const named = new Set([...history.references.known.values()].map(({ id }) => id))
  const unnamed = lacking.filter(({ id }) => !named.has(id))
  const plain = fresh.filter(line => !rivals.has(line) && !doubtOn(line))
  const moved = [...movedFrom(fresh, lacking), ...movedFrom(plain, unnamed)]
  // The statement may also lack the wires before a gap, and those of the day on which it dates its opening balance.
  const isAfterGap = chain.misfit() !== undefined
  const isNextNumber = head && head.sequence > 0 && incoming.first.sequence === head.sequence + 1
  const mayCover = chain.mayCover(openingDate) && !isNextNumber
  const unseen = booked.filter(({ day }) => (isAfterGap && day === history.day) || (mayCover && day === openingDate))
  const mayBeMoved = (line: Line, twin: Booked): boolean =>
    line.day !== twin.wire.date && (!haveOtherReferences(line, twin) || (isAfterGap && line.customer === twin.customer))
  const reshaped = [...regroupedFrom(fresh, lacking), ...backdatedFrom(fresh, booked)]
  for (const [line, id] of [...movedFrom(fresh, unseen, mayBeMoved), ...moved, ...reshaped])
    if (!rivals.has(line)) rivals.set(line, id)

  const marks = new Map<Line, Mark>([...twins].map(([line, twin]) => [line, { twin, isGuess: guesses.has(line) }]))
  for (const line of fresh) {
    const doubt = doubtOn(line)
    if (rivals.has(line)) marks.set(line, { doubt: 'maybe_repeat', rivals: rivals.get(line)! })
    else if (doubt) marks.set(line, { doubt })
  }
  const revived = revivedOn(chain)
  // Its other pages may have the true twins, or the entries that it seems to lack.
  const isUnsure = rivals.size + guesses.size > 0 || [...twins].some(both => haveOtherReferences(...both))
  const needsPages = !isWhole(own) && !history.isLatePage && (own.first.page > 1 || isUnsure || !chain.mayTakePage())
  const fits = fresh.length === 0 && chain.isCovered()
  const reason = head && (needsPages ? 'pages' : fits ? undefined : chain.misfit())
  const gap = reason && gapBefore(incoming, history, fresh, reason === 'older')
  const isNamed = [...twins].some(both => haveSameReference(...both))
  const continues =
    head && !reason && chain.isNewest() && laterOf(incoming.from, chain.own[0]!.day) >= history.day && !isNamed
  return {
    marks,
    details: new Map([...details].filter(([, [line]]) => twins.has(line!))),
    revived,
    ending: chain.ending([...fresh, ...revived], lacking, gap, reason === 'older'),
    ...(gap && { misfit: { reason, gap, since: chain.settlingDay() } }),
    skips: continues && skipsNumber(head, incoming.first) ? head : undefined,
  }
}
