// Decides how a route's price can be paid: with tokens, through a tab, or both.
import { MupibError } from '../../../../proto/errors.ts'
import { micro, type PriceKind, parseMicros, type TabPrice, unitsFor } from '../../../../proto/tabs/price.ts'
import { currencyOf } from '../../../party/currency.ts'
import type { Seller } from '../../paywall/seller/seller.ts'
import type { Price } from '../../paywall/seller/types.ts'

export interface Cost {
  /** In minor units; 0 if the call is free. It is rounded up if only a tab can pay. */
  readonly price: bigint
  /** Undefined if no tab is offered. */
  readonly onTab: TabPrice | undefined
  readonly takesTokens: boolean
}

/** When a route offers a tab: for every price, only where tokens cannot pay, or not at all. */
export type TabPolicy = 'always' | 'needed' | 'never'

/** The keys of a route's entry that name its price. */
const priceKeys = ['price', 'upTo', 'perEvent', 'perMiB'] as const

/** Returns the one price in a route's entry, and its kind. Throws `bad_input`. */
export function priceIn<T>(entry: Partial<Record<(typeof priceKeys)[number], T>>): { kind: PriceKind; given: T } {
  const [key = 'price', other] = priceKeys.filter(name => entry[name] !== undefined)
  if (other) throw new MupibError('bad_input', `a route has either ${key} or ${other}`)
  return { kind: key === 'price' ? 'fixed' : key, given: entry[key] as T }
}

/** Returns how a price can be paid, and lets the till accept tabs if it offers one. Throws `bad_input`. */
export function costOf(seller: Seller, kind: PriceKind, given: Price, policy: TabPolicy): Cost {
  const amount = parseMicros(String(given), currencyOf(seller.home))
  const price = unitsFor(amount, 1n)
  let takesTokens = kind === 'fixed' && amount % micro === 0n
  if (!takesTokens && policy === 'never')
    throw new MupibError('bad_input', 'a pass has a fixed price in whole minor units')
  try {
    if (takesTokens) seller.amountOf(price)
  } catch (error) {
    if (policy !== 'always') throw error
    takesTokens = false
  }
  const isOffered = amount > 0n && (policy === 'always' || !takesTokens)
  if (isOffered) seller.tabs.isOffered = true
  return { price, takesTokens, onTab: isOffered ? { kind, amount } : undefined }
}
