// Pairs the wires of a statement with booked ones. No I/O.
// BW11 Wires pair within a booking day, by amount and one to one, so two equal credits stay two. The credits of two
//    customers never pair. Otherwise, texts and the real bank's references only choose which wire pairs with which.
import { groupBy } from '../../../common/runtime/lists.ts'
import { addsTo, takesDetails } from '../details.ts'
import { paymentReferenceOf } from '../matching.ts'
import { resembles } from '../mistyped.ts'
import type { StoredWire } from '../store.ts'
import { bankReferenceOf, contentOf, type StatementHead, sumOf, type Wire } from '../wire.ts'

/** A wire of a statement, with the id that it has or would get. */
export interface Line<T extends Wire = Wire> {
  readonly id: string
  readonly wire: T
  readonly day: string
  readonly amount: bigint
  /** The payment reference in its texts. */
  readonly customer: string
}

export interface Booked extends Line<StoredWire> {
  /** The payment reference of the account to which the operator has assigned it. */
  readonly owner?: string | undefined
  /** In a statement that has repeated it: the id that it would have got there, and whether only its amount has fitted. */
  readonly alias?: string
  readonly isGuess?: boolean
}

export interface Pairing {
  /** The booked line with which a line pairs. If either is one detail of several, it stands for its whole entry. */
  readonly twins: Map<Line, Booked>
  /** The lines whose texts differ from their twin's, which may therefore be another entry. */
  readonly guesses: Set<Line>
  /** The booked lines that pair with nothing. */
  readonly left: Set<Booked>
  /** The lines that pair with nothing, but could take the place of one that does. Each has the id of that one's twin. */
  readonly rivals: Map<Line, string>
  /** The lines that say more about a booked wire. */
  readonly details: Map<Booked, readonly Line[]>
}

export const lineOf = <T extends Wire>(
  id: string,
  wire: T,
  { closingDate }: Pick<StatementHead, 'closingDate'>,
): Line<T> => ({
  id,
  wire,
  day: wire.countsOn || wire.date || closingDate,
  amount: BigInt(wire.amount),
  customer: paymentReferenceOf(wire),
})

export const entryOf = ({ id }: Line): string => id.split('.')[0]!

/** Groups the details of each entry. */
export const entriesOf = <T extends Line>(lines: Iterable<T>): [T, ...T[]][] => [...groupBy(lines, entryOf).values()]

/** Returns whether two lines name different things, such as a customer and a payout. */
export function contradicts(...lines: [Line, Line]): boolean {
  const [one, other] = lines.map(({ customer, wire }) => customer || wire.endToEndId.replace('NOTPROVIDED', ''))
  return one !== '' && other !== '' && one !== other && lines[0].wire.endToEndId !== lines[1].wire.endToEndId
}

export const areOfTwoCustomers = (a: Pick<Line, 'customer'>, b: Pick<Line, 'customer'>): boolean =>
  a.customer !== '' && b.customer !== '' && a.customer !== b.customer

export const haveSameReference = (a: Line, b: Line): boolean =>
  bankReferenceOf(a.wire) !== '' && a.wire.bankReference === b.wire.bankReference

export const haveOtherReferences = (line: Line, twin: Line): boolean =>
  bankReferenceOf(line.wire) !== '' && bankReferenceOf(twin.wire) !== '' && !haveSameReference(line, twin)

/** Among the lines of the day on which it counts, a backdated line pairs only with one of its own booking day. */
const dayOf = ({ day, wire }: Line): string => (day === wire.countsOn ? `${day} ${wire.date}` : day)

/** From the strongest to the weakest. An empty key pairs nothing. */
const keys: readonly ((line: Line) => string)[] = [
  ({ customer, wire }) =>
    `${customer} ${contentOf(wire)} ${wire.bankReference} ${wire.isSum} ${wire.batchId} ${wire.position.includes('.')}`,
  ({ customer, wire }) => customer && bankReferenceOf(wire) && `${customer} ${wire.bankReference}`,
  ({ customer, wire }) => customer || (/\w/.test(contentOf(wire)) ? contentOf(wire) : ''),
  ({ amount, wire }) => (amount < 0n ? wire.endToEndId.replace('NOTPROVIDED', '') : ''),
]

/** Of several equal booked lines, the earlier ones in the list pair first. */
export function pair(lines: readonly Line[], booked: readonly Booked[]): Pairing {
  const pairing: Pairing = {
    twins: new Map(),
    guesses: new Set(),
    left: new Set(booked),
    rivals: new Map(),
    details: new Map(),
  }
  const { twins, left } = pairing
  for (const keyOf of keys) {
    if (left.size === 0) return pairing
    const fullKey = (line: Line): string => {
      const key = keyOf(line)
      return key && `${dayOf(line)} ${line.amount} ${key}`
    }
    const groups = groupBy([...left].reverse(), fullKey)
    groups.delete('')
    for (const line of lines) {
      const twin = twins.has(line) ? undefined : groups.get(fullKey(line))?.pop()
      if (twin && left.delete(twin)) twins.set(line, twin)
    }
  }
  // One export may lack the texts or the details of another, so what is left pairs by the amounts of whole entries.
  const byAmount = <T extends Line>(rest: Iterable<T>): Map<string, [T, ...T[]][]> =>
    groupBy(entriesOf(rest), entry => `${dayOf(entry[0])} ${sumOf(entry)}`)
  const fresh = byAmount(lines.filter(line => !twins.has(line)))
  for (const [key, entries] of byAmount(left)) pairEqual(pairing, fresh.get(key) ?? [], entries)
  return pairing
}

const isOpen = ([{ wire }, ...others]: [Booked, ...Booked[]]): boolean => others.length === 0 && takesDetails(wire)

/** Pairs entries of one day and amount. */
function pairEqual(pairing: Pairing, fresh: [Line, ...Line[]][], booked: [Booked, ...Booked[]][]): void {
  const uses = groupBy(fresh, ([{ wire }]) => wire.bankReference)
  const signs: readonly ((line: Line, twin: Booked) => boolean)[] = [
    (line, { owner }) => line.customer === owner,
    (line, twin) => haveSameReference(line, twin) && uses.get(line.wire.bankReference)!.length === 1,
    (line, { owner }) => owner !== undefined && resembles(line.wire, owner),
  ]
  let guessed: string | undefined
  booked.sort((a, b) => Number(isOpen(a)) - Number(isOpen(b)))
  for (const fits of [...signs, ({ customer }: Line) => customer !== '', () => true])
    for (const entry of booked.filter(([first]) => pairing.left.has(first))) {
      const [twin] = entry
      const at = fresh.findIndex(([line]) => fits(line, twin) && !areOfTwoCustomers(line, twin))
      if (at < 0) continue
      const lines = fresh.splice(at, 1)[0]!
      for (const line of lines) pairing.twins.set(line, twin)
      for (const part of entry) pairing.left.delete(part)
      if (!signs.includes(fits) && !isOpen(entry)) guessed ??= twin.id
      if (guessed || !isOpen(entry)) for (const line of lines) pairing.guesses.add(line)
      // After a guess, these texts may be those of the settled wire, and would then credit its customer again.
      if (isOpen(entry) && !guessed && (lines.length > 1 || addsTo(twin.wire, lines[0].wire)))
        pairing.details.set(twin, lines)
    }
  if (guessed) for (const line of fresh.flat()) pairing.rivals.set(line, guessed)
}
