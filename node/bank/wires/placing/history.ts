// Gathers what placement.ts needs: the lines of a statement, and what the bank has booked around its days.
import { MupibError } from '../../../../proto/errors.ts'
import type { Context } from '../../context.ts'
import type { Chain, NamedStatement, WireStore } from '../store.ts'
import {
  byAge,
  daysOf,
  type ImportOrder,
  isNextPage,
  laterOf,
  realAccountOf,
  type StatementHead,
  sumOf,
  type Wire,
} from '../wire.ts'
import { type Booked, type Line, lineOf } from './pairing.ts'
import { type References, referencesOf } from './references.ts'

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
  readonly opening: bigint
  /** Its last page is missing. */
  readonly hasMore: boolean
  /** The lines of the pages that are not booked, and the first and the last booking day of all pages. */
  readonly lines: readonly Line[]
  readonly from: string
  readonly to: string
}

/** A booked statement that the numbers put before or after the incoming one, with the booked lines that it has shown. */
export interface Neighbour {
  readonly head: NamedStatement
  readonly isPage: boolean
  readonly booked: readonly Booked[]
}

export interface History extends Chain {
  /** The last day that has a booked wire. */
  readonly latest: string
  /** The account's statements in the order of their import, and their lines of the days in question. */
  readonly statements: readonly NamedStatement[]
  readonly booked: readonly Booked[]
  readonly before: readonly Neighbour[]
  readonly after: readonly Neighbour[]
  readonly references: References
}

/** Throws `bad_input` unless the pages are of the bank's account, and add up. */
export function incomingOf({ wires: store, home }: Context, order: ImportOrder, wires: readonly Wire[]): Incoming {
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
  return { pages, first, last, opening: BigInt(first.opening), lines, ...days, hasMore: order.hasMore === true }
}

type Dated = StatementHead & Pick<NamedStatement, 'from' | 'to'>

/** Returns whether the real bank's numbers and balances say that `next` comes right after `last`. */
const follows = (last: Dated, next: Dated): boolean =>
  (isNextPage(last, next) && (next.id === last.id || next.sequence > 0)) ||
  (last.sequence > 0 &&
    !last.isReport &&
    !next.isReport &&
    next.sequence === last.sequence + 1 &&
    next.page === 1 &&
    next.opening === last.closing &&
    last.to <= next.from)

/** Returns the booked statements that lead to one without a break, or lead on from it, as far as they share its days. */
function runOf(statements: readonly NamedStatement[], start: Dated, isBefore: boolean): NamedStatement[] {
  const run: NamedStatement[] = []
  for (let end = start; ; ) {
    const next = statements.findLast(
      of => !of.isAbandoned && !run.includes(of) && (isBefore ? follows(of, end) : follows(end, of)),
    )
    if (!next) return run
    run.push(next)
    if (next.sequence !== start.sequence && (isBefore ? next.to < start.from : next.from > start.to)) return run
    end = next
  }
}

/** Returns the booked lines that a statement has shown, whether it has brought or repeated them. */
async function shownBy(store: WireStore, name: string, booked: readonly Booked[]): Promise<Booked[]> {
  const repeated = new Set(booked.length > 0 ? await store.repeatedBy(name) : [])
  return booked.filter(({ id }) => id.startsWith(name) || repeated.has(id))
}

async function bookedOn(context: Context, statements: readonly NamedStatement[], from: string, to: string) {
  const booked: Booked[] = []
  for (const head of statements.filter(of => of.to >= from && of.from <= to))
    for await (const wire of context.wires.wiresOf(head.name)) {
      const day = wire.date || head.closingDate
      if (wire.isDetail || day < from || day > to) continue
      const owner = wire.decision && wire.account ? context.applications.referenceOf(wire.account) : undefined
      booked.push({ ...lineOf(wire.id, wire, head), owner })
    }
  // A wire that may itself be a repeat pairs last.
  const rankOf = ({ wire }: Booked): number => (wire.doubt !== 'maybe_repeat' ? 0 : wire.booking?.as === 'own' ? 2 : 1)
  return booked.sort((a, b) => rankOf(a) - rankOf(b) || a.wire.number - b.wire.number)
}

/** Returns the history as it was before the statement's import began, which is `chain`. */
export async function historyOf(context: Context, incoming: Incoming, chain: Chain): Promise<History> {
  const { wires: store } = context
  const { pages, first, last, from, to, opening } = incoming
  const continues = opening === BigInt(chain.balance)
  const since = [from, first.openingDate, ...(continues ? [] : [chain.day])].sort()[0]!
  const own = new Set(pages.flatMap(({ name, isBooked }) => (isBooked ? [] : [name])))
  // A day's statement usually lies after all others, and the bank then need not read any of them. A further page needs
  // the one before it.
  const { latest } = store.position()
  const isAfterAll = first.page === 1 && latest !== undefined && since > latest && since > chain.day
  const all = isAfterAll ? [] : await store.statements()
  const statements = all
    .filter(of => of.account === first.account && !of.isEarly && !own.has(of.name))
    .sort((a, b) => (a.version ?? -1) - (b.version ?? -1) || byAge(a, b))
  const booked = await bookedOn(context, statements, since, laterOf(to, last.closingDate))
  const neighbours = async (heads: readonly NamedStatement[], end: StatementHead): Promise<Neighbour[]> =>
    Promise.all(
      heads.map(async head => ({
        head,
        isPage: head.sequence === end.sequence,
        booked: await shownBy(store, head.name, booked),
      })),
    )
  const after = runOf(statements, { ...last, from, to }, false)
  // A page that seems to follow the last one belongs to another copy.
  const isOtherCopy = !incoming.hasMore && after[0]?.page !== 1
  const knownPages = statements.filter(({ name }) => pages.some(page => page.name === name))
  return {
    ...chain,
    head: chain.head?.account === first.account ? chain.head : undefined,
    latest: statements.reduce((day, of) => (of.wires > 0 && of.to > day ? of.to : day), latest ?? ''),
    statements,
    booked,
    before: await neighbours([...runOf(statements, { ...first, from, to }, true), ...knownPages], first),
    after: await neighbours(isOtherCopy ? [] : after, last),
    references: referencesOf(store, incoming.lines),
  }
}
