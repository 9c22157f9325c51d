// Tells the operator how a wire was booked and why, and what a waiting one may be.

import { groupBy } from '../../platform/runtime/lists.ts'
import type { WireContext } from './context.ts'
import { bookingOf } from './corrections.ts'
import { earlyIn } from './early.ts'
import { mayPay, namedIn } from './matching.ts'
import { endsOf, resembled } from './mistyped.ts'
import { type DebitMatcher, debitMatcher } from './recent-batches.ts'
import type { Booking, StoredPayout, StoredWire } from './store.ts'
import { PayoutIds, sumOf } from './wire.ts'

export interface Explained extends StoredWire {
  readonly bookedAs: Booking['as'] | 'waiting'
  /** The account, payouts or wires that the booking concerns. */
  readonly to: readonly string[]
  readonly why: string
  /** For a waiting wire: the payment references that its text resembles, or the payouts and batches that it may have paid. */
  readonly candidates?: readonly string[]
  /** For a waiting credit: an early credit that it may be, or may include. */
  readonly early?: string | undefined
}

const grounds: Readonly<Record<Booking['as'], string>> = {
  credited: 'has its payment reference',
  payout_return: 'names the payout',
  own: 'names no payout, and fits no pending one',
  charged: 'a decision',
  paid: 'names the payout or the batch',
  reversal: 'has the reference and the amount of that credit',
  reversed: 'a debit has undone it',
  sent_back: 'a batch has paid it to its sender',
  split: 'another file has its details',
  in_sum: 'its sum is booked as a whole',
  confirms: 'a report has credited it early',
}

export function explain({ wires: store, accounts, home }: WireContext, wires: readonly StoredWire[]): Explained[] {
  const reader = { store, ids: new PayoutIds(home) }
  return wires.map(wire => {
    const booking = bookingOf(reader, wire)
    if (!booking) return { ...wire, bookedAs: 'waiting', to: [], why: wire.reason! }
    const key = wire.account ?? booking.account
    const to = [...(key ? [accounts.account(accounts.heirOf(key))?.name ?? key] : []), ...(booking.of ?? [])]
    const ground = booking.as === 'own' && wire.isFee ? 'the real bank marks it as a fee' : grounds[booking.as]
    const isDecided = wire.decision !== undefined && booking.as !== 'reversed'
    return { ...wire, bookedAs: booking.as, to, why: isDecided ? `decision ${wire.decision}` : ground }
  })
}

async function referencesByEnd({ applications }: WireContext): Promise<Map<string, string>> {
  const ends = new Map<string, string>()
  for await (const reference of applications.references()) for (const end of endsOf(reference)) ends.set(end, reference)
  return ends
}

/** Returns the payouts and batches of exactly a debit's amount, or else all batches of which it may have paid a part. Pending ones come first. */
function payable(
  context: WireContext,
  debit: StoredWire,
  batches: ReadonlyMap<string, StoredPayout[]>,
  recentLike: DebitMatcher,
): string[] {
  const named = namedIn(new PayoutIds(context.home), debit)
  const possible = [...batches].filter(([id, payouts]) =>
    named
      ? named === id || payouts.some(payout => payout.id === named)
      : payouts.some(payout => mayPay({ context }, debit, payout)),
  )
  const exact = possible.flatMap(([id, payouts]) =>
    sumOf(payouts) === -BigInt(debit.amount)
      ? [id]
      : payouts
          .filter(payout => `-${payout.amount}` === debit.amount && mayPay({ context }, debit, payout))
          .map(payout => payout.id),
  )
  const likely = exact.length > 0 ? exact : possible.map(([id]) => id)
  return [...new Set([...likely, ...(named ? [] : recentLike(debit))])].slice(0, 10)
}

/** Explains waiting wires, with their candidates. */
export async function explainWaiting(context: WireContext, wires: readonly StoredWire[]): Promise<Explained[]> {
  const isStray = ({ reason }: StoredWire): boolean =>
    ['no_reference', 'unknown_reference', 'late', 'maybe_repeat'].includes(reason!)
  const isDebit = ({ amount }: StoredWire): boolean => amount.startsWith('-')
  const ends = wires.some(isStray) ? await referencesByEnd(context) : new Map<string, string>()
  const batches = groupBy(wires.some(isDebit) ? await context.wires.pendingPayouts() : [], ({ batch }) => batch)
  const recentLike = wires.some(isDebit) ? debitMatcher(context.wires, context.wires.position()) : () => []
  const early = await context.wires.allEarly()
  return explain(context, wires).map(wire => ({
    ...wire,
    early: earlyIn(context.wires, wire, early)?.id,
    candidates: isDebit(wire)
      ? payable(context, wire, batches, recentLike)
      : isStray(wire)
        ? resembled(wire, ends)
        : [],
  }))
}
