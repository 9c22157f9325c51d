// Runs a till's operations for a command: at the running service, or in this process on the vendor's store.

import { openVendorHome } from '../../node/extensions/till.ts'
import { checkStoreIsThere, identityOf, runningService } from '../../node/party/party-home.ts'
import { renewIfDue } from '../../node/party/renewal.ts'
import { type Calls, localCalls, remoteCalls } from '../../node/platform/http/operation.ts'
import { partsOf } from '../../node/platform/runtime/parts.ts'
import { eventsPage } from '../../node/till/events.ts'
import { salesPageMax, vendorFolder } from '../../node/till/home.ts'
import type { SaleRow } from '../../node/till/json.ts'
import { lookedUpAtOnce, type SalesBook, salesOperations, tillOperations } from '../../node/till/operations.ts'
import type { RefundRequest } from '../../node/till/refunds.ts'
import { notTaken, VendorStore } from '../../node/till/store.ts'
import { bytesOfHex } from '../../proto/bytes.ts'
import { checkDigest } from '../../proto/payment/payment.ts'

const firstStartHint = 'a new till creates its store at its first start'

/** Runs `work` at a vendor's running till, or else on its store. Open sales are not resumed. */
export async function withSales<T>(
  dir: string,
  name: string | undefined,
  work: (operations: Calls<typeof salesOperations>) => Promise<T>,
): Promise<T> {
  const running = runningService(dir, 'vendor', vendorFolder(name))
  const home = openVendorHome(dir, name)
  if (running) return work(remoteCalls(salesOperations, identityOf(home), running.http))
  checkStoreIsThere(home, firstStartHint)
  const { openLevelDatabase } = await import('../../node/platform/storage/level-database.ts')
  const database = await openLevelDatabase(home.store, { genesisHash: bytesOfHex(home.network) })
  const store = new VendorStore(database)
  const book: SalesBook = {
    store,
    find: digest => store.sale(digest),
    events: start => store.addEarlierEvents().then(() => eventsPage(store, start)),
    sale(digest) {
      const sale = store.sale(digest)
      if (!sale) throw notTaken(digest)
      return sale
    },
  }
  try {
    return await work(localCalls(salesOperations, book))
  } finally {
    await store.close()
  }
}

type SalesPage = (limit: number, before: number | undefined) => Promise<readonly SaleRow[]>

/** Reads pages of sales until `take` has had `limit` of them, or there are no older ones. */
export async function eachSale(page: SalesPage, take: (sale: SaleRow) => void, limit: number, pageMax = salesPageMax) {
  let before: number | undefined
  for (let left = limit; left > 0; left -= pageMax) {
    const rows = await page(Math.min(left, pageMax), before)
    for (const row of rows) take(row)
    if (rows.length < pageMax) return
    before = rows.at(-1)!.number
  }
}

/** Hands a vendor's newest sales to `take`, newest first: at most `limit`, or all. */
export const readSales = (dir: string, name: string | undefined, take: (sale: SaleRow) => void, most = Infinity) =>
  withSales(dir, name, ({ sales }) => eachSale((limit, before) => sales({ limit, before }), take, most))

/** Returns the sales of these payments, as far as the till has them. */
export const salesOf = (dir: string, name: string | undefined, payments: readonly string[]) =>
  withSales(dir, name, async ({ lookUp }) => {
    const sales = new Map<string, SaleRow>()
    for (const part of partsOf(payments, lookedUpAtOnce))
      for (const sale of await lookUp({ payments: part })) sales.set(sale.payment, sale)
    return sales
  })

/** Returns a sale with everything that was signed about it. Throws `bad_input`, `not_found`. */
export const saleOf = (dir: string, name: string | undefined, payment: string) =>
  withSales(dir, name, ({ sale }) => sale({ digest: checkDigest(payment) }))

/**
 * Refunds a sale. A till that does not run is opened for that, without its channels. Throws `bad_input`, and like
 * `TillCore.refund`.
 */
export async function refundSale(dir: string, name: string | undefined, payment: string, request: RefundRequest) {
  const order = { digest: checkDigest(payment), amount: request.amount?.toString(), reference: request.reference }
  const running = runningService(dir, 'vendor', vendorFolder(name))
  const home = openVendorHome(dir, name)
  if (running) return remoteCalls(tillOperations, identityOf(home), running.http).refund(order)
  checkStoreIsThere(home, firstStartHint)
  await renewIfDue(home)
  const till = await (await import('../../node/till/till.ts')).TillCore.open({ home })
  try {
    return await localCalls(tillOperations, till).refund(order)
  } finally {
    await till.close()
  }
}
