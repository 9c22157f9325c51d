// Accounts at real banks: IBANs (ISO 13616), and the names of their holders.
import { countrySpecs, isQRIBAN, isSEPACountry, isValidIBAN } from 'ibantools'
import { type ErrorCode, MupibError } from '../errors.ts'

/** An account at a real bank. */
export interface RealAccount {
  /** In capitals, without spaces. */
  readonly iban: string
  readonly holder: string
  readonly bic?: string | undefined
}

/** A structured postal address. The country is a code of ISO 3166. */
export interface PostalAddress {
  readonly street?: string | undefined
  readonly building?: string | undefined
  readonly postcode?: string | undefined
  readonly town: string
  readonly country: string
}

/** The most characters that ISO 20022 allows. */
const addressChars = { street: 70, building: 16, postcode: 16, town: 35 } as const

/** Throws `code` unless a file of transfers can carry an address. */
export function checkAddress(address: PostalAddress, code: ErrorCode): void {
  for (const [field, most] of Object.entries(addressChars)) {
    const text = address[field as keyof PostalAddress]
    if (text !== undefined && (!isHolder(text) || text.length > most))
      throw new MupibError(code, `the ${field} of an address is one line of at most ${most} characters`, { field })
  }
  if (!/^[A-Z]{2}$/.test(address.country))
    throw new MupibError(code, 'the country of an address is two capitals, such as CH', { field: 'country' })
}

/** Returns whether ISO 3166 has a code. It has GB, and not UK. */
export const isCountry = (code: string): boolean => Object.hasOwn(countrySpecs, code)

/** Returns an IBAN in capitals and without spaces; undefined if its form or its check digits are wrong. */
export function ibanOf(text: string): string | undefined {
  const iban = text.replace(/\s/g, '').toUpperCase()
  return isValidIBAN(iban) ? iban : undefined
}

/** Like `ibanOf`, but throws `bad_input`. */
export function parseIban(text: string): string {
  const iban = ibanOf(text)
  if (iban) return iban
  throw new MupibError('bad_input', 'not an IBAN: its length, its country or its check digits are wrong', {
    hint: 'an IBAN looks like DE89 3704 0044 0532 0130 00',
  })
}

/** Returns whether a SEPA transfer can carry this name: 1 to 70 characters, all of them visible or spaces. */
export const isHolder = (text: string): boolean => /^[^\p{C}\p{Zl}\p{Zp}]{1,70}$/u.test(text) && text.trim() === text

/** Members of SEPA that `ibantools` does not list. */
const newInSepa = /^(AL|MD|ME|MK|RS)/
const inSepaBeyondEea = /^(AD|CH|GB|GI|MC|SM|VA)/

/** Returns whether a SEPA transfer can reach an IBAN. */
export const isInSepa = (iban: string): boolean => isSEPACountry(iban.slice(0, 2)) || newInSepa.test(iban)

export const isInEea = (iban: string): boolean => isInSepa(iban) && !newInSepa.test(iban) && !inSepaBeyondEea.test(iban)

/** Liechtenstein's banks follow the Swiss standards. */
export const isSwiss = (iban: string): boolean => /^(CH|LI)/.test(iban)

/** Returns whether an IBAN takes only payments of Swiss QR-bills. */
export const isQrIban = (iban: string): boolean => isQRIBAN(iban)

/** For the letters that Unicode does not take apart into a Latin one and an accent. */
const spellings: Readonly<Record<string, string>> = Object.fromEntries(
  "ßss ẞSS ŁL łl ØO øo ıi ĐD đd ÐD ðd ÞTh þth ÆAE æae ŒOE œoe ĦH ħh ŦT ŧt ŊN ŋn ƏE əe ’'"
    .split(' ')
    .map(pair => [pair[0], pair.slice(1)]),
)

/** Takes the accents off Latin letters, and spells those such as ø and ß in ASCII. Other scripts stay. */
export const unaccented = (text: string): string =>
  text.normalize('NFKD').replace(/\P{ASCII}/gu, sign => spellings[sign] ?? sign.replace(/\p{M}/u, ''))

/** Spells a name in at most 70 of the characters that every SEPA bank takes. It is empty if none of it has such a spelling. */
export function sepaName(name: string): string {
  return unaccented(name)
    .replace(/\P{ASCII}/gu, '')
    .replaceAll('&', '+')
    .replace(/[^A-Za-z0-9/?:().,'+-]+/g, ' ')
    .slice(0, 70)
    .trim()
}

/** Returns whether a text has the form of a BIC (ISO 9362). */
export const isBic = (text: string): boolean => /^[A-Z0-9]{4}[A-Z]{2}[A-Z0-9]{2}([A-Z0-9]{3})?$/.test(text)
