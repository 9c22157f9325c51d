// What a real bank may refuse, in sentences for the operator. No I/O.
import { isCountry, isInEea, isInSepa, isQrIban, isSwiss } from '../../../proto/joining/iban.ts'
import type { Currency } from '../../../proto/money.ts'
import type { BankHome } from '../../bank/home.ts'
import type { PayoutOrder } from './wire.ts'

type Payee = Pick<PayoutOrder, 'iban' | 'address'>

const needsAddresses = (own: string, { iban }: Payee): boolean => !isInEea(own) || !isInEea(iban)

/** A config or a kept batch may have any two capitals as its country. */
const unknownCountry = (address: Payee['address']): string | false =>
  address !== undefined &&
  !isCountry(address.country) &&
  `has the country ${address.country}, which is no code of ISO 3166 such as CH or GB, so the real bank may refuse the file`

/** Returns the ends of sentences that begin with the payee. `own` is the bank's IBAN. */
export function payeeWarnings(own: string, { code }: Currency, payee: Payee): string[] {
  return [
    code === 'EUR' && !isInSepa(payee.iban) && 'is outside SEPA, so the real bank may refuse the file',
    isQrIban(payee.iban) && 'is a QR-IBAN, which takes no ordinary transfer: ask for the ordinary IBAN',
    unknownCountry(payee.address),
    needsAddresses(own, payee) &&
      !payee.address &&
      'has no postal address, which a transfer beyond the EEA needs: "bank iban" takes --town and --country',
  ].filter(warning => warning !== false)
}

export function payerWarnings({ own: { realAccount, address } }: BankHome, payees: readonly Payee[]): string[] {
  const { iban, bic } = realAccount!
  return [
    unknownCountry(address) && `"address" in config.json ${unknownCountry(address)}`,
    !address &&
      payees.some(payee => needsAddresses(iban, payee)) &&
      'a transfer beyond the EEA needs your postal address: set "address" in config.json',
    !bic &&
      payees.length > 0 &&
      isSwiss(iban) &&
      'a Swiss bank refuses a file without its BIC: set "bic" in config.json',
  ].filter(warning => warning !== false)
}

/** Returns what keeps customers from paying in. */
export function accountWarnings({ own: { realAccount, accountHolder } }: BankHome): string[] {
  if (!realAccount) return []
  return [
    accountHolder === undefined &&
      `customers are told to pay "${realAccount.holder}", which their banks will not find for this IBAN: set "accountHolder" in config.json`,
    isInSepa(realAccount.iban) &&
      !isInEea(realAccount.iban) &&
      !realAccount.bic &&
      'customers get no QR code for an IBAN beyond the EEA without its BIC: set "bic" in config.json',
    isQrIban(realAccount.iban) && 'a QR-IBAN takes no ordinary transfer: set "iban" in config.json to the ordinary one',
  ].filter(warning => warning !== false)
}
