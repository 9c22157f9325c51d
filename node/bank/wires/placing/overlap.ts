// Finds the booked wires that a statement cannot repeat, for BW12. No I/O.
// Two statements of one day usually overlap, because both begin with the day. But some real banks split a day into several
// statements, and equal entries of those have to add up.

import { groupBy } from '../../../common/runtime/lists.ts'
import { type StatementHead, statementName, sumOf } from '../wire.ts'
import type { History, Incoming, Neighbour } from './history.ts'
import { type Booked, haveOtherReferences, type Line, pair } from './pairing.ts'

const hasBothSigns = (lines: readonly Line[]): boolean =>
  lines.some(({ amount }) => amount > 0n) && lines.some(({ amount }) => amount < 0n)

/** Returns 1 if the real bank has made the statement after the chain's last one, -1 if before, and 0 if it does not say. */
export function ageOf({ last }: Incoming, { head }: History): number {
  const byTime = last.made && head?.made ? last.made - head.made : 0
  const areNumbered = [last, head].every(of => of?.sequence && !of.isReport && of.closingDate === last.closingDate)
  return Math.sign((areNumbered && last.sequence - head!.sequence) || byTime)
}

const lastDayOf = ({ booked, day }: History): Booked[] => booked.filter(line => line.day === day)

export const opensLastDay = ({ opening }: Incoming, history: History): boolean =>
  opening === BigInt(history.balance) - sumOf(lastDayOf(history))

/** Returns whether the statement's new pages continue the chain's last statement. */
export const isFurtherPage = ({ pages }: Incoming, { before, head }: History): boolean =>
  before[0]?.isPage === true && head?.closing === pages.find(({ isBooked }) => !isBooked)!.head.opening

export const isPartial = ({ first, hasMore }: Incoming): boolean => first.page > 1 || hasMore

/**
 * Returns whether a statement may share lines with those that the numbers put before or after it. Some real banks also
 * number their exports, which begin with the day, and the balances fit all the same if the shared lines add up to zero.
 */
function mayShare(incoming: Incoming, history: History, run: readonly Neighbour[], theirs: readonly Booked[]): boolean {
  const ids = new Set(theirs.map(({ id }) => id))
  const sure = theirs.filter(({ wire }) => !ids.has(wire.rivals ?? ''))
  const lines = incoming.pages.flatMap(page => page.lines)
  const { twins, left } = pair(lines, sure)
  const isEven = sumOf(sure) === 0n || sumOf(theirs) === 0n
  // The real bank may have moved some of the shared lines away, so the others need not add up to zero.
  const areOthers = !history.references.areReused && [...twins].every(both => haveOtherReferences(...both))
  if (isPartial(incoming) || (isEven && !areOthers)) return true
  // The later of two statements would begin with entries that add up to zero.
  if (run === history.after)
    return [...groupBy(run, ({ head }) => head.sequence).values()].some(pages =>
      hasBothSigns(pages.flatMap(of => of.booked)),
    )
  // If the numbers lead back to the day's beginning, it shares all of those lines or none.
  const leadsBack = run.some(({ head }) => head.to < incoming.from || head.sequence === 1)
  return leadsBack ? isEven && left.size === 0 : hasBothSigns(lines)
}

/** Returns whether a statement that opens with the booked balance may begin before the chain's end. */
function mayBeginEarlier(incoming: Incoming, history: History): boolean {
  const { lines } = incoming
  const theirs = lastDayOf(history)
  // The entries from its beginning to the chain's end would add up to zero, and it would have all of them.
  if (hasBothSigns(lines) || isPartial(incoming)) return true
  // It could also end among them. They are booked, unless the day has a gap.
  if (history.gaps.some(({ to }) => to >= history.day) || theirs.some(({ wire }) => wire.doubt === 'late')) return true
  return hasBothSigns(theirs) && (pair(lines, theirs).twins.size === lines.length || opensLastDay(incoming, history))
}

/** BW12. Returns the booked lines that the statement cannot repeat, and those of which the files leave that open. */
export function overlapOf(incoming: Incoming, history: History): { apart: Set<Booked>; unsure: Set<Booked> } {
  const { from, opening, first } = incoming
  const [apart, unsure] = [new Set<Booked>(), new Set<Booked>()]
  const named = new Set([...history.references.known.values()].map(({ id }) => id))
  const add = (lines: readonly Booked[], isUnsure: boolean): void => {
    for (const line of lines) (isUnsure || named.has(line.id) ? unsure : apart).add(line)
  }
  for (const run of [history.before, history.after]) {
    for (const line of run.flatMap(({ isPage, booked }) => (isPage ? booked : []))) apart.add(line)
    const theirs = [...new Set(run.flatMap(({ isPage, booked }) => (isPage ? [] : booked)))].filter(
      of => of.day >= from,
    )
    if (theirs.length > 0) add(theirs, mayShare(incoming, history, run, theirs))
  }
  const mayContinue = from === history.day && opening === BigInt(history.balance) && ageOf(incoming, history) >= 0
  const isCopy = (of: StatementHead): boolean =>
    of.opening === first.opening && statementName(of) === statementName(first)
  if (mayContinue && history.before.length === 0 && !history.statements.some(isCopy))
    add(lastDayOf(history), mayBeginEarlier(incoming, history))
  return { apart, unsure }
}
