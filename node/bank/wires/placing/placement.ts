// Decides which wires of a statement are new, and where the chain of balances ends afterwards. No I/O.
// The wires pair with the booked ones of their day and amount (BW11). One that pairs is a repeat, and the surplus is new.
// BW12 A wire that pairs is new only if its twin lies apart from the statement: on another of its pages, in a statement
//    that the numbers put before or after it, or before an opening balance that can only be the chain's end. If the files
//    leave that open, the wire waits. A new wire also waits if it may be a booked one that has moved from another day, and
//    so does a late credit, which the operator may have deposited by hand.
// BW6 The new wires lead from the booked balance to the closing one, or lie in a gap. Only the wires in doubt may make up a
//    difference. Any other statement is refused and changes nothing, until the operator accepts a gap before it.
//
// Why no entry is booked twice. A true statement that shows n entries of a day and an amount proves that the real bank has
// at least n. The bank books only as many as it lacks to have n, so it never has more than the real bank, wherever the
// statement begins, and however it orders, words or references its entries. BW12 adds up the counts of two statements only
// if they cannot share an entry. A balance that fits by chance can therefore hold a credit back, but cannot repeat one.
// What remains is an entry that changes its day. If a statement covers the former day, it lacks the entry there. If not,
// the entry has a known reference (BW18), or overshoots the closing balance (BW6). Reports only credit early (BW19).
//
// Limit: Entries are booked again if the real bank moves them to another day, gives them no lasting references, and shows
// them in a file that omits their former day and still fits the balances. It fits if they add up to zero, or to the sum of
// other entries of their former day that the bank has not seen.
import { groupBy } from '../../../common/runtime/lists.ts'
import { type Gap, hashOf, isNextPage, laterOf, type StatementHead, skipsNumber, sumOf } from '../wire.ts'
import type { History, Incoming } from './history.ts'
import { ageOf, isFurtherPage, isPartial, opensLastDay } from './overlap.ts'
import { type Booked, haveOtherReferences, type Line, type Pairing } from './pairing.ts'
import { gapBefore, type Mark, Sorting } from './sorting.ts'

export interface Placement {
  readonly marks: ReadonlyMap<Line, Mark>
  readonly details?: Pairing['details']
  /** Set if the statement ends the chain. Wires before this day are late afterwards. */
  readonly day?: string | undefined
  /** By how much the new wires overshoot the closing balance, and the gap that has this sum. Without one, it is in doubt. */
  readonly excess?: { readonly amount: bigint; readonly gap: Gap | undefined }
  /** Set if the statement can only be booked after this gap. For an account's first statement, nothing is missing. */
  readonly gap?: Gap
  readonly misfit?: 'gap' | 'older' | undefined
  /** A booked statement whose number suggests that a statement is missing between the two. */
  readonly skips?: StatementHead | undefined
}

/** Returns whether some of these lines may add up to an amount. */
const mayAddUpTo = (lines: readonly Line[], amount: bigint): boolean =>
  amount <= sumOf(lines.filter(line => line.amount > 0n)) && amount >= sumOf(lines.filter(line => line.amount < 0n))

/**
 * BW12. A statement that lacks a booked wire of a day that it covers may have that wire on another day. Returns false if a
 * missing statement may just as well be why the balances differ.
 */
function doubtLacking(sorting: Sorting, { first, from, opening }: Incoming, history: History): boolean {
  const isCovered = ({ day }: Line): boolean => day >= first.openingDate || day >= from
  const lacking = sorting.lacking.filter(isCovered)
  // It may begin after the wires of its first days. If the balances fit, it does so unless those add up to zero.
  const fits = sorting.excess() === 0n
  const beginsAfter = fits && sumOf(lacking.filter(({ day }) => day <= from)) !== 0n
  // Some real banks date the opening balance on the day before, which the statement then only seems to cover.
  const isDayBefore = (line: Line, twin: Booked): boolean =>
    fits && twin.wire.date < from && (history.before.length > 0 || haveOtherReferences(line, twin))
  const moved = sorting.doubtMoved(
    lacking.filter(({ day }) => !beginsAfter || day > from),
    (line, twin) => !isDayBefore(line, twin),
  )
  const isSure = ([line, twin]: [Line, Booked]): boolean =>
    twin.wire.date >= from || twin.wire.doubt !== undefined || history.references.known.has(line)
  if (fits || moved.every(isSure)) return true
  const covered = history.booked.filter(line => isCovered(line) && line.wire.doubt !== 'maybe_repeat')
  return opening + sumOf(covered) === BigInt(history.balance)
}

/** Returns a numbered statement of the same day that has a twin, if a number between the two is not booked. */
function skippedBy(
  sorting: Sorting,
  { first, from, to }: Incoming,
  { statements }: History,
): StatementHead | undefined {
  const names = new Set(sorting.unproved.map(([, twin]) => twin.id.split('-')[0]))
  const numbered = statements.filter(of => of.sequence > 0 && !of.isReport && of.from === from && of.to === to)
  const isSkipped = ({ sequence }: StatementHead): boolean => {
    const between = numbered.filter(of => (of.sequence - sequence) * (of.sequence - first.sequence) < 0)
    return groupBy(between, of => of.sequence).size < Math.abs(sequence - first.sequence) - 1
  }
  return first.sequence > 0 && !first.isReport ? numbered.find(of => names.has(of.name) && isSkipped(of)) : undefined
}

/** Returns the day that a statement reaches. An export may name a closing day that has not come yet. */
const endOf = ({ pages, first, last, to }: Incoming): string =>
  pages.some(({ lines }) => lines.length > 0) ? [to, last.closingDate].sort()[0]! : first.openingDate

/** BW6. Returns the placement of a statement that reaches the chain's end, or undefined. */
function asNewest(sorting: Sorting, incoming: Incoming, history: History): Placement | undefined {
  const { last, from } = incoming
  const [late, amount, end, age] = [sorting.late(), sorting.excess(), endOf(incoming), ageOf(incoming, history)]
  const day = laterOf(end, history.day)
  const onLastDay = sorting.fresh.filter(line => line.day === history.day)
  const isOlder = age < 0 && end <= history.day
  // An older statement that shows all of the last day and more has a wrong time.
  const showsAll =
    sorting.paired.size >= history.booked.filter(line => line.day >= from).length && sorting.paired.size > 0
  if (last.closingDate < history.day || (isOlder && last.closing !== history.balance && !showsAll)) return undefined
  const goesFurther = end > history.day || age > 0 || onLastDay.some(line => !sorting.paired.has(line))
  if (amount === 0n && (goesFurther || isFurtherPage(incoming, history) || last.closing === history.balance)) {
    const isNewer = late.length < sorting.fresh.length || last.closingDate >= history.head!.closingDate
    return { ...sorting.placement(late), day: isNewer ? day : undefined }
  }
  // A difference needs a whole statement that shows all booked wires of its days.
  if (incoming.hasMore || isOlder || sorting.lacking.some(line => line.day >= from && !line.wire.doubt))
    return undefined
  if (!goesFurther && from >= day && !sorting.showsWaited) return undefined
  const waited = history.booked.filter(line => line.day >= from && line.wire.doubt === 'maybe_repeat')
  const doubts = [...sorting.inDoubt, ...waited, ...waited.map(line => ({ ...line, amount: -line.amount }))]
  if (mayAddUpTo(doubts, amount)) return { ...sorting.placement(late), day, excess: { amount, gap: undefined } }
  // If it reaches into a gap, the difference lies there, and so may the new wires of the gap's last day.
  const gap = [gapBefore(history.statements[0]!), ...history.gaps].findLast(({ to }) => to >= from)
  if (!gap || !(from < day || mayAddUpTo(onLastDay, amount) || (age > 0 && sorting.paired.size > 0))) return undefined
  const marks = sorting.placement(gap.to < history.day ? late : [...late, ...onLastDay], late)
  return { ...marks, day, excess: { amount, gap } }
}

/** BW6. Returns the placement of a statement that lies before the chain's end, or undefined. */
function asPast(sorting: Sorting, incoming: Incoming, history: History): Placement | undefined {
  const { lines, last, from } = incoming
  const { fresh } = sorting
  const { day, balance, before, after, statements } = history
  if (lines.length > 0 ? fresh.some(line => line.day > day) : last.closingDate > day) return undefined
  if (sumOf(fresh.filter(line => !sorting.gapOn(line.day))) !== 0n) return undefined
  // On the chain's last day it could also lie beyond the end, after a missing statement.
  const age = ageOf(incoming, history)
  const precedes = !isPartial(incoming) && statements.some(of => of.from === day && of.opening === last.closing)
  const isEarlier = age < 0 || after.length > 0 || (age === 0 && precedes)
  const isPrefix = age === 0 && (from < day || before[0]?.isPage || opensLastDay(incoming, history))
  // A statement that the real bank has made later cannot end earlier, whatever its references say.
  const unproved = age > 0 && last.closing !== balance ? lines : isPrefix ? [] : sorting.unproved.map(([line]) => line)
  const needsProof = [...fresh, ...unproved].some(line => line.day === day)
  return needsProof && !isEarlier ? undefined : sorting.placement(fresh)
}

/** Makes a statement the newest, whatever lies before it. */
function afterGap(sorting: Sorting, incoming: Incoming, history: History): Placement {
  const { head, day, balance } = history
  const misfit = head && (incoming.last.closingDate < day ? 'older' : 'gap')
  if (!opensLastDay(incoming, history)) sorting.doubtPairs(line => line.day === incoming.from && line.day >= day)
  sorting.doubtMoved(
    sorting.lacking,
    (line, twin) => line.customer === twin.customer || !haveOtherReferences(line, twin),
  )
  const late = head ? sorting.late() : []
  const amount = String(-sorting.excess())
  const id = `gap-${hashOf(incoming.first.account, day, balance, amount).slice(0, 12)}`
  const [from, to] = [misfit === 'older' ? incoming.from : day, incoming.from].sort() as [string, string]
  return { ...sorting.placement(late), day: endOf(incoming), gap: { id, from, to, amount }, misfit }
}

export function place(incoming: Incoming, history: History): Placement {
  const { head } = history
  const sorting = new Sorting(incoming, head ? history : { ...history, booked: [], statements: [] })
  if (!head) return afterGap(sorting, incoming, history)
  const isExplained = doubtLacking(sorting, incoming, history)
  const { first } = incoming
  const lacksPage = first.page > 1 && !history.statements.some(of => isNextPage({ ...of, made: 0 }, first))
  // Its other pages may have what it seems to lack, or the true twins.
  const isUnsure =
    sorting.inDoubt.length + sorting.guesses.size > 0 || [...sorting.twins].some(both => haveOtherReferences(...both))
  const needsPages = lacksPage || (isPartial(incoming) && isUnsure)
  const placement =
    needsPages || !isExplained
      ? undefined
      : (asNewest(sorting, incoming, history) ?? asPast(sorting, incoming, history))
  if (!placement) return afterGap(sorting, incoming, history)
  const isPlain = placement.day !== undefined && placement.marks.size === 0
  return {
    ...placement,
    skips: isPlain && skipsNumber(head, incoming.first) ? head : skippedBy(sorting, incoming, history),
  }
}
