// Finds where a statement belongs among the booked ones, and which of its wires are new. No I/O.
// BW6 The new wires of a statement lead from the booked balance to its closing balance, or lie in a gap. Any other
//    statement is refused, until the operator accepts a gap before it.
// BW12 A wire waits if the balances leave open whether it is booked already. So does a credit that comes late, because the
//    operator may have deposited it by hand.
// The first statement of an account may open with any balance, also after the operator has changed the bank's IBAN.
//
// Limit: If a day begins with entries that add up to zero, and a later file of that day begins with equal entries, the bank
// takes these for a repeat. If they were further payments, and the real bank's references do not tell them apart, the
// bank misses their credits.
import { groupsOf, type Line, movedAmong, namedBy, type Pairing, pair, totalOf } from './overlap.ts'
import type { Chain, StoredStatement, StoredWire } from './store.ts'
import {
  beforeFirst,
  contentOf,
  type Details,
  type Gap,
  hashOf,
  type Mark,
  type Placement,
  type StatementHead,
  type Wire,
  wireLimits,
} from './wire.ts'

export interface Page {
  readonly head: StatementHead
  readonly wires: readonly Wire[]
}

export type BookedPage = { readonly head: StoredStatement; readonly wires: readonly StoredWire[] }

/** What the bank has booked of an account, with the statements that may have wires of the days in question. */
export interface History extends Chain {
  /** The day on which the account's earliest statement begins. */
  readonly firstDay: string
  /** For each page of the statement in question, whether the bank has it already. */
  readonly hasPages: readonly boolean[]
  readonly statements: readonly BookedPage[]
  /** The other statements from whose days a real bank may have moved wires to the days in question. */
  readonly nearby: readonly BookedPage[]
}

export interface Placed {
  readonly pages: readonly {
    readonly placement: Omit<Placement, 'version' | 'gap'>
    readonly marks?: readonly Mark[]
  }[]
  /** Goes with the first page that is not booked yet. */
  readonly gap: Gap | undefined
  readonly details: readonly Details[]
  /** True if no wire comes late, or may repeat a booked one of its day. The statement's number then has to follow the last. */
  readonly isPlain: boolean
  /** Set if it can be booked only once the operator has accepted this gap. */
  readonly misfit?: { readonly reason: 'gap' | 'older'; readonly gap: Gap }
}

interface BookedLine extends Line<StoredWire> {
  /** The real account's balance before and after it. */
  readonly before: bigint
  readonly after: bigint
}

/** One way to read a statement. `late` lines lie in the past, and all other new ones continue the chain. */
interface Reading extends Pairing {
  readonly late: readonly Line[]
  readonly isNewest: boolean
}

const byDay = (a: Line, b: Line): number => (a.day < b.day ? -1 : a.day > b.day ? 1 : 0)

const linesOf = <T extends Wire>(wires: readonly T[], head: StatementHead, name: number): Line<T>[] =>
  wires.map(wire => ({
    wire,
    day: wire.date || head.closingDate,
    entry: `${name} ${Number.parseInt(wire.position, 10)}`,
  }))

/** Returns the first and the last booking day of a statement. */
export function daysOf(pages: readonly Page[]): { from: string; to: string } {
  const days = new Set(pages.flatMap(({ head, wires }) => wires.map(({ date }) => date || head.closingDate)))
  const sorted = days.size > 0 ? [...days].sort() : [pages[0]!.head.closingDate]
  return { from: sorted[0]!, to: sorted.at(-1)! }
}

function bookedLinesOf(statements: readonly BookedPage[]): BookedLine[] {
  const lines = statements.flatMap(({ head, wires }, at) => {
    let after = BigInt(head.opening)
    const starts = new Map(head.starts?.map(({ day, balance }) => [day, BigInt(balance)]))
    const own = wires.filter(({ isDetail }) => !isDetail).sort((a, b) => a.number - b.number)
    return linesOf(own, head, at)
      .sort(byDay)
      .map(line => {
        const before = starts.get(line.day) ?? after
        starts.delete(line.day)
        after = before + BigInt(line.wire.amount)
        return { ...line, before, after }
      })
  })
  return lines.sort((a, b) => byDay(a, b) || a.wire.number - b.wire.number)
}

const noPairs = (): Pairing => pair([], [])

class Placer {
  readonly #history: History
  readonly #pages: readonly Page[]
  readonly #linesByPage: readonly Line[][]
  readonly #lines: readonly Line[]
  /** The lines of the pages that the bank has already. */
  readonly #known: ReadonlySet<Line>
  readonly #booked: readonly BookedLine[]
  /** The booked lines that the statement names. A balance that fits by chance must not rule them out as repeats. */
  readonly #named: ReadonlySet<Line>
  readonly #days: { readonly from: string; readonly to: string }
  readonly #opening: bigint
  readonly #closing: bigint
  readonly #closingDate: string

  constructor(pages: readonly Page[], history: History) {
    this.#history = history
    this.#pages = pages
    this.#linesByPage = pages.map(({ head, wires }, at) => linesOf(wires, head, at))
    this.#lines = this.#linesByPage.flat()
    this.#known = new Set(this.#linesByPage.filter((_, at) => history.hasPages[at]).flat())
    this.#booked = bookedLinesOf(history.statements)
    this.#named = namedBy(this.#lines, this.#booked)
    this.#days = daysOf(pages)
    this.#opening = BigInt(pages[0]!.head.opening)
    this.#closing = BigInt(pages.at(-1)!.head.closing)
    this.#closingDate = pages.at(-1)!.head.closingDate
  }

  place(): Placed {
    const { head, balance, day } = this.#history
    const { from, to } = this.#days
    const pool = this.#booked.filter(line => line.day >= from && line.day <= to)
    if (!head) return this.#forced(this.#pair(pool))
    const continues = this.#opening === BigInt(balance) && this.#closingDate >= day && totalOf([...this.#known]) === 0n
    const plain = { ...noPairs(), late: [], isNewest: this.#lines.length > 0 || this.#closingDate >= head.closingDate }
    const first = this.#pages[0]!.head
    if (continues && first.id === head.id && first.page === head.page + 1) return this.#placed(plain)

    // A statement may begin within a day. It then repeats only what follows the point at which the balance was its opening one.
    const starts = pool.flatMap((line, at) => (line.day === from && line.before === this.#opening ? [at] : []))
    for (const start of starts) {
      const reading = this.#read(this.#pair(pool.filter((line, at) => at >= start || this.#named.has(line))))
      if (!reading || reading.repeats.size === 0) continue
      // Booked wires that add up to zero fit both ways: as a repeat, and as more wires of the same kind.
      const isInDoubt = continues && reading.isNewest && (start > 0 || !reading.isExact)
      return this.#placed(this.#doubtingMoved(isInDoubt ? { ...plain, rivals: rivalsOf(reading) } : reading))
    }
    if (continues) {
      const pairing = this.#pair(pool)
      const alike = [...pairing.repeats.keys()]
      // An export that reaches back may open with the booked balance by chance.
      const past = alike.length > 0 ? this.#read(pairing) : undefined
      if (past && past.late.length > 0 && this.#fillsGap(past.late)) return this.#placed(this.#doubtingMoved(past))
      const mayOverlap =
        starts.length > 0 || (alike.length > 0 && (from < day || this.#named.size > 0 || totalOf(alike) === 0n))
      const reading = mayOverlap ? { ...plain, rivals: this.#lookalikes(pool) } : plain
      return { ...this.#placed(this.#doubtingMoved(reading)), isPlain: reading.rivals.size === 0 }
    }
    const pairings = [this.#pair(this.#between(pool)), this.#pair(pool)]
    const confirmed = pairings.map(pairing => this.#read(pairing)).find(of => of && this.#isConfirmed(of, pool))
    if (confirmed) return this.#placed(this.#doubtingMoved(confirmed))
    // Unless a balance says where it begins, what looks booked on its first day may be a second payment of the same kind.
    const doubted =
      starts[0] === 0 ? pairings[1]! : doubting(pairings[0]!, line => line.day === from && !this.#known.has(line))
    const second = this.#read(doubted)
    return second
      ? this.#placed(this.#doubtingMoved(second))
      : this.#forced(doubted, this.#closingDate < day ? 'older' : 'gap')
  }

  /** The lines of a page that is booked are repeats, so they get their twins before an equal line of another page can. */
  #pair(pool: readonly BookedLine[]): Pairing {
    const pairing = pair([...this.#known, ...this.#lines.filter(line => !this.#known.has(line))], pool)
    for (const line of this.#known) if (!pairing.repeats.has(line)) pairing.repeats.set(line, '')
    return pairing
  }

  /** Leaves out the booked lines that end where the statement begins, and those that begin where it ends. */
  #between(pool: readonly BookedLine[]): readonly BookedLine[] {
    const { from, to } = this.#days
    const last = pool.find(line => line.day === from && line.after === this.#opening)?.wire.number ?? 0
    const next =
      pool.find(line => line.day === to && line.before === this.#closing)?.wire.number ?? Number.POSITIVE_INFINITY
    return pool.filter(
      line =>
        this.#named.has(line) ||
        !((line.day === from && line.wire.number <= last) || (line.day === to && line.wire.number >= next)),
    )
  }

  /** Returns whether a balance other than the opening one bears a reading out. */
  #isConfirmed({ isNewest, late }: Reading, pool: readonly BookedLine[]): boolean {
    return isNewest || this.#fillsGap(late) || pool.some(({ after }) => after === this.#closing)
  }

  #fillsGap(late: readonly Line[]): boolean {
    return this.#history.gaps.some(({ amount }) => BigInt(amount) === totalOf(late))
  }

  #gapOf({ day }: Line): string | undefined {
    const { gaps, firstDay } = this.#history
    const gap =
      gaps.find(({ from, to }) => from < day && day < to) ?? gaps.findLast(({ from, to }) => from <= day && day <= to)
    return gap?.id ?? (day < firstDay || (day === firstDay && !this.#beginsWithBooked()) ? beforeFirst : undefined)
  }

  #beginsWithBooked(): boolean {
    return this.#booked.some(line => line.day === this.#days.from && [line.before, line.after].includes(this.#opening))
  }

  /** BW6. Returns undefined if the new lines fit nowhere. */
  #read(pairing: Pairing): Reading | undefined {
    const { head, balance, day } = this.#history
    const fresh = this.#lines.filter(line => !pairing.repeats.has(line))
    const fits = (late: readonly Line[]): boolean => totalOf(late.filter(line => !this.#gapOf(line))) === 0n
    if (this.#closingDate >= day)
      for (const late of [fresh.filter(line => line.day < day), fresh.filter(line => line.day <= day), []])
        if (BigInt(balance) + totalOf(fresh) - totalOf(late) === this.#closing && fits(late))
          return { ...pairing, late, isNewest: late.length < fresh.length || this.#closingDate >= head!.closingDate }
    const isPast = this.#lines.length > 0 ? fresh.every(line => line.day <= day) : this.#closingDate <= day
    return isPast && fits(fresh) ? { ...pairing, late: fresh, isNewest: false } : undefined
  }

  /** Returns the new lines that look like booked ones of any day. A real bank may have moved them to another day. */
  #lookalikes(booked: readonly BookedLine[], repeats = new Map<Line, string>()): Map<Line, string> {
    const paired = new Set(repeats.values())
    const keyOf = ({ wire }: Line): string => `${wire.amount} ${contentOf(wire)}`
    const left = booked.filter(({ wire }) => !paired.has(wire.id))
    const [byContent, byAmount] = [groupsOf(left, keyOf), groupsOf(left, ({ day, wire }) => `${day} ${wire.amount}`)]
    const rivals = new Map<Line, string>()
    for (const line of left.length > 0 ? this.#lines : []) {
      const [twin] = byContent.get(keyOf(line)) ?? byAmount.get(`${line.day} ${line.wire.amount}`) ?? []
      if (twin && !repeats.has(line)) rivals.set(line, twin.wire.id)
    }
    return rivals
  }

  /**
   * BW12. If the real bank moves booked entries that add up to zero to another day, no balance shows that they repeat.
   * This finds those that were booked after the statement's opening balance, even if they are worded differently now.
   * `movedAmong` finds others by their texts or the real bank's references.
   */
  #doubtingMoved(reading: Reading): Reading {
    const starts = this.#booked.flatMap(({ before }, at) => (before === this.#opening ? [at] : []))
    if (starts.length === 0) return reading
    const paired = new Set(reading.repeats.values())
    const undated = <T extends Line>(line: T): T => ({ ...line, day: '' })
    const fresh = new Map(this.#lines.filter(line => !reading.repeats.has(line)).map(line => [undated(line), line]))
    for (const start of new Set([starts[0], starts.at(-1)])) {
      const left = this.#booked.slice(start).filter(({ wire }) => !paired.has(wire.id))
      const moved = pair([...fresh.keys()], left.map(undated))
      if (moved.repeats.size === 0 || totalOf([...moved.repeats.keys()]) !== 0n) continue
      const rivals = [...rivalsOf(moved, 'a wire of another day')].map(([line, id]) => [fresh.get(line)!, id] as const)
      return { ...reading, rivals: new Map([...rivals, ...reading.rivals]) }
    }
    return reading
  }

  /** Makes the statement the newest, whatever lies before it. */
  #forced(pairing: Pairing, reason?: 'gap' | 'older'): Placed {
    const { balance, day } = this.#history
    const fresh = this.#lines.filter(line => !pairing.repeats.has(line))
    const late = reason ? fresh.filter(line => line.day < day && this.#gapOf(line)) : []
    const amount = String(this.#closing - totalOf(fresh) + totalOf(late) - BigInt(balance))
    const id = `gap-${hashOf(this.#pages[0]!.head.account, day, balance, amount).slice(0, 12)}`
    const [from, to] = [reason === 'older' ? this.#days.from : day, this.#days.from].sort() as [string, string]
    const gap = { id, from, to, amount }
    const recent = this.#booked.filter(line => line.day >= from)
    const rivals = new Map([...this.#lookalikes(reason ? recent : [], pairing.repeats), ...pairing.rivals])
    for (const line of reason ? fresh : [])
      if (line.day < day && !rivals.has(line)) rivals.set(line, 'a wire of a booked day')
    return {
      ...this.#placed({ ...pairing, rivals, late, isNewest: true }, gap),
      ...(reason && { misfit: { reason, gap } }),
    }
  }

  /** Returns for each day the balance after its repeated lines. A statement may list its days in any order. */
  #balancesBeforeNew(repeats: Pairing['repeats']): Map<string, bigint> {
    const balances = new Map<string, bigint>()
    let balance = this.#opening
    for (const [day, lines] of [...groupsOf(this.#lines, line => line.day)].sort(([a], [b]) => a.localeCompare(b))) {
      balances.set(day, balance + totalOf(lines.filter(line => repeats.has(line))))
      balance += totalOf(lines)
    }
    return balances
  }

  #placed({ repeats, rivals, details, late, isNewest }: Reading, gap?: Gap): Placed {
    const lateLines = new Set(late)
    const moved = movedAmong(this.#lines, [...bookedLinesOf(this.#history.nearby), ...this.#booked], repeats)
    const markOf = (line: Line): Mark => {
      if (repeats.has(line)) return { repeats: repeats.get(line)! }
      const [rival, within] = [rivals.get(line) ?? moved.get(line), lateLines.has(line) ? this.#gapOf(line) : undefined]
      return {
        ...(lateLines.has(line) && { doubt: 'late' }),
        ...(rival && { doubt: 'maybe_repeat', rivals: rival.slice(0, wireLimits.textChars) }),
        ...(within && { gap: within }),
      }
    }
    const isPlain = repeats.size + rivals.size + late.length === 0
    // An export may name a closing day that has not come yet, so the day of its last wire counts.
    const newest =
      this.#lines.length > 0 ? [this.#days.to, this.#closingDate].sort()[0]! : this.#pages[0]!.head.openingDate
    const day = gap || newest > this.#history.day ? newest : this.#history.day
    const balances = this.#balancesBeforeNew(repeats)
    const pages = this.#linesByPage.map((lines, at) => {
      const starts = [
        ...groupsOf(
          lines.filter(line => !repeats.has(line)),
          line => line.day,
        ),
      ].map(([day, fresh]) => {
        const balance = balances.get(day)!
        balances.set(day, balance + totalOf(fresh))
        return { day, balance: String(balance) }
      })
      const placement = {
        starts,
        hasMore: this.#history.hasPages.includes(false, at + 1),
        ...daysOf([this.#pages[at]!]),
        ...(isNewest && { day, closes: at === this.#pages.length - 1 }),
      }
      return { placement, ...((!isPlain || moved.size > 0) && { marks: lines.map(markOf) }) }
    })
    return { pages, details, isPlain, gap }
  }
}

const rivalsOf = ({ repeats, rivals }: Pairing, unnamed = 'a wire of the same day'): Map<Line, string> =>
  new Map([...rivals, ...[...repeats].map(([line, id]) => [line, id || unnamed] as const)])

/** Turns some repeats into doubts. */
function doubting(pairing: Pairing, isDoubted: (line: Line) => boolean): Pairing {
  const repeats = new Map([...pairing.repeats].filter(([line]) => !isDoubted(line)))
  const rivals = new Map([...rivalsOf(pairing)].filter(([line]) => !repeats.has(line)))
  return { repeats, rivals, details: [], isExact: false }
}

/** Places a statement, which is given as pages of which each begins with the closing balance of the one before. */
export const place = (pages: readonly Page[], history: History): Placed => new Placer(pages, history).place()
