// Looks up the real bank's own references of entries, by which the bank recognises an entry that comes again on another day.
// BW18 A new line waits if a wire of another day has its bank reference, however old that wire is. Once the real bank has used
//    one reference for two different credits, or for two different debits, the bank ignores its references for good.
//
// Limit: If the real bank splits a day into several statements and uses its references again, one statement can pass for a
// copy of another. An export of the whole month brings the missing credits.
import type { WireContext } from '../context.ts'
import type { Referenced, WireStore } from '../store.ts'
import { bankReferenceOf, sumOf } from '../wire.ts'
import { areOfTwoCustomers, entriesOf, type Line, lineOf } from './pairing.ts'

export interface References {
  /** The real bank has given one reference to two entries, so its references prove nothing. */
  readonly areReused: boolean
  /** For each line whose reference is known, the entry that has it. */
  readonly known: ReadonlyMap<Line, Referenced>
  /** For the first line of each entry with a new reference, the row that the bank stores when it books that line. */
  readonly unknown: ReadonlyMap<Line, readonly [key: string, Referenced]>
}

/** Looks up the references of a statement's lines. */
export function referencesOf(store: WireStore, lines: readonly Line[]): References {
  const reused = { areReused: true, known: new Map(), unknown: new Map() }
  if (store.position().references === 'reused') return reused
  const [known, unknown, seen] = [new Map<Line, Referenced>(), new Map<Line, [string, Referenced]>(), new Set<string>()]
  for (const entry of entriesOf(lines.filter(({ wire }) => bankReferenceOf(wire)))) {
    const [[first], amount] = [entry, sumOf(entry)]
    // A reversal may have the reference of the entry that it undoes.
    const key = `${amount > 0n ? '+' : '-'}${first.wire.bankReference}`
    const row = {
      id: first.id,
      day: first.day,
      amount: String(amount),
      customer: entry.length > 1 ? '' : first.customer,
    }
    const earlier = store.referenced(key)
    if (seen.has(key) || (earlier && (earlier.amount !== row.amount || areOfTwoCustomers(earlier, row)))) return reused
    seen.add(key)
    if (!earlier) unknown.set(first, [key, row])
    // The stored row may be this very line's, from an import that was interrupted.
    else if (earlier.id !== first.id) for (const line of entry) known.set(line, earlier)
  }
  return { areReused: false, known, unknown }
}

/** A store of 0.3.0 or 0.4.0 has wires whose references are not remembered yet. The caller holds the `books` mutex. */
export async function rememberOldReferences(context: WireContext): Promise<void> {
  const { wires: store } = context
  if (store.position().references) return
  for (const head of await store.statements()) {
    const lines: Line[] = []
    for await (const wire of store.wiresOf(head.name)) if (!wire.isDetail) lines.push(lineOf(wire.id, wire, head))
    const { areReused, unknown } = referencesOf(store, lines)
    if (areReused) return context.write([store.putPosition({ ...store.position(), references: 'reused' })])
    if (unknown.size > 0) await context.write([...unknown.values()].map(row => store.putReferenced(...row)))
  }
}
