// The bank's own metrics: what it owes, and what waits for the ledger. Amounts are in minor units.
import { Gauge, type Registry } from '@prometheus-io/client'
import type { Bank } from './bank.ts'

/** Adds the bank's metrics. A scrape reads only a few rows. */
export function measureBank(registry: Registry, bank: Bank): void {
  const gauge = (name: string, help: string, label: string, read: () => Record<string, bigint | number>): void => {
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
  gauge(
    'mupib_bank_liabilities',
    'What the bank owes in minor units: for unspent tokens, and to accounts with the escrow of channels',
    'to',
    () => bank.liabilities(),
  )
  gauge('mupib_bank_open_records', 'Own records that the ledger has not decided', 'kind', () => bank.openRecords())
  gauge(
    'mupib_bank_certificates_ending',
    "Customers' certificates that have ended or end within 30 days, counted a few times a day",
    'role',
    () => bank.endingCertificates.latest(),
  )
}
