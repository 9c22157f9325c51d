// Keeps the books right while statements are missing. A gap holds the sum of the entries that the bank has not seen.
// BW13 The chain passes a gap only with a decision. A payout that was pending across it is cancelled only with a confirmation.
import { makeWait, undoDebit } from './corrections.ts'
import type { WireDraft } from './draft.ts'
import type { Ending } from './placing/chain.ts'
import type { StoredGap, StoredPayout } from './store.ts'
import { type Decision, sumOf } from './wire.ts'

export const gapOf = ({ position }: WireDraft, id: string): StoredGap | undefined =>
  position.gaps?.find(gap => gap.id === id)

function putGap(draft: WireDraft, gap: StoredGap, change: bigint): void {
  const changed = { ...gap, amount: String(BigInt(gap.amount) + change) }
  draft.update({ gaps: draft.position.gaps!.map(other => (other.id === gap.id ? changed : other)) })
}

/**
 * Ends an import at the closing balance of the newest statement. What the wires, the gaps and the first opening balance do
 * not explain counts as the operator's own: it has moved the money to another IBAN, or will settle the wires in doubt.
 */
export function settle(draft: WireDraft, { head, day, lacking, opening, gaps: around }: Ending): void {
  const { first, balance, batches, gaps: before = [] } = draft.position
  const gaps = [...new Map([...before, ...around].map(({ id }) => [id, gapOf(draft, id)]))].map(([id, stored]) => {
    const gap = around.find(of => of.id === id)
    const paid = sumOf((stored?.paid ?? []).map(payout => draft.store.payout(payout)!))
    return gap ? { batches, ...stored, ...gap, amount: String(BigInt(gap.amount) + paid) } : stored!
  })
  const opened = !first!.isOfOtherAccount && opening !== undefined ? opening : BigInt(first!.opening)
  draft.addOwn(BigInt(head.closing) - BigInt(balance) - sumOf(gaps) + sumOf(before) - opened + BigInt(first!.opening))
  draft.update({
    first: { ...first!, opening: String(opened) },
    last: { head, booked: head.wires },
    balance: head.closing,
    gaps: gaps.filter(({ amount, paid }) => amount !== '0' || paid),
    day,
    lacking,
  })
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

/**
 * Notes the days of an accepted gap. A restore from the file of decisions may book their statements without the gap, before
 * or after this decision. One from notes keeps the lost store's order (BN10), and has nothing to undo.
 */
export async function noteMissed(draft: WireDraft, { target }: Decision, isRestored: boolean): Promise<void> {
  const [from = '', to = ''] = target.split('/')
  draft.update({ missed: [...(draft.position.missed ?? []), { from, to }] })
  if (!isRestored || draft.context.notes.isRebooking) return
  for await (const wire of draft.store.wiresAround(from, to))
    if (wire.date > from && wire.date < to && wire.account && !(wire.decision || wire.doubt || wire.isEarly))
      draft.putWire({ ...(await makeWait(draft, wire)), doubt: 'late', reason: 'late' })
}
