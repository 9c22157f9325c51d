// Money in whole minor units (such as cents) as a bigint, never a float. One constructor keeps every amount in range.
// A currency changes only how people read and write amounts.
import { MupibError } from './errors.ts'
import { limits } from './limits.ts'

declare const unit: unique symbol

/** From 0 to 2^63 - 1 minor units. */
export type Amount = bigint & { readonly [unit]: 'minor units' }

/** Creates an amount from minor units; throws `bad_input` if it is negative or too large. */
export function createAmount(value: bigint): Amount {
  if (value < 0n || value > limits.amount)
    throw new MupibError('bad_input', `an amount of ${value} minor units`, { hint: `from 0 to ${limits.amount}` })
  return value as Amount
}

export const zeroAmount: Amount = createAmount(0n)

/** What to tell somebody who has written an amount in another way. */
export const amountHint = 'amounts are whole minor units, such as cents: write 500 for 5.00'

/** The unit that a bank's certificate names. One major unit is 10^decimals minor units. */
export interface Currency {
  readonly code: string
  readonly decimals: number
}

/** Parses `EUR:2`, or a code alone, which has the decimals of ISO 4217, or else 2. Throws `bad_input`. */
export function parseCurrency(text: string): Currency {
  const [, code, decimals] = /^([A-Z]{3,8})(?::([0-9]|1[0-8]))?$/.exec(text) ?? []
  if (code === undefined)
    throw new MupibError('bad_input', 'not a currency', {
      hint: 'write 3 to 8 capital letters, such as EUR, and for other decimals than the usual ones EUR:4 (at most 18)',
    })
  return { code, decimals: decimals === undefined ? usualDecimals(code) : Number(decimals) }
}

/** The currencies of ISO 4217 that have other than two decimals. `Intl` differs from it, and between builds of Node. */
const unusualDecimals: readonly (readonly [decimals: number, codes: string])[] = [
  [0, 'BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX UYI VND VUV XAF XOF XPF'],
  [3, 'BHD IQD JOD KWD LYD OMR TND'],
  [4, 'CLF UYW'],
]

const usualDecimals = (code: string): number =>
  unusualDecimals.find(([, codes]) => codes.split(' ').includes(code))?.[0] ?? 2

/** Returns the text that `parseCurrency` reads. */
export const currencyText = ({ code, decimals }: Currency): string => `${code}:${decimals}`

/**
 * Formats minor units for people: `19.99 EUR`, or `1999` without a currency. Parts of a minor unit, which an auditor's
 * shares have, become further decimals. A text that is no number stays as it is.
 */
export function formatAmount(amount: bigint | number | string, currency: Currency | undefined): string {
  const [, sign, digits, part = ''] = /^([+-]?)([0-9]+)(?:\.([0-9]+))?$/.exec(String(amount)) ?? []
  if (!currency || digits === undefined) return String(amount)
  const padded = digits.padStart(currency.decimals + 1, '0')
  const point = padded.length - currency.decimals
  const fraction = padded.slice(point) + part
  return `${sign}${padded.slice(0, point)}${fraction && '.'}${fraction} ${currency.code}`
}

/**
 * Parses whole minor units without sign, point or leading zeros (`1999`), or major units with the code of the currency
 * (`19.99EUR`, `20 EUR`). Throws `bad_input`.
 */
export function parseAmount(text: string, currency?: Currency): Amount {
  if (/^(0|[1-9][0-9]{0,18})$/.test(text)) return createAmount(BigInt(text))
  const [, major, code] = /^([0-9.]+) ?([A-Za-z]{3,8})$/.exec(text) ?? []
  const hint = currency ? `write ${formatAmount(1999, currency).replace(' ', '')}, or 1999 in minor units` : amountHint
  if (major === undefined) throw new MupibError('bad_input', 'not an amount', { hint })
  if (currency?.code === code!.toUpperCase()) {
    // In much of Europe 1.000 is a thousand, so even zeros beyond the currency's decimals are refused.
    if ((major.split('.')[1]?.length ?? 0) <= currency.decimals) return parseMajor(major, currency.decimals)
    throw new MupibError('bad_input', `${major} has more than ${currency.decimals} decimals`, {
      hint: `amounts are not rounded, and have no point between thousands: ${hint}`,
    })
  }
  const why = currency ? `amounts here are in ${currency.code}` : 'no currency is known here'
  throw new MupibError('bad_input', `an amount in ${code}, but ${why}`, { hint })
}

/** Parses major units such as `19.99` or `20` into minor units, without rounding. Throws `bad_input`. */
export function parseMajor(text: string, decimals: number): Amount {
  const [, whole, fraction = ''] = /^([0-9]{1,19})(?:\.([0-9]{1,40}))?$/.exec(text) ?? []
  if (whole === undefined) throw new MupibError('bad_input', 'not an amount', { hint: 'write it like 19.99' })
  if (/[1-9]/.test(fraction.slice(decimals)))
    throw new MupibError('bad_input', `${text} has more than ${decimals} decimals`, { hint: 'amounts are not rounded' })
  return createAmount(BigInt(whole + fraction.slice(0, decimals).padEnd(decimals, '0')))
}

/** Multiplies an amount; throws `bad_input` if the result is negative or too large. */
export const multiplyAmount = (amount: Amount, times: number | bigint): Amount => createAmount(amount * BigInt(times))
