// Prices that a tab can pay. They count in micros: millionths of a minor unit. See docs/building/tabs.md.
import { MupibError } from '../errors.ts'
import { type Currency, createAmount, formatAmount, parseAmount, parseMajor } from '../money.ts'

const microDecimals = 6
/** Micros in a minor unit. */
export const micro = 10n ** BigInt(microDecimals)

export const priceKinds = ['fixed', 'upTo', 'perEvent', 'perMiB'] as const
export type PriceKind = (typeof priceKinds)[number]

export interface TabPrice {
  readonly kind: PriceKind
  /** In micros: the price of a call, the most that it can cost, or the rate of a stream. */
  readonly amount: bigint
}

/** Returns whether both sides count the body of the response to find its cost. */
export const isMetered = ({ kind }: TabPrice): boolean => kind === 'perEvent' || kind === 'perMiB'

/** Returns how many units of a channel, each worth `unit` minor units, it takes to cover an amount in micros. */
export const unitsFor = (micros: bigint, unit: bigint): bigint => (micros + unit * micro - 1n) / (unit * micro)

/** Parses what `parseAmount` takes, and also `0.0001EUR` and `250micro`. Returns micros. Throws `bad_input`. */
export function parseMicros(text: string, currency: Currency | undefined): bigint {
  const [, number = '', code = ''] = /^([0-9.]+) ?([A-Za-z]{3,8})$/.exec(text) ?? []
  // Such a number needs no third decimal, so its point may stand between thousands.
  if (/^[1-9]\d{0,2}\.\d\d0$/.test(number) && (code === 'micro' || (currency?.decimals ?? 0) < 3))
    throw new MupibError('bad_input', `${number} can be read in two ways`, {
      hint: `write ${number.replace('.', '')}${code}, or ${Number(number)}${code}`,
    })
  if (code.toUpperCase() === currency?.code) return parseMajor(number, currency.decimals + microDecimals)
  return code === 'micro' ? parseMajor(number, 0) : createAmount(parseAmount(text, currency) * micro)
}

/** Returns an amount in micros as minor units, such as `0.25`. */
export function minorText(micros: bigint): string {
  const fraction = String(micros % micro).padStart(microDecimals, '0')
  return `${micros / micro}.${fraction}`.replace(/\.?0*$/, '')
}

/** Formats an amount in micros for people, such as `0.0025 EUR`. */
export const formatMicros = (micros: bigint, currency: Currency | undefined): string =>
  formatAmount(minorText(micros), currency)

/** Formats a price for people, such as `up to 0.05 EUR`. */
export function formatPrice({ kind, amount }: TabPrice, currency: Currency | undefined): string {
  const text = formatMicros(amount, currency)
  return { fixed: text, upTo: `up to ${text}`, perEvent: `${text} per event`, perMiB: `${text} per MiB` }[kind]
}

/**
 * Returns the cost of `count` things at a price, rounded to the nearest micro. The price may come from floating point, so
 * it can have any number of decimals, and an exponent. Throws `bad_input`.
 */
export function parseCharge(text: string, count: unknown, currency: Currency | undefined): bigint {
  if (!(typeof count === 'bigint' || Number.isSafeInteger(count)) || (count as number) < 0)
    throw new MupibError('bad_input', `a count is a whole number from 0, not ${String(count)}`)
  const [, whole, fraction = '', exponent = '0', unit] =
    /^(\d{1,40})(?:\.(\d{1,80}))?(?:e([+-]?\d{1,3}))? ?([a-z]{3,8})?$/i.exec(text) ?? []
  const isMajor = unit !== undefined && unit.toUpperCase() === currency?.code
  if (whole === undefined || !(isMajor || unit === undefined || unit === 'micro'))
    throw new MupibError('bad_input', `"${text}" is no amount in this network`, {
      hint: `such as 2, 250micro${currency ? ` or 0.0003${currency.code}` : ''}`,
    })
  const unitDecimals = unit === 'micro' ? 0 : microDecimals + (isMajor ? currency.decimals : 0)
  const shift = BigInt(unitDecimals + Number(exponent) - fraction.length)
  const digits = BigInt(whole + fraction) * BigInt(count as number)
  return shift >= 0n ? digits * 10n ** shift : (digits + 10n ** -shift / 2n) / 10n ** -shift
}
