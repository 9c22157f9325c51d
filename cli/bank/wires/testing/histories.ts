// Short histories of a real account, in which balances often fit by chance, and the true files that a real bank may give
// about them. The amounts are only 5 and 10 EUR. It shares no code with the product.
import { Random } from '../../../../consensus/random.ts'
import { asReport, camtOf, type TestEntry } from './statements.ts'

export interface Cast {
  /** The payment references of the customers. */
  readonly customers: readonly string[]
  /** Pending payouts. */
  readonly payouts: readonly { readonly id: string; readonly amount: string; readonly iban: string }[]
}

export interface Movement {
  readonly number: number
  readonly entry: TestEntry
  day: number
  /** The day on which files showed it at first, if the real bank has moved it. */
  shownOn?: number
  /** The booking day that all files give it, if the real bank has backdated it. */
  datedOn?: number
}

/** A statement, an export or a report. */
export interface Download {
  readonly id: string
  readonly pages: readonly string[]
  readonly shows: readonly Movement[]
  /** It is one of the statements that together have every day. */
  readonly isRegular: boolean
  readonly opening: number
  readonly entries: readonly TestEntry[]
}

const total = (movements: readonly Movement[]): number => movements.reduce((sum, { entry }) => sum + entry.amount, 0)
const dateOf = (day: number): string => `2027-01-${String(11 + day).padStart(2, '0')}`

/** Returns the seeds of a list such as `1-300,728`. */
export const seedsIn = (list: string): number[] =>
  list.split(',').flatMap(range => {
    const [first = 0, last = first] = range.split('-').map(Number)
    return Array.from({ length: last - first + 1 }, (_, at) => first + at)
  })

function habitsOf(pick: <T>(...choices: T[]) => T) {
  return {
    references: pick(
      'none',
      'unique',
      'unique',
      'anew each day',
      'anew in each file',
      'other in each file',
      'repeated',
    ),
    reports: pick('none', 'from the beginning', 'since the last'),
    order: pick('booked', 'reversed', 'by amount'),
    numbers: pick('none', 'statements', 'statements', 'exports too'),
    splitsDays: pick(false, false, true),
    exportsAtNoon: pick(false, true),
    pageEntries: pick(2, 100, 100),
    hasTimes: pick(true, true, true, true, true, true, true, false),
    opensOnDayBefore: pick(false, false, true),
    moves: pick(false, false, false, true),
    arrival: pick('in order', 'in order', 'shuffled'),
  } as const
}

export class History {
  readonly habits: ReturnType<typeof habitsOf>
  readonly opening = 10_000
  readonly movements: Movement[] = []
  /** In the order in which the real bank has made them. */
  readonly downloads: Download[] = []
  readonly #random: Random
  readonly #days: number
  #sequence = 0

  /** With `backdates`, some entries have an earlier booking day, and the files come in order. */
  constructor(seed: number, cast: Cast, backdates = false) {
    this.#random = new Random(seed)
    this.habits = habitsOf((...choices) => this.#pick(choices))
    if (backdates) this.habits = { ...this.habits, moves: false, arrival: 'in order', hasTimes: true }
    this.#days = this.#pick([2, 3, 4]) + Number(backdates)
    for (let day = 0; day < this.#days; day++)
      for (let count = this.#random.below(5); count > 0; count--)
        this.movements.push({ number: this.movements.length + 1, day, entry: this.#entry(cast) })
    if (this.habits.moves) this.#move(cast)
    for (const movement of backdates ? this.#finalOf(1, this.#days) : [])
      if (this.#random.chance(0.25)) movement.datedOn = this.#random.below(movement.day)
    for (let day = 0; day < this.#days; day++) this.#live(day)
  }

  get balance(): number {
    return this.opening + total(this.movements)
  }

  /**
   * Returns whether one of a day's statements could also be an export that overlaps an earlier file of that day: it opens
   * with that file's closing balance, and the entries from its beginning to that file's end could add up to zero. With
   * `byReference`, the real bank's references agree with that too.
   */
  hasLookalike(byReference: boolean): boolean {
    const isEqual = (a: TestEntry, b: TestEntry): boolean =>
      a.amount === b.amount &&
      (!a.text?.startsWith('RF') || !b.text?.startsWith('RF') || a.text === b.text) &&
      (!byReference || a.bankReference === b.bankReference)
    const sumOf = (entries: readonly TestEntry[]): number => entries.reduce((sum, { amount }) => sum + amount, 0)
    const subsetsOf = ([first, ...rest]: readonly TestEntry[]): TestEntry[][] =>
      first ? subsetsOf(rest).flatMap(some => [some, [first, ...some]]) : [[]]
    const includes = (all: readonly TestEntry[], [first, ...rest]: readonly TestEntry[]): boolean =>
      !first || all.some((entry, at) => isEqual(entry, first) && includes(all.toSpliced(at, 1), rest))
    return this.downloads.some(({ isRegular, entries, opening }, at) =>
      this.downloads.slice(0, isRegular ? at : 0).some(earlier => {
        const theirs = earlier.entries.filter(({ date }) => date === entries[0]?.date)
        if (earlier.id.startsWith('report') || earlier.opening + sumOf(earlier.entries) !== opening) return false
        const even = subsetsOf(entries).filter(some => some.length > 0 && sumOf(some) === 0)
        // Without numbers, and under other references, it may also end within that file.
        const mayEndWithin =
          !byReference &&
          (this.habits.numbers === 'none' || (this.habits.numbers === 'statements' && !earlier.isRegular)) &&
          entries.some(entry => includes(theirs, [entry])) &&
          ((includes(theirs, entries) && subsetsOf(theirs).some(some => some.length > 0 && sumOf(some) === 0)) ||
            subsetsOf(entries).some(some => some.length > 0 && sumOf(some) === -sumOf(theirs)))
        if (mayEndWithin) return true
        return theirs.length > 0 && even.some(some => includes(theirs, some) || includes(some, theirs))
      }),
    )
  }

  /** Returns the files of each command of the operator. */
  commands(): { pages: readonly string[]; of: readonly Download[] }[] {
    const left = [...this.downloads]
    const commands = []
    while (left.length > 0) {
      const next = (): Download =>
        left.splice(this.habits.arrival === 'in order' ? 0 : this.#random.below(left.length), 1)[0]!
      const of = Array.from({ length: Math.min(left.length, this.#pick([1, 1, 2, 3])) }, next)
      const pages = of.flatMap(download => download.pages)
      const isOneByOne = of.length === 1 && this.#random.chance(0.3)
      commands.push(...(isOneByOne ? pages.map(page => ({ pages: [page], of })) : [{ pages, of }]))
    }
    return commands
  }

  /** Returns the export of all days, which the real bank makes afterwards. */
  wholeExport(): Download {
    return this.#download('whole', -1, this.#days - 1, this.opening, this.#finalOf(0, this.#days - 1), this.#days * 24)
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)]!
  }

  #entry({ customers, payouts }: Cast): TestEntry {
    const [amount, text, payout] = [this.#pick([500, 1_000]), this.#pick(customers), this.#pick(payouts)]
    const count = (fits: (entry: TestEntry) => boolean): number => this.movements.filter(of => fits(of.entry)).length
    const kind = this.#pick(['credit', 'credit', 'credit', 'credit', 'debit', 'debit', 'reversal', 'payout'])
    const [sent, undone] = [amount, -amount].map(signed => count(of => of.text === text && of.amount === signed))
    if (kind === 'reversal' && sent! > undone!) return { amount: -amount, text, isReversal: true }
    const stage = count(({ endToEndId }) => endToEndId === payout.id)
    const ids = { endToEndId: payout.id, iban: payout.iban }
    if (kind === 'payout' && stage === 0) return { ...ids, amount: -Number(payout.amount) }
    if (kind === 'payout' && stage === 1) return { ...ids, amount: Number(payout.amount), isReturn: true }
    return kind === 'credit' ? { amount, text } : { amount: -amount, text: 'rent', code: 'CHRG' }
  }

  /** Moves the last entries of a day to the beginning of a later one. */
  #move({ customers }: Cast): void {
    const { references, exportsAtNoon, arrival, hasTimes } = this.habits
    const day = this.#random.below(this.#days - 1)
    let moved = this.movements.filter(of => of.day === day).slice(-this.#pick([1, 2]))
    // The inherent limit: if a statement has shown them without lasting references, and the day's own statement may not be
    // there to lack them, or not be known as the newer one, no balance may fit by chance.
    if (exportsAtNoon && references !== 'unique' && !(references === 'none' && arrival === 'in order' && hasTimes)) {
      moved = [{ number: 99, day, entry: { amount: 700, text: this.#pick(customers) } }]
      this.movements.splice(this.movements.filter(of => of.day <= day).length, 0, ...moved)
    }
    const to = Math.min(this.#days - 1, day + this.#pick([1, 1, 2]))
    for (const movement of moved) Object.assign(movement, { shownOn: day, day: to })
    this.movements.sort((a, b) => a.day - b.day)
  }

  #finalOf(from: number, to: number): Movement[] {
    return this.movements.filter(({ day }) => day >= from && day <= to)
  }

  #openingOf(day: number): number {
    return this.opening + total(this.#finalOf(0, day - 1))
  }

  /** Makes the downloads of one day, after each of its entries and at its end. */
  #live(day: number): void {
    const { reports, splitsDays, exportsAtNoon } = this.habits
    const final = this.#finalOf(day, day)
    const shown = [...final, ...this.movements.filter(of => of.shownOn === day).map(of => ({ ...of, day }))]
    const add = (kind: string, from: number, before: number, upTo: number, hour: number, ofDay = shown): void => {
      const entries = [...this.#finalOf(from, day - 1), ...ofDay.slice(before, upTo)]
      const opening = this.#openingOf(from) + total(ofDay.slice(0, before))
      this.downloads.push(this.#download(kind, from, day, opening, entries, day * 24 + hour))
    }
    const state = (before: number, upTo: number, hour: number): void => add('statement', day, before, upTo, hour, final)
    const earlier = (): number => Math.max(0, day - this.#random.below(3))
    let [reported, stated] = [0, 0]
    for (let upTo = 1; upTo <= shown.length; upTo++) {
      if (reports !== 'none' && this.#random.chance(0.5)) {
        add('report', day, reports === 'since the last' ? reported : 0, upTo, 2 * upTo)
        reported = upTo
      }
      if (exportsAtNoon && this.#random.chance(0.35))
        add('export', this.#pick([day, day, earlier()]), 0, upTo, 2 * upTo)
      if (splitsDays && upTo < final.length && this.#random.chance(0.5)) {
        state(stated, upTo, 2 * upTo + 1)
        stated = upTo
      }
    }
    state(stated, final.length, 22)
    if (this.#random.chance(0.25)) add('export', earlier(), 0, final.length, 23, final)
    if (reports !== 'none' && this.#random.chance(0.15)) add('report', day, 0, final.length, 24, final)
  }

  #download(kind: string, from: number, to: number, opening: number, shows: Movement[], hour: number): Download {
    const { references, order, numbers, pageEntries, hasTimes, opensOnDayBefore } = this.habits
    const id = `${kind}-${this.downloads.length}`
    const sorted = order === 'reversed' ? shows.toReversed() : [...shows]
    if (order === 'by amount') sorted.sort((a, b) => a.entry.amount - b.entry.amount)
    const entries = sorted.map(({ number, day, datedOn = day, entry }, at) => {
      const inDay = this.#finalOf(day, day).filter(of => of.number < number).length
      const bankReference = {
        none: undefined,
        unique: `R${number}`,
        'anew each day': `R${inDay + 1}`,
        'anew in each file': `R${at + 1}`,
        'other in each file': `${id}-R${number}`,
        repeated: `R${day + 1}${number % 2}`,
      }[references]
      return { ...entry, date: dateOf(datedOn), ...(bankReference && { bankReference }) }
    })
    const isNumbered = kind === 'statement' ? numbers !== 'none' : kind === 'export' && numbers === 'exports too'
    const made = hasTimes || kind === 'whole' ? new Date(Date.parse(dateOf(0)) + hour * 3_600_000).toISOString() : ''
    const dates = { from: dateOf(opensOnDayBefore ? from - 1 : from), date: dateOf(to), made }
    const head = { id, ...dates, ...(isNumbered && { sequence: ++this.#sequence }) }
    const count = Math.max(1, Math.ceil(entries.length / pageEntries))
    const pages = Array.from({ length: count }, (_, at) => {
      const [start, page] = [at * pageEntries, count > 1 && { page: { number: at + 1, isLast: at === count - 1 } }]
      const before = opening + total(sorted.slice(0, start))
      const text = camtOf([{ ...head, ...page, opening: before, entries: entries.slice(start, start + pageEntries) }])
      return kind === 'report' ? asReport(text) : text
    })
    return { id, pages, shows, isRegular: kind === 'statement', opening, entries }
  }
}
