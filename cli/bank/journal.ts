// Writes a period's double-entry journal of a bank or an auditor, as CSV or for hledger. It holds only one page of
// entries at a time, and fails unless they lead from the opening balances to the closing ones.
import { once } from 'node:events'
import { currencyIn } from '../../node/party/currency-note.ts'
import type { AskedEntries, EntryRange, JournalEntry, JournalPeriod, Span } from '../../node/party/journal/entries.ts'
import { csv } from '../../node/platform/runtime/csv.ts'
import { sha256Hex } from '../../proto/crypto/hash.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Plain } from '../../proto/formatting.ts'
import { type Currency, formatAmount } from '../../proto/money.ts'
import { isoTime } from '../../proto/time.ts'
import type { Output } from '../terminal/output.ts'

export interface JournalSource {
  period(asked: AskedEntries): Promise<Plain<JournalPeriod>>
  entries(range: EntryRange & Span): Promise<Plain<JournalEntry>[]>
}

/**
 * An entry with each account's balance afterwards. The opening and the closing balances are entries without a number,
 * whose reference is their mark.
 */
interface Written extends Omit<JournalEntry, 'number' | 'postings'> {
  readonly number?: number
  readonly lines: readonly { readonly account: string; readonly amount: bigint; readonly balance: bigint }[]
}

type Format = (entries: readonly Written[], isFirst: boolean) => string

const isResult = (account: string): boolean => /^(income|expenses):/.test(account)
const equity = 'equity:earlier-profit'

const columns = ['entry', 'time', 'kind', 'reference', 'account', 'amount', 'balance', 'bankDate']

const asCsv: Format = (entries, isFirst) => {
  const rows = entries.flatMap(({ number, time, kind, reference, bankDate, lines }) =>
    lines.map(line => ({ entry: number, time: isoTime(time), kind, reference, bankDate, ...line })),
  )
  return csv(rows, { columns, lineEnd: '\r\n', hasHeader: isFirst })
}

/** What hledger would read as a comment, a note, a line's end or an amount's start, and a `%` that looks like an escape. */
const syntax = /[;|\p{C}]|[^\S ]| (?= |$)|%(?=[0-9A-Fa-f]{2})/gu

/** Escapes such characters as in a URL. */
const asText = (text: string): string =>
  text.replace(syntax, found => Buffer.from(found).toString('hex').toUpperCase().replace(/../g, '%$&'))

/**
 * Names the state of the books between two periods, by the number of entries and the assets and liabilities. A period's opening
 * has the mark of the closing before it, unless entries between them are missing, repeated, or were lost in a restore.
 */
function markOf(count: number, lines: Written['lines']): string {
  const held = lines.filter(({ account, balance }) => balance !== 0n && account !== equity && !isResult(account))
  const text = JSON.stringify(held.map(({ account, balance }) => [account, String(balance)]))
  return `${count}-${sha256Hex(Buffer.from(text)).slice(0, 8)}`
}

/**
 * A closing lends one unit to an account that is named after its mark. An opening takes back what the account of its own
 * mark has, and asserts that nothing is still lent. So hledger accepts a file alone, or after the one that it continues.
 */
const markPostings = {
  closing: (mark: string): string => `    period-end:${mark}  1 MARK\n    period-end  -1 MARK\n`,
  opening: (mark: string, date: string): string => `
${date} opening ${mark}
    period-end:${mark}  = 0 MARK
    period-end

${date} this file must continue the one before it: if it does not, export both periods again
    period-end  0 MARK = 0 MARK
`,
}

/**
 * The opening entry assigns the balances of assets and liabilities, and leaves the equity to hledger, so that the files
 * of several periods can be joined. The closing entry asserts them. hledger does both in the order of dates, so no entry
 * may be before the opening or after the closing. The real bank's date is hledger's secondary date.
 */
function forHledger(currency: Currency | undefined): Format {
  const money = (amount: bigint): string => formatAmount(amount, currency)
  let [opened, latest] = [0, 0]
  const entryText = ({ number, time, kind, reference, bankDate, lines }: Written): string => {
    latest = Math.max(latest, time)
    if (kind === 'opening') opened = time
    const date = isoTime(number ? Math.max(time, opened) : latest).slice(0, 10)
    const head = [bankDate ? `${date}=${bankDate}` : date, number && `(${number})`, kind, asText(reference)].filter(
      Boolean,
    )
    const postings = lines.map(({ account, amount, balance }) => {
      const name = `    ${asText(account)}`
      if (number) return `${name}  ${money(amount)}\n`
      if (kind === 'opening') return account === equity ? `${name}\n` : `${name}  = ${money(balance)}\n`
      return account === equity || isResult(account) ? '' : `${name}  ${money(0n)} = ${money(balance)}\n`
    })
    const text = `\n${head.join(' ')}\n${postings.join('')}`
    if (number) return text
    return kind === 'opening' ? markPostings.opening(reference, date) + text : text + markPostings.closing(reference)
  }
  return (entries, isFirst) => (isFirst ? 'decimal-mark .\n' : '') + entries.map(entryText).join('')
}

/** Adds amounts to the balances of their accounts, and returns them as lines. */
export function post(balances: Map<string, bigint>, postings: Plain<JournalEntry>['postings']): Written['lines'] {
  return postings.map(([account, text]) => {
    const amount = BigInt(text)
    balances.set(account, (balances.get(account) ?? 0n) + amount)
    return { account, amount, balance: balances.get(account)! }
  })
}

const unbalanced = (what: string): MupibError =>
  new MupibError('store_corrupt', `the journal does not balance: ${what}`, { hint: 'do not use this export' })

export const shiftedNote =
  'a restore has dated the lost entries that no note has by their signature, or else by the day of its recovery: if this period differs from a file that you have kept, export the periods since the backup again'

/** Prints on stdout, and waits while its reader is behind. */
async function print(text: string): Promise<void> {
  if (!process.stdout.write(text)) await once(process.stdout, 'drain')
}

/** Yields the entries of a period, page by page. */
export async function* pagesOf(
  output: Output,
  source: JournalSource,
  { start, end }: Span,
  range: EntryRange,
): AsyncGenerator<Plain<JournalEntry>[]> {
  for (let { after, last } = range, pages = 1; after < last; pages++) {
    const page = await source.entries({ after, last, start, end })
    if (page.length === 0) return
    yield page
    after = page.at(-1)!.number
    if (pages % 50 === 0) output.progress(`wrote ${after - range.after} of ${last - range.after} entries`)
  }
}

/** Throws `store_corrupt` before it writes the closing balances, if the entries do not lead to them. */
export async function writeJournal(output: Output, source: JournalSource, span: Span, as: string): Promise<void> {
  const format = as === 'csv' ? asCsv : forHledger(currencyIn(output.dir))
  const period = await source.period(span)
  if ((span.end ?? 0) > Date.now())
    output.progress('the period has not ended, so this journal closes at the present time')
  if (period.isShifted) output.progress(shiftedNote)
  const [balances, closing] = [new Map<string, bigint>(), new Map<string, bigint>()]
  // Income and expenses start each period at 0.
  for (const [account, amount] of period.opening) {
    post(balances, [[isResult(account) ? equity : account, amount]])
    if (isResult(account))
      post(closing, [
        [account, String(-BigInt(amount))],
        [equity, amount],
      ])
  }
  post(closing, period.closing)
  const balancesAs = (kind: 'opening' | 'closing', time: number): Written => {
    const lines = [...balances.keys()].sort().map(account => {
      const balance = balances.get(account)!
      return { account, amount: kind === 'opening' ? balance : 0n, balance }
    })
    return { time, kind, reference: markOf(period.counts[kind === 'opening' ? 0 : 1]!, lines), lines }
  }
  const [first] = await source.entries({ ...span, after: period.after, last: Math.min(period.last, period.after + 1) })
  const end = Math.min((span.end ?? Infinity) - 1, Date.now())
  await print(format([balancesAs('opening', span.start ?? first?.time ?? end)], true))
  for await (const page of pagesOf(output, source, span, period)) {
    const entries = page.map(({ postings, ...entry }) => ({ ...entry, lines: post(balances, postings) }))
    const lopsided = entries.find(({ lines }) => lines.reduce((sum, { amount }) => sum + amount, 0n) !== 0n)
    if (lopsided) throw unbalanced(`the postings of entry ${lopsided.number} do not sum to 0`)
    await print(format(entries, false))
  }
  for (const account of new Set([...balances.keys(), ...closing.keys()]))
    if ((balances.get(account) ?? 0n) !== (closing.get(account) ?? 0n))
      throw unbalanced(`the entries do not lead to the closing balance of ${account}`)
  await print(format([balancesAs('closing', Math.max(end, span.start ?? 0))], false))
}
