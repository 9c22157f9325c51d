// The stores of auditors, vendors and wallets of 4c72fac.

import { bytesOfHex, Reader, toHex } from '../../../proto/bytes.ts'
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

export async function queuedPayments(store: OldStore): Promise<number> {
  let queued = 0
  for await (const _ of store.rows(prefixes.openPayment)) queued += 1
  return queued
}

/** Returns whether an auditor has made a payment its vendor's due. */
export const hasSettled = (store: OldStore, payment: string): boolean =>
  store.get(prefixes.settlement, bytesOfHex(payment)) !== undefined

/** Yields the transfers that an auditor has signed. One is open until the bank has said that it is paid. */
export async function* transfersOf(store: OldStore) {
  const open = new Set<string>()
  for await (const [, payment] of store.rows(prefixes.openTransfer)) open.add(toHex(payment))
  for await (const [key, row] of store.rows(prefixes.settlement)) {
    const { vendorName, transfer } = jsonIn(row)
    if (transfer === undefined) continue
    const order = new Reader(bytesOfHex(String((transfer as Json).content)))
    // kind, network, signer, payment and time
    order.skip(1 + 32 + 32 + 32 + 8)
    const [payment, bank, , amount] = [toHex(key), order.text(128), order.fixed(32), order.amount(amountMax)]
    yield { payment, vendor: String(vendorName), bank, amount, isOpen: open.has(payment) }
  }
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
