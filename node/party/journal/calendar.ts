// Dates the entries of a bank's or an auditor's journal, and cuts every period out of it. Times are in milliseconds since 1970.
//
// An entry belongs to the period of its date. Dates mostly rise with the entries' numbers, so a search finds where a period
// begins. An entry is backdated if an earlier one has a later date: a recovery has given it its first date, or a clock was
// wrong. The search passes over such entries, and a table lists them.
//
// Limit: A party that starts while its clock is ahead dates its entries by that clock until it is corrected, and so does a
// command with `--offline`. Those entries count in the period of their date. A report under such a clock also dates later
// entries ahead, until the ledger decides one of the party's records under the corrected clock.
//
// Limit: Each report on a period, and each page of its statements, reads the list of all later backdated entries.
//
// Limit: A recovery restores the first date only of what a bank's notes have. Withdrawals, returns, transfers,
// redemptions, sales and verdicts get the time of their signature or block. Channels, expiries, sales without a transfer,
// returns to an account that the copy lacks, and imports that 0.5.0 has noted get the day of the recovery.
import { uptime } from 'node:os'
import { MupibError } from '../../../proto/errors.ts'
import { clockSkewMsMax } from '../../platform/http/signed-http.ts'
import type { Database, WriteOp } from '../../platform/storage/database.ts'
import { codec, column, type Table, table } from '../table.ts'
import { type AskedEntries, type EntryRange, lastWhere, type RecoveryMark, type Span } from './entries.ts'

/** Number of a backdated entry → its date, and the latest date before it. */
const backdated = table(0x6f, [column.number], codec.json<{ time: number; latest: number }>())

/** The entries before a time: all up to the number `last`, and the `later` ones, which are backdated. */
export interface Bound {
  readonly last: number
  readonly later: readonly number[]
}

export class Calendar {
  /** The owner sets these at its start. */
  recoveries: readonly RecoveryMark[] = []
  readonly #database: Database
  readonly #closed: Table<readonly [], number>
  readonly #timeOf: (entry: number) => number | undefined
  #closedUpTo: number | undefined
  #latest: number | undefined
  #noted: number | undefined
  /** Adding the monotonic clock gives a time that is known to have come, whatever the host's clock says. */
  #origin = Date.now() - performance.now()
  readonly #bootedAt = Date.now() - 1_000 * uptime()

  /** The table `closed` has the time up to which the party has reported on its journal. */
  constructor(database: Database, closed: Table<readonly [], number>, timeOf: (entry: number) => number | undefined) {
    this.#database = database
    this.#closed = closed
    this.#timeOf = timeOf
  }

  /** Learns that a time has come, from a final block or from another party's signature. */
  reached(time: number): void {
    this.#origin = Math.max(this.#origin, time - performance.now())
  }

  /** A clock that has jumped ahead counts only once somebody else confirms it. */
  #capped(time: number): number {
    const known = (): number => Math.round(this.#origin + performance.now())
    // The monotonic clock stands still while the host sleeps, but the uptime goes on.
    if (time > known() + clockSkewMsMax) this.reached(this.#bootedAt + 1_000 * uptime())
    return time > known() + clockSkewMsMax ? known() : time
  }

  get #earliest(): number {
    this.#closedUpTo ??= this.#closed.get(this.#database, []) ?? 0
    return this.#closedUpTo
  }

  /** Returns the date of a new entry with this time. It is never in a period that was reported. */
  dateOf(time: number): number {
    return Math.max(this.#capped(time), this.#earliest)
  }

  /** Returns the time of a signature if a lost store may have booked it, and otherwise the present time. */
  firstDate(signedAt: number): number {
    const isLost = this.recoveries.some(({ at, booksUpTo }) => booksUpTo - clockSkewMsMax < signedAt && signedAt <= at)
    return isLost ? signedAt : Date.now()
  }

  /** The date of the note that is being booked again. It holds even in a period that was reported. */
  get noted(): number | undefined {
    return this.#noted
  }

  /** Runs work that books a note of this time again, or without a time, work that belongs to no note. Nothing else may book meanwhile. */
  async redating<T>(time: number | undefined, work: () => Promise<T>): Promise<T> {
    const outer = this.#noted
    this.#noted = time && this.#capped(time)
    return work().finally(() => (this.#noted = outer))
  }

  /** Returns the rows that have to be written with a new entry. */
  rowsToPlace({ number, time }: { readonly number: number; readonly time: number }): WriteOp[] {
    const latest = Math.max(time, this.#latest ?? this.#latestAt(number - 1) ?? 0)
    this.#latest = latest
    return time < latest ? [backdated.put([number], { time, latest })] : []
  }

  /**
   * Dates no further entry before the bounds of a period that have passed. Otherwise a clock that steps back would change
   * its report. The caller writes the returned rows at once. Throws `too_early` if only a jump of the clock has passed a bound.
   */
  rowsToClose({ start = 0, end = 0 }: Span): WriteOp[] {
    const passed = Math.max(0, ...[start, end].filter(bound => bound <= Date.now()))
    if (passed > this.#capped(Date.now()))
      throw new MupibError(
        'too_early',
        "this period has ended only by a jump of the service's clock, so it may still change",
        {
          hint: 'correct the clock; if it is right, restart the service',
        },
      )
    if (passed <= this.#earliest) return []
    this.#closedUpTo = passed
    return [this.#closed.put([], passed)]
  }

  /** True if a period was reported that has not ended by the clock. The clock was ahead then, or it is behind now. */
  get isClosedAhead(): boolean {
    return this.#earliest > Date.now() + clockSkewMsMax
  }

  /**
   * Reopens what was reported beyond the present, if the time of a block agrees with the clock. Neither is enough
   * alone: a clock may step back, and a block may be old. The caller writes the rows at once.
   */
  rowsToReopen(time: number): WriteOp[] {
    if (!this.isClosedAhead || Math.abs(time - Date.now()) > clockSkewMsMax) return []
    this.#closedUpTo = Date.now()
    return [this.#closed.put([], this.#closedUpTo)]
  }

  #latestAt(entry: number): number | undefined {
    const time = this.#timeOf(entry)
    return time && (backdated.get(this.#database, [entry])?.latest ?? time)
  }

  /**
   * Returns the number up to which all entries are before a time. The search reads the same entries however long the journal
   * is. So its answer stays the same as the journal grows, even where 0.5.0 has left dates out of order without listing them.
   */
  lastBefore(time: number): number {
    return lastWhere(time > 0 ? Number.MAX_SAFE_INTEGER : 0, entry => (this.#latestAt(entry) ?? Infinity) < time)
  }

  /** Returns the entries before a time, together with all up to the number `least`. */
  async boundAt(time: number, least = 0): Promise<Bound> {
    const [last, later] = [Math.max(least, this.lastBefore(time)), [] as number[]]
    for await (const { key, value } of time > 0 ? backdated.scan(this.#database, { after: [last] }) : [])
      if (value.time < time) later.push(key[0])
    return { last, later }
  }

  /** Returns the bounds of a period, and the range of numbers that has all its entries. Periods that follow each other share a bound. */
  async cut({
    start = 0,
    end = Infinity,
    after = 0,
  }: AskedEntries): Promise<EntryRange & Record<'from' | 'to', Bound>> {
    const least = after && Math.min(after, this.lastBefore(Infinity))
    const [from, to] = [await this.boundAt(start, least), await this.boundAt(end, least)]
    return { after: from.last, last: to.later.at(-1) ?? to.last, from, to }
  }

  /** Returns a test for whether an entry is between the bounds of a period. */
  within({ start = 0, end = Infinity }: Span): (entry: { readonly number: number; readonly time: number }) => boolean {
    const [after, last] = [this.lastBefore(start), this.lastBefore(end)]
    return ({ number, time }) =>
      backdated.has(this.#database, [number]) ? start <= time && time < end : after < number && number <= last
  }
}

/** Returns how many entries are before a bound. */
export const countOf = ({ last, later }: Bound): number => last + later.length
