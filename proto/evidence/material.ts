// Finds payments and statements in replies of services and output of commands: a sale, a stored payment, a wallet's
// entries, or the statement itself.

import type { Digest } from '../crypto/hash.ts'
import { statementFromJson } from '../payment/authorization.ts'
import { certificateBytes } from '../payment/certificate-text.ts'
import { type PresentedPayment, presentedFromJson } from '../payment/payment.ts'
import type { SignedStatement, Statement, StatementKind } from '../statements.ts'

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/** A sale has what was signed about it in a separate field. */
function signedIn(value: unknown): Record<string, unknown> {
  if (!isObject(value)) return {}
  return isObject(value.evidence) ? value.evidence : value
}

/** Returns the payment as presented. Throws `bad_input` with the field. */
export function paymentIn(value: unknown, network: Digest, where: string): PresentedPayment {
  const { holder, groups, payment, information } = signedIn(value)
  return presentedFromJson({ holder, groups, payment, information }, network, where)
}

/** Returns all statements of a kind, from every entry of a list. Does not verify them. Throws `malformed`. */
export function statementsIn<K extends StatementKind>(
  kind: K,
  value: unknown,
): SignedStatement<Extract<Statement, { kind: K }>>[] {
  if (Array.isArray(value)) return value.flatMap(entry => statementsIn(kind, entry))
  const given = signedIn(value)
  const found = 'content' in given ? given : given[kind]
  return found === undefined ? [] : [statementFromJson(kind, found)]
}

/**
 * Returns the DER of the certificate of the vendor that presented the payment, if there is one beside it. Throws
 * `bad_certificate`.
 */
export function vendorCertificateIn(value: unknown): Uint8Array | undefined {
  const { vendorCertificate } = signedIn(value)
  return typeof vendorCertificate === 'string' ? certificateBytes(vendorCertificate) : undefined
}
