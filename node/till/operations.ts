// Carries out a vendor's commands. They ask the running till or, if there is none, read the vendor's store.

import type { Json } from '../../proto/formatting.ts'
import { checkDigest } from '../../proto/payment/payment.ts'
import { refundResultToJson } from '../../proto/payment/refund.ts'
import { ownService } from '../common/http/client.ts'
import { identityOf, runningService } from '../common/party/party-home.ts'
import { renewIfDue } from '../common/party/renewal.ts'
import { openVendorHome, salesPageMax, type VendorHome, vendorFolder } from './home.ts'
import type { SaleRow } from './json.ts'
import type { RefundRequest } from './refunds.ts'
import type { VendorStore } from './store.ts'

/** Opens the store of a till that is not running. Open sales are not resumed. */
async function inStore<T>(home: VendorHome, work: (store: VendorStore) => Promise<T>): Promise<T> {
  const [{ openLevelDatabase }, { bytesOfHex }, { VendorStore }] = await Promise.all([
    import('../common/storage/level-database.ts'),
    import('../../proto/bytes.ts'),
    import('./store.ts'),
  ])
  const database = await openLevelDatabase(home.store, { genesisHash: bytesOfHex(home.network) })
  const store = new VendorStore(database, home.network)
  try {
    return await work(store)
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
export async function readSales(
  dir: string,
  name: string | undefined,
  take: (sale: SaleRow) => void,
  limit = Number.POSITIVE_INFINITY,
): Promise<void> {
  const running = runningService(dir, 'vendor', vendorFolder(name))
  const home = openVendorHome(dir, name)
  if (running) {
    const call = ownService(identityOf(home), running.http)
    const page: SalesPage = (most, before) => call('GET', `/sales?limit=${most}${before ? `&before=${before}` : ''}`)
    return eachSale(page, take, limit)
  }
  const { saleToJson } = await import('./json.ts')
  return inStore(home, store => eachSale(async (...at) => (await store.newest(...at)).map(saleToJson), take, limit))
}

/** Returns a sale with everything that was signed about it. Throws `bad_input`, `not_found`. */
export async function saleOf(dir: string, name: string | undefined, payment: string): Promise<Json> {
  const running = runningService(dir, 'vendor', vendorFolder(name))
  const home = openVendorHome(dir, name)
  if (running) return ownService(identityOf(home), running.http)('GET', `/sales/${encodeURIComponent(payment)}`)
  const [{ evidenceToJson }, { notTaken }] = await Promise.all([import('./json.ts'), import('./store.ts')])
  const digest = checkDigest(payment)
  return inStore(home, async store => {
    const sale = store.sale(digest)
    if (!sale) throw notTaken(digest)
    return evidenceToJson(sale)
  })
}

/** Refunds a sale. A till that does not run is opened for that. Throws `bad_input`, and like `TillCore.refund`. */
export async function refundSale(
  dir: string,
  name: string | undefined,
  payment: string,
  request: RefundRequest,
): Promise<ReturnType<typeof refundResultToJson>> {
  const digest = checkDigest(payment)
  const running = runningService(dir, 'vendor', vendorFolder(name))
  const home = openVendorHome(dir, name)
  if (running) return ownService(identityOf(home), running.http)('POST', `/sales/${digest}/refunds`, request)
  await renewIfDue(home)
  const till = await (await import('./till.ts')).TillCore.open({ home })
  try {
    return refundResultToJson(await till.refund(digest, request))
  } finally {
    await till.close()
  }
}
