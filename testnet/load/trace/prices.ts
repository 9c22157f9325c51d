// The prices of a trace: how they are written, and which of them a network can take.
import { MupibError } from '../../../proto/errors.ts'
import { limits } from '../../../proto/limits.ts'
import { type Currency, parseMajor } from '../../../proto/money.ts'
import { refuse } from './table.ts'

export interface PriceOptions {
  /** The unit of the prices. It cannot be inferred from the file, because spreadsheets save 20.00 as 20. */
  readonly prices?: 'minor' | 'major'
  /** Gives major units their decimals; without it they have two. */
  readonly currency?: Currency | undefined
  /** What a token is worth where the trace is replayed. If given, a price that one payment cannot cover is refused. */
  readonly tokenValue?: bigint
  /** True if the bank there also issues larger tokens. */
  readonly denominations?: boolean
}

function readMinor(text: string, line: number): bigint {
  if (/^[0-9]*[.,][0-9]+$/.test(text))
    refuse(line, `"${text}" is no price in minor units`, 'read prices such as 19.99 with --prices major')
  return /^[0-9]{1,19}$/.test(text) ? BigInt(text) : 0n
}

/**
 * Parses a price in major units. A comma is a decimal point only if it is not the file's separator. Extra digits after
 * the point are refused, because the point may be a thousands separator.
 */
function readMajor(text: string, line: number, delimiter: string, decimals: number): bigint {
  const pointed = delimiter === ',' ? text : text.replace(',', '.')
  try {
    if ((pointed.split('.')[1]?.length ?? 0) <= decimals) return parseMajor(pointed, decimals)
  } catch (error) {
    if (!(error instanceof MupibError)) throw error
  }
  return refuse(line, `"${text}" is no price`, `write at most ${decimals} decimals, and no separator of thousands`)
}

/** Returns a price in minor units. Throws `bad_input`. */
export function readPrice(text: string, line: number, delimiter: string, options: PriceOptions): bigint {
  const { prices, currency, tokenValue = 1n } = options
  const price = prices === 'major' ? readMajor(text, line, delimiter, currency?.decimals ?? 2) : readMinor(text, line)
  if (price <= 0n || price > limits.amount)
    refuse(
      line,
      `"${text}" is no price`,
      prices === 'major' ? 'a price is above 0' : 'a price is a whole number of minor units, at least 1: 350 for 3.50',
    )
  if (price % tokenValue !== 0n)
    refuse(
      line,
      `a price of ${price} cannot be paid with tokens worth ${tokenValue}`,
      `write a multiple of ${tokenValue}`,
    )
  return price
}

/** Returns the highest price that one payment covers with tokens of the base value. */
export const basePriceMax = (tokenValue: bigint): bigint => BigInt(limits.paymentTokens) * tokenValue

/** Refuses prices that need denominations, if the bank has none or the user cheats: a cheat has only tokens of the base value. */
export class LargePrices {
  readonly #options: PriceOptions
  readonly #cheats = new Set<string>()
  /** Each user's first large price. */
  readonly #first = new Map<string, { readonly price: bigint; readonly line: number }>()

  constructor(options: PriceOptions) {
    this.#options = options
  }

  check({ user, price }: { readonly user: string; readonly price: bigint }, isHonest: boolean, line: number): void {
    const { tokenValue, denominations } = this.#options
    if (tokenValue === undefined) return
    if (!isHonest) this.#cheats.add(user)
    if (price > basePriceMax(tokenValue) && !this.#first.has(user)) this.#first.set(user, { price, line })
    const large = this.#first.get(user)
    if (!large || (denominations && !this.#cheats.has(user))) return
    refuse(
      large.line,
      `a price of ${large.price} is above the limit of ${basePriceMax(tokenValue)}: a payment holds at most ${limits.paymentTokens} tokens, each worth ${tokenValue}`,
      denominations
        ? `${user} cheats in this trace, and so pays with the smallest tokens: give the purchase to another user`
        : 'replay it on a network with denominations: mupib testnet up --denominations',
    )
  }
}
