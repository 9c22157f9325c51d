// Gathers what placement.ts needs: the lines of the incoming statement, and the statements, wires and gaps that the bank has
// stored for the days around it. placement.ts explains the words.
// BW20 Suppose that a statement opens with the closing balance of an earlier one, but dates an entry on or before that one's
//    last day. The entry is then backdated: the balances of its booking day do not include it. The bank counts it on the day
//    after the earlier statement, also when a later export shows it again. It waits if it is late, or if its booking day has
//    an equal entry.
// Limit: If an export by booking day brings a backdated entry before its statement does, the bank may refuse that statement
// until it gets an export of both days, and may list a gap of the entry's amount.
import { MupibError } from '../../../../proto/errors.ts'
import { groupBy } from '../../../platform/runtime/lists.ts'
import type { WireContext } from '../context.ts'
import type { Alias, NamedStatement, StoredGap, StoredWire } from '../store.ts'
import {
  daysOf,
  firstDayOf,
  type ImportOrder,
  isNextPage,
  laterOf,
  realAccountOf,
  type StatementHead,
  sumOf,
  type Wire,
} from '../wire.ts'
import { type Booked, entryOf, haveSameReference, type Line, lineOf, pair } from './pairing.ts'
import { type References, referencesOf } from './references.ts'
import type { Statement } from './spans.ts'

export interface Page {
  readonly head: StatementHead
  readonly name: string
  readonly isBooked: boolean
  readonly lines: readonly Line[]
}

/** A statement, as pages of which each begins with the closing balance of the one before. */
export interface Incoming {
  readonly pages: readonly Page[]
  readonly first: StatementHead
  readonly last: StatementHead
  /** Its last page is missing. */
  readonly hasMore: boolean
  /** The lines of the pages that are not booked, and the first and the last booking day of all pages. */
  readonly lines: readonly Line[]
  readonly from: string
  readonly to: string
}

/** What the bank knows about the days of an incoming statement. */
export interface History {
  /** The statement, with each backdated line on the day on which it counts. */
  readonly incoming: Incoming
  /** The newest booked statement of the account. */
  readonly head: StatementHead | undefined
  /** The day that the booked statements have reached. A new wire of an earlier day is late. */
  readonly day: string
  /** The last day that has a booked wire. */
  readonly latest: string
  /** The incoming statement together with its booked pages, and the names of all its pages. */
  readonly own: Statement
  readonly pages: readonly string[]
  /** A later page of the incoming statement is booked already. */
  readonly fillsIn: boolean
  /** The statement's first page here continues a booked page, but the real bank has made it too long after that to join them. */
  readonly isLatePage: boolean
  /** The other statements, and the wires, of the days from `since` to `until`. */
  readonly statements: readonly Statement[]
  readonly booked: readonly Booked[]
  /** The nearest booked days before and after the incoming statement. Each is empty if there is none. */
  readonly since: string
  readonly until: string
  /** The gaps of those days. */
  readonly gaps: readonly StoredGap[]
  /** The lacking wires of all days, also of those outside this range. */
  readonly lacking: readonly Booked[]
  readonly references: References
}

/** Sorts the uploaded wires into their pages. Throws `bad_input` unless the pages are of the bank's account, and add up. */
export function incomingOf({ wires: store, home }: WireContext, order: ImportOrder, wires: readonly Wire[]): Incoming {
  const { iban, currency } = realAccountOf(home)
  const [first, last] = [order.pages[0]!, order.pages.at(-1)!]
  let [at, balance] = [0, BigInt(first.opening)]
  const pages = order.pages.map(head => {
    if (head.account !== iban || head.currency !== currency.code)
      throw new MupibError('bad_input', `statement ${head.id} is not of the account ${iban} in ${currency.code}`)
    const name = store.nameOf(head, order.isEarly)
    const lines = wires.slice(at, at + head.wires).map(wire => lineOf(`${name}-${wire.position}`, wire, head))
    at += head.wires
    balance += sumOf(lines)
    if (balance !== BigInt(head.closing))
      throw new MupibError('bad_input', `the sums of statement ${head.id} do not add up`)
    return { head, name, lines, isBooked: store.isBooked(head, order.isEarly) }
  })
  const days = daysOf(
    pages.flatMap(({ lines }) => lines),
    first,
  )
  const lines = pages.flatMap(page => (page.isBooked ? [] : page.lines))
  return { pages, first, last, lines, ...days, hasMore: order.hasMore === true }
}

type Paged = readonly NamedStatement[]

/** Joins the booked pages to statements, in the order of their import. 0.4.0 and 0.3.0 have not noted which belong together. */
function joinPages(all: Paged): Paged[] {
  const byName = new Map(all.map(page => [page.name, page]))
  let joined: Paged[] = []
  for (const page of all.filter(({ pages }) => pages?.length !== 0)) {
    const before = page.page > 1 ? joined.findLast(pages => isNextPage(pages.at(-1)!, page)) : undefined
    const pages = page.pages?.map(name => (name === page.name ? page : byName.get(name)!)) ?? [...(before ?? []), page]
    if (pages.length > 1) joined = joined.filter(others => !others.every(other => pages.includes(other)))
    joined.push(pages)
  }
  return joined
}

/** Returns the nearest booked days before `from` and after `to`, widened to include every gap that the range touches. */
function windowOf(all: Paged, gaps: readonly StoredGap[], from: string, to: string): [since: string, until: string] {
  const days = all.map(of => (of.wires > 0 ? of.to : firstDayOf(of.openingDate, of.closingDate))).sort()
  const [since, until] = [days.findLast(day => day < from) ?? '', days.find(day => day > to) ?? '']
  const gap = gaps.find(of => of.to > since && of.from <= (until || '9') && (of.from < from || of.to > (until || '9')))
  return gap ? windowOf(all, gaps, [from, gap.from].sort()[0]!, laterOf(to, gap.to)) : [since, until]
}

function bookedOf({ applications }: WireContext, wire: StoredWire, head: Pick<StatementHead, 'closingDate'>): Booked {
  const owner = wire.decision && wire.account ? applications.referenceOf(wire.account) : undefined
  return { ...lineOf(wire.id, wire, head), owner }
}

/** Returns the wires that each of these pages has brought or repeated. */
async function shownBy(context: WireContext, pages: readonly string[]): Promise<Map<string, Booked[]>> {
  const { wires: store } = context
  const repeats = new Map<string, [string, Alias][]>()
  for (const name of new Set(pages)) repeats.set(name, await store.repeatedBy(name))
  const sources = [...repeats.values()].flatMap(aliases => aliases.map(([, { id }]) => id.split('-')[0]!))
  const shown = new Map([...pages, ...sources].map((name): [string, Booked[]] => [name, []]))
  for (const [name, lines] of shown) {
    const head = store.statement(name)!
    for await (const wire of store.wiresOf(name)) if (!wire.isDetail) lines.push(bookedOf(context, wire, head))
  }
  const entries = groupBy([...shown.values()].flat(), entryOf)
  const byId = new Map([...entries.values()].flat().map(line => [line.id, line]))
  for (const [name, lines] of shown) {
    const wholes = new Set<Booked>()
    for (const [alias, { id, how, bankReference }] of repeats.get(name) ?? []) {
      const twin = byId.has(alias) ? undefined : byId.get(id)
      if (!twin) continue
      const wire = bankReference === undefined ? twin.wire : { ...twin.wire, bankReference }
      if (how === 'entry') for (const part of entries.get(entryOf(twin))!) wholes.add(part)
      else lines.push({ ...twin, wire, alias, isGuess: how === 'guess' })
    }
    for (const part of wholes) lines.push({ ...part, isGuess: true })
  }
  return shown
}

/** Orders the wires for pairing. A wire that may itself be a repeat comes last, so that a line pairs with the original. */
const rankOf = ({ wire }: Booked): number => (wire.doubt !== 'maybe_repeat' ? 0 : wire.booking?.as === 'own' ? 2 : 1)

const endOf = (pages: Paged): Omit<Statement, 'lines'> => ({
  first: pages[0]!,
  last: pages.at(-1)!,
  hasMore: pages.at(-1)!.hasMore === true,
})

/** BW20. Moves each backdated line to the day on which it counts. */
function withBackdated(incoming: Incoming, own: Statement, others: readonly Statement[], booked: Booked[]): Incoming {
  const [{ opening, openingDate }, { closingDate }] = [own.first, own.last]
  // A real bank that splits a day may give all its statements the same dates. If two open with different balances, neither
  // is a copy of the other.
  const isOfSameDay = ({ first, last }: Statement): boolean =>
    first.openingDate === openingDate && last.closingDate === closingDate && first.opening !== opening
  const earlier = others.filter(
    of => of.last.closing === opening && (of.last.closingDate <= openingDate || isOfSameDay(of)),
  )
  const earlierEnd = earlier.reduce((day, { last }) => laterOf(day, last.closingDate), '')
  const covered = groupBy(booked, ({ day, wire }) => (day < openingDate ? '' : wire.countsOn ? 'backdated' : 'plain'))
  const backdated = covered.get('backdated')?.map(line => ({ ...line, day: line.wire.date }))
  const twins = backdated && pair(incoming.lines, [...(covered.get('plain') ?? []), ...backdated]).twins
  function counted(line: Line): Line {
    const twin = twins?.get(line)
    const known = twin?.wire.countsOn
    // The twin is a backdated wire. An export that ends before the day on which it counts need not include it, so there
    // only the real bank's reference shows that the line is that wire.
    const isKnown = known && (known <= closingDate || haveSameReference(line, twin))
    const isBackdated = line.day < earlierEnd || (line.day === earlierEnd && earlierEnd < openingDate)
    const day = isKnown ? known : isBackdated && firstDayOf(earlierEnd, closingDate)
    return day ? { ...line, day, wire: { ...line.wire, countsOn: day } } : line
  }
  const pages = incoming.pages.map(page => ({ ...page, lines: page.lines.map(counted) }))
  return { ...incoming, pages, lines: pages.flatMap(page => (page.isBooked ? [] : page.lines)) }
}

/** Loads the history around a statement. It leaves out what an interrupted import of this very statement has booked. */
export async function historyOf(context: WireContext, incoming: Incoming): Promise<History> {
  const { wires: store } = context
  const { first, last, hasMore } = incoming
  const { last: newest, open, balance, gaps = [], lacking = [], ...position } = store.position()
  const day = position.day ?? newest?.head.closingDate ?? ''
  const head = newest?.head.account === first.account ? newest.head : undefined
  const from = [incoming.from, first.openingDate].sort()[0]!
  // A day's statement usually continues all others, and the bank then need not read any of them.
  const isNext = head && !open && first.page === 1 && first.opening === balance
  const continuesAll = isNext && from > laterOf(head.closingDate, position.latest ?? '9')
  const unbooked = new Set(incoming.pages.flatMap(({ name, isBooked }) => (isBooked ? [] : [name])))
  const all = continuesAll
    ? []
    : (await store.statements()).filter(of => of.account === first.account && !of.isEarly && !unbooked.has(of.name))
  const joined = joinPages(all.filter(({ isAbandoned }) => !isAbandoned))
  const before = joined.findLast(pages => pages.at(-1)!.hasMore !== false && isNextPage(pages.at(-1)!, first)) ?? []
  const after = joined.findLast(([page]) => hasMore && isNextPage(last, page!)) ?? []
  const pages = [...before, ...incoming.pages, ...after].map(({ name }) => name)
  const others = joined.filter(of => !of.every(({ name }) => pages.includes(name)))
  const [begins, ends] = [
    [from, ...before.map(of => of.from)].sort()[0]!,
    [incoming.to, last.closingDate, ...after.map(of => of.to)].sort().at(-1)!,
  ]
  const [since, until] = continuesAll ? [head.closingDate, ''] : windowOf(others.flat(), gaps, begins, ends)
  const isNear = (of: NamedStatement): boolean =>
    laterOf(of.to, of.closingDate) >= since && [of.from, of.openingDate].sort()[0]! <= (until || '9')
  const near = others.filter(of => of.some(isNear))
  const shown = await shownBy(
    context,
    [...all.filter(isNear), ...near.flat(), ...before, ...after].map(({ name }) => name),
  )
  const linesOf = (names: readonly string[]): Booked[] => names.flatMap(name => shown.get(name) ?? [])
  const isFirstShownBy = (name: string, { id }: Booked): boolean => id.startsWith(name)
  const booked = [...shown].flatMap(([name, lines]) => lines.filter(line => isFirstShownBy(name, line)))
  const own = {
    first: before[0] ?? first,
    ...(after.length > 0 ? { last: after.at(-1)!, hasMore: endOf(after).hasMore } : { last, hasMore }),
    lines: linesOf(pages),
  }
  const statements = continuesAll
    ? [{ first: { ...head, opening: balance, openingDate: since }, last: head, lines: [] }]
    : near.map(of => ({ ...endOf(of), lines: linesOf(of.map(({ name }) => name)) }))
  const counted = withBackdated(incoming, own, statements, booked)
  return {
    incoming: counted,
    head: continuesAll || all.length > 0 ? head : undefined,
    day: head ? day : '',
    latest: all.reduce((latest, of) => (of.wires > 0 ? laterOf(latest, of.to) : latest), position.latest ?? ''),
    own,
    pages,
    isLatePage: before.length === 0 && joined.some(of => isNextPage({ ...of.at(-1)!, made: 0 }, first)),
    fillsIn: joined.some(of => of !== before && of[0]!.page > 1 && pages.includes(of[0]!.name)),
    statements,
    booked: booked.sort((a, b) => rankOf(a) - rankOf(b) || a.wire.number - b.wire.number),
    since,
    until,
    gaps: head ? gaps.filter(gap => gap.to > since && gap.from <= (until || '9')) : [],
    lacking: lacking.map(id => bookedOf(context, store.wire(id)!, { closingDate: day })),
    references: referencesOf(store, counted.lines),
  }
}
