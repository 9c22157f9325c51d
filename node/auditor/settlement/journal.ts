// The auditor's journal: a numbered entry for each change of its money. Entries never change, so a closed period stays
// as it was. If a recovery or a ruling changes a settlement or a block's books, a new entry reverses the earlier one.
//
// A change of money lists its bookings beside its rows, and `AuditorContext.write` stores both in the same write. Only there
// do bookings get their numbers, so a crash leaves no gap. Now and then the journal also stores the totals of all its
// entries, so the totals up to any entry take few reads.

import { bytesOfHex, Reader, toHex, Writer } from '../../../proto/bytes.ts'
import { type Bound, Calendar } from '../../party/journal/calendar.ts'
import type { EntryRange, RecoveryMark } from '../../party/journal/entries.ts'
import { type Codec, codec, column, table } from '../../party/table.ts'
import type { Database, WriteOp } from '../../platform/storage/database.ts'
import type { Settlement, StoredBlockBooks } from './money-tables.ts'

/** What each kind of entry counts. The order of kinds and of their figures is part of the stored format. */
// biome-ignore format: a table
const figureNames = {
  sale: ['payments', 'worth', 'paid'],
  verdict: ['blocks', 'payments', 'settled', 'tokens', 'invalid', 'paid', 'margin', 'received', 'covered', 'risk', 'grossLoss'],
  theft: ['transfers', 'paid'],
  removed_bank: ['redemptions', 'unpaid'],
} as const
export type Kind = keyof typeof figureNames
const kinds = Object.keys(figureNames) as Kind[]

/** The figures of one entry, or their sums over the entries of one kind and vendor. A reversal has them negated. */
export interface Total {
  readonly kind: Kind
  /** The vendor's key in hex and its name, as far as a sale's settlement has them. */
  readonly vendor: string
  readonly name: string
  readonly figures: readonly bigint[]
}

export interface Booking extends Total {
  /** The digest of the payment or of the token block; empty for the other kinds. */
  readonly reference: string
  /** The time of its transfer or its block, in milliseconds since 1970. It dates what a recovery books again. */
  readonly signedAt?: number | undefined
}

/** `time` is in milliseconds since 1970. */
export type AuditorEntry = Booking & { readonly time: number }

export const figuresOf = <K extends Kind>(kind: K, total: Total | undefined) =>
  Object.fromEntries(figureNames[kind].map((name, at) => [name, total?.figures[at] ?? 0n])) as Record<
    (typeof figureNames)[K][number],
    bigint
  >

export function saleBooking({ payload, vendor, vendorName, worth, transfer, time }: Settlement): Booking {
  const figures = [1n, worth, transfer?.statement.amount ?? 0n]
  return { kind: 'sale', reference: payload, vendor, name: vendorName, figures, signedAt: time }
}

export function verdictBooking(books: StoredBlockBooks, signedAt?: number): Booking {
  const figures = figureNames.verdict.map(name => (name === 'blocks' ? 1n : BigInt(books[name])))
  return { kind: 'verdict', reference: books.record, vendor: '', name: '', figures, signedAt }
}

export const reversed = <T extends Total>(total: T): T => ({ ...total, figures: total.figures.map(figure => -figure) })

const subjectOf = ({ kind, vendor, name }: Total): string => `${kind} ${vendor} ${name}`

/** Returns the bookings that replace `before` with `now`: none if both book the same. */
export function rebook(now: Booking, before: Booking | undefined): Booking[] {
  if (!before) return [now]
  const isSame = subjectOf(before) === subjectOf(now) && String(before.figures) === String(now.figures)
  return isSame ? [] : [reversed(before), now]
}

/** Totals by their kind and vendor. */
export class JournalTotals extends Map<string, Total> {
  add({ kind, vendor, name, figures }: Total): void {
    const subject = subjectOf({ kind, vendor, name, figures })
    const sums = this.get(subject)?.figures
    this.set(subject, { kind, vendor, name, figures: sums?.map((sum, at) => sum + figures[at]!) ?? figures })
  }

  /** Returns the totals of a kind, without those whose entries were all reversed. */
  of(kind: Kind): Total[] {
    return [...this.values()].filter(total => total.kind === kind && total.figures.some(figure => figure !== 0n))
  }
}

export const entryCodec: Codec<AuditorEntry> = {
  encode({ kind, time, reference, vendor, name, figures }) {
    const writer = new Writer(160).u8(kinds.indexOf(kind)).u64(time)
    return writer.bytes(bytesOfHex(reference)).bytes(bytesOfHex(vendor)).text(name).text(String(figures)).finish()
  },
  decode(row) {
    const reader = new Reader(row)
    const [kind, time] = [kinds[reader.u8()]!, reader.u64()]
    const [reference, vendor, name] = [toHex(reader.bytes(32)), toHex(reader.bytes(32)), reader.text(row.length)]
    return { kind, time, reference, vendor, name, figures: reader.text(row.length).split(',').map(BigInt) }
  },
}

/** number → entry. */
const entries = table(0x68, [column.number], entryCodec)
/** number → the totals of all entries up to that one. */
const checkpoints = table(
  0x69,
  [column.number],
  codec.json<Total[]>({ from: rows => rows.map(row => ({ ...row, figures: row.figures.map(BigInt) })) }),
)

/** The time up to which the auditor has reported on its journal, in milliseconds since 1970. */
const closedUpTo = table(0x6d, [], codec.number)
/** The time at which a recovery began → that of the last entry then. */
const recoveries = table(0x6e, [column.number], codec.number)

/** Entries between two checkpoints: at least `least`, and more with many vendors, whose totals take more room. */
const checkpointGap = { least: 1_024, perTotal: 16 } as const

export class AuditorJournal {
  readonly calendar: Calendar
  readonly #database: Database
  /** These include the entries that are on their way to the disk. */
  #last = 0
  #totals = new JournalTotals()
  #checkpoint = 0

  constructor(database: Database) {
    this.#database = database
    this.calendar = new Calendar(database, closedUpTo, number => entries.get(database, [number])?.time)
  }

  /** Must have resolved before the first entry is added. */
  async load(): Promise<void> {
    this.calendar.recoveries = await this.recoveries()
    this.#last = this.calendar.lastBefore(Infinity)
    this.#totals = await this.totalsUpTo({ last: this.#last, later: [] })
  }

  /** Numbers and dates a booking, and returns its rows. The caller writes them at once. */
  book(booking: Booking): WriteOp[] {
    return this.append({ ...booking, time: this.calendar.firstDate(booking.signedAt ?? Infinity) })
  }

  /** Returns the rows for the next entry. The caller writes them at once. */
  append(entry: AuditorEntry): WriteOp[] {
    const number = ++this.#last
    this.#totals.add(entry)
    const time = this.calendar.dateOf(entry.time)
    const rows = [entries.put([number], { ...entry, time }), ...this.calendar.rowsToPlace({ number, time })]
    if (number - this.#checkpoint < Math.max(checkpointGap.least, checkpointGap.perTotal * this.#totals.size))
      return rows
    this.#checkpoint = number
    return [...rows, checkpoints.put([number], [...this.#totals.values()])]
  }

  /** Returns the rows that bring the total of a kind to these figures. The caller writes them at once. */
  rowsToReach(kind: 'theft' | 'removed_bank', figures: readonly bigint[]): WriteOp[] {
    const booked = this.#totals.of(kind)[0]?.figures
    const more = figures.map((figure, at) => figure - (booked?.[at] ?? 0n))
    if (more.every(figure => figure === 0n)) return []
    return this.append({ kind, reference: '', vendor: '', name: '', figures: more, time: Date.now() })
  }

  /** Returns the row which notes that a recovery begins. */
  putRecovery(): WriteOp {
    const [at, booksUpTo] = [Date.now(), entries.get(this.#database, [this.calendar.lastBefore(Infinity)])?.time ?? 0]
    this.calendar.recoveries = [...this.calendar.recoveries, { at, booksUpTo }]
    return recoveries.put([at], booksUpTo)
  }

  async recoveries(): Promise<RecoveryMark[]> {
    return (await recoveries.list(this.#database)).map(({ key: [at], value }) => ({ at, booksUpTo: value }))
  }

  async *entries({ after, last }: EntryRange): AsyncGenerator<AuditorEntry & { readonly number: number }> {
    for await (const { key, value } of entries.scan(this.#database, { after: [after], before: [last + 1] }))
      yield { ...value, number: key[0] }
  }

  async totalsUpTo({ last, later }: Bound): Promise<JournalTotals> {
    const [checkpoint] = await checkpoints.list(this.#database, { before: [last + 1], reverse: true, limit: 1 })
    const totals = new JournalTotals()
    for (const total of checkpoint?.value ?? []) totals.add(total)
    for await (const entry of this.entries({ after: checkpoint?.key[0] ?? 0, last })) totals.add(entry)
    for (const number of later) totals.add(entries.get(this.#database, [number])!)
    return totals
  }
}
