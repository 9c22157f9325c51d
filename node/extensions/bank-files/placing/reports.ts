// Handles a report during the day (camt.052). The bank books some of its credits before the day's statement confirms them
// (BW19). It books none of its debits, but notes which payouts they may have paid.
import { groupBy } from '../../../platform/runtime/lists.ts'
import type { WireDraft } from '../draft.ts'
import { keyOf } from '../early.ts'
import { mayPay, namedIn } from '../matching.ts'
import type { WireStore } from '../store.ts'
import { wireLimits } from '../wire.ts'
import type { History, Incoming } from './history.ts'
import type { Line } from './pairing.ts'
import type { Mark } from './placement.ts'

/** Marks the lines of a report: the bank books some early, and leaves all others for the statement. */
export function placeEarly(store: WireStore, { lines, first }: Incoming, history: History): Map<Line, Mark> {
  const marks = new Map<Line, Mark>(lines.map(line => [line, { isLeft: true }]))
  const byKey = (all: readonly Line[]): Map<string, Line[]> => groupBy(all, of => keyOf(of.customer, of.amount))
  // If the report does not open with the booked balance, the real bank may have moved the last booked credits into it.
  const continues = first.page === 1 && first.opening === history.head?.closing
  const last = continues ? [] : history.booked.filter(({ day }) => day >= history.day)
  const [groups, recent] = [byKey(lines), byKey([...last, ...history.lacking])]
  const isEarly = (line: Line): boolean =>
    line.day > history.day &&
    line.day > history.latest &&
    !line.wire.countsOn &&
    !line.wire.isReturn &&
    !history.references.known.has(line)
  for (const [key, group] of groups) {
    const [{ customer, amount }] = group as [Line]
    // A debit with the same reference and amount may have undone the credit.
    if (!customer || amount < 0n || groups.has(keyOf(customer, -amount))) continue
    // The bank skips as many equal credits as it has booked already, so that a second report credits nothing twice.
    const credited = store.early(key).length + (recent.get(key)?.length ?? 0)
    for (const line of group.filter(isEarly).slice(credited, wireLimits.equalEarlyCredits))
      marks.set(line, { isEarly: true })
  }
  return marks
}

/** BW16. Marks the pending payouts that a report's debits may have paid, so that nobody cancels them before its statement. */
export async function noteReported(
  draft: WireDraft,
  { lines, last: { id, closingDate, made } }: Incoming,
): Promise<void> {
  const wires = lines.flatMap(({ wire, amount }) => (amount < 0n && !wire.isReturn && !wire.isFee ? [wire] : []))
  if (wires.length === 0) return
  const debits = groupBy(wires, wire => namedIn(draft.ids, wire))
  await draft.loadPending()
  for (const payout of draft.pending)
    if (
      debits.has(payout.id) ||
      [payout.batch, undefined].some(of => debits.get(of)?.some(debit => mayPay(draft, debit, payout)))
    )
      draft.putPayout({ ...payout, reported: { id, closingDate, ...(made && { made }) } })
}
