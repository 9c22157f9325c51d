// Reads the option `tab` of a paying `fetch`.
import { MupibError } from '../../../../proto/errors.ts'
import type { Currency } from '../../../../proto/money.ts'
import { micro, parseMicros } from '../../../../proto/tabs/price.ts'
import type { AmountInput, TabOptions } from '../../paywall/buyer/public-types.ts'
import type { Budget } from '../../paywall/buyer/spending.ts'

/** What a user allows for calls on tabs. */
export interface TabLimits {
  /** In micros: the most that one call or stream may cost, and the credit to reveal beyond what is needed. */
  readonly maxPrice: bigint
  readonly ahead: bigint
  /** In minor units: the deposit of one tab, and the most that all tabs may hold together. */
  readonly deposit: bigint
  readonly total: bigint
  readonly budget: Budget | undefined
  /** Vendors who get tabs although they have abused one. */
  readonly forgive: readonly string[]
}

/** Throws `usage`, `bad_input`. A misspelt limit is refused, because the wallet would otherwise pay without it. */
export function readTabLimits(
  options: TabOptions,
  maxPrice: AmountInput | undefined,
  currency: Currency | undefined,
): Omit<TabLimits, 'budget'> {
  const { deposit, ahead = 1, total, forgive = [], ...rest } = options ?? {}
  const hint = "such as tab: { deposit: '5EUR' }; the other options are ahead, total and forgive"
  const [unknown] = Object.keys(rest)
  if (deposit === undefined) throw new MupibError('usage', 'say with tab.deposit what a tab may hold', { hint })
  if (unknown !== undefined) throw new MupibError('usage', `a tab has no option "${unknown}"`, { hint })
  if (maxPrice === undefined) throw new MupibError('usage', 'say with maxPrice what one call may cost at most')
  const micros = (name: string, value: AmountInput): bigint => {
    try {
      return parseMicros(typeof value === 'number' && !Number.isSafeInteger(value) ? '' : String(value), currency)
    } catch (cause) {
      const { message, hint } = cause as MupibError
      throw new MupibError('bad_input', `${name} is ${String(value)}: ${message}`, { ...(hint && { hint }), cause })
    }
  }
  const one = micros('tab.deposit', deposit) / micro
  const all = total === undefined ? 4n * one : micros('tab.total', total) / micro
  if (one < 1n || all < one)
    throw new MupibError('bad_input', 'tab.deposit is at least one minor unit, and at most tab.total')
  const amounts = {
    maxPrice: micros('maxPrice', maxPrice),
    ahead: micros('tab.ahead', ahead),
    deposit: one,
    total: all,
  }
  return { ...amounts, forgive: [forgive].flat() }
}
