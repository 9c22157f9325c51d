// A currency only says how minor units are read, so a change of it gives every balance and price another meaning.

import type { Certificate } from '../../proto/certificates.ts'
import { MupibError } from '../../proto/errors.ts'
import { type Currency, currencyText, formatAmount } from '../../proto/money.ts'
import type { AuthorityHome } from './home.ts'
import { knownMembers } from './members.ts'
import { decidedMemberships } from './records.ts'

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

/** Throws `usage` if a bank would get a currency that no other live bank has: nothing converts between currencies. */
export function checkOneCurrency(home: AuthorityHome, bank: string, next: Currency | undefined): void {
  const ended = decidedMemberships(home).flatMap(({ record }) => (record.action === 'end' ? [record.name] : []))
  const named = knownMembers(home).flatMap(({ name, certificates }) => {
    const currency = certificates.findLast(({ currency }) => currency)?.currency
    return currency && !ended.includes(name) ? [{ name, currency: currencyText(currency) }] : []
  })
  // The bank's own currency counts too, so that a bank of a network that is mixed already can renew its certificate.
  const other = named.find(({ name }) => name !== bank)
  if (!next || !other || named.some(({ currency }) => currency === currencyText(next))) return
  throw new MupibError('usage', `a network has one currency, and ${other.name} has ${other.currency}`, {
    hint: `give ${bank} --currency ${other.currency}, or found another network for ${currencyText(next)}`,
  })
}
