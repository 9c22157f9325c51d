// The period of a statement: `--from` and `--to`, and the rows and balances in it.
import {
  type OpenedPageJson,
  type StatementOfJson,
  type StatementRowJson,
  wholeStatement,
} from '../../node/bank/api/json.ts'
import type { AskedEntries, Span } from '../../node/party/journal/entries.ts'
import { MupibError } from '../../proto/errors.ts'
import { isoTime } from '../../proto/time.ts'
import type { Output } from '../terminal/output.ts'
import { type JournalSource, pagesOf, post } from './journal.ts'

export interface PeriodOptions {
  readonly from?: string | undefined
  readonly to?: string | undefined
}

/** In milliseconds since 1970. `end` is no longer part of it. */
interface Period {
  readonly start: number
  readonly end: number
}

export interface PeriodStatement extends StatementOfJson {
  readonly opening: string
  readonly closing: string
}

const dayMs = 86_400_000

/** Reads a day in UTC, or a time with its zone. `--to` includes its day, and excludes its time. Throws `usage`. */
export function timeOf(text: string, flag: '--from' | '--to' | '--day'): number {
  const [, day, clock] = /^(\d{4}-\d\d-\d\d)(T[\d:.]+(?:Z|[+-]\d\d:\d\d))?$/.exec(text) ?? []
  const time = Date.parse(text)
  // Date takes 30 February for a day in March.
  if (day && time >= 0 && new Date(day).toJSON()?.startsWith(day)) return time + (flag === '--to' && !clock ? dayMs : 0)
  const hint = flag === '--day' ? 'write 2027-01-31' : 'write 2027-01-31, or 2027-01-31T00:00+01:00'
  throw new MupibError('usage', `${flag} "${text}" is no date`, { hint })
}

/** Throws `usage`. */
export function periodOf({ from, to }: PeriodOptions): Period {
  const start = from === undefined ? 0 : timeOf(from, '--from')
  const end = to === undefined ? Number.POSITIVE_INFINITY : timeOf(to, '--to')
  if (end <= start) throw new MupibError('usage', '--to is before --from')
  return { start, end }
}

/** Returns a period as operations take it, without the bounds that were not given. Throws `usage`. */
export function spanOf(options: PeriodOptions): Span {
  const { start, end } = periodOf(options)
  return { start: options.from === undefined ? undefined : start, end: options.to === undefined ? undefined : end }
}

/** Joins the pages of a statement in a period, after entry `since`. `page` gets the query of each. */
export async function statementIn(
  page: (query: { after: number; from?: number; to?: number }) => Promise<OpenedPageJson>,
  { start, end }: Period,
  since = 0,
): Promise<PeriodStatement> {
  const bounds = { ...(start > 0 && { from: start }), ...(Number.isFinite(end) && { to: end }) }
  const first = await page({ after: since, ...bounds })
  const whole = await wholeStatement(async after => (after === since ? first : page({ after, ...bounds })), since)
  // A row's own balance also counts the entries of other periods that have lower numbers.
  let balance = BigInt(first.opening)
  const rows = whole.rows.map(row => {
    balance += BigInt(row.amount)
    return { ...row, balance: String(balance) }
  })
  return { account: whole.account, opening: first.opening, closing: String(balance), rows }
}

/**
 * Returns the statements of the bank's own accounts, such as `cash`, and the number of the period's last entry. As in any
 * statement, a credit is positive.
 */
export async function ownStatements(
  output: Output,
  bank: JournalSource,
  asked: AskedEntries,
): Promise<{ readonly last: number; readonly statements: StatementOfJson[] }> {
  const [period, balances] = [await bank.period(asked), new Map<string, bigint>()]
  const own = new Map<string, StatementRowJson[]>()
  post(balances, period.opening)
  for await (const page of pagesOf(output, bank, asked, period))
    for (const { number: entry, time, kind, reference, postings } of page)
      for (const { account, amount, balance } of post(balances, postings)) {
        const [, name = account, party] = account.split(':')
        if (party !== undefined) continue
        const row = { entry, time: isoTime(time), kind, reference, amount: `${-amount}`, balance: `${-balance}` }
        own
          .set(name, own.get(name) ?? [])
          .get(name)!
          .push(row as StatementRowJson)
      }
  const statements = [...own].map(([name, rows]) => ({
    account: { key: '', role: 'bank', name, balance: rows.at(-1)!.balance },
    rows,
  }))
  return { last: period.last, statements }
}
