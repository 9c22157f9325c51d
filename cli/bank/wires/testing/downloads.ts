// The files that a careless real bank gives about a few days: statements, exports at noon and of several days, reports and
// notifications, with reversals, sums, backdated entries and pages.
import type { Random } from '../../../../consensus/random.ts'
import { asNotification, asReport, camtOf, closingOf, senderIban, type TestEntry } from './statements.ts'

export interface PendingPayout {
  readonly id: string
  readonly amount: string
  readonly iban: string
}

const ibans = [senderIban, 'FR1420041010050500013M02606']
const dayMs = 86_400_000

export class Downloads {
  readonly #random: Random
  readonly #references: readonly string[]
  readonly #hasBankReferences: boolean
  readonly #days: { date: string; opening: number; entries: TestEntry[] }[] = []
  readonly #debited = new Set<string>()
  #count = 0

  constructor(random: Random, references: readonly string[]) {
    this.#random = random
    this.#references = references
    this.#hasBankReferences = random.chance(0.6)
  }

  /** Lives the day that begins at a time. Returns its files in the order in which the real bank makes them. */
  day(time: number, pending: readonly PendingPayout[]): string[] {
    const random = this.#random
    const dateOf = (back: number): string => new Date(time - back * dayMs).toISOString().slice(0, 10)
    const [date, last] = [dateOf(0), this.#days.at(-1)]
    const opening = last ? closingOf({ id: '', ...last }) : 10_000
    const entries = Array.from({ length: random.between(1, 4) }, () => ({
      ...this.#entry(pending),
      date: last && random.chance(0.08) ? dateOf(random.between(1, 2)) : date,
      ...(this.#hasBankReferences && { bankReference: `R${++this.#count}` }),
    }))
    this.#days.push({ date, opening, entries })
    const bare = (all: readonly TestEntry[]) => all.map(entry => (entry.details ? { ...entry, details: [] } : entry))
    const morning = bare(entries.slice(0, random.between(1, entries.length)))
    const noon = camtOf([{ id: `noon-${date}`, date, opening, entries: morning, made: `${date}T12:00:00Z` }])
    const sums = entries.filter(({ details }) => details)
    const [first, ...rest] = this.#days.slice(-random.between(1, 3))
    const several = bare([first!, ...rest].flatMap(day => day.entries))
    const made = `${date}T23:30:00Z`
    return [
      ...(random.chance(0.5) ? [random.chance(0.5) ? asReport(noon) : noon] : []),
      ...this.#statement(date, opening, bare(entries)),
      ...(sums.length > 0 ? [asNotification(camtOf([{ id: `sums-${date}`, date, opening, entries: sums }]))] : []),
      ...(random.chance(0.2)
        ? [camtOf([{ id: `export-${date}`, from: first!.date, date, opening: first!.opening, entries: several, made }])]
        : []),
    ]
  }

  #statement(date: string, opening: number, entries: readonly TestEntry[]): string[] {
    const head = { id: `day-${date}`, date, opening }
    if (entries.length < 2 || this.#random.chance(0.8)) return [camtOf([{ ...head, entries }])]
    const first = { ...head, entries: entries.slice(0, 1), page: { number: 1, isLast: false } }
    const second = { ...head, opening: closingOf(first), entries: entries.slice(1), page: { number: 2, isLast: true } }
    return [camtOf([first]), camtOf([second])]
  }

  #entry(pending: readonly PendingPayout[]): TestEntry {
    const random = this.#random
    const credit = () => ({
      amount: random.pick([500, 1_000]),
      text: random.chance(0.8) ? random.pick(this.#references) : 'rent',
      iban: random.pick(ibans),
    })
    const payout = pending.find(({ id }) => !this.#debited.has(id))
    if (payout && random.chance(0.4)) {
      this.#debited.add(payout.id)
      return { amount: -Number(payout.amount), ...(random.chance(0.8) && { endToEndId: payout.id, iban: payout.iban }) }
    }
    const kind = random.pick(['credit', 'credit', 'credit', 'credit', 'credit', 'reversal', 'fee', 'sum'])
    const credits = this.#days.flatMap(({ entries }) => entries).filter(({ amount, text }) => amount > 0 && text)
    if (kind === 'reversal' && credits.length > 0) {
      const { amount, text } = random.pick(credits)
      return { amount: -amount, text: text!, isReversal: true }
    }
    if (kind === 'fee') return { amount: -500, text: 'fee', code: 'CHRG' }
    if (kind !== 'sum') return credit()
    const details = [credit(), credit()]
    return { amount: details[0]!.amount + details[1]!.amount, batch: { id: `sum-${++this.#count}`, count: 2 }, details }
  }
}
