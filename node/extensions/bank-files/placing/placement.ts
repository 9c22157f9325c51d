// Decides for each entry of an incoming bank statement whether the bank books it as new, skips it as a duplicate, or holds it
// for the operator to decide. No I/O.
//
// This is hard because the real bank (the one that holds our bank's account) gives its entries no reliable ids. Its files
// overlap, come in any order and word one entry differently, and two equal credits of one day may both be real.
//
// The words of this folder:
//   line    an entry of a statement, or one detail of a collective entry
//   wire    a line that the bank has booked. A wire that "waits" is held for the operator, and credits nobody meanwhile.
//   repeat  a line that is a duplicate of a wire. That wire is the line's twin.
//   rival   a wire of which a line may or may not be a duplicate. The line then waits as `maybe_repeat`.
//   span    the part of one statement that lies on one day (spans.ts)
//   lacking a wire that an older statement showed on some day, but the newest statements of that day do not
//
// history.ts loads what is booked around the statement's days, pairing.ts matches lines with wires, spans.ts orders the
// statements of one day, chain.ts follows the balances from day to day, and `place` below puts the results together.
//
// BW12 A line is a repeat only if it matches a wire of the same day and amount (BW11), and that wire cannot belong to an
//    earlier or later statement of that day. A line is new only if every equal wire of its day either matches another line
//    of the same statement, or belongs to a span that provably does not overlap the line's. Every other line waits. A new line
//    also waits if it may be a wire that the real bank has moved from another day, if it comes late, or if it may be a wire in
//    another shape (regrouped.ts).
//
// Why no entry is booked twice. Take the entries of one day, one amount and one customer. If correct spans that cannot overlap
// show n such entries together, the real bank has at least n. The bank books a line as new only if such spans show more entries
// than it has wires, so it never books more than the real bank has. This holds wherever a statement begins, however it orders,
// words or references its entries, and in whichever order the files come. The balances serve only to prove that spans do not
// overlap.
// That leaves an entry which the real bank moves to another day. The bank accepts the statement of the new day only once it has
// a statement with the former day's correct closing balance (BW6), and then sees that the wire is missing from that one. From then on, every equal new line waits,
// until the operator has settled that wire. If the files come the other way round, the entry waits as late on its former day.
// Reports during the day (camt.052) are not placed here: they only credit early (BW19).
//
// Why no entry is lost. A line could be lost only by passing for a repeat of an equal wire from a statement before or after
// its own, and BW12 excludes the wires of every span that may lie there. If the bank learns only from a later file that two
// spans with a common wire may follow each other, it books the supposed repeat after all, as a wire that waits.
//
// Limit: Entries are booked again if the real bank moves them to another day, gives them no lasting references, and the
// balances hide the move. They do so if the moved entries add up to zero, alone or with other entries of their former day.
// A gap that the operator has accepted hides the move too, unless the entry appears in the statement right after the gap.
import { groupBy } from '../../../platform/runtime/lists.ts'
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
import { matchRegrouped } from './regrouped.ts'
import { isWhole, type Span } from './spans.ts'

/** How the bank books a line. It books a line without a mark as new. */
export interface Mark extends Pick<StoredWire, 'doubt' | 'rivals' | 'isEarly'> {
  /** The wire of which the line is a repeat. */
  readonly twin?: Booked
  /** The line and its twin agree in day and amount, but not in their texts. */
  readonly isGuess?: boolean
  /** The line comes from a report, and the bank ignores it until a statement brings it. */
  readonly isLeft?: boolean
}

/** All that the bank has decided about a statement. imports.ts books it. */
export interface Placement {
  readonly marks: ReadonlyMap<Line, Mark>
  readonly details?: Pairing['details']
  /** Lines of earlier statements that the bank has skipped as repeats, and must book as waiting wires after all. */
  readonly revived?: readonly Booked[]
  readonly ending?: Ending
  /**
   * Set if the statement does not continue the booked balances. The bank then refuses it, unless the operator accepts `gap`.
   * An export from the day `since` on would close that gap.
   */
  readonly misfit?: { readonly reason: 'gap' | 'older' | 'pages'; readonly gap: Gap; readonly since: string }
  /** The last booked statement, if the sequence numbers suggest that one is missing between it and the incoming one. */
  readonly skips?: StatementHead | undefined
}

const idsOf = (lines: readonly Line[]): Set<string> => new Set(lines.map(({ id }) => id))
const bookedIn = (spans: readonly Span[]): Booked[] => spans.flatMap(({ booked }) => booked)

/**
 * BW12. Pairs the incoming lines with the wires of their days. Certain repeats stay in `twins`, and doubtful ones move to
 * `rivals`. `paired` has the wires of both kinds.
 */
function findRepeats(
  { lines }: Incoming,
  { booked, references }: History,
  chain: Chain,
): Pairing & { paired: Booked[] } {
  const spans = chain.incomingSpans
  // No line can repeat a wire of its statement's other pages, or of a span that provably does not overlap its own.
  const disjoint = spans.flatMap(span => bookedIn(chain.day(span).disjointFrom(span)).filter(wire => !wire.isGuess))
  const excluded = idsOf([...bookedIn(spans), ...disjoint])
  // If a wire's span may lie before or after the incoming one, an equal line may be its repeat or a second entry.
  const ambiguous = idsOf(
    spans.flatMap(span => bookedIn([...chain.day(span).possiblyBefore(span), ...chain.day(span).possiblyAfter(span)])),
  )
  const days = new Set([...spans, ...lines].map(({ day }) => day))
  const candidates = booked.filter(({ id, day }) => days.has(day) && !excluded.has(id))
  const pairing = pair(lines, [
    ...candidates.filter(wire => !ambiguous.has(wire.id)),
    ...candidates.filter(wire => ambiguous.has(wire.id)),
  ])
  const { twins, guesses, rivals } = pairing
  const twinIds = idsOf([...twins.values()])
  // If the statement's opening balance fits nowhere, the statement may begin at any moment of its first day.
  const uncertainDay = chain.misfit() && !chain.isSuperseded() && spans[0]!.day
  for (const [line, twin] of twins) {
    const { wire } = twin
    // The operator has written this credit off as a repeat, yet the statement shows both it and its supposed original.
    const isWronglyWrittenOff = twin.amount > 0n && wire.booking?.as === 'own' && twinIds.has(wire.rivals ?? '')
    const isWeakGuess = guesses.has(line) && (wire.doubt === 'maybe_repeat' || contradicts(line, twin))
    const isProvedByReference = !references.areReused && haveSameReference(line, twin)
    const needsProof = isWronglyWrittenOff || line.day === uncertainDay
    if (!ambiguous.has(twin.id) && !isWeakGuess && (isProvedByReference || !needsProof)) continue
    twins.delete(line)
    rivals.set(line, twin.id)
  }
  // BW18: a line waits if it is no repeat, although a wire already has its bank reference.
  for (const [line, { id }] of references.known) if (!twins.has(line)) rivals.set(line, id)
  return { ...pairing, paired: candidates.filter(wire => !pairing.unpaired.has(wire)) }
}

/** Pairs new lines with wires regardless of their days. Returns for each line that may be a moved wire the id of that wire. */
function matchAcrossDays(
  newLines: readonly Line[],
  wires: readonly Booked[],
  isPlausible = (_: Line, _twin: Booked): boolean => true,
): Map<Line, string> {
  if (wires.length === 0) return new Map()
  const undated = <T extends Line>(line: T): T => ({ ...line, day: '' })
  const originals = new Map(newLines.map(line => [undated(line), line]))
  const { twins, rivals } = pair([...originals.keys()], wires.map(undated))
  const moved = new Map(
    [...twins].flatMap(([line, twin]) => (isPlausible(line, twin) ? [[line, twin.id] as const] : [])),
  )
  const movedIds = new Set(moved.values())
  // Where the pairing has only guessed, an equal line that it has left over may just as well be the moved wire.
  const leftOver = [...rivals].filter(([, id]) => movedIds.has(id))
  return new Map([...moved, ...leftOver].map(([line, id]) => [originals.get(line)!, id]))
}

/** BW20. Returns for each new line the id of an equal wire that has the same booking day, but counts on another day. */
function matchBackdated(newLines: readonly Line[], booked: readonly Booked[]): [Line, string][] {
  const byDateAndAmount = groupBy(booked, ({ wire }) => `${wire.date} ${wire.amount}`)
  return newLines.flatMap((line): [Line, string][] => {
    const equal = (line.wire.date && byDateAndAmount.get(`${line.wire.date} ${line.amount}`)) || []
    const rival = equal.find(wire => wire.day !== line.day && !areOfTwoCustomers(line, wire))
    return rival ? [[line, rival.id]] : []
  })
}

/**
 * Matches new lines with wires that may be lacking although no statement shows it yet. Those are the wires of the last day
 * before a gap, and those of the day of the statement's opening balance, if the statement may cover that day too.
 */
function matchPossiblyLacking(
  newLines: readonly Line[],
  incoming: Incoming,
  { head, booked, own, day: lastDay }: History,
  chain: Chain,
): Map<Line, string> {
  const { openingDate } = own.first
  const isAfterGap = chain.misfit() !== undefined
  const hasNextNumber = head && head.sequence > 0 && incoming.first.sequence === head.sequence + 1
  const mayCoverOpeningDay = chain.mayAlsoCover(openingDate) && !hasNextNumber
  const wires = booked.filter(
    ({ day }) => (isAfterGap && day === lastDay) || (mayCoverOpeningDay && day === openingDate),
  )
  const mayBeMoved = (line: Line, twin: Booked): boolean =>
    line.day !== twin.wire.date && (!haveOtherReferences(line, twin) || (isAfterGap && line.customer === twin.customer))
  return matchAcrossDays(newLines, wires, mayBeMoved)
}

/**
 * Returns the lines that earlier imports have skipped as repeats, although their span may lie before or after another span
 * that shows their twin. Each of them may therefore be an entry of its own.
 */
function findFalseRepeats(chain: Chain): Booked[] {
  const found = new Map<string, Booked>()
  for (const day of chain.incomingSpans.map(span => chain.day(span)))
    for (const span of day.spans) {
      const earlier = groupBy(bookedIn(day.possiblyBefore(span)), ({ id }) => id)
      for (const line of span.booked)
        for (const other of earlier.get(line.id) ?? []) {
          const repeat = line.alias ? line : other
          if (line.alias !== other.alias) found.set(repeat.alias!, repeat)
        }
    }
  return [...found.values()]
}

/** Returns the gap that a misfitting statement would leave: its days, and the sum that the new lines do not explain. */
function gapBefore(
  { first, last, from }: Incoming,
  { head, day }: History,
  newLines: readonly Line[],
  isOlder: boolean,
): Gap {
  const amount = String(BigInt(last.closing) - BigInt(head!.closing) - sumOf(newLines))
  const id = `gap-${hashOf(first.account, day, head!.closing, amount).slice(0, 12)}`
  return { id, from: isOlder || from < day ? from : day, to: isOlder || from > day ? from : day, amount }
}

/** Decides how to book each line of a statement, and whether the statement continues the booked balances. */
export function place(incoming: Incoming, history: History): Placement {
  const { head, booked, own } = history
  const chain = new Chain(incoming, history)

  // 1. Find the repeats. All other lines are new to the bank, but may have to wait.
  const { twins, guesses, rivals, details, paired } = findRepeats(incoming, history, chain)
  const newLines = incoming.lines.filter(line => !twins.has(line))

  // 2. A new line waits if its day is past, or is complete without it.
  const doubtsByDay = new Map(chain.incomingSpans.map(span => [span.day, chain.reasonToWait(span)]))
  const doubtOn = ({ day, wire }: Line): Mark['doubt'] =>
    doubtsByDay.get(day) ?? (wire.countsOn && wire.date < history.day ? 'late' : undefined)

  // 3. A new line also waits if it may be a wire that the real bank has moved, regrouped or backdated.
  const lacking = chain.lackingWires(paired)
  // A lacking wire matches only one line. If that line waits anyway, the wire that really moved could get through, so the
  // lines that do not wait are matched once more. A wire that a bank reference ties to a line is accounted for, and is left out.
  const referencedIds = new Set([...history.references.known.values()].map(({ id }) => id))
  const unreferenced = lacking.filter(({ id }) => !referencedIds.has(id))
  const notWaiting = newLines.filter(line => !rivals.has(line) && !doubtOn(line))
  const suspects = [
    ...matchPossiblyLacking(newLines, incoming, history, chain),
    ...matchAcrossDays(newLines, lacking),
    ...matchAcrossDays(notWaiting, unreferenced),
    ...matchRegrouped(newLines, lacking),
    ...matchBackdated(newLines, booked),
  ]
  for (const [line, id] of suspects) if (!rivals.has(line)) rivals.set(line, id)

  const marks = new Map<Line, Mark>([...twins].map(([line, twin]) => [line, { twin, isGuess: guesses.has(line) }]))
  for (const line of newLines) {
    const doubt = doubtOn(line)
    if (rivals.has(line)) marks.set(line, { doubt: 'maybe_repeat', rivals: rivals.get(line)! })
    else if (doubt) marks.set(line, { doubt })
  }
  const revived = findFalseRepeats(chain)

  // 4. Check that the statement continues the booked balances and sequence numbers. The bank refuses an incomplete statement
  // if any match is in doubt, because the missing pages may have the true twins, or the entries that seem to be lacking.
  const hasDoubtfulMatch = rivals.size + guesses.size > 0 || [...twins].some(both => haveOtherReferences(...both))
  const needsPages =
    !isWhole(own) && !history.isLatePage && (own.first.page > 1 || hasDoubtfulMatch || !chain.isSafeWithoutOtherPages())
  const changesNothing = newLines.length === 0 && chain.isSuperseded()
  const reason = head && (needsPages ? 'pages' : changesNothing ? undefined : chain.misfit())
  const gap = reason && gapBefore(incoming, history, newLines, reason === 'older')
  const provablyOverlaps = [...twins].some(both => haveSameReference(...both))
  const firstDay = laterOf(incoming.from, chain.incomingSpans[0]!.day)
  const followsHead = head && !reason && chain.isNewest() && firstDay >= history.day && !provablyOverlaps
  return {
    marks,
    details: new Map([...details].filter(([, [line]]) => twins.has(line!))),
    revived,
    ending: chain.ending([...newLines, ...revived], lacking, gap, reason === 'older'),
    ...(gap && { misfit: { reason, gap, since: chain.refetchFrom() } }),
    skips: followsHead && skipsNumber(head, incoming.first) ? head : undefined,
  }
}
