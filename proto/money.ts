// Money in whole minor units (such as cents) as a bigint, never a float. One constructor keeps every amount in range.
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

/** Parses whole minor units without sign, point or leading zeros; throws `bad_input`. */
export function parseAmount(text: string): Amount {
  if (!/^(0|[1-9][0-9]{0,18})$/.test(text)) throw new MupibError('bad_input', 'not an amount', { hint: amountHint })
  return createAmount(BigInt(text))
}

/** Multiplies an amount; throws `bad_input` if the result is negative or too large. */
export const multiplyAmount = (amount: Amount, times: number | bigint): Amount => createAmount(amount * BigInt(times))
