// A model of a real bank. It knows what has truly happened on the account, takes files of payouts, and exports statements
// according to habits that a seed draws. It shares no code with the product, and reads pain.001 by itself.
import { asNotification, asReport, camtOf, type TestDetail, type TestEntry } from './statements.ts'

export interface Dice {
  chance(probability: number): boolean
  pick<T>(choices: readonly T[]): T
}

export const habitsOf = ({ chance, pick }: Dice) => ({
  booking: pick(['single', 'single', 'batch', 'batch', 'batch with details'] as const),
  ids: pick(['in fields', 'in the text', 'none', 'none'] as const),
  fees: pick(['none', 'coded', 'uncoded', 'added to the debit'] as const),
  /** A rejected payout is either left out, or debited and credited back. */
  debitsRejected: chance(0.3),
  namesPayees: chance(0.5),
  hasReferences: chance(0.6),
  pageEntries: pick([2, 3, 1_000]),
  numbers: pick(['none', 'from 1 each year', 'after the year'] as const),
  isNewestFirst: chance(0.4),
  /** What an export during the day is. */
  noon: pick([
    'none',
    'statement',
    'same statement',
    'report',
    'report without texts',
    'report of what is new',
  ] as const),
  reportsBesideStatements: chance(0.4),
  collectsCredits: chance(0.3),
})

export interface Payout {
  readonly id: string
  readonly batch: string
  readonly amount: number
  readonly iban: string
}

/** One movement of money, with what it truly is. */
export interface Movement {
  readonly day: string
  readonly amount: number
  readonly kind: 'credit' | 'return' | 'payouts' | 'fee' | 'reversal'
  /** Whose money it is. A stranger's has to go back. */
  readonly owner?: string
  readonly payouts?: readonly Payout[]
  readonly undoes?: Movement
  readonly detail: TestDetail
}

interface Entry {
  readonly day: string
  readonly movements: readonly Movement[]
  readonly shown: TestEntry
}

const total = (rows: readonly { amount: number }[]): number => rows.reduce((sum, { amount }) => sum + amount, 0)

export class RealBank {
  readonly habits: ReturnType<typeof habitsOf>
  readonly opening = 10_000
  /** What has reached each IBAN, and stayed there. */
  readonly received = new Map<string, number>()
  /** The payouts that it will never debit. */
  readonly rejected: Payout[] = []
  fees = 0
  readonly #dice: Dice
  readonly #entries: Entry[] = []
  readonly #days: string[] = []
  readonly #uploads: { date: string; payouts: Payout[] }[] = []
  readonly #returns: Payout[] = []
  readonly #owners = new Map<string, string>()
  #exports = 0
  #reported = 0

  constructor(dice: Dice) {
    this.#dice = dice
    this.habits = habitsOf(dice)
  }

  get firstDay(): string {
    return this.#days[0]!
  }

  get today(): string {
    return this.#days.at(-1)!
  }

  get movements(): Movement[] {
    return this.#entries.flatMap(({ movements }) => movements)
  }

  get balance(): number {
    return this.opening + total(this.movements)
  }

  beginDay(day: string): void {
    this.#days.push(day)
    this.#reported = this.#entries.length
  }

  #book(movements: readonly Omit<Movement, 'day'>[], shown: Partial<TestEntry> = movements[0]!.detail): void {
    const day = this.today
    const reference = this.habits.hasReferences ? { bankReference: `R${this.#entries.length + 1}` } : {}
    const entry = { ...shown, ...reference, amount: total(movements), date: day }
    this.#entries.push({ day, movements: movements.map(of => ({ ...of, day })), shown: entry })
  }

  receive(transfers: readonly { owner: string; amount: number; text: string; iban: string }[]): void {
    for (const { owner, iban } of transfers) this.#owners.set(iban, owner)
    const movements = transfers.map(({ owner, amount, text, iban }) => ({
      kind: 'credit' as const,
      owner,
      amount,
      detail: { text, iban, name: owner },
    }))
    if (this.habits.collectsCredits && movements.length > 1)
      this.#book(movements, { details: [], batch: { id: 'credits', count: movements.length } })
    else for (const movement of movements) this.#book([movement])
  }

  reverse(credit: Movement): void {
    this.#book([{ kind: 'reversal', amount: -credit.amount, undoes: credit, detail: credit.detail }], {
      ...credit.detail,
      isReversal: true,
    })
  }

  upload(file: string): void {
    const field = (text: string, name: string): string =>
      new RegExp(`<${name}[^>]*>\\s*(?:<Dt>)?([^<]+)`).exec(text)![1]!
    const date = field(file, 'ReqdExctnDt')
    if (date < this.today) throw new Error(`the real bank refuses a file for ${date}`)
    const payouts = file
      .split('<CdtTrfTxInf>')
      .slice(1)
      .map(text => ({
        id: field(text, 'EndToEndId'),
        batch: field(file, 'MsgId'),
        amount: Math.round(100 * Number(field(text, 'InstdAmt'))),
        iban: field(text, 'IBAN'),
      }))
    this.#uploads.push({ date, payouts })
  }

  /** Carries out the files that are due. Unless it `isCalm`, it rejects some payouts, and others come back the next time. */
  pay(isCalm: boolean): void {
    for (const payout of this.#returns.splice(0)) {
      const detail = { ...this.#idsOf(payout), iban: payout.iban, isReturn: true }
      this.#book([
        { kind: 'return', amount: payout.amount, owner: this.#owners.get(payout.iban), payouts: [payout], detail },
      ])
    }
    while (this.#uploads[0] && this.#uploads[0].date <= this.today) {
      const debited = this.#uploads.shift()!.payouts.filter(payout => {
        const fails = !isCalm && this.#dice.chance(0.25)
        // A stranger's account is open, so what goes back to it arrives.
        const comesBack =
          fails &&
          this.#owners.get(payout.iban) !== 'stranger' &&
          (this.habits.debitsRejected || this.#dice.chance(0.3))
        if (comesBack) this.#returns.push(payout)
        else if (fails) this.rejected.push(payout)
        else this.received.set(payout.iban, (this.received.get(payout.iban) ?? 0) + payout.amount)
        return comesBack || !fails
      })
      if (debited.length > 0) this.#debit(debited)
    }
  }

  #idsOf({ id }: Payout): TestDetail {
    return { 'in fields': { endToEndId: id }, 'in the text': { text: `Payout ${id}` }, none: {} }[this.habits.ids]
  }

  #debit(payouts: readonly Payout[]): void {
    const { booking, ids, fees, namesPayees } = this.habits
    const fee = fees === 'none' ? 0 : this.#dice.pick([15, 500])
    const single = (payout: Payout) => ({
      kind: 'payouts' as const,
      amount: -payout.amount,
      payouts: [payout],
      detail: { ...this.#idsOf(payout), ...(namesPayees && { iban: payout.iban }) },
    })
    const added = fees === 'added to the debit' ? fee : 0
    const { batch: id } = payouts[0]!
    const batch = { id: ids === 'in fields' ? `${id}-1` : 'order', count: payouts.length }
    if (booking === 'single')
      for (const [at, of] of payouts.map(single).entries())
        this.#book([{ ...of, amount: of.amount - (at === 0 ? added : 0) }])
    else if (booking === 'batch' || added > 0) {
      const shown = {
        batch,
        details: [],
        note: ids === 'in the text' ? `Collective order ${id}-1` : 'Collective order',
      }
      this.#book([{ kind: 'payouts', amount: -total(payouts) - added, payouts, detail: {} }], shown)
    } else
      this.#book(payouts.map(single), {
        batch,
        details: payouts.map(single).map(({ amount, detail }) => ({ ...detail, amount })),
      })
    if (fee > added)
      this.#book([{ kind: 'fee', amount: -fee, detail: { text: 'Charges' } }], {
        text: 'Charges',
        ...(fees === 'coded' && { code: 'CHRG' }),
      })
    this.fees += fee
  }

  #file(
    entries: readonly Entry[],
    head: { id: string; from: string; date: string; sequence?: number },
    opening: number,
    isBare = false,
  ): string[] {
    const { isNewestFirst, pageEntries } = this.habits
    const shown = entries.map(({ shown: entry }) => (isBare ? { ...entry, details: [], note: 'Booking' } : entry))
    if (isNewestFirst) shown.reverse()
    const made = new Date().toISOString()
    const count = Math.max(1, Math.ceil(shown.length / pageEntries))
    return Array.from({ length: count }, (_, at) => {
      const page = count > 1 ? { page: { number: at + 1, isLast: at === count - 1 } } : {}
      const before = total(shown.slice(0, at * pageEntries))
      return camtOf([
        {
          ...head,
          ...page,
          made,
          opening: opening + before,
          entries: shown.slice(at * pageEntries, (at + 1) * pageEntries),
        },
      ])
    })
  }

  #period(from: string, to: string, head: { id: string; sequence?: number }, isBare = false): string[] {
    const opening = this.opening + total(this.movements.filter(({ day }) => day < from))
    return this.#file(
      this.#entries.filter(({ day }) => day >= from && day <= to),
      { ...head, from, date: to },
      opening,
      isBare,
    )
  }

  /** Returns the pages of a day's statement. */
  statement(day: string): string[] {
    const year = day.slice(0, 4)
    const number =
      this.#days.filter(other => other.startsWith(year) && other <= day).length +
      (this.#days[0]!.startsWith(year) ? 240 : 0)
    const sequence = { none: undefined, 'from 1 each year': number, 'after the year': Number(year) * 1_000 + number }[
      this.habits.numbers
    ]
    return this.#period(day, day, { id: `S-${number}`, sequence })
  }

  /** Returns the pages of an export of any days. */
  export(from: string, to: string): string[] {
    return this.#period(from, to, { id: `EXPORT-${++this.#exports}` })
  }

  report(day: string): string[] {
    return this.#period(day, day, { id: `REPORT-${++this.#exports}` }, this.habits.noon === 'report without texts').map(
      asReport,
    )
  }

  /** Returns what the operator gets who exports today before it has ended. */
  noon(): string[] {
    const { today, habits } = this
    if (habits.noon === 'none') return []
    if (habits.noon === 'statement') return this.export(today, today)
    if (habits.noon === 'same statement') return this.statement(today)
    if (habits.noon !== 'report of what is new') return this.report(today)
    const entries = this.#entries.slice(this.#reported)
    this.#reported = this.#entries.length
    const opening = this.balance - total(entries.map(({ shown }) => shown))
    return this.#file(entries, { id: `REPORT-${++this.#exports}`, from: today, date: today }, opening).map(asReport)
  }

  /** Returns the details of a day's collected credits, if there are any. */
  notification(day: string): string[] {
    const entries = this.#entries
      .filter(entry => entry.day === day && entry.shown.batch?.id === 'credits')
      .map(({ shown, movements }) => ({
        ...shown,
        details: movements.map(({ amount, detail }) => ({ ...detail, amount })),
      }))
    return entries.length > 0
      ? [asNotification(camtOf([{ id: `N-${++this.#exports}`, date: day, opening: 0, entries }]))]
      : []
  }

  /** Answers the operator who asks about the entries of a day with an amount. */
  ask(day: string, amount: number): { movements: readonly Movement[]; bankReference?: string; isPart?: boolean }[] {
    return this.#entries
      .filter(entry => entry.day === day)
      .flatMap(({ movements, shown: { bankReference } }) => [
        ...(total(movements) === amount ? [{ movements, bankReference }] : []),
        ...movements
          .filter(of => movements.length > 1 && of.amount === amount)
          .map(of => ({ movements: [of], bankReference, isPart: true })),
      ])
  }
}
