// The command `auditor payments`: what a user or a vendor has paid or been paid in a period.
import type { AuditorOperations } from '../../node/auditor/operations.ts'
import { MupibError } from '../../proto/errors.ts'
import { type Money, moneyIn } from '../bank/money.ts'
import type { PeriodOptions } from '../bank/period.ts'
import { withPeriod } from '../bank/period-options.ts'
import { table } from '../terminal/output.ts'
import type { Command } from '../terminal/program.ts'
import { withAuditor } from './lazy.ts'

type Page = Awaited<ReturnType<AuditorOperations['payments']>>

interface Options extends PeriodOptions {
  readonly user?: string
  readonly vendor?: string
  readonly day?: string
}

const paymentsText = (rows: Page['payments'], money: Money): string =>
  table(
    rows,
    [
      { head: 'time', cell: row => row.time },
      { head: 'user', cell: row => row.user ?? '' },
      { head: 'vendor', cell: row => row.vendor ?? '' },
      { head: 'item', cell: row => row.item ?? '' },
      { head: 'price', cell: row => money(row.price ?? ''), right: true },
      { head: 'outcome', cell: row => (row.reason ? `${row.outcome} (${row.reason})` : row.outcome) },
      { head: 'verdict', cell: row => row.verdict ?? '-' },
      { head: 'payment', cell: row => row.payment },
    ],
    'no payments',
  )

export function addPayments(auditor: Command): void {
  const payments = auditor
    .command('payments')
    .description("a user's or a vendor's payments, oldest first, each with its outcome and the ledger's verdict")
    .option('--user <name>', 'of this user, by name or key')
    .option('--vendor <name>', 'to this vendor')
    .option('--day <date>', 'on this day (in UTC)')
  withPeriod(payments)
    .examples(
      'mupib auditor payments --user alice --day 2027-01-05',
      'mupib auditor payments --vendor kiosk --from 2027-01-01',
    )
    .does(async (output, { user, vendor, day, from = day, to = day }: Options) => {
      if ((user ?? vendor) === undefined) throw new MupibError('usage', 'give --user, --vendor or both')
      if (day !== undefined && (from !== day || to !== day || !/^\d{4}-\d\d-\d\d$/.test(day)))
        throw new MupibError('usage', '--day is a day such as 2027-01-31, and takes no --from or --to')
      const { spanOf, timeOf } = await import('../bank/period.ts')
      if (day !== undefined) timeOf(day, '--day')
      const span = spanOf({ from, to })
      const money = await moneyIn(output.dir)
      await withAuditor(output, async operations => {
        const pages: Page[] = []
        do pages.push(await operations.payments({ user, vendor, ...span, after: pages.at(-1)?.next }))
        while (pages.at(-1)!.next)
        output.result(
          pages.flatMap(page => page.payments),
          rows => paymentsText(rows, money),
        )
      })
    })
}
