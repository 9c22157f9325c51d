// Decides whose money a wire is, and books it.
// BW1 A credit goes to the account of its payment reference. Without exactly one that has an account, it waits.
// BW2 A debit marks a payout as paid only if it has the payout's id, no other IBAN and its amount. Only the first debit
//    to the payee's IBAN may add a surcharge. If the payout was cancelled or paid before, the payee is charged, but only
//    if the debit goes to its IBAN, or covers several payouts of which none is pending. What the real bank marks as a fee
//    never pays, returns or undoes anything.
// BW3 A returned payout credits its payee once, with what has come back.
// BW4 A reversed credit is taken from whoever has got it. What the account lacks is the operator's loss, until it has money.
// BW5 Any other debit is the operator's own. It waits instead if it may be a customer's, may be pending payouts, or has
//    the amount of a recent batch or payout.
// A fee that the real bank does not mark as one passes for a pending payout if it has that payout's id and exact amount.
// Senders choose a credit's texts and its EndToEndId, and a reversal repeats them. So these alone never charge anybody.
import { paymentReferencesIn } from '../../../proto/joining/payment-reference.ts'
import type { AccountId } from '../../bank/accounts/accounts.ts'
import type { WireDraft } from './draft.ts'
import { confirmedBy } from './early.ts'
import { type Booking, isPending, type StoredPayout, type StoredWire, type WaitReason } from './store.ts'
import { type PayoutIds, sumOf, type Wire } from './wire.ts'

/** Returns the payment reference in the most reliable field that has one; '' if that field has several. */
export function paymentReferenceOf({ reference, text, note, endToEndId, isSum }: Wire): string {
  if (isSum) return ''
  for (const field of [reference, text, note, endToEndId]) {
    const found = field ? paymentReferencesIn(field) : []
    if (found.length > 0) return found.length === 1 ? found[0]! : ''
  }
  return ''
}

/** Why a wire has to wait; undefined if it is booked. */
type Outcome = WaitReason | undefined

/** Books a wire that is new, or that has waited for a payout. */
export function bookWire(draft: WireDraft, wire: StoredWire): void {
  const amount = BigInt(wire.amount)
  const book = amount > 0n ? bookCredit : wire.isReturn ? bookReversal : bookDebit
  // A wire that may be a repeat confirms nothing, or the payment for which the early credit stands would count as new.
  if (wire.doubt === 'late' && confirms(draft, wire, wire.paymentReference, wire.date)) return
  // A late debit that names its payout is as sure as any other.
  const isSure =
    !wire.doubt || (wire.doubt === 'late' && book === bookDebit && (wire.isFee || namedIn(draft.ids, wire)))
  const reason = isSure ? book(draft, wire) : wire.doubt
  if (!reason) return
  if (amount > 0n && !wire.reason) draft.move('wire', wire.id, amount, 'cash', 'unmatched')
  draft.putWire({ ...wire, reason })
}

export const endWait = (draft: WireDraft, wire: StoredWire, booking: Booking): void =>
  draft.putWire({ ...wire, reason: undefined, booking })

/** The journal takes each reference once, so that of a wire changes whenever it is booked anew. */
export const occasionOf = ({ id, decision, undone }: StoredWire): string =>
  `${id}${decision === undefined ? '' : `, decision ${decision}`}${undone ? `, correction ${undone}` : ''}`

/** BW19. Returns whether a report has brought a new or a waiting credit already, on any day or on this one. */
export function confirms(draft: WireDraft, wire: StoredWire, reference: string, day?: string): boolean {
  const early = confirmedBy(draft, wire, reference, day)
  if (!early) return false
  if (wire.reason) draft.move('chargeback', `${occasionOf(wire)}, confirms`, BigInt(wire.amount), 'unmatched', 'cash')
  endWait(draft, wire, { as: 'confirms', of: [early] })
  return true
}

/** Gives a new or a waiting credit to an account. */
export function deliver(draft: WireDraft, wire: StoredWire, account: AccountId, returned?: StoredPayout): void {
  const from = wire.reason ? 'unmatched' : 'cash'
  draft.move(returned ? 'payout_return' : 'wire', occasionOf(wire), BigInt(wire.amount), from, account)
  draft.putWire({
    ...wire,
    reason: undefined,
    account,
    booking: returned && { as: 'payout_return', of: [returned.id] },
  })
}

export const payoutIdOf = (ids: PayoutIds, { endToEndId, reference, text, note }: Wire): string | undefined =>
  ids.payoutIn([endToEndId, reference, text, note].join('/'))

/** Returns the payout that a debit names, or else the batch. */
export const namedIn = (ids: PayoutIds, wire: Wire): string | undefined =>
  payoutIdOf(ids, wire) ?? ids.batchIn([wire.batchId, wire.note, wire.text, wire.reference, wire.endToEndId].join('/'))

/** Returns whether a debit without ids may have paid a payout: alone, with others, or with a fee. */
export function mayPay({ context }: Pick<WireDraft, 'context'>, debit: Wire, { amount, iban }: StoredPayout): boolean {
  const isToOther = !debit.isSum && ![iban, '', context.home.own.realAccount?.iban].includes(debit.iban)
  return !debit.isFee && !isToOther && -BigInt(debit.amount) >= BigInt(amount)
}

function bookCredit(draft: WireDraft, wire: StoredWire): Outcome {
  if (wire.paymentReference && !wire.isReturn) return bookReferenced(draft, wire)
  const id = wire.isSum ? undefined : payoutIdOf(draft.ids, wire)
  if (!id) return wire.isReturn ? 'returned' : wire.isSum ? 'sum' : 'no_reference'
  const payout = draft.store.payout(id)
  if (!payout) return 'unknown_payout'
  // Banks on the way may keep a fee. A credit that is not marked as a return has to be the whole of a paid payout.
  const fits = wire.isReturn
    ? BigInt(wire.amount) <= BigInt(payout.amount)
    : wire.amount === payout.amount && payout.isDebited
  // A cancelled payout was credited back already.
  if (!fits || wire.isFee || payout.isReturned || (payout.isCancelled && !payout.isDebited)) return 'payout_differs'
  draft.putPayout({ ...payout, isReturned: true })
  if (!payout.account) return 'returned'
  const { accounts } = draft.context
  deliver(draft, wire, accounts.heirOf(payout.account), payout)
  const payee = draft.store.payee(accounts.account(payout.account)!)
  if (payee?.iban === payout.iban) draft.add(draft.store.putPayee({ ...payee, news: payee.news ?? 'came_back' }))
  return undefined
}

/** BW1. */
export function bookReferenced(draft: WireDraft, wire: StoredWire): Outcome {
  if (confirms(draft, wire, wire.paymentReference)) return undefined
  const addressee = draft.context.applications.addressee(wire.paymentReference)
  draft.add(...draft.store.putReversible(wire))
  if (!addressee) return 'unknown_reference'
  if ('application' in addressee) {
    draft.noteTransfer(wire.paymentReference, wire.iban)
    return 'applicant'
  }
  deliver(draft, wire, addressee.account)
  return undefined
}

/** BW4. */
function bookReversal(draft: WireDraft, wire: StoredWire): Outcome {
  const amount = -BigInt(wire.amount)
  const credit = wire.paymentReference ? draft.store.reversible(wire.paymentReference, amount) : undefined
  if (wire.isFee || (!credit?.reason && !credit?.account)) return 'returned'
  reverse(draft, wire, credit)
  return undefined
}

/** Sets a debit against a credit of the same amount, which waits or has gone to an account. */
export function reverse(draft: WireDraft, debit: StoredWire, credit: StoredWire): void {
  const amount = BigInt(credit.amount)
  if (credit.account) draft.charge('chargeback', occasionOf(debit), amount, credit.account)
  else draft.move('chargeback', occasionOf(debit), amount, 'unmatched', 'cash')
  draft.noteWithdrawn(credit)
  endWait(draft, { ...credit, account: undefined }, { as: 'reversed', of: [debit.id] })
  endWait(draft, debit, { as: 'reversal', of: [credit.id], account: credit.account })
}

/**
 * Marks payouts as paid by a debit, and charges the payees of those that were cancelled or paid before. A difference is
 * the operator's own, such as a fee.
 */
export function markPaid(draft: WireDraft, debit: StoredWire, payouts: readonly StoredPayout[]): void {
  for (const payout of payouts) {
    const debits = payout.isDebited ? (payout.debits ?? 1) + 1 : undefined
    // A payout that has left again can come back again.
    draft.putPayout({ ...payout, isDebited: true, debits, ...(!isPending(payout) && { isReturned: false }) })
    if (!isPending(payout)) draft.charge('chargeback', occasionOf(debit), BigInt(payout.amount), payout.account!)
  }
  draft.addOwn(BigInt(debit.amount) + sumOf(payouts))
  endWait(draft, debit, { as: 'paid', of: payouts.map(({ id }) => id) })
}

/** BW2, BW5. */
function bookDebit(draft: WireDraft, wire: StoredWire): Outcome {
  const { store, ids } = draft
  const amount = -BigInt(wire.amount)
  const payoutId = payoutIdOf(ids, wire)
  const id = namedIn(ids, wire)
  if (!id) {
    if (store.reversible(wire.paymentReference, amount)) return 'returned'
    if (draft.pending.some(payout => mayPay(draft, wire, payout)) || draft.recentLike(wire).length > 0)
      return 'maybe_payout'
    draft.addOwn(-amount)
    endWait(draft, wire, { as: 'own' })
    return undefined
  }
  const named = store.payoutsOf(id)
  if (!named) return 'unknown_payout'
  const payout = named[0]!
  const isSingle = payoutId && !wire.isSum
  // The real bank's fee may have the id too, and be larger than a small payout.
  const hasSurcharge = amount > BigInt(payout.amount) && wire.iban === payout.iban && !payout.isDebited
  const fits = hasSurcharge || (amount === BigInt(payout.amount) && (!wire.iban || wire.iban === payout.iban))
  const paid = isSingle ? fits && named : payoutsSummingTo(amount, store.payoutsOf(payout.batch)!)
  if (!paid || wire.isFee) return 'payout_differs'
  // A credit that was sent back twice has no account to charge. An unmarked fee may equal a small payout that is no longer
  // pending, whether the real bank debits the fee alone or together with the batch's pending payouts.
  const isSeveralAgain = paid.length > 1 && !paid.some(isPending)
  const mayCharge = (of: StoredPayout) => of.account && (isSeveralAgain || wire.iban === of.iban)
  if (!paid.every(of => isPending(of) || mayCharge(of))) return 'payout_differs'
  markPaid(draft, wire, paid)
  return undefined
}

/** Finds what one debit for a whole batch has paid: its pending payouts, the cancelled ones too, or all of them again. */
export const payoutsSummingTo = (amount: bigint, batch: readonly StoredPayout[]): readonly StoredPayout[] | undefined =>
  [batch.filter(isPending), batch.filter(({ isDebited }) => !isDebited), batch].find(
    payouts => sumOf(payouts) === amount,
  )

/** Books again the wires that wait because of a payout, now that the draft has restored or cancelled one. */
export async function retryPayoutWires(draft: WireDraft): Promise<void> {
  for (const wire of await draft.store.urgent())
    if (wire.reason === 'unknown_payout' || wire.reason === 'payout_differs') bookWire(draft, wire)
}
