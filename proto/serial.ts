// Serials as people write them: BANK-PUBLICATION-INDEX.
import { MupibError } from './errors.ts'

export interface Serial {
  readonly bank: string
  readonly publication: number
  readonly index: number
}

/** Parses a serial; the bank's name may contain dashes. Throws `usage`. */
export function parseSerial(text: string): Serial {
  const match = /^(.+)-(\d{1,15})-(\d{1,9})$/.exec(text)
  if (!match)
    throw new MupibError('usage', `"${text}" is no serial`, {
      hint: 'a serial looks like bank-12-7: bank, publication, index',
    })
  return { bank: match[1]!, publication: Number(match[2]), index: Number(match[3]) }
}
