// The bank's own metrics: what it owes, and what waits for the ledger. Amounts are in minor units.
import { Gauge, type Registry } from '@prometheus-io/client'
import type { Bank } from './bank.ts'
import type { BankGauge } from './extension.ts'

/** Adds the metrics of the bank and its extensions. A scrape reads only a few rows. */
export function measureBank(registry: Registry, bank: Bank): void {
  const own: BankGauge[] = [
    {
      name: 'mupib_bank_liabilities',
      help: 'What the bank owes in minor units: for unspent tokens, and to accounts with the escrow of channels',
      label: 'to',
      read: () => bank.liabilities(),
    },
    {
      name: 'mupib_bank_open_records',
      help: 'Own records that the ledger has not decided',
      label: 'kind',
      read: () => bank.openRecords(),
    },
  ]
  for (const { name, help, label, read } of [...own, ...bank.parts.flatMap(({ gauges = [] }) => gauges)])
    new Gauge({
      name,
      help,
      labelNames: [label],
      registers: [registry],
      collect() {
        for (const [key, value] of Object.entries(read())) this.set({ [label]: key }, Number(value))
      },
    })
}
