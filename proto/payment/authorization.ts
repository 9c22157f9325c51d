// Reads what auditors and vendors signed about a payment. Checks signature, network and payment before anything in it
// is used.

import { bytesOfHex, isHex, toHex } from '../bytes.ts'
import type { Certificate } from '../certificates.ts'
import type { Digest } from '../crypto/hash.ts'
import { signatureBytes } from '../crypto/keys.ts'
import { MupibError } from '../errors.ts'
import { FieldReader } from '../field-reader.ts'
import {
  type Authorization,
  decodeStatement,
  type Receipt,
  type SignedStatement,
  type Statement,
  type StatementJson,
  type StatementKind,
  verifyStatement,
} from '../statements.ts'
import type { Members } from './members.ts'

/** A network, and who its members are. */
interface KnownNetwork {
  readonly network: Digest
  readonly members: Members
}

/** Reads a statement from JSON without checking its signature. Throws `malformed`. */
export function statementFromJson<K extends StatementKind>(
  kind: K,
  value: unknown,
): SignedStatement<Extract<Statement, { kind: K }>> {
  const fields = new FieldReader(value, kind, 'malformed')
  const hexOf = (name: keyof StatementJson): Uint8Array => {
    const text = fields.text(name)
    return isHex(text) ? bytesOfHex(text) : fields.fail(name, 'lower-case hex')
  }
  const statement = decodeStatement(kind, hexOf('content'), hexOf('signature'))
  fields.end()
  return statement
}

/** Returns a statement as one word, for a URL: signature, then content, in hex. */
export const statementToText = ({ signature, content }: SignedStatement): string => toHex(signature) + toHex(content)

/** Splits what `statementToText` wrote. Checks nothing. */
export const statementJsonOf = (text: string): StatementJson => ({
  signature: text.slice(0, 2 * signatureBytes),
  content: text.slice(2 * signatureBytes),
})

function checkSigned(
  signed: SignedStatement,
  network: Digest,
  payload: Digest,
  signer: { readonly name: string; readonly publicKey: Uint8Array },
): void {
  const { kind } = signed.statement
  if (signed.statement.network !== network) throw new MupibError('wrong_network', `a ${kind} of another network`)
  if (!verifyStatement(signed, signer.publicKey))
    throw new MupibError('bad_signature', `a ${kind} that ${signer.name} did not sign`, { field: kind })
  if (signed.statement.payload !== payload)
    throw new MupibError('bad_signature', `${signer.name} signed a ${kind} about another payment`, { field: kind })
}

/**
 * Reads an auditor's authorization or transfer for a payment. If it comes from the auditor itself, any of its
 * certificates will do. If somebody else passes it on, the certificate must be alive, because a thief of the key could
 * have signed it with any date. Throws `malformed`, `wrong_network`, `bad_signature`, `certificate_dead`,
 * `not_admitted`.
 */
export function readAuditorStatement<K extends 'authorization' | 'transfer'>(
  kind: K,
  value: unknown,
  { members, network }: KnownNetwork,
  auditor: string,
  payload: Digest,
  toldBy: 'auditor' | 'another' = 'auditor',
): SignedStatement<Extract<Statement, { kind: K }>> {
  const signed = statementFromJson(kind, value)
  const { signer }: Statement = signed.statement
  const certificate = members.certificateOf('auditor', auditor, signer)
  if (toldBy === 'another' && !members.stillBinds(signer, Date.now()))
    throw new MupibError('certificate_dead', `an ${kind} under a revoked or expired certificate of ${auditor}`, {
      field: kind,
    })
  checkSigned(signed, network, payload, { name: auditor, publicKey: certificate.publicKey })
  return signed
}

/** Reads an authorization: `readAuditorStatement`. */
export const readAuthorization = (
  value: unknown,
  home: KnownNetwork,
  auditor: string,
  payload: Digest,
  toldBy?: 'auditor' | 'another',
): SignedStatement<Authorization> => readAuditorStatement('authorization', value, home, auditor, payload, toldBy)

/** Checks a vendor's receipt for an item. Throws `wrong_network`, `bad_signature`. */
export function checkReceipt(
  receipt: SignedStatement<Receipt>,
  network: Digest,
  vendor: Pick<Certificate, 'name'> & { readonly publicKey: Uint8Array },
  payload: Digest,
  item: string,
): void {
  checkSigned(receipt, network, payload, vendor)
  if (receipt.statement.item !== item)
    throw new MupibError('bad_signature', `${vendor.name} signed a receipt for another item`, { field: 'receipt' })
}
