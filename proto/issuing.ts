// Creates the certificates that certificates.ts reads. A file of its own, so that commands that only read
// certificates do not wait for the library to load.
import 'reflect-metadata'
import * as x509 from '@peculiar/x509'
import { bytesEqual, fromHex, toHex } from './bytes.ts'
import {
  type Certificate,
  currencyExtension,
  currencyValue,
  parseCertificate,
  refuse,
  replacedKeysExtension,
  roleExtension,
  roleValue,
  splitCertificate,
  subjectOf,
} from './certificates.ts'
import { sha256 } from './crypto/hash.ts'
import { type SigningKey, signatureBytes, signUntagged, spkiOf } from './crypto/keys.ts'
import { MupibError } from './errors.ts'
import type { Currency } from './money.ts'
import { isName, type Role } from './records.ts'

interface Validity {
  /** Milliseconds since 1970; X.509 stores whole seconds, so both are rounded down. */
  readonly notBefore: number
  readonly notAfter: number
}

export interface RootRequest extends Validity {
  readonly name: string
  readonly key: SigningKey
  /** A positive number as hex; random if omitted. */
  readonly serialNumber?: string
}

export interface CertificateRequest extends Validity {
  readonly issuer: Certificate
  readonly issuerKey: SigningKey
  readonly name: string
  readonly role: Exclude<Role, 'authority'>
  readonly publicKey: Uint8Array
  /** For banks. */
  readonly currency?: Currency | undefined
  /** For users and vendors, as hex. */
  readonly replacedKeys?: readonly string[]
  readonly serialNumber?: string
}

/** Creates the authority's self-signed root certificate. */
export async function createRootCertificate(request: RootRequest): Promise<Certificate> {
  return create({
    ...request,
    role: 'authority',
    publicKey: request.key.publicKey,
    issuerName: undefined,
    issuerKey: request.key,
  })
}

/** Issues a certificate under a root. Throws `bad_certificate` if the request or the issuer is unsuitable. */
export async function issueCertificate(request: CertificateRequest): Promise<Certificate> {
  const { issuer, issuerKey } = request
  if (issuer.role !== 'authority') throw new MupibError('bad_certificate', `a ${issuer.role} issues no certificates`)
  if (!bytesEqual(issuer.facts.publicKey, issuerKey.publicKey))
    throw new MupibError('bad_certificate', 'the issuer key is not that of the issuer certificate')
  return create({ ...request, issuerName: issuer.name })
}

/** Reissues an earlier certificate with the same name and role, for the same or a new key. */
export async function renewCertificate(
  earlier: Certificate,
  request: Omit<CertificateRequest, 'name' | 'role' | 'publicKey'> & { readonly publicKey?: Uint8Array },
): Promise<Certificate> {
  if (earlier.role === 'authority') throw new MupibError('bad_certificate', 'a root is not renewed but replaced')
  return issueCertificate({ publicKey: earlier.facts.publicKey, ...request, name: earlier.name, role: earlier.role })
}

/** RFC 7093, method 1: the leftmost 160 bits of SHA-256 over the key. */
const keyIdentifier = (publicKey: Uint8Array): string => toHex(sha256(publicKey).subarray(0, 20))

function randomSerial(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(16))
  // makes the number positive and its encoding as short as possible
  bytes[0] = (bytes[0]! & 0x3f) | 0x40
  return toHex(bytes)
}

/** An OCTET STRING (ITU-T X.690, 8.7) with its length in the shortest form. */
function derOctets(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  const { length } = bytes
  const short = length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff]
  return Uint8Array.of(0x04, ...short, ...bytes)
}

function extensionsOf({ role, publicKey, issuerKey, currency, replacedKeys = [] }: Creation): x509.Extension[] {
  const isRoot = role === 'authority'
  const usage = isRoot
    ? x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign
    : x509.KeyUsageFlags.digitalSignature
  return [
    isRoot
      ? new x509.BasicConstraintsExtension(true, 0, true)
      : new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(usage, true),
    new x509.SubjectKeyIdentifierExtension(keyIdentifier(publicKey)),
    new x509.AuthorityKeyIdentifierExtension(keyIdentifier(issuerKey.publicKey)),
    new x509.Extension(roleExtension, false, roleValue(role)),
    ...(currency ? [new x509.Extension(currencyExtension, false, currencyValue(currency))] : []),
    ...(replacedKeys.length > 0
      ? [new x509.Extension(replacedKeysExtension, false, derOctets(fromHex(replacedKeys.join(''))))]
      : []),
  ]
}

interface Creation extends Validity {
  readonly name: string
  readonly role: Role
  readonly publicKey: Uint8Array
  /** Undefined if self-signed. */
  readonly issuerName: string | undefined
  readonly issuerKey: SigningKey
  readonly currency?: Currency | undefined
  readonly replacedKeys?: readonly string[]
  readonly serialNumber?: string
}

async function create(creation: Creation): Promise<Certificate> {
  const { name, role, publicKey, issuerName, issuerKey } = creation
  if (!isName(name)) refuse(`one for '${name}', which is no name`)
  const notBefore = Math.floor(creation.notBefore / 1000) * 1000
  const notAfter = Math.floor(creation.notAfter / 1000) * 1000
  if (!(notBefore >= 0 && notBefore <= notAfter && notAfter < Date.UTC(10_000, 0)))
    refuse('one that ends before it begins, or beyond the year 9999')
  const parameters = {
    serialNumber: creation.serialNumber ?? randomSerial(),
    subject: subjectOf(name, role),
    issuer: subjectOf(issuerName ?? name, 'authority'),
    notBefore: new Date(notBefore),
    notAfter: new Date(notAfter),
    publicKey: new x509.PublicKey(new Uint8Array(spkiOf(publicKey))),
    extensions: extensionsOf(creation),
    signingAlgorithm: { name: 'Ed25519' },
  }
  // Ed25519 signs the certificate's content, which the library exposes only in a finished certificate. So build one
  // with a blank signature, and fill that in. Our own keys sign, so no second handle to a key exists.
  const draft = await x509.X509CertificateGenerator.create({ ...parameters, signature: new Uint8Array(signatureBytes) })
  const der = new Uint8Array(draft.rawData)
  der.set(signUntagged(splitCertificate(der).tbs, issuerKey), der.length - signatureBytes)
  return parseCertificate(der)
}
