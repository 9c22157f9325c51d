// Has the bank book statements that come in any order and may overlap. The bank places each
// (node/extensions/bank-files/placing/placement.ts), and this file tries again those that it has refused.
import { randomUUID } from 'node:crypto'
import type { Statement } from '../../../node/extensions/bank-files/formats/camt.ts'
import type { Counts } from '../../../node/extensions/bank-files/imports.ts'
import type { WireOperations } from '../../../node/extensions/bank-files/operations.ts'
import {
  byAge,
  copyName,
  type Details,
  detailsContentOf,
  type Gap,
  type ImportOrder,
  isNextPage,
  sumOf,
  type Wire,
  wireLimits,
} from '../../../node/extensions/bank-files/wire.ts'
import { groupBy } from '../../../node/platform/runtime/lists.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { Output } from '../../terminal/output.ts'

/** The pages of one statement, of which each begins with the closing balance of the one before. */
export type Pages = readonly Statement[]

export interface Booked extends Counts {
  readonly id: string
  readonly file: string
  readonly date: string
  readonly closingBalance: string
  readonly repeated: boolean
}

/** The fields of the error for a statement that fits only after a gap. */
export interface Misfit {
  readonly reason: 'gap' | 'older'
  readonly gap: Gap
}

export interface Leniency {
  readonly ignoresNumbers: boolean
  /** Returns whether a statement may be booked after a gap. */
  readonly acceptsGap?: (misfit: Misfit) => Promise<boolean> | boolean
}

/** Drops copies, joins pages, and sorts the statements by age. */
export function pagesOf(statements: readonly Statement[]): Pages[] {
  const different = [
    ...new Map(statements.map(of => [`${copyName(of.head)} ${of.isLastPage} ${of.head.made}`, of])).values(),
  ]
  const joined: Statement[][] = []
  for (const page of different.sort((a, b) => a.head.page - b.head.page)) {
    // A longer copy of a statement has more pages, and one of them may begin with the shorter copy's closing balance.
    const follows = ({ head, isLastPage }: Statement): boolean => !isLastPage && isNextPage(head, page.head)
    const before = page.head.page > 1 ? joined.filter(pages => follows(pages.at(-1)!)) : []
    const timeApart = (pages: Pages): number => Math.abs((pages.at(-1)!.head.made ?? 0) - (page.head.made ?? 0))
    before.sort((a, b) => timeApart(a) - timeApart(b))
    const same = before.find(([first]) => first!.head.id === page.head.id) ?? before[0]
    // Two copies may also share their first pages.
    const shared = (): Pages =>
      joined.find(pages => pages.some(follows))?.filter(of => of.head.page < page.head.page) ?? []
    if (!same?.push(page)) joined.push(page.head.page > 1 ? [...shared(), page] : [page])
  }
  return joined.sort((a, b) =>
    byAge({ ...a.at(-1)!.head, page: a[0]!.head.page }, { ...b.at(-1)!.head, page: b[0]!.head.page }),
  )
}

/** Returns the details of each entry. */
const entriesIn = (files: readonly Statement[]): Details[] =>
  files.flatMap(({ wires }) => {
    const all = groupBy(
      wires.filter(({ isSum }) => !isSum),
      ({ position }) => position.split('.')[0]!,
    ).values()
    const alike = groupBy(all, entry => `${entry[0]!.bankReference} ${detailsContentOf(entry)}`).values()
    return [...alike].flatMap(equal => equal.map((entry, twins) => ({ wires: entry, twins })))
  })

export class Booker {
  readonly results: Booked[] = []
  /** How many booked wires have got their details from another file. */
  split = 0
  /** During a restore, when the lost store had booked the files that come next, in milliseconds since 1970. */
  dated: { readonly bookedAt?: number } = {}
  readonly #booked = new Set<Statement>()
  readonly #output: Output
  readonly #bank: WireOperations

  constructor(output: Output, bank: WireOperations) {
    this.#output = output
    this.#bank = bank
  }

  /** Books as many statements as fit, since one may fill the gap before another. Returns the others, with their errors. */
  async bookAll(all: readonly Pages[], { ignoresNumbers, acceptsGap }: Leniency): Promise<Map<Pages, MupibError>> {
    const misfits = new Map<Pages, MupibError>()
    const books = async (pages: Pages, order: Partial<ImportOrder> = {}): Promise<boolean> => {
      const error = await this.#book(pages, { ignoresNumbers, ...order })
      if (error) misfits.set(pages, error)
      else misfits.delete(pages)
      return !error
    }
    const booksAny = async (candidates: readonly Pages[]): Promise<boolean> => {
      let hasBooked = false
      for (const pages of candidates) hasBooked = (await books(pages)) || hasBooked
      return hasBooked
    }
    const acceptsOne = async (): Promise<boolean> => {
      for (const pages of earliestGapFirst(misfits)) {
        const { fields } = misfits.get(pages)!
        if (fields.gap && (await acceptsGap?.(fields as unknown as Misfit)))
          return books(pages, { acceptsGap: (fields.gap as Gap).id })
      }
      return false
    }
    await booksAny(all.filter(([first]) => !first!.isEarly))
    while ((await booksAny([...misfits.keys()])) || (await acceptsOne()));
    for (const pages of all.filter(([first]) => first!.isEarly)) {
      // The statement may have only the sum of the credits that the report shows one by one.
      await this.#addDetails(entriesIn(pages).filter(({ wires }) => wires.length > 1 && sumOf(wires) > 0n))
      await books(pages, { isEarly: true })
    }
    return misfits
  }

  async addNotifications(notifications: readonly Statement[]): Promise<void> {
    await this.#addDetails(entriesIn(notifications))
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
    for (const entries of requests) this.split += (await this.#bank.addDetails({ entries, ...this.dated })).split
  }

  /** Returns the error if the statement does not fit. */
  async #book(pages: Pages, options: Partial<ImportOrder>): Promise<MupibError | undefined> {
    if (pages.every(page => this.#booked.has(page))) return undefined
    const id = randomUUID()
    const [heads, files] = [pages.map(({ head }) => head), pages.map(({ file }) => file)]
    const order = { ...options, pages: heads, files, hasMore: pages.at(-1)!.isLastPage === false }
    const wires = pages.flatMap(page => page.wires)
    try {
      for (let at = 0; ; at += wireLimits.partWires) {
        const from = Math.min(at, wires.length)
        const part = wires.slice(from, from + wireLimits.partWires).map(withFewParts)
        const { upTo, pages: counts } = await this.#bank.importPart({
          id,
          from,
          wires: part,
          ...this.dated,
          ...(at === 0 && { order }),
        })
        if (counts) for (const page of pages) this.#booked.add(page)
        if (counts)
          return void this.results.push(...pages.map((page, number) => ({ ...resultOf(page), ...counts[number]! })))
        if (upTo > 0 && upTo % 10_000 === 0) this.#output.progress(`${upTo} of ${wires.length} entries are booked`)
      }
    } catch (error) {
      if (!(error instanceof MupibError) || error.code !== 'conflict' || !error.fields.reason) throw error
      const { file } = pages[0]!
      return new MupibError('conflict', `${file}: ${error.message}`, { ...error.fields, hint: error.hint!, file })
    }
  }
}

/** A stale download that contradicts booked days must not take the place of the statement after a gap. */
function earliestGapFirst(misfits: ReadonlyMap<Pages, MupibError>): Pages[] {
  const keyOf = (pages: Pages): string =>
    `${misfits.get(pages)!.fields.reason === 'older' ? 1 : 0} ${pages[0]!.head.openingDate}`
  return [...misfits.keys()].sort((a, b) => keyOf(a).localeCompare(keyOf(b)))
}

const withFewParts = (wire: Wire): Wire =>
  wire.parts ? { ...wire, parts: wire.parts.slice(0, wireLimits.shownParts) } : wire

const resultOf = ({ file, head }: Statement): Pick<Booked, 'id' | 'file' | 'date' | 'closingBalance'> => ({
  id: head.id,
  file,
  date: head.closingDate,
  closingBalance: head.closing,
})
