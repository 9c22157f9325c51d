// Pairs the wires of a statement with the booked ones that they repeat. No I/O.
// BW11 Wires are paired within a booking day, by their content and one to one, so two equal credits stay two. Neither
//    a position nor the real bank's reference pairs two wires by itself.
import { paymentReferenceOf } from './matching.ts'
import { resembles } from './mistyped.ts'
import type { StoredWire } from './store.ts'
import { bankReferenceOf, contentOf, type Details, isNear, sumOf, type Wire, wireLimits } from './wire.ts'

/** A wire with its booking day. The wires of one entry have the same `entry`. */
export interface Line<T extends Wire = Wire> {
  readonly wire: T
  readonly day: string
  readonly entry: string
}

export interface Pairing {
  /** For each line that repeats something, the `Mark.repeats`. */
  readonly repeats: Map<Line, string>
  /** True if all pairs agree in their content and in the real bank's reference, or have a reference that names no other. */
  isExact: boolean
  /** The lines that may be the repeat instead of another line, with the `Mark.rivals`. */
  readonly rivals: Map<Line, string>
  /** What the statement adds to booked wires that had too few details. */
  readonly details: Details[]
}

export function groupsOf<T>(rows: Iterable<T>, keyOf: (row: T) => string): Map<string, T[]> {
  const groups = new Map<string, T[]>()
  for (const row of rows) {
    const key = keyOf(row)
    if (!groups.get(key)?.push(row)) groups.set(key, [row])
  }
  return groups
}

export const totalOf = (lines: readonly Line[]): bigint => sumOf(lines.map(({ wire }) => wire))

/** Returns whether a wire has nothing by which the bank could tell whose it is. */
const isBare = (wire: Wire): boolean => wire.isSum || (!wire.reference && !wire.text && !paymentReferenceOf(wire))

/** Returns whether the bank would book a wire anew if it got its details. */
export const takesDetails = (wire: StoredWire): boolean =>
  isBare(wire) && wire.decision === undefined && (wire.reason !== undefined || wire.booking?.as === 'own')

const textFields = ['name', 'iban', 'reference', 'text', 'note', 'endToEndId', 'batchId'] as const

/** Returns a wire with what another export of it says in addition. That export may also say less. */
export function merged<T extends Wire>(wire: T, other: Wire): T {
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

function addsTo(wire: Wire, other: Wire): boolean {
  const both = merged(wire, other)
  return [...textFields, 'isReturn' as const, 'isFee' as const, 'isSum' as const].some(
    field => both[field] !== wire[field],
  )
}

const contentKey = (wire: Wire): string => `${paymentReferenceOf(wire)} ${contentOf(wire)}`
/** From the strongest to the weakest. An empty key pairs nothing. */
const wireKeys: readonly ((wire: Wire) => string)[] = [
  wire => `${contentKey(wire)} ${wire.bankReference} ${wire.isSum} ${wire.batchId} ${wire.position.includes('.')}`,
  wire => (/\w/.test(contentKey(wire)) ? contentKey(wire) : ''),
  paymentReferenceOf,
]

export function pair(lines: readonly Line[], booked: readonly Line<StoredWire>[]): Pairing {
  const pairing: Pairing = {
    repeats: new Map<Line, string>(),
    rivals: new Map<Line, string>(),
    details: [],
    isExact: true,
  }
  const [fresh, left] = [new Set(lines), new Set(booked)]
  for (const [pass, keyOf] of wireKeys.entries()) {
    if (left.size === 0) return pairing
    const lineKey = ({ day, wire }: Line): string => {
      const key = keyOf(wire)
      return key && `${day} ${wire.amount} ${key}`
    }
    const groups = groupsOf([...left].reverse(), lineKey)
    groups.delete('')
    for (const line of fresh) {
      const twin = groups.get(lineKey(line))?.pop()
      if (!twin) continue
      pairing.repeats.set(line, twin.wire.id)
      pairing.isExact &&=
        pass === 0 || (bankReferenceOf(line.wire) !== '' && line.wire.bankReference === twin.wire.bankReference)
      fresh.delete(line)
      left.delete(twin)
    }
  }
  pairEntries(pairing, fresh, left)
  return pairing
}

const isOpen = (entry: readonly Line<StoredWire>[]): boolean => entry.length === 1 && takesDetails(entry[0]!.wire)

/** Pairs what is left by the amounts of whole entries, since one export may lack the texts or the details of another. */
function pairEntries(pairing: Pairing, fresh: Iterable<Line>, left: Iterable<Line<StoredWire>>): void {
  const entriesOf = <T extends Line>(lines: Iterable<T>): Map<string, T[][]> =>
    groupsOf(groupsOf(lines, ({ entry }) => entry).values(), entry => `${entry[0]!.day} ${totalOf(entry)}`)
  const candidates = entriesOf(fresh)
  for (const [key, bookedEntries] of entriesOf(left)) {
    const entries = candidates.get(key) ?? []
    const guesses: string[] = []
    const take = (booked: Line<StoredWire>[], fits: (wire: Wire) => boolean, isGuess: boolean): boolean => {
      const { wire } = booked[0]!
      const at = entries.findIndex(([line]) => fits(line!.wire) && !isOthers(line!.wire, wire))
      if (at < 0) return false
      const entry = entries.splice(at, 1)[0]!
      pairing.isExact &&=
        !isGuess && bankReferenceOf(wire) !== '' && wire.bankReference === entry[0]!.wire.bankReference
      const wires = entry.map(line => line.wire)
      for (const line of entry) pairing.repeats.set(line, entry.length + booked.length === 2 ? wire.id : '')
      // Any entry of its amount can stand for an open wire, but must not lend it texts that may be those of a settled one.
      if (isOpen(booked)) {
        if (guesses.length === 0 && (wires.length > 1 || addsTo(wire, wires[0]!)))
          pairing.details.push({ of: wire.id, wires })
      } else if (isGuess)
        guesses.push(`${wire.id}, which may also be "${wires[0]!.name} ${wires[0]!.reference || wires[0]!.text}"`)
      return true
    }
    const counts = groupsOf(entries, ([line]) => bankReferenceOf(line!.wire))
    const unnamed = bookedEntries.filter(booked => {
      const reference = bankReferenceOf(booked[0]!.wire)
      const isNamed = reference !== '' && counts.get(reference)?.length === 1
      if (isNamed && take(booked, wire => wire.bankReference === reference, false)) return false
      // A credit that the operator has assigned stands for one with its account's reference.
      return !take(booked, wire => paymentReferenceOf(wire) === booked[0]!.wire.accountReference, false)
    })
    // Failing that, it stands for one with that reference mistyped. Otherwise that one would wait in a stranger's place,
    // without the IBAN to which the stranger's money has to go back.
    const unlike = unnamed.filter(booked => {
      const { accountReference } = booked[0]!.wire
      return !(accountReference && take(booked, wire => resembles(wire, accountReference), false))
    })
    for (const booked of unlike.sort((a, b) => Number(isOpen(a)) - Number(isOpen(b)))) take(booked, () => true, true)
    if (guesses.length > 0) for (const line of entries.flat()) pairing.rivals.set(line, guesses.join('; '))
  }
}

/** Two exports may word a wire differently, but never give it to different customers. */
function isOthers(wire: Wire, booked: StoredWire): boolean {
  const reference = paymentReferenceOf(wire)
  return reference !== '' && ![reference, ''].includes(paymentReferenceOf(booked))
}

/**
 * Returns the lines of the booked entries that a statement names. It names an entry if it has one with the same day, amount
 * and real bank's reference, and neither side uses that reference twice on that day.
 */
export function namedBy(lines: readonly Line[], booked: readonly Line[]): Set<Line> {
  const byName = (all: readonly Line[]): Map<string, Line[][]> => {
    const entries = groupsOf(
      all.filter(({ wire }) => bankReferenceOf(wire)),
      ({ entry }) => entry,
    )
    return groupsOf(entries.values(), ([first]) => `${first!.day} ${first!.wire.bankReference}`)
  }
  const fresh = byName(booked.length > 0 ? lines : [])
  return new Set(
    [...byName(booked)].flatMap(([name, [entry, ...others]]) => {
      const twins = fresh.get(name) ?? []
      return others.length === 0 && twins.length === 1 && totalOf(twins[0]!) === totalOf(entry!) ? entry! : []
    }),
  )
}

/** With more sums than this to try, `cancelling` gives up, and returns every line that it has not ruled out. */
const sumsMax = 10_000

/** Returns each line that adds up to zero with some of the others. */
function cancelling(lines: readonly Line[]): Line[] {
  const debited = -totalOf(lines.filter(({ wire }) => wire.amount.startsWith('-')))
  const suspects = lines.filter(({ wire }) => BigInt(wire.amount) <= debited)
  // For each sum that some lines have, one bit for every line that can be among them.
  const members = new Map([[0n, 0n]])
  for (const [at, { wire }] of suspects.entries()) {
    if (members.size > sumsMax) return suspects
    const [amount, bit] = [BigInt(wire.amount), 1n << BigInt(at)]
    for (const [sum, bits] of [...members]) members.set(sum + amount, (members.get(sum + amount) ?? 0n) | bits | bit)
  }
  return suspects.filter((_, at) => (members.get(0n)! >> BigInt(at)) & 1n)
}

/** Returns the new lines that have the amount and the real bank's reference of a booked wire, each with that wire's id. */
function sharingReference(fresh: readonly Line[], booked: readonly Line<StoredWire>[]): Map<Line, string> {
  const keyOf = ({ wire }: Line): string => `${wire.amount} ${wire.bankReference}`
  const groups = groupsOf(
    booked.filter(({ wire }) => bankReferenceOf(wire)),
    keyOf,
  )
  // Some real banks count their references anew each day, so one that is booked on several days names no wire.
  for (const [key, twins] of groups) if (twins.some(({ day }) => day !== twins[0]!.day)) groups.delete(key)
  const alike = new Map<Line, string>()
  for (const line of fresh) {
    const twin = groups.get(keyOf(line))?.find(({ wire }) => !isOthers(line.wire, wire))
    if (twin) alike.set(line, twin.wire.id)
  }
  return alike
}

/**
 * BW12. Returns the new lines that may be booked wires, also of another day, each with the id of that wire. The balances
 * show any other repeat, so these are lines that add up to zero. It compares the real bank's references across all
 * days, but texts only between one new day and one booked day. Equal texts from any days would often add up to zero by chance.
 */
export function movedAmong(
  lines: readonly Line[],
  booked: readonly Line<StoredWire>[],
  repeats: Pairing['repeats'],
): Map<Line, string> {
  const keyOf = ({ wire }: Line): string => `${wire.amount} ${paymentReferenceOf(wire) || contentOf(wire)}`
  const byDayAndKey = <T extends Line>(all: readonly T[]) =>
    [...groupsOf(all, ({ day }) => day)].map(([day, ofDay]) => [day, groupsOf(ofDay, keyOf)] as const)
  const [paired, moved] = [new Set(repeats.values()), new Map<Line, string>()]
  const [added, left] = [lines.filter(line => !repeats.has(line)), booked.filter(({ wire }) => !paired.has(wire.id))]
  const named = sharingReference(added, left)
  for (const line of cancelling([...named.keys()])) moved.set(line, named.get(line)!)
  const bookedDays = byDayAndKey(left)
  for (const [day, fresh] of byDayAndKey(added))
    for (const [, twins] of bookedDays.filter(([other]) => isNear(other, day))) {
      const alike = new Map<Line, string>()
      for (const [key, equal] of fresh)
        for (const [at, { wire }] of (twins.get(key) ?? []).slice(0, equal.length).entries())
          alike.set(equal[at]!, wire.id)
      for (const line of cancelling([...alike.keys()])) moved.set(line, alike.get(line)!)
    }
  return moved
}
