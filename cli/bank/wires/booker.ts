// Has the bank book statements that come in any order and may overlap. It asks the bank what is booked of their days,
// places each (node/bank/wires/placement.ts), and sends it in parts.
import { interruptedError } from '../../../node/bank/wires/imports.ts'
import type { WireOperations } from '../../../node/bank/wires/operations.ts'
import { groupsOf } from '../../../node/bank/wires/overlap.ts'
import { type BookedPage, daysOf, type Placed, place } from '../../../node/bank/wires/placement.ts'
import {
  byAge,
  checkNumbers,
  copyName,
  type Details,
  detailsContentOf,
  gapError,
  type Mark,
  olderError,
  type Placement,
  type Wire,
  wireLimits,
} from '../../../node/bank/wires/wire.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { Currency } from '../../../proto/money.ts'
import type { Output } from '../../terminal/output.ts'
import type { Statement } from './camt.ts'
import { allWires } from './unmatched.ts'

/** The pages of one statement, of which each begins with the closing balance of the one before. */
export type Pages = readonly Statement[]

export interface Booked {
  readonly id: string
  readonly file: string
  readonly date: string
  readonly closingBalance: string
  booked: number
  waiting: number
  repeated: boolean
}

export type Misfit = NonNullable<Placed['misfit']>

export interface Leniency {
  readonly ignoresNumbers: boolean
  /** Returns whether a statement may be booked after a gap. */
  readonly acceptsGap?: (misfit: Misfit) => Promise<boolean> | boolean
}

/** Drops copies, joins pages, and sorts the statements by age. */
export function pagesOf(statements: readonly Statement[]): Pages[] {
  const different = [...new Map(statements.map(of => [copyName(of.head), of])).values()]
  const joined: Statement[][] = []
  for (const page of different.sort((a, b) => a.head.page - b.head.page)) {
    const { id, sequence, opening, isReport } = page.head
    // A longer copy of a statement has more pages, and one of them may begin with the shorter copy's closing balance.
    const follows = ({ head, isLastPage }: Statement): boolean =>
      !isLastPage && head.page + 1 === page.head.page && head.closing === opening && head.isReport === isReport
    const before = page.head.page > 1 ? joined.filter(pages => follows(pages.at(-1)!)) : []
    // Two copies may have the same balance between their pages, and a mix of them would repeat or lack entries.
    const timeApart = (pages: Pages): number => Math.abs(pages.at(-1)!.made - page.made)
    before.sort((a, b) => timeApart(a) - timeApart(b))
    // Some real banks give each page an id of its own.
    const same =
      before.find(([first]) => first!.head.id === id) ??
      before.find(([first]) => first!.head.sequence === sequence && first!.head.closingDate === page.head.closingDate)
    if (!same?.push(page)) joined.push([page])
  }
  return joined.sort((a, b) =>
    byAge({ ...a.at(-1)!.head, page: a[0]!.head.page }, { ...b.at(-1)!.head, page: b[0]!.head.page }),
  )
}

export class Booker {
  readonly results: Booked[] = []
  /** How many booked wires have got their details from another file. */
  split = 0
  readonly #output: Output
  readonly #bank: WireOperations
  readonly #currency: Currency

  constructor(output: Output, bank: WireOperations, currency: Currency) {
    this.#output = output
    this.#bank = bank
    this.#currency = currency
  }

  /** Books as many statements as fit, since one may fill the gap before another. Returns the others, with their errors. */
  async bookAll(
    statements: readonly Pages[],
    { ignoresNumbers, acceptsGap }: Leniency,
  ): Promise<Map<Pages, MupibError>> {
    const misfits = new Map<Pages, MupibError>()
    const tryAll = async (candidates: readonly Pages[], leniency: Leniency, isOneEnough = false): Promise<boolean> => {
      let hasBooked = false
      for (const pages of candidates) {
        const error = await this.#book(pages, leniency)
        if (error) misfits.set(pages, error)
        else misfits.delete(pages)
        hasBooked ||= !error
        if (hasBooked && isOneEnough) break
      }
      return hasBooked
    }
    const strict = { ignoresNumbers }
    await tryAll(statements, strict)
    while (
      (await tryAll([...misfits.keys()], strict)) ||
      (acceptsGap && (await tryAll(earliestGapFirst(misfits), { ignoresNumbers, acceptsGap }, true)))
    );
    return misfits
  }

  async addNotifications(notifications: readonly Statement[]): Promise<void> {
    const entries = notifications.flatMap(({ wires }) => {
      const all = groupsOf(
        wires.filter(({ isSum }) => !isSum),
        ({ position }) => position.split('.')[0]!,
      ).values()
      const alike = groupsOf(all, entry => `${entry[0]!.bankReference} ${detailsContentOf(entry)}`).values()
      return [...alike].flatMap(equal => equal.map((entry, twins) => ({ wires: entry, twins })))
    })
    await this.#addDetails(entries)
    // Details book nothing twice, so the notes may follow in writes of their own.
    const finished = notifications.map(({ file, head }) => ({
      mark: copyName(head),
      title: `notification ${head.id}`,
      file,
    }))
    for (let at = 0; at < finished.length; at += wireLimits.partWires)
      await this.#bank.addDetails({ entries: [], finished: finished.slice(at, at + wireLimits.partWires) })
  }

  async #addDetails(all: readonly Details[]): Promise<void> {
    const requests: Details[][] = []
    let room = 0
    for (const entry of all) {
      if (entry.wires.length > wireLimits.detailWires) {
        this.#output.progress(`left out the details of a sum, because they are more than ${wireLimits.detailWires}`)
        continue
      }
      if (entry.wires.length > room) {
        requests.push([])
        room = wireLimits.partWires
      }
      requests.at(-1)!.push({ ...entry, wires: entry.wires.map(withFewParts) })
      room -= entry.wires.length
    }
    for (const entries of requests) this.split += (await this.#bank.addDetails({ entries })).split
  }

  /** Returns the error if the statement does not fit. */
  async #book(pages: Pages, { ignoresNumbers, acceptsGap }: Leniency): Promise<MupibError | undefined> {
    const heads = pages.map(({ head }) => head)
    const history = await this.#bank.history({ heads, ...daysOf(pages) })
    if (history.isBooked) {
      this.results.push(...pages.map(resultOf))
      return undefined
    }
    const [statements, nearby]: [BookedPage[], BookedPage[]] = [[], []]
    for (const head of history.statements) statements.push({ head, wires: await allWires(this.#bank, head.name) })
    for (const head of history.nearby) nearby.push({ head, wires: await allWires(this.#bank, head.name) })
    const placed = place(pages, { ...history, statements, nearby })
    const { misfit } = placed
    const [last, next] = [history.head, heads[0]!]
    try {
      if (misfit && !(await acceptsGap?.(misfit))) {
        if (history.unfinished) throw interruptedError(history.unfinished)
        throw misfit.reason === 'older'
          ? olderError(last!, next)
          : gapError(last!, next, history.balance, this.#currency)
      }
      if (last && !misfit && !ignoresNumbers && placed.isPlain && placed.pages[0]!.placement.day !== undefined)
        checkNumbers(last, next)
    } catch (error) {
      if (!(error instanceof MupibError) || error.code !== 'conflict') throw error
      const { file } = pages[0]!
      return new MupibError('conflict', `${file}: ${error.message}`, { ...error.fields, hint: error.hint!, file })
    }
    await this.#addDetails(placed.details)
    let { version } = history
    let { gap } = placed
    for (const [at, page] of pages.entries()) {
      const { placement, marks } = placed.pages[at]!
      const next = await this.#send(page, { ...placement, version, ...(gap && { gap }) }, marks)
      if (next === undefined) continue
      version = next
      gap = undefined
    }
    return undefined
  }

  /** Returns the version of the store afterwards; undefined if the bank had the page already. */
  async #send(page: Statement, placement: Placement, marks: readonly Mark[] | undefined): Promise<number | undefined> {
    const { head, wires } = page
    const result = resultOf(page)
    this.results.push(result)
    for (let from = 0; ; ) {
      const to = from + wireLimits.partWires
      const part = await this.#bank.importPart({
        head,
        file: page.file,
        from,
        wires: wires.slice(from, to).map(withFewParts),
        ignoresSequence: true,
        placement,
        ...(marks && { marks: marks.slice(from, to) }),
      })
      result.booked += part.booked
      result.waiting += part.waiting
      result.repeated = part.isRepeat || (result.booked === 0 && (wires.length > 0 || placement.day === undefined))
      from = part.upTo
      if (from > 0 && from % 10_000 === 0) this.#output.progress(`${from} of ${wires.length} entries are booked`)
      if (from >= wires.length) return part.isRepeat ? undefined : part.version
    }
  }
}

/** A stale download that contradicts booked days must not take the place of the statement after a gap. */
function earliestGapFirst(misfits: ReadonlyMap<Pages, MupibError>): Pages[] {
  const keyOf = (pages: Pages): string =>
    `${misfits.get(pages)!.fields.reason === 'older' ? 1 : 0} ${daysOf(pages).from}`
  return [...misfits.keys()].sort((a, b) => keyOf(a).localeCompare(keyOf(b)))
}

const withFewParts = (wire: Wire): Wire =>
  wire.parts ? { ...wire, parts: wire.parts.slice(0, wireLimits.shownParts) } : wire

const resultOf = ({ file, head }: Statement): Booked => ({
  id: head.id,
  file,
  date: head.closingDate,
  closingBalance: head.closing,
  booked: 0,
  waiting: 0,
  repeated: true,
})
