// The stores of auditors, vendors and wallets of 4c72fac.

import { bytesOfHex, Reader } from '../../../proto/bytes.ts'
import type { Json } from '../../../proto/formatting.ts'
import { isoTime } from '../../../proto/time.ts'
import { jsonIn, type OldStore } from './store.ts'
import { amountMax } from './verdict.ts'

const prefixes = {
  openPayment: 0x21,
  settlement: 0x29,
  openTransfer: 0x2b,
  sale: 0x50,
  saleStanding: 0x51,
  saleByNumber: 0x53,
  walletEntry: 0x62,
} as const

/** Returns how many payments an auditor has queued, and what it has yet to transfer to vendors. */
export async function readAuditor(store: OldStore) {
  let queued = 0
  for await (const _ of store.rows(prefixes.openPayment)) queued += 1
  const transfers: { payment: string; vendor: string; amount: bigint }[] = []
  for await (const [, payment] of store.rows(prefixes.openTransfer)) {
    const { vendorName, transfer } = jsonIn(store.get(prefixes.settlement, payment)!)
    // the signed order ends with its amount
    const amount = new Reader(bytesOfHex(String((transfer as Json).content)).subarray(-8)).amount(amountMax)
    transfers.push({ payment: new Reader(payment).digest(), vendor: String(vendorName), amount })
  }
  return { queued, transfers }
}

/** Yields a vendor's sales in order, each with what was signed about it. */
export async function* salesOf(store: OldStore): AsyncIterable<Json & { auditor: string; isOpen: boolean }> {
  for await (const [, row] of store.rows(prefixes.saleByNumber)) {
    const { digest } = jsonIn(row)
    const [sale, standing] = [prefixes.sale, prefixes.saleStanding].map(prefix =>
      jsonIn(store.get(prefix, bytesOfHex(String(digest)))!),
    )
    const { number, takenAt, given, presentation } = sale!
    const { auditor, item, price } = (given as { information: Json }).information
    const isOpen = !['delivered', 'refused'].includes(String(standing!.state))
    yield {
      number,
      time: isoTime(Number(takenAt)),
      payment: digest,
      item,
      price,
      auditor: String(auditor),
      isOpen,
      ...standing,
      given,
      presentation,
    }
  }
}

/** Yields a wallet's withdrawals, payments and returns, in order. */
export async function* walletEntries(store: OldStore): AsyncIterable<Json> {
  for await (const [, row] of store.rows(prefixes.walletEntry)) yield jsonIn(row)
}
