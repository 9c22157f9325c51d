// Accounts at real banks: IBANs (ISO 13616), and the names of their holders.
import { isSEPACountry, isValidIBAN } from 'ibantools'
import { MupibError } from '../errors.ts'

/** An account at a real bank. */
export interface RealAccount {
  /** In capitals, without spaces. */
  readonly iban: string
  readonly holder: string
  readonly bic?: string | undefined
}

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

/** Returns whether a SEPA transfer can reach an IBAN. */
export const isInSepa = (iban: string): boolean => isSEPACountry(iban.slice(0, 2))

const spellings: Readonly<Record<string, string>> = { '&': '+', ß: 'ss', Ł: 'L', ł: 'l', Ø: 'O', ø: 'o', ı: 'i' }

/** Spells a name in at most 70 of the characters that every SEPA bank takes. It is empty if none of it has such a spelling. */
export function sepaName(name: string): string {
  const plain = name.normalize('NFKD').replace(/\P{ASCII}|&/gu, sign => spellings[sign] ?? '')
  return plain
    .replace(/[^A-Za-z0-9/?:().,'+-]+/g, ' ')
    .slice(0, 70)
    .trim()
}

/** Returns whether a text has the form of a BIC (ISO 9362). */
export const isBic = (text: string): boolean => /^[A-Z0-9]{4}[A-Z]{2}[A-Z0-9]{2}([A-Z0-9]{3})?$/.test(text)
