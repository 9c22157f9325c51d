// Finds the wires that kept decisions and batches name. A wire has its id from the first file that brought it, and a
// restore may get the files in another order, or another export of the same days.
// BW17 A restored decision applies only to a wire with the day and the amount of the one for which it was made.
import type { StoredWire, WireStore } from './store.ts'
import { fingerprintOf, type PayoutOrder } from './wire.ts'

const isDecidedAs = (store: WireStore, { decision }: StoredWire, id: string): boolean =>
  decision !== undefined && store.decision(decision)!.subject === id

/** A decision about a credit concerns the early credit that it has confirmed. */
const creditedAs = (store: WireStore, wire: StoredWire): StoredWire =>
  wire.booking?.as === 'confirms' ? store.wire(wire.booking.of![0]!)! : wire

/** Returns the wire that had this id and fingerprint. With `mayBeDecided`, the decision expects an earlier one about it. */
export async function citedWire(
  store: WireStore,
  id: string,
  print: string | undefined,
  mayBeDecided = false,
): Promise<StoredWire | undefined> {
  const wire = await wireLike(store, id, print, mayBeDecided)
  return wire && creditedAs(store, wire)
}

async function wireLike(
  store: WireStore,
  id: string,
  print: string | undefined,
  mayBeDecided: boolean,
): Promise<StoredWire | undefined> {
  const [own, repeated] = [store.wire(id), store.repeatedAs(id)]
  const named = own ?? repeated
  if (!print) return named
  const isFree = (wire: StoredWire): boolean => wire.decision === undefined || isDecidedAs(store, wire, id)
  const hasPrint = (wire: StoredWire): boolean => [fingerprintOf(wire), ...(wire.formerPrints ?? [])].includes(print)
  if (named && hasPrint(named) && isFree(named)) return named
  const [day = '', amount] = print.split('/')
  const alike: StoredWire[] = []
  for await (const wire of store.wiresAround(day, day || undefined))
    if (wire.date === day && wire.amount === amount) alike.push(wire)
  // Wires with one fingerprint are equal, so any of them will do that no other decision has taken.
  const equal = alike.filter(
    wire => hasPrint(wire) && (wire.booking?.as !== 'confirms' || isFree(creditedAs(store, wire))),
  )
  const found =
    equal.find(wire => isDecidedAs(store, wire, id)) ??
    equal.find(isFree) ??
    equal.find(wire => mayBeDecided || wire.reason)
  // Another export may have other texts.
  return found ?? alike.find(wire => wire.id === named?.id && (wire.id === repeated?.id || alike.length === 1))
}

/**
 * Returns the credit that a decision has set a debit against. A restore without notes reads notifications first, so an
 * earlier reversal may now have undone this credit instead of an equal one of the same account. In that case, it returns
 * the equal credit.
 */
export async function citedCredit(
  store: WireStore,
  id: string,
  print: string | undefined,
): Promise<StoredWire | undefined> {
  const credit = await citedWire(store, id, print, true)
  if (credit?.booking?.as !== 'reversed') return credit
  const charged = store.wire(credit.booking.of?.[0] ?? '')?.booking?.account
  const equal = store.reversible(credit.paymentReference, BigInt(credit.amount))
  return charged && equal?.account === charged ? equal : credit
}

/** Returns the credit that a payout sends back. `urgent` are the store's urgent wires. */
export function sentBackBy(
  store: WireStore,
  { source }: PayoutOrder,
  urgent: readonly StoredWire[],
): StoredWire | undefined {
  const named = store.wire(source) ?? store.repeatedAs(source)
  if (named && isDecidedAs(store, named, source)) return named
  return store.wire(urgent.find(wire => isDecidedAs(store, wire, source))?.id ?? '') ?? named
}
