// The commands `vendor …`: run a till, and look at its sales.

import type { SaleRow } from '../../node/till/json.ts'
import { short } from '../../proto/formatting.ts'
import { pairs, table } from '../terminal/output.ts'
import { type Command, wholeNumber } from '../terminal/program.ts'

interface VendorOptions {
  readonly vendor?: string
}

const chosen = (command: Command): Command =>
  command.option('--vendor <name>', 'which vendor, where --dir is the directory of a network')

/** Adds `vendor` with its subcommands. */
export function addVendorCommands(program: Command): void {
  const vendor = program.command('vendor').description('tills: take payments, have them audited, deliver')
  chosen(vendor.command('serve').description('run a till until Ctrl-C'))
    .examples('mupib vendor serve --dir .mupib/vendors/kiosk', 'mupib vendor serve --dir .mupib --vendor kiosk')
    .does(async (output, options: VendorOptions) => {
      const { serveVendor } = await import('./serve.ts')
      await serveVendor(output, options.vendor)
    })
  chosen(
    vendor
      .command('sales [payment]')
      .description('what was sold, newest first; with a payment, that sale and all that was signed about it')
      .option('--limit <n>', 'so many of the newest (default: all)', wholeNumber(1)),
  )
    .examples(
      'mupib vendor sales --dir .mupib --vendor kiosk',
      'mupib vendor sales 5d1e…(64 hex characters) --vendor kiosk --json > evidence.json',
    )
    .does(async (output, payment: string | undefined, options: VendorOptions & { limit?: number }) => {
      const { saleOf, readSales } = await import('../../node/till/operations.ts')
      if (payment === undefined) {
        const sales: SaleRow[] = []
        await readSales(output.dir, options.vendor, sale => sales.push(sale), options.limit)
        output.result(sales, salesTable)
      } else
        output.result(await saleOf(output.dir, options.vendor, payment), sale =>
          pairs(Object.entries(sale).filter(([name]) => name !== 'evidence')),
        )
    })
}

const salesTable = (rows: readonly SaleRow[]): string =>
  table(
    rows,
    [
      { head: 'sale', cell: row => row.number, right: true },
      { head: 'time', cell: row => row.time },
      { head: 'user', cell: row => short(row.user) },
      { head: 'item', cell: row => row.item },
      { head: 'price', cell: row => row.price, right: true },
      { head: 'state', cell: row => row.state },
      { head: 'reason', cell: row => row.reason ?? '' },
      { head: 'payment', cell: row => short(row.payment) },
    ],
    'no sales',
  )
