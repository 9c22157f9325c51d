// Between serials, which name banks, and tokens in verdicts, which name certificates.

import type { Digest } from '../crypto/hash.ts'
import { MupibError } from '../errors.ts'
import type { Serial } from '../serial.ts'
import type { TokenVerdict, TransactionVerdict } from '../verdict.ts'
import type { Members } from './members.ts'

/** Finds the name of a bank by its certificate. */
interface BankNames {
  ofCertificate(fingerprint: Digest): { readonly name: string } | undefined
}

/** Formats a serial with the bank's name, or with the start of the certificate's fingerprint if the bank is unknown. */
export function serialText(members: BankNames, bank: Digest, publication: number, index: number): string {
  return `${members.ofCertificate(bank)?.name ?? bank.slice(0, 16)}-${publication}-${index}`
}

/**
 * Returns the certificates of the bank in a serial. Publications are numbered for each bank, so any of them may have
 * signed it. Throws `not_found`.
 */
export function banksOf(members: Members, { bank }: Serial): Digest[] {
  const known = members.find('bank', bank)
  if (known) return known.certificates.map(({ fingerprint }) => fingerprint)
  throw new MupibError('not_found', `the ledger knows no bank "${bank}"`)
}

/** Returns a test for the token with a serial. Genesis does not name a certificate that came later, so that passes for any bank's. */
export const hasSerial =
  (members: Members, { bank, publication, index }: Serial) =>
  (token: TokenVerdict): boolean =>
    token.publication === publication &&
    token.index === index &&
    token.reason !== 'bank_unknown' &&
    (members.bankOf(token.bank)?.name ?? bank) === bank

/** Where a token is in a decided record. */
export interface TokenPlace {
  readonly transaction: number
  readonly token: number
  readonly isConsumed: boolean
}

/** Finds a token in a decided record: where it was consumed, or else where it comes first. */
export function placeOf(
  transactions: readonly TransactionVerdict[],
  isNamed: (token: TokenVerdict, of: TransactionVerdict) => boolean,
): TokenPlace | undefined {
  const places = transactions.flatMap((of, transaction) =>
    of.tokens.flatMap((judged, token) =>
      isNamed(judged, of) ? [{ transaction, token, isConsumed: judged.use === 'consumed' }] : [],
    ),
  )
  return places.find(({ isConsumed }) => isConsumed) ?? places[0]
}
