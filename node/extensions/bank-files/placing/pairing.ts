// Matches the lines of a statement with booked wires, to find those that may be the same entry. No I/O. placement.ts explains
// the words, and decides which of these pairs it trusts.
// BW11 A line pairs only with a wire of the same booking day and amount, and each wire pairs once, so two equal credits stay
//    two. Credits that name different customers never pair. Apart from that, texts and the real bank's references only choose
//    among equal wires.
import { groupBy } from '../../../platform/runtime/lists.ts'
import { addsTo, takesDetails } from '../details.ts'
import { paymentReferenceOf } from '../matching.ts'
import { resembles } from '../mistyped.ts'
import type { StoredWire } from '../store.ts'
import { bankReferenceOf, contentOf, type StatementHead, sumOf, type Wire } from '../wire.ts'

/** An entry of a statement, or one of its details, with the id that it has as a wire or would get as one. */
export interface Line<T extends Wire = Wire> {
  readonly id: string
  readonly wire: T
  /** The day in whose balance it counts. That is its booking day, unless it is backdated (BW20). */
  readonly day: string
  readonly amount: bigint
  /** The payment reference in its texts. */
  readonly customer: string
}

/** A wire, as one of the booked statements shows it. */
export interface Booked extends Line<StoredWire> {
  /** The payment reference of the account to which the operator has assigned it. */
  readonly owner?: string | undefined
  /** Set if this statement has only repeated the wire: the id that the line would have got as a wire of its own. */
  readonly alias?: string
  /** That repeat matched the wire in day and amount, but not in its texts. */
  readonly isGuess?: boolean
}

export interface Pairing {
  /** The wire with which each line pairs. If they pair by the sum of a collective entry, its first detail stands for all. */
  readonly twins: Map<Line, Booked>
  /** The lines whose texts differ from their twin's, which may therefore be another entry. */
  readonly guesses: Set<Line>
  /** The wires that pair with no line. */
  readonly unpaired: Set<Booked>
  /** The lines that are left over after a guess, each with the id of the guessed wire, which it may just as well repeat. */
  readonly rivals: Map<Line, string>
  /** For a wire that was booked without texts or details, the lines that supply them. */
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

/** Returns the id of the entry to which a line belongs. All details of a collective entry share it. */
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

/** What a line and a wire can agree in, from the strongest evidence to the weakest. An empty key pairs nothing. */
const pairingKeys: readonly ((line: Line) => string)[] = [
  ({ customer, wire }) =>
    `${customer} ${contentOf(wire)} ${wire.bankReference} ${wire.isSum} ${wire.batchId} ${wire.position.includes('.')}`,
  ({ customer, wire }) => customer && bankReferenceOf(wire) && `${customer} ${wire.bankReference}`,
  ({ customer, wire }) => customer || (/\w/.test(contentOf(wire)) ? contentOf(wire) : ''),
  ({ amount, wire }) => (amount < 0n ? wire.endToEndId.replace('NOTPROVIDED', '') : ''),
]

/** Pairs lines with wires by each key in turn, and the rest by amount alone. Of equal wires, the first in `booked` pairs first. */
export function pair(lines: readonly Line[], booked: readonly Booked[]): Pairing {
  const pairing: Pairing = {
    twins: new Map(),
    guesses: new Set(),
    unpaired: new Set(booked),
    rivals: new Map(),
    details: new Map(),
  }
  const { twins, unpaired } = pairing
  for (const keyOf of pairingKeys) {
    if (unpaired.size === 0) return pairing
    const fullKey = (line: Line): string => {
      const key = keyOf(line)
      return key && `${dayOf(line)} ${line.amount} ${key}`
    }
    const groups = groupBy([...unpaired].reverse(), fullKey)
    groups.delete('')
    for (const line of lines) {
      const twin = twins.has(line) ? undefined : groups.get(fullKey(line))?.pop()
      if (twin && unpaired.delete(twin)) twins.set(line, twin)
    }
  }
  // One export may lack the texts or the details of another, so what is left pairs by the amounts of whole entries.
  const byAmount = <T extends Line>(rest: Iterable<T>): Map<string, [T, ...T[]][]> =>
    groupBy(entriesOf(rest), entry => `${dayOf(entry[0])} ${sumOf(entry)}`)
  const incoming = byAmount(lines.filter(line => !twins.has(line)))
  for (const [key, entries] of byAmount(unpaired)) pairByAmount(pairing, incoming.get(key) ?? [], entries)
  return pairing
}

/** Returns whether an entry was booked without texts or details, so that another file may supply them. */
const lacksDetails = ([{ wire }, ...others]: [Booked, ...Booked[]]): boolean =>
  others.length === 0 && takesDetails(wire)

/** Pairs entries of one day and amount that agree in no key: first those with some sign of being the same, then any, as a guess. */
function pairByAmount(pairing: Pairing, incoming: [Line, ...Line[]][], booked: [Booked, ...Booked[]][]): void {
  const byReference = groupBy(incoming, ([{ wire }]) => wire.bankReference)
  const signs: readonly ((line: Line, twin: Booked) => boolean)[] = [
    (line, { owner }) => line.customer === owner,
    (line, twin) => haveSameReference(line, twin) && byReference.get(line.wire.bankReference)!.length === 1,
    (line, { owner }) => owner !== undefined && resembles(line.wire, owner),
  ]
  let guessedId: string | undefined
  booked.sort((a, b) => Number(lacksDetails(a)) - Number(lacksDetails(b)))
  for (const fits of [...signs, ({ customer }: Line) => customer !== '', () => true])
    for (const entry of booked.filter(([first]) => pairing.unpaired.has(first))) {
      const [twin] = entry
      const at = incoming.findIndex(([line]) => fits(line, twin) && !areOfTwoCustomers(line, twin))
      if (at < 0) continue
      const lines = incoming.splice(at, 1)[0]!
      for (const line of lines) pairing.twins.set(line, twin)
      for (const part of entry) pairing.unpaired.delete(part)
      if (!signs.includes(fits) && !lacksDetails(entry)) guessedId ??= twin.id
      if (guessedId || !lacksDetails(entry)) for (const line of lines) pairing.guesses.add(line)
      // After a guess, the bank copies no texts: they may belong to the guessed wire, and would credit its customer again.
      if (lacksDetails(entry) && !guessedId && (lines.length > 1 || addsTo(twin.wire, lines[0].wire)))
        pairing.details.set(twin, lines)
    }
  if (guessedId) for (const line of incoming.flat()) pairing.rivals.set(line, guessedId)
}
