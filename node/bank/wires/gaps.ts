// Keeps the books right while statements are missing. A gap holds the sum of the entries that the bank has not seen.
// BW13 The chain passes a gap only with a decision. A payout that was pending across it is cancelled only with a confirmation.
import { makeWait, undoDebit } from './corrections.ts'
import type { WireDraft } from './draft.ts'
import type { StoredGap, StoredPayout } from './store.ts'
import { beforeFirst, type Decision, type Gap, sumOf } from './wire.ts'

export const gapOf = ({ position }: WireDraft, id: string): StoredGap | undefined =>
  position.gaps?.find(gap => gap.id === id)

function putGap(draft: WireDraft, gap: StoredGap, change: bigint): void {
  const changed = { ...gap, amount: String(BigInt(gap.amount) + change) }
  draft.update({ gaps: draft.position.gaps!.map(other => (other.id === gap.id ? changed : other)) })
}

/** Takes a late wire out of its gap. If no balance has shown that gap, this records it. */
export function fillGap(draft: WireDraft, gap: Gap, amount: bigint): void {
  const [{ id }, { first, gaps = [], batches }] = [gap, draft.position]
  if (id === beforeFirst) {
    draft.update({ first: { ...first!, opening: String(BigInt(first!.opening) - amount) } })
    return
  }
  if (!gapOf(draft, id)) draft.update({ gaps: [...gaps, { ...gap, batches }] })
  // The statement may show the debits of the payouts that were declared paid, which must not count as paid twice.
  unpayInGap(draft, id)
  putGap(draft, gapOf(draft, id)!, -amount)
}

/** Marks pending payouts as paid by debits that no statement shows. */
export function payInGap(draft: WireDraft, gap: StoredGap, payouts: readonly StoredPayout[]): void {
  for (const payout of payouts) draft.putPayout({ ...payout, isDebited: true })
  putGap(draft, { ...gap, paid: [...(gap.paid ?? []), ...payouts.map(({ id }) => id)] }, sumOf(payouts))
}

/** Makes the payouts pending again that were declared paid within a gap. */
export function unpayInGap(draft: WireDraft, id: string): void {
  const gap = gapOf(draft, id)!
  const payouts = (gap.paid ?? []).map(paid => draft.store.payout(paid)!)
  for (const payout of payouts) undoDebit(draft, payout, `${id}, after entry ${draft.context.accounts.lastEntry()}`)
  putGap(draft, { ...gap, paid: undefined }, -sumOf(payouts))
}

/** Returns the gap in which the debit of a pending payout may lie. */
export function gapAcross({ position, store }: WireDraft, payouts: readonly StoredPayout[]): StoredGap | undefined {
  const [payout] = payouts
  return payout && position.gaps?.find(({ batches }) => store.batch(payout.batch)!.number <= batches)
}

/** Returns whether a day lies within a gap that was accepted, so that its credits may have been deposited by hand. */
export const wasMissed = ({ position }: WireDraft, day: string): boolean =>
  position.missed?.some(({ from, to }) => from < day && day < to) === true

/** Notes the days of an accepted gap. A restore may book their statements without the gap, before or after this decision. */
export async function noteMissed(draft: WireDraft, { target }: Decision, isRestored: boolean): Promise<void> {
  const [from = '', to = ''] = target.split('/')
  draft.update({ missed: [...(draft.position.missed ?? []), { from, to }] })
  if (!isRestored) return
  for await (const wire of draft.store.wiresAround(from, to))
    if (wire.date > from && wire.date < to && wire.account && wire.decision === undefined && !wire.doubt)
      draft.putWire({ ...(await makeWait(draft, wire)), doubt: 'late', reason: 'late' })
}
