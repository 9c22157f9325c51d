// Says how a wire was booked, and undoes that, so that it can be booked in another way.
// BW14 A correction takes money back as a chargeback does. It never undoes a transfer: a credit that was sent back stays so.
import { MupibError } from '../../../proto/errors.ts'
import type { AccountId } from '../../bank/accounts/accounts.ts'
import type { WireDraft } from './draft.ts'
import { bookWire, deliver, endWait, occasionOf, payoutIdOf } from './matching.ts'
import type { Booking, StoredPayout, StoredWire } from './store.ts'
import { sumOf } from './wire.ts'

type Reader = Pick<WireDraft, 'store' | 'ids'>

/** Returns how a wire was booked; undefined while it waits. For a wire of 0.3.0, it follows the rules of that release. */
export function bookingOf({ store, ids }: Reader, wire: StoredWire): Booking | undefined {
  if (wire.reason || wire.booking) return wire.booking
  const decision = wire.decision === undefined ? undefined : store.decision(wire.decision)
  if (wire.account) {
    const payout = !decision && (wire.isReturn || !wire.paymentReference) && payoutIdOf(ids, wire)
    return payout ? { as: 'payout_return', of: [payout] } : { as: 'credited' }
  }
  if (decision?.action === 'own') return { as: 'own' }
  if (BigInt(wire.amount) > 0n) return { as: decision?.action === 'send_back' ? 'sent_back' : 'reversed' }
  if (decision?.action === 'assign') return { as: 'charged', account: decision.target }
  if (decision ? store.wire(decision.target) : wire.isReturn)
    return { as: 'reversal', of: decision ? [decision.target] : [] }
  const id = decision?.target ?? payoutIdOf(ids, wire) ?? ids.batchIn(`${wire.batchId}/${wire.note}`)
  const named = id && store.payoutsOf((wire.isSum && !decision && store.payout(id)?.batch) || id)
  return named ? { as: 'paid', of: named.filter(({ isDebited }) => isDebited).map(payout => payout.id) } : { as: 'own' }
}

/** Returns whether the bank has taken a debit for the operator's own, without a decision. */
export const isTakenForOwn = (reader: Reader, wire: StoredWire): boolean =>
  wire.decision === undefined && wire.amount.startsWith('-') && bookingOf(reader, wire)?.as === 'own'

/** Returns whether the operator has marked a late wire as its own, and has not confirmed that with a correction. */
export function isUnconfirmedOwn({ store }: Reader, { doubt, decision = 0 }: StoredWire): boolean {
  const last = store.decision(decision)
  return doubt === 'late' && last?.action === 'own' && !last.corrects
}

/** Returns the debits since the day of a batch that fit. */
export async function debitsSince(
  draft: WireDraft,
  batch: string,
  fits: (debit: StoredWire) => boolean,
): Promise<StoredWire[]> {
  const since = new Date(draft.store.batch(batch)!.time).toISOString().slice(0, 10)
  const found: StoredWire[] = []
  for await (const stored of draft.store.wiresAround(since)) {
    const wire = stored.amount.startsWith('-') && (stored.date || since) >= since && draft.store.wire(stored.id)!
    if (wire && fits(wire)) found.push(wire)
  }
  return found
}

/** Returns the debits since the day of a batch that count as the operator's own, and may have paid it. */
export const ownDebitsLike = (
  draft: WireDraft,
  batch: string,
  isLike: (debit: StoredWire) => boolean,
  isOwn = isTakenForOwn,
): Promise<StoredWire[]> => debitsSince(draft, batch, wire => isOwn(draft, wire) && isLike(wire))

/** Returns whether a booking can only be undone through another wire or a payout. */
export const isDependent = ({ as }: Booking): boolean => ['sent_back', 'reversed', 'in_sum', 'confirms'].includes(as)

function refund(draft: WireDraft, occasion: string, amount: bigint, account: AccountId): void {
  draft.move('wire', occasion, amount, 'cash', draft.context.accounts.heirOf(account))
}

/** Takes one debit away from a payout. If the payee was charged for it, the payee gets that back. */
export function undoDebit(draft: WireDraft, payout: StoredPayout, occasion: string): void {
  const { debits = 1, isCancelled, account, amount, id } = payout
  if (account && (debits > 1 || isCancelled)) refund(draft, `${occasion}, for ${id}`, BigInt(amount), account)
  draft.putPayout({ ...payout, isDebited: debits > 1, debits: debits > 2 ? debits - 1 : undefined })
}

/** Undoes the booking of a wire, and returns it as one that waits. The caller stores it. Throws `conflict`. */
export async function makeWait(draft: WireDraft, wire: StoredWire): Promise<StoredWire> {
  const booking = bookingOf(draft, wire)
  if (!booking) return wire
  const { as, of = [], account } = booking
  if (isDependent(booking))
    throw new MupibError('conflict', `${wire.id} is booked as ${as}, which no decision about it can undo`, {
      hint:
        as === 'sent_back'
          ? 'if the real bank has rejected that payout, cancel it'
          : `correct ${of[0] ?? 'its debit'} instead`,
    })
  const waiting = asWaiting(wire)
  const [amount, occasion] = [BigInt(wire.amount), `${occasionOf(waiting)}, undone`]
  if (as === 'own') draft.addOwn(-amount)
  else if (as === 'charged') refund(draft, occasion, -amount, account!)
  else if (as === 'reversal') await undoReversal(draft, wire, booking)
  else if (as === 'split') await undoSplit(draft, wire, of)
  else if (as === 'paid') {
    const payouts = wire.booking ? of.map(id => draft.store.payout(id)!) : await formerlyPaid(draft, wire, of)
    for (const payout of payouts) undoDebit(draft, payout, occasion)
    draft.addOwn(-amount - sumOf(payouts))
  } else {
    draft.charge('chargeback', occasion, amount, wire.account!)
    if (as === 'payout_return') draft.putPayout({ ...draft.store.payout(of[0]!)!, isReturned: false })
  }
  if (amount > 0n) draft.move('wire', occasion, amount, 'cash', 'unmatched')
  return waiting
}

export const asWaiting = (wire: StoredWire): StoredWire => ({
  ...wire,
  account: undefined,
  booking: undefined,
  reason: wire.doubt ?? 'no_reference',
  undone: (wire.undone ?? 0) + 1,
})

/** Takes a waiting wire out of the books, because other wires stand for its money. */
export function replaceWire(draft: WireDraft, wire: StoredWire, booking: Booking): void {
  const amount = BigInt(wire.amount)
  if (amount > 0n) draft.move('chargeback', `${occasionOf(wire)}, ${booking.as}`, amount, 'unmatched', 'cash')
  draft.noteWithdrawn(wire)
  endWait(draft, wire, booking)
}

async function undoSplit(draft: WireDraft, sum: StoredWire, details: readonly string[]): Promise<void> {
  for (const id of details)
    replaceWire(draft, await makeWait(draft, draft.store.wire(id)!), { as: 'in_sum', of: [sum.id] })
}

async function undoReversal(draft: WireDraft, debit: StoredWire, { of: [id] = [], account }: Booking): Promise<void> {
  const credit = asWaiting(id ? draft.store.wire(id)! : await formerlyReversed(draft, debit))
  draft.move('wire', `${occasionOf(credit)}, undone`, BigInt(credit.amount), 'cash', 'unmatched')
  if (credit.paymentReference) draft.add(...draft.store.putReversible(credit))
  if (account) deliver(draft, credit, draft.context.accounts.heirOf(account))
  else if (credit.decision === undefined) bookWire(draft, credit)
  else draft.putWire(credit)
}

/** 0.3.0 has not noted which credit a reversal has undone. It was the newest with its reference and amount. */
async function formerlyReversed(draft: WireDraft, debit: StoredWire): Promise<StoredWire> {
  let newest: StoredWire | undefined
  for await (const wire of draft.store.wiresOf())
    if (
      wire.paymentReference === debit.paymentReference &&
      `-${wire.amount}` === debit.amount &&
      !wire.reason &&
      !wire.account
    )
      if (wire.number < debit.number && wire.number > (newest?.number ?? 0)) newest = wire
  if (!newest)
    throw new MupibError('conflict', `the credit that ${debit.id} has undone is booked in another way by now`)
  return newest
}

/** 0.3.0 has neither noted which payouts of a batch a debit has paid, nor counted the debits of a payout. */
async function formerlyPaid(draft: WireDraft, debit: StoredWire, ids: readonly string[]): Promise<StoredPayout[]> {
  const others = new Map<string, number>()
  for await (const wire of draft.store.wiresOf()) {
    const booking = wire.id !== debit.id && wire.amount.startsWith('-') ? bookingOf(draft, wire) : undefined
    for (const id of booking?.as === 'paid' ? booking.of! : []) others.set(id, (others.get(id) ?? 0) + 1)
  }
  const payouts = ids.map(id => ({ ...draft.store.payout(id)!, debits: (others.get(id) ?? 0) + 1 }))
  return sumOf(payouts) === -BigInt(debit.amount) ? payouts : payouts.filter(({ debits }) => debits === 1)
}
