// A currency only says how minor units are read, so a change of it gives every balance and price another meaning.
import type { Certificate } from '../../proto/certificates.ts'
import { MupibError } from '../../proto/errors.ts'
import { type Currency, currencyText, formatAmount } from '../../proto/money.ts'

/** Throws `usage` if `next` differs from the last currency that a bank's certificates name, unless that is confirmed. */
export function checkCurrencyChange(
  certificates: readonly Certificate[],
  next: Currency | undefined,
  isConfirmed = false,
): void {
  const now = certificates.findLast(({ currency }) => currency)?.currency
  if (isConfirmed || !now || !next || currencyText(now) === currencyText(next)) return
  const example = 83n * 10n ** BigInt(now.decimals)
  const change = `${formatAmount(example, now)} would read ${formatAmount(example, next)}`
  throw new MupibError('usage', `a change of currency converts no amount: ${change}`, {
    hint: `if you mean that, repeat the command with --yes; the bank now has --currency ${currencyText(now)}`,
  })
}
