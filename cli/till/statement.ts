// `vendor statement`: the vendor's account as its bank shows it, with the price and the fee of each sale from its till.
import type { StatementOfJson, StatementRowJson } from '../../node/bank/api/json.ts'
import { renewIfDue } from '../../node/common/party/renewal.ts'
import { csv } from '../../node/common/runtime/csv.ts'
import { callerTo } from '../../node/till/bank.ts'
import { openVendorHome } from '../../node/till/home.ts'
import { readSales } from '../../node/till/operations.ts'
import { short } from '../../proto/formatting.ts'
import { type Money, moneyIn } from '../bank/money.ts'
import { type PeriodOptions, periodOf, statementIn } from '../bank/period.ts'
import { type Output, pairs, table } from '../terminal/output.ts'

export interface StatementOptions extends PeriodOptions {
  readonly vendor?: string
  readonly bank?: string
  readonly csv?: boolean
}

/** A row for a sale has its item and price, unless the till has lost it. The fee is what the auditor has withheld. */
type Row = StatementRowJson & { readonly item?: string; readonly price?: bigint; readonly fee?: bigint }

const pageBytesMax = 1024 * 1024

async function withSales(dir: string, vendor: string | undefined, rows: readonly StatementRowJson[]): Promise<Row[]> {
  const paid = new Map(rows.flatMap((row, at) => (row.kind === 'transfer' ? [[row.reference, at] as const] : [])))
  const priced: Row[] = [...rows]
  if (paid.size > 0)
    await readSales(dir, vendor, ({ payment, item, price }) => {
      const at = paid.get(payment)
      if (at !== undefined)
        priced[at] = { ...rows[at]!, item, price: BigInt(price), fee: BigInt(price) - BigInt(rows[at]!.amount) }
    })
  return priced
}

const rowsText = (rows: readonly Row[], money: Money): string =>
  table(
    rows,
    [
      { head: 'time', cell: row => row.time },
      { head: 'kind', cell: row => row.kind },
      { head: 'item', cell: row => row.item ?? '' },
      { head: 'price', cell: row => (row.price === undefined ? '' : money(row.price)), right: true },
      { head: 'fee', cell: row => (row.fee === undefined ? '' : money(row.fee)), right: true },
      { head: 'amount', cell: row => money(row.amount), right: true },
      { head: 'balance', cell: row => money(row.balance), right: true },
      { head: 'reference', cell: row => row.reference.replace(/[0-9a-f]{64}/, short) },
    ],
    'nothing moved',
  )

export async function showStatement(output: Output, options: StatementOptions): Promise<void> {
  const period = periodOf(options)
  const home = openVendorHome(output.dir, options.vendor)
  await renewIfDue(home)
  const call = callerTo(home, 'bank', options.bank ?? home.own.bank, { replyBytesMax: pageBytesMax })
  const page = ({ after, from }: { after: number; from?: number }) =>
    call('GET', `/statement?after=${after}${from ? `&from=${from}` : ''}`) as Promise<StatementOfJson>
  const statement = await statementIn(page, period)
  const rows = await withSales(output.dir, options.vendor, statement.rows)
  if (options.csv) {
    const columns = ['entry', 'time', 'kind', 'reference', 'item', 'price', 'fee', 'amount', 'balance']
    const cells = rows.map(row => ({ ...row, amount: BigInt(row.amount), balance: BigInt(row.balance) }))
    return void process.stdout.write(csv(cells, { columns, lineEnd: '\r\n' }))
  }
  const money = await moneyIn(output.dir)
  const [prices, fees] = (['price', 'fee'] as const).map(name => rows.reduce((sum, row) => sum + (row[name] ?? 0n), 0n))
  const unpriced = rows.filter(({ kind, price }) => kind === 'transfer' && price === undefined).length
  const settled = rows.reduce((sum, { kind, amount }) => sum + (kind === 'settle' ? BigInt(amount) : 0n), 0n)
  output.result({ ...statement, prices, fees, unpriced, rows }, ({ opening, closing }) => {
    const sums = pairs([
      ['opening balance', money(opening)],
      ['prices of sales', money(prices)],
      ['fees', money(fees)],
      ['from channels and tabs', settled === 0n ? undefined : money(settled)],
      ['sales that the till lacks', unpriced || undefined],
      ['closing balance', money(closing)],
    ])
    return `${rowsText(rows, money)}\n\n${sums}`
  })
}
