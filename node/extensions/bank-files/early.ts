// Credits customers from a report (camt.052) of a day that has not ended. Such a report may begin anywhere within its day,
// and the real bank may still move its entries to another day. So it never moves the chain of statements.
// BW19 A report books only credits with a payment reference, on days after the chain's end. Such an early credit stands for
//    any later credit of its reference and amount, whatever its day, until a statement's credit has confirmed it.
import type { WireDraft } from './draft.ts'
import type { StoredWire, WireStore } from './store.ts'

export const keyOf = (reference: string, amount: bigint | string): string => `${reference} ${amount}`

function putEarly(draft: WireDraft, key: string, ids: readonly string[], change: bigint): void {
  draft.add(draft.store.putEarly(key, ids))
  draft.update({ early: String(BigInt(draft.position.early ?? 0) + change) })
}

export function noteEarly(draft: WireDraft, id: string, customer: string, amount: bigint): void {
  const key = keyOf(customer, amount)
  putEarly(draft, key, [...draft.store.early(key), id], amount)
}

/** Returns the early credit that a wire confirms, if there is one, and takes it off the list. */
export function confirmedBy(draft: WireDraft, wire: StoredWire, reference: string, day?: string): string | undefined {
  if (wire.isEarly || (draft.position.early ?? '0') === '0') return undefined
  const key = keyOf(reference, wire.amount)
  const all = draft.store.early(key).map(id => draft.store.wire(id)!)
  // Once the operator has taken a credit back that the statement of its day lacks, the customer's next payment is a new one.
  const open = all.filter(early => early.booking?.as !== 'own' || early.date > (draft.position.day ?? ''))
  const found = open.find(({ date }) => date === (day ?? wire.date)) ?? (day === undefined ? open[0] : undefined)
  if (!found) return undefined
  const others = all.flatMap(({ id }) => (id === found.id ? [] : [id]))
  putEarly(draft, key, others, -BigInt(wire.amount))
  return found.id
}

const isInGap = (store: WireStore, { date }: StoredWire): boolean =>
  store.position().gaps?.some(({ from, to }) => from <= date && date <= to) === true

/** Returns one of the unconfirmed early credits that a waiting credit may be, or may have among its parts. */
export const earlyIn = (store: WireStore, wire: StoredWire, all: readonly StoredWire[]): StoredWire | undefined =>
  all.find(early => {
    const isBare = wire.isSum || !(wire.reference || wire.text)
    const fits = early.amount === wire.amount || (isBare && BigInt(early.amount) < BigInt(wire.amount))
    if (!fits || wire.isEarly || early.booking?.as === 'own') return false
    if (wire.paymentReference !== '' && wire.paymentReference !== early.paymentReference) return false
    // If the statement of its own day lacks it, the real bank may have moved it.
    return early.date === wire.date || (early.date < wire.date && !early.booking && !isInGap(store, early))
  })

/** Returns the credits that the newest statements of their day do not show: early ones, and those of an older export. */
export async function unconfirmedOf(store: WireStore): Promise<Pick<StoredWire, 'id' | 'date' | 'amount'>[]> {
  const { day = '', lacking = [] } = store.position()
  const gone = lacking
    .map(id => store.wire(id)!)
    .filter(wire => wire.account && !wire.hasMoved && !isInGap(store, wire))
  const early = (await store.allEarly()).filter(wire => wire.date < day && wire.booking?.as !== 'own')
  return [...early, ...gone].map(({ id, date, amount }) => ({ id, date, amount }))
}
