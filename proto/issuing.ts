// Creates the certificates that certificates.ts reads. A file of its own, so that commands that only read
// certificates do not wait for the library to load. All have one form, which this file gives in ASN.1 (RFC 5280, 4.1).
// An X.509 library takes milliseconds for each, and the authority issues thousands in one batch.
import * as asn1 from 'asn1js'
import { bytesEqual, fromHex, toHex } from './bytes.ts'
import {
  authorityKeyIdentifier,
  basicConstraints,
  type Certificate,
  currencyExtension,
  currencyValue,
  keyUsage,
  parseCertificate,
  refuse,
  replacedKeysExtension,
  roleExtension,
  roleValue,
  subjectKeyIdentifier,
} from './certificates.ts'
import { sha256 } from './crypto/hash.ts'
import { type SigningKey, signUntagged } from './crypto/keys.ts'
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
const keyIdentifier = (publicKey: Uint8Array): Uint8Array => sha256(publicKey).subarray(0, 20)

function randomSerial(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(16))
  // makes the number positive and its encoding as short as possible
  bytes[0] = (bytes[0]! & 0x3f) | 0x40
  return toHex(bytes)
}

const derOf = (element: asn1.AsnType): Uint8Array => new Uint8Array(element.toBER())
const sequence = (...value: asn1.AsnType[]): asn1.Sequence => new asn1.Sequence({ value })
const octets = (valueHex: Uint8Array): asn1.OctetString => new asn1.OctetString({ valueHex })
const bits = (valueHex: Uint8Array, unusedBits = 0): asn1.BitString => new asn1.BitString({ valueHex, unusedBits })
const identifier = (value: string): asn1.ObjectIdentifier => new asn1.ObjectIdentifier({ value })
const tagged = (tagNumber: number) => ({ idBlock: { tagClass: 3, tagNumber } })
const isTrue = new asn1.Boolean({ value: true })
const ed25519 = sequence(identifier('1.3.101.112'))

/** A UTCTime ends with the year 2049. */
const time = (milliseconds: number): asn1.UTCTime =>
  new (milliseconds < Date.UTC(2050, 0) ? asn1.UTCTime : asn1.GeneralizedTime)({ valueDate: new Date(milliseconds) })

/** Returns what `subjectOf` shows: CN, OU and O. */
function distinguishedName(name: string, role: Role): asn1.Sequence {
  const attribute = (id: string, value: string): asn1.Set =>
    new asn1.Set({ value: [sequence(identifier(id), new asn1.PrintableString({ value }))] })
  return sequence(attribute('2.5.4.3', name), attribute('2.5.4.11', role), attribute('2.5.4.10', 'mupib'))
}

const extension = (id: string, der: Uint8Array): asn1.Sequence => sequence(identifier(id), octets(der))
const critical = (id: string, value: asn1.AsnType): asn1.Sequence =>
  sequence(identifier(id), isTrue, octets(derOf(value)))

/** A root may issue certificates, but none that may issue in turn. Its key usage is keyCertSign and cRLSign. */
const rootExtensions = [
  critical(basicConstraints, sequence(isTrue, new asn1.Integer({ value: 0 }))),
  critical(keyUsage, bits(Uint8Array.of(0b0000_0110), 1)),
]

/** Any other party may issue none. Its key usage is digitalSignature. */
const partyExtensions = [
  critical(basicConstraints, sequence()),
  critical(keyUsage, bits(Uint8Array.of(0b1000_0000), 7)),
]

function extensionsOf({ role, publicKey, issuerKey, currency, replacedKeys = [] }: Creation): asn1.Sequence {
  const issuer = new asn1.Primitive({ ...tagged(0), valueHex: keyIdentifier(issuerKey.publicKey) })
  return sequence(
    ...(role === 'authority' ? rootExtensions : partyExtensions),
    extension(subjectKeyIdentifier, derOf(octets(keyIdentifier(publicKey)))),
    extension(authorityKeyIdentifier, derOf(sequence(issuer))),
    extension(roleExtension, roleValue(role)),
    ...(currency ? [extension(currencyExtension, currencyValue(currency))] : []),
    ...(replacedKeys.length > 0
      ? [extension(replacedKeysExtension, derOf(octets(fromHex(replacedKeys.join('')))))]
      : []),
  )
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

function create(creation: Creation): Certificate {
  const { name, role, publicKey, issuerName, issuerKey } = creation
  if (!isName(name)) refuse(`one for '${name}', which is no name`)
  const notBefore = Math.floor(creation.notBefore / 1000) * 1000
  const notAfter = Math.floor(creation.notAfter / 1000) * 1000
  if (!(notBefore >= 0 && notBefore <= notAfter && notAfter < Date.UTC(10_000, 0)))
    refuse('one that ends before it begins, or beyond the year 9999')
  const signed = sequence(
    // Version 3 has the number 2.
    new asn1.Constructed({ ...tagged(0), value: [new asn1.Integer({ value: 2 })] }),
    asn1.Integer.fromBigInt(`0x${creation.serialNumber ?? randomSerial()}`),
    ed25519,
    distinguishedName(issuerName ?? name, 'authority'),
    sequence(time(notBefore), time(notAfter)),
    distinguishedName(name, role),
    sequence(ed25519, bits(publicKey)),
    new asn1.Constructed({ ...tagged(3), value: [extensionsOf(creation)] }),
  )
  return parseCertificate(derOf(sequence(signed, ed25519, bits(signUntagged(derOf(signed), issuerKey)))))
}
