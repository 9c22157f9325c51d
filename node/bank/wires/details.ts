// Books a sum as its details, which come in a notification (camt.054) or in another export of its day.
// BW15 Details book no money by themselves. They replace one wire of their day and amount, once, and only if the operator has
//    not decided about it.
import { MupibError } from '../../../proto/errors.ts'
import type { Context } from '../context.ts'
import { makeWait, replaceWire } from './corrections.ts'
import { WireDraft } from './draft.ts'
import { bookWire, paymentReferenceOf } from './matching.ts'
import { takesDetails } from './overlap.ts'
import type { StoredWire } from './store.ts'
import { bankReferenceOf, contentOf, type Details, sumOf, type Wire } from './wire.ts'

/** Real banks also notify of ordinary payments, so a single one fits only with the real bank's reference. */
const keyOf = (wire: Wire, amount: bigint | string, isSum: boolean): string =>
  `${wire.date} ${amount} ${isSum ? 'sum' : `single ${bankReferenceOf(wire)}`}`

const identityOf = (wires: readonly Wire[]): string =>
  wires
    .map(wire => `${wire.amount} ${contentOf(wire)}`)
    .sort()
    .join()

/** Books a wire that waits as its details. A single one only lends it its texts. */
function split(draft: WireDraft, sum: StoredWire, details: readonly Wire[]): void {
  const { id, position, date, doubt, rivals } = sum
  if (details.length === 1) {
    bookWire(draft, { ...sum, ...details[0]!, position, date, paymentReference: paymentReferenceOf(details[0]!) })
    return
  }
  const parts = details.map((wire, at) => ({
    ...wire,
    id: `${id}.${at + 1}`,
    number: draft.position.wires + at + 1,
    paymentReference: paymentReferenceOf(wire),
    isDetail: true,
    ...(doubt && { doubt }),
    ...(rivals && { rivals }),
  }))
  draft.update({ wires: draft.position.wires + parts.length })
  replaceWire(draft, sum, { as: 'split', of: parts.map(part => part.id) })
  for (const part of parts) bookWire(draft, part)
}

/** Splits a wire that waits if a notification has its details. Returns whether it did. */
export function splitIfDetailed(draft: WireDraft, wire: StoredWire): boolean {
  if (!takesDetails(wire)) return false
  const reference = bankReferenceOf(wire)
  for (const key of [keyOf(wire, wire.amount, true), keyOf(wire, wire.amount, false)]) {
    const all = draft.store.details(key)
    const unused = all.filter(({ isUsed }) => !isUsed)
    const named = unused.find(({ wires }) => reference !== '' && bankReferenceOf(wires[0]!) === reference)
    const unnamed = unused.filter(({ wires }) => wire.isSum && (reference === '' || bankReferenceOf(wires[0]!) === ''))
    const found = named ?? (unnamed.length === 1 ? unnamed[0] : undefined)
    if (!found) continue
    draft.add(
      draft.store.putDetails(
        key,
        all.map(other => (other === found ? { ...other, isUsed: true } : other)),
      ),
    )
    split(draft, wire, found.wires)
    return true
  }
  return false
}

function keep(draft: WireDraft, wires: readonly Wire[]): void {
  const reference = bankReferenceOf(wires[0]!)
  if (wires.length === 1 && reference === '') return
  const key = keyOf(wires[0]!, sumOf(wires), wires.length > 1)
  const known = draft.store.details(key)
  const isCopy = ({ wires: other }: Details): boolean =>
    identityOf(other) === identityOf(wires) &&
    (reference === '' || [reference, ''].includes(bankReferenceOf(other[0]!)))
  if (!known.some(isCopy)) draft.add(draft.store.putDetails(key, [...known, { wires }]))
}

/**
 * Keeps details for the wires that they describe, and returns how many booked wires they have replaced. The caller holds
 * the `books` mutex. Throws `conflict`.
 */
export async function addDetails(context: Context, entries: readonly Details[]): Promise<number> {
  const draft = new WireDraft(context)
  await draft.loadPending()
  let count = 0
  for (const { of, wires } of entries) {
    if (of === undefined) {
      keep(draft, wires)
      continue
    }
    const wire = draft.store.wire(of)
    if (!wire || !takesDetails(wire) || BigInt(wire.amount) !== sumOf(wires))
      throw new MupibError('conflict', `${of} has changed during the import`, { hint: 'repeat the command' })
    split(draft, await makeWait(draft, wire), wires)
    count += 1
  }
  const amounts = new Set(entries.map(({ wires }) => String(sumOf(wires))))
  for await (const { id, amount } of draft.store.waitingAmounts())
    if (amounts.has(amount) && splitIfDetailed(draft, draft.store.wire(id)!)) count += 1
  await draft.write()
  return count
}
