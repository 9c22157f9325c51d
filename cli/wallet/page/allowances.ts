// Which payments need no click. An allowance is for one site and one vendor, because any site can show any vendor's
// certificate. Each site has a daily budget of its own, so no site can use up another's.
//
// The wallet asks even at an allowed site if the reader comes from elsewhere, has tried to buy that page before, or has
// not confirmed a payment there for three days. Purchases with a click count against the day's budget too, and so do
// refunded ones, because the site decides on refunds.
//
// Limit: A browser does not tell the wallet's page of redirects. So whoever can put a link on a site that the reader
// has allowed can make a click on it buy one page of that site, within its allowance.
import type { WalletCore } from '../../../node/wallet/wallet.ts'
import { refundedOf } from './account.ts'
import type { Session } from './session.ts'
import { settings } from './settings.ts'
import { type Allowance, type PageStore, withStore } from './store.ts'

const dayMs = 86_400_000

/** Browsers delete the data of a site that only redirects, and that nobody has clicked on for a week or more. */
const confirmedMs = 3 * dayMs

type Seller = Pick<Allowance, 'site' | 'vendor'>

/** What the wallet withdraws when it runs out, in minor units. */
export const topUpOf = (wallet: WalletCore): bigint => BigInt(settings.topUp ?? 100n * wallet.tokenValue)

export const dailyBudgetOf = (wallet: WalletCore): bigint => topUpOf(wallet) / 2n

/** Returns whether a price is small enough for an allowance. */
export const isSmall = (wallet: WalletCore, price: bigint): boolean => 2n * price <= dailyBudgetOf(wallet)

const isFor =
  ({ site, vendor }: Seller) =>
  (allowance: Allowance): boolean =>
    allowance.site === site && allowance.vendor === vendor

export const allowanceOf = (store: PageStore, seller: Seller): Allowance | undefined =>
  store.records.allowances?.find(isFor(seller))

/** Grants an allowance, or without `maxPrice` ends it. */
export function setAllowance(store: PageStore, seller: Seller, maxPrice?: bigint): Promise<void> {
  const { site, vendor } = seller
  const others = (store.records.allowances ?? []).filter(allowance => !isFor(seller)(allowance))
  const granted = maxPrice === undefined ? [] : [{ site, vendor, maxPrice, confirmedAt: Date.now() }]
  return store.keep({ allowances: [...granted, ...others] })
}

export const endAllowance = (seller: Seller): Promise<void> => withStore(store => setAllowance(store, seller))

/** Returns what a site has got in the last day, with or without a click. Payments count until the auditor rejects them. */
export async function paidAt({ wallet, store }: Session, site: string): Promise<{ paid: bigint; refunded: bigint }> {
  const sums = { paid: 0n, refunded: 0n }
  for await (const entry of wallet.state.store.newest(Number.POSITIVE_INFINITY)) {
    if (entry.kind !== 'payment') continue
    if (entry.time < Date.now() - dayMs) break
    if (entry.vendor.url !== site || entry.state === 'declined') continue
    sums.paid += entry.payment.details.price
    sums.refunded += refundedOf(store, entry.digest)
  }
  return sums
}

export type Verdict = 'allowed' | 'not_allowed' | 'dearer' | 'unconfirmed' | 'over_budget'

export async function verdictOn(session: Session, seller: Seller, price: bigint): Promise<Verdict> {
  const { wallet, store } = session
  const allowance = allowanceOf(store, seller)
  if (!allowance) return 'not_allowed'
  if (price > allowance.maxPrice) return 'dearer'
  if (Date.now() > allowance.confirmedAt + confirmedMs) return 'unconfirmed'
  // An old copy has forgotten what was spent, and may have an allowance that the reader has ended.
  const restoredAt = wallet.restoration?.restoredAt ?? 0
  if (Date.now() < restoredAt + dayMs || allowance.confirmedAt <= restoredAt) return 'unconfirmed'
  return (await paidAt(session, seller.site)).paid + price <= dailyBudgetOf(wallet) ? 'allowed' : 'over_budget'
}
