// Books a sum as its details, which come in a notification (camt.054) or in another export of its day.
// BW15 Details book no money by themselves. They replace one wire of their day and amount, once, and only if the operator has
//    not decided about it.
// A notification splits no sum if the real bank has given the two different references.

import type { Imported } from '../../bank/notes/note.ts'
import { groupBy } from '../../platform/runtime/lists.ts'
import type { WireContext } from './context.ts'
import { makeWait, replaceWire } from './corrections.ts'
import { WireDraft } from './draft.ts'
import { bookWire, paymentReferenceOf } from './matching.ts'
import type { StoredDetails, StoredWire } from './store.ts'
import { bankReferenceOf, type Details, detailsContentOf, fingerprintOf, sumOf, type Wire, wireLimits } from './wire.ts'

/** Returns whether a wire has nothing by which the bank could tell whose it is. */
export const isBare = (wire: Wire): boolean =>
  wire.isSum || (!wire.reference && !wire.text && !paymentReferenceOf(wire))

/** Returns whether the bank would book a wire anew if it got its details. */
export const takesDetails = (wire: StoredWire): boolean =>
  isBare(wire) && wire.decision === undefined && (wire.reason !== undefined || wire.booking?.as === 'own')

const textFields = ['name', 'iban', 'reference', 'text', 'note', 'endToEndId', 'batchId'] as const

/** Returns a wire with what another export of it says in addition. That export may also say less. */
function merged<T extends Wire>(wire: T, other: Wire): T {
  const texts = textFields.map(field => [field, other[field].replace('NOTPROVIDED', '') ? other[field] : wire[field]])
  const note = wire.note.includes(other.note)
    ? wire.note
    : `${other.note} ${wire.note}`.trim().slice(0, wireLimits.textChars)
  const [isReturn, isFee] = [wire.isReturn || other.isReturn, wire.isFee || other.isFee]
  return {
    ...wire,
    ...Object.fromEntries(texts),
    ...(other.parts && { parts: other.parts }),
    note,
    isReturn,
    isFee,
    isSum: (wire.isSum && isBare(other)) || (other.isSum && isBare(wire)),
  }
}

export function addsTo(wire: Wire, other: Wire): boolean {
  const both = merged(wire, other)
  return [...textFields, 'isReturn' as const, 'isFee' as const, 'isSum' as const].some(
    field => both[field] !== wire[field],
  )
}

/** Real banks also notify of ordinary payments, so a single one fits only with the real bank's reference. */
const keyOf = (wire: Wire, amount: bigint | string, isSum: boolean): string =>
  `${wire.date} ${amount} ${isSum ? 'sum' : `single ${bankReferenceOf(wire)}`}`

/** Books a wire that waits as its details. A single one only lends it its texts. */
function split(draft: WireDraft, sum: StoredWire, details: readonly Wire[]): void {
  const { id, doubt, rivals } = sum
  if (details.length === 1) {
    const formerPrints = [...(sum.formerPrints ?? []), fingerprintOf(sum)]
    const wire = merged(sum, details[0]!)
    bookWire(draft, { ...wire, paymentReference: paymentReferenceOf(wire), formerPrints })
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

/** Books a wire anew with what another export of its day says about it. */
export async function lendDetails(draft: WireDraft, id: string, details: readonly Wire[]): Promise<void> {
  await draft.loadPending()
  split(draft, await makeWait(draft, draft.store.wire(id)!), details)
}

/** Returns the unused details that fit a wire, and the key under which they are stored. */
function detailsFor(
  { store }: WireDraft,
  wire: StoredWire,
): { key: string; all: readonly StoredDetails[]; found: StoredDetails } | undefined {
  const reference = bankReferenceOf(wire)
  for (const key of takesDetails(wire) ? [keyOf(wire, wire.amount, true), keyOf(wire, wire.amount, false)] : []) {
    const all = store.details(key)
    const unused = all.filter(({ isUsed }) => !isUsed)
    const found =
      unused.find(
        ({ wires }) =>
          !/^(NOTPROVIDED|NONREF|0*)$/.test(wire.bankReference) && wires[0]!.bankReference === wire.bankReference,
      ) ??
      unused.find(
        ({ wires }) => wire.isSum && wires.length > 1 && (reference === '' || bankReferenceOf(wires[0]!) === ''),
      )
    if (found) return { key, all, found }
  }
  return undefined
}

/** For each day that a draft has read: its sums by amount, each as its own wire or as its details. */
type Sums = Map<string, Map<string, [StoredWire, ...StoredWire[]][]>>

/** Returns the other sums of a wire's day and amount that are booked. Details without a reference may be theirs. */
async function bookedTwins(draft: WireDraft, { date, amount }: StoredWire, sums: Sums): Promise<string[]> {
  const entryOf = ({ id }: StoredWire): string => id.split('.')[0]!
  if (!sums.has(date)) {
    const wires: StoredWire[] = []
    for await (const wire of draft.store.wiresAround(date, date))
      if (wire.date === date && !wire.isDetail && (wire.isSum || wire.position.includes('.'))) wires.push(wire)
    const entries = groupBy(wires, entryOf).values()
    sums.set(
      date,
      groupBy(entries, entry => String(sumOf(entry))),
    )
  }
  const firsts = (sums.get(date)!.get(amount) ?? []).map(([first]) => draft.wire(first.id) ?? first)
  return firsts.filter(wire => !(wire.isSum && takesDetails(wire))).map(entryOf)
}

/** Splits a wire that waits if a notification has its details. Returns whether it did. */
async function splitIfDetailed(draft: WireDraft, wire: StoredWire, sums: Sums): Promise<boolean> {
  const fitting = detailsFor(draft, wire)
  if (!fitting) return false
  const { key, all, found } = fitting
  const twins = bankReferenceOf(wire) && bankReferenceOf(found.wires[0]!) ? [] : await bookedTwins(draft, wire, sums)
  const isInDoubt = twins.length > all.filter(({ isUsed }) => isUsed).length
  draft.add(
    draft.store.putDetails(
      key,
      all.map(other => (other === found ? { ...other, isUsed: true } : other)),
    ),
  )
  split(
    draft,
    isInDoubt ? { ...wire, doubt: 'maybe_repeat', rivals: `a part of ${twins.join(' or ')}` } : wire,
    found.wires,
  )
  return true
}

/** Splits those of a statement's new wires whose details have come before it. Returns how many wires wait afterwards. */
export async function splitWaiting(context: WireContext, wires: readonly StoredWire[]): Promise<number> {
  const draft = new WireDraft(context)
  const waiting = wires.filter(({ reason }) => reason)
  const detailed = waiting.filter(wire => detailsFor(draft, wire))
  if (detailed.length === 0) return waiting.length
  await draft.loadPending()
  const sums: Sums = new Map()
  for (const wire of detailed) await splitIfDetailed(draft, wire, sums)
  await draft.write()
  const ids = waiting.flatMap(({ id }) =>
    draft.wire(id)?.booking?.as === 'split' ? draft.wire(id)!.booking!.of! : [id],
  )
  return ids.filter(id => draft.store.wire(id)!.reason).length
}

function keep(draft: WireDraft, { wires, twins = 0 }: Details): void {
  const reference = bankReferenceOf(wires[0]!)
  if (wires.length === 1 && reference === '') return
  const key = keyOf(wires[0]!, sumOf(wires), wires.length > 1)
  const known = draft.store.details(key)
  const isCopy = ({ wires: other }: Details): boolean =>
    detailsContentOf(other) === detailsContentOf(wires) &&
    (reference === '' || [reference, ''].includes(bankReferenceOf(other[0]!)))
  if (known.filter(isCopy).length <= twins) draft.add(draft.store.putDetails(key, [...known, { wires }]))
}

/**
 * Keeps details for the wires that they describe, and returns how many booked wires they have replaced. `finished` are the
 * notifications that end with them. The caller holds the `books` mutex.
 */
export async function addDetails(
  context: WireContext,
  entries: readonly Details[],
  finished: readonly Imported[] = [],
): Promise<number> {
  const draft = new WireDraft(context)
  for (const notification of finished) draft.add(...context.notes.putImport(notification))
  await draft.loadPending()
  let count = 0
  for (const entry of entries) keep(draft, entry)
  const amounts = new Set(entries.map(({ wires }) => String(sumOf(wires))))
  const sums: Sums = new Map()
  for await (const { id, amount } of draft.store.waitingAmounts())
    if (amounts.has(amount) && (await splitIfDetailed(draft, draft.store.wire(id)!, sums))) count += 1
  await draft.write()
  return count
}
