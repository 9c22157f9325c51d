// X.509 certificates (RFC 5280) with Ed25519 keys (RFC 8410). The authority is the root; under it are banks,
// auditors, vendors, users and validators. An extension of our own holds the role, and the subject's OU repeats it
// for people and openssl. This file reads them; issuing.ts writes them.
//
// The reader uses no library. It accepts only the form that the authority issues, and ignores unknown extensions that
// are not critical. Every command reads certificates, and `@peculiar/x509` would take a quarter of the time of `user
// pay`. Node's `X509Certificate` is missing in browsers, shows no extensions, and prefers PEM text hidden inside a
// certificate to the certificate itself. A test flips every bit of a certificate, and compares whatever is still
// accepted with OpenSSL.

import { bytesEqual, toHex, toLatin1 } from './bytes.ts'
import { sha256Hex } from './crypto/hash.ts'
import { publicKeyOfSpki, signatureBytes, verifyUntagged } from './crypto/keys.ts'
import { derToPem, pemToDer } from './crypto/pem.ts'
import { publicKeyFault } from './crypto/public-key.ts'
import { MupibError } from './errors.ts'
import type { Genesis } from './genesis.ts'
import { limits } from './limits.ts'
import { type Currency, currencyText, parseCurrency } from './money.ts'
import { type CertificateFacts, isName, type Role, roles } from './records.ts'
import { isoTime } from './time.ts'

/**
 * Our extension: a UTF8String with the role. The arc is RFC 5612's example number; the extension is not critical, so
 * others can verify these certificates.
 */
export const roleExtension = '1.3.6.1.4.1.32473.17.1'
/**
 * Another extension, in certificates of users and vendors: an OCTET STRING with the person's earlier keys, 32 bytes
 * each.
 */
export const replacedKeysExtension = '1.3.6.1.4.1.32473.17.2'
/** A third, in a bank's certificate: a UTF8String with its currency and the decimals, such as `EUR:2`. */
export const currencyExtension = '1.3.6.1.4.1.32473.17.3'

/** A parsed certificate of the form that this file defines. `checkIssuer` says who issued it. */
export interface Certificate {
  readonly facts: CertificateFacts
  readonly role: Role
  readonly name: string
  /** The subject that it names as its issuer. */
  readonly issuer: string
  /** The person's earlier public keys, as hex. Trust belongs to the person, not to the key. */
  readonly replacedKeys: readonly string[]
  /** Only a bank names one. */
  readonly currency?: Currency
  /** Positive, as hex. */
  readonly serialNumber: string
  readonly der: Uint8Array
}

/**
 * Parses a DER or PEM certificate and checks that it has the form this file defines: an Ed25519 key, one name and
 * role, matching constraints. Does not check its signature. Throws `bad_certificate`.
 */
export function parseCertificate(derOrPem: Uint8Array | string): Certificate {
  const der = typeof derOrPem === 'string' ? pemToDer(derOrPem) : new Uint8Array(derOrPem)
  if (der.length > limits.certificateBytes) refuse(`more than ${limits.certificateBytes} bytes`)
  try {
    return parse(der)
  } catch (cause) {
    if (cause instanceof MupibError && cause.code === 'bad_certificate') throw cause
    throw new MupibError('bad_certificate', 'not an X.509 certificate of an Ed25519 key', { cause })
  }
}

/**
 * Checks that one of the roots issued the certificate (or is it) and, if a time is given, that both are valid then.
 * Returns the root. Throws `bad_certificate`.
 */
export function checkIssuer(certificate: Certificate, roots: readonly Certificate[], atMs?: number): Certificate {
  const { tbs, signature } = splitCertificate(certificate.der)
  const root = roots.find(
    candidate =>
      candidate.role === 'authority' &&
      certificate.issuer === subjectOf(candidate.name, 'authority') &&
      (certificate.role !== 'authority' || bytesEqual(certificate.der, candidate.der)) &&
      verifyUntagged(tbs, candidate.facts.publicKey, signature),
  )
  if (!root) refuse(`that of ${certificate.name}, which no root certificate issued`)
  for (const { name, facts } of atMs === undefined ? [] : [certificate, root])
    if (atMs! < facts.notBefore || atMs! > facts.notAfter) refuse(`that of ${name}, not valid at ${isoTime(atMs!)}`)
  return root
}

export const certificateToPem = (certificate: Certificate): string => derToPem(certificate.der)

/**
 * Checks the certificates in a genesis file against what the file says about them. Throws `bad_genesis` with the
 * field.
 */
export function checkGenesisCertificates(genesis: Genesis): void {
  const at = <T>(field: string, right: string, check: () => T): T => {
    try {
      return check()
    } catch (cause) {
      const why = cause instanceof Error ? cause.message : String(cause)
      throw new MupibError('bad_genesis', `${field}: ${why}`, { field, hint: right, cause })
    }
  }
  const roots = genesis.roots.map((root, i) =>
    at(`roots[${i}]`, 'a self-signed root certificate as `mupib testnet generate` makes them', () => {
      const certificate = parseCertificate(root.der)
      checkIssuer(certificate, [certificate])
      return certificate
    }),
  )
  at('authority', 'the key and the fingerprint of one of the roots', () => {
    const root = roots.find(({ facts }) => facts.fingerprint === genesis.authority.fingerprint)
    if (!root || !bytesEqual(root.facts.publicKey, genesis.authority.publicKey))
      refuse('not that of the authority: another key')
  })
  genesis.members.forEach((member, i) => {
    at(`members[${i}].certificate`, 'a certificate of this name, role, key and validity, issued by a root', () => {
      const certificate = parseCertificate(member.certificateDer)
      checkIssuer(certificate, roots)
      const { facts, name, role } = certificate
      if (name !== member.name || role !== member.role) refuse(`that of the ${role} ${name}`)
      if (!bytesEqual(facts.publicKey, member.certificate.publicKey)) refuse('of another key')
      if (facts.notBefore !== member.certificate.notBefore || facts.notAfter !== member.certificate.notAfter)
        refuse('of another validity')
    })
  })
}

/** Throws `bad_certificate`. */
export function refuse(what: string): never {
  throw new MupibError('bad_certificate', `a certificate that is refused: ${what}`)
}

/** The distinguished name of a party. */
export const subjectOf = (name: string, role: Role): string => `CN=${name}, OU=${role}, O=mupib`

/** Encodes a short ASCII text as a UTF8String. */
const derText = (text: string): Uint8Array<ArrayBuffer> =>
  Uint8Array.of(0x0c, text.length, ...new TextEncoder().encode(text))

/** The value of the role's extension. */
export const roleValue = (role: Role): Uint8Array<ArrayBuffer> => derText(role)

/** The value of the currency's extension. */
export const currencyValue = (currency: Currency): Uint8Array<ArrayBuffer> => derText(currencyText(currency))

/** By their encoded identifiers. */
const attributes: Readonly<Record<string, string>> = { '0603550403': 'CN', '060355040b': 'OU', '060355040a': 'O' }

/** Reads a distinguished name as `subjectOf` writes it. Values are UTF8String or PrintableString. */
function nameOf(element: Uint8Array): string {
  const parts = partsOf(element).map(set => {
    const [type, value] = partsOf(contentOf(set, 0x31))
    const text = toLatin1(contentOf(value!, value![0] === 0x0c ? 0x0c : 0x13))
    if (!isName(text)) refuse(`${JSON.stringify(text)} is no name`)
    return `${attributes[toHex(type!)] ?? refuse('a name with other parts than CN, OU and O')}=${text}`
  })
  return parts.join(', ')
}

/** Reads a UTCTime, whose years are 1950 to 2049, or a GeneralizedTime (RFC 5280, 4.1.2.5). */
function timeOf(element: Uint8Array): number {
  const isShort = element[0] === 0x17
  const text = toLatin1(contentOf(element, isShort ? 0x17 : 0x18))
  const whole = isShort ? `${text < '5' ? 20 : 19}${text}` : text
  const iso = whole.replace(/^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)Z$/, '$1-$2-$3T$4:$5:$6.000Z')
  if (iso === whole || new Date(iso).toJSON() !== iso) refuse('a time that does not exist')
  return Date.parse(iso)
}

function parse(der: Uint8Array): Certificate {
  const fields = partsOf(splitCertificate(der).tbs)
  // RFC 5280, 4.1
  const [version, serial, algorithm, issuer, validity, subject, spki, tagged] = fields
  if (fields.length !== 8 || toHex(version!) !== 'a003020102' || toHex(algorithm!) !== ed25519Identifier)
    refuse('not of version 3 with Ed25519')
  const [notBefore, notAfter] = partsOf(validity!).map(timeOf)
  const extensions = extensionsIn(contentOf(tagged!, 0xa3))
  const publicKey = publicKeyOfSpki(spki!)
  const fault = publicKeyFault(publicKey)
  if (fault !== undefined) refuse(`its key is not ${fault}`)
  const subjectName = nameOf(subject!)
  const name = /^CN=([^,]*)/.exec(subjectName)?.[1] ?? ''
  const role = roleOf(extensions.get(roleExtension))
  if (subjectName !== subjectOf(name, role)) refuse(`its subject is not ${subjectOf(name, role)}`)
  checkConstraints(extensions, role)
  const replacedKeys = replacedKeysOf(extensions.get(replacedKeysExtension), role, toHex(publicKey))
  const serialNumber = toHex(contentOf(serial!, 0x02))
  if (!/^[0-7][0-9a-f]{1,39}$/.test(serialNumber) || /^0+$/.test(serialNumber))
    refuse('its serial number is not positive, of at most 20 bytes')
  const facts = {
    fingerprint: sha256Hex(der),
    publicKey,
    notBefore: notBefore!,
    notAfter: notAfter!,
  }
  if (!(facts.notBefore >= 0 && facts.notBefore <= facts.notAfter)) refuse('it ends before it begins')
  const currency = currencyOf(extensions.get(currencyExtension), role)
  return { facts, role, name, issuer: nameOf(issuer!), replacedKeys, ...(currency && { currency }), serialNumber, der }
}

function currencyOf(value: Uint8Array | undefined, role: Role): Currency | undefined {
  if (!value) return undefined
  const currency = parseCurrency(toLatin1(contentOf(value, 0x0c)))
  if (role !== 'bank' || !bytesEqual(value, currencyValue(currency)))
    refuse('its currency lacks the decimals, or it is of no bank')
  return currency
}

function roleOf(value: Uint8Array | undefined): Role {
  const role = (Object.keys(roles) as Role[]).find(known => value && bytesEqual(value, roleValue(known)))
  return role ?? refuse(`no role in the extension ${roleExtension}`)
}

function replacedKeysOf(value: Uint8Array | undefined, role: Role, publicKey: string): string[] {
  if (!value) return []
  const { start, end } = derElement(value, 0, 0x04)
  const keys = toHex(value.subarray(start, end)).match(/.{64}/g) ?? []
  const isWhole = end === value.length && keys.length * 32 === end - start
  const isParty = role === 'user' || role === 'vendor'
  if (!isParty || !isWhole || keys.length === 0 || keys.length > limits.replacedKeys)
    refuse('the keys that it replaces are not 32 bytes each, or it is of neither user nor vendor')
  if (new Set([publicKey, ...keys]).size <= keys.length) refuse('it replaces its own key, or one key twice')
  return keys
}

export const basicConstraints = '2.5.29.19'
export const keyUsage = '2.5.29.15'
export const subjectKeyIdentifier = '2.5.29.14'
export const authorityKeyIdentifier = '2.5.29.35'

/** By the DER content of their identifiers. */
const knownExtensions = new Map([
  ['551d13', basicConstraints],
  ['551d0f', keyUsage],
  ['551d0e', subjectKeyIdentifier],
  ['551d23', authorityKeyIdentifier],
  ['2b0601040181fd591101', roleExtension],
  ['2b0601040181fd591102', replacedKeysExtension],
  ['2b0601040181fd591103', currencyExtension],
])

/** Returns the values of extensions by identifier. */
function extensionsIn(list: Uint8Array): Map<string, Uint8Array> {
  const values = new Map<string, Uint8Array>()
  for (const parts of partsOf(list).map(partsOf)) {
    const identifier = toHex(contentOf(parts[0]!, 0x06))
    const isFlagged = parts.length === 3 && contentOf(parts[1]!, 0x01).length === 1
    if ((parts.length !== 2 && !isFlagged) || !/[0-7].$/.test(identifier)) refuse('an extension that cannot be read')
    const type = knownExtensions.get(identifier) ?? `0x${identifier}`
    if (values.has(type)) refuse(`the extension ${type} stands twice`)
    if (isTrue(parts[1]) && !knownExtensions.has(identifier)) refuse(`the extension ${type} is critical and unknown`)
    values.set(type, contentOf(parts.at(-1)!, 0x04))
  }
  return values
}

// in the first byte of a key usage (RFC 5280, 4.2.1.3)
const digitalSignature = 0x80
const keyCertSign = 0x04

function checkConstraints(extensions: ReadonlyMap<string, Uint8Array>, role: Role): void {
  const isRoot = role === 'authority'
  const constraints = extensions.get(basicConstraints)
  if (!constraints || isTrue(partsOf(constraints)[0]) !== isRoot)
    refuse(isRoot ? 'a root that may not issue' : `a ${role} that may issue`)
  const bits = extensions.get(keyUsage)
  const [unused = 0, first = 0, second] = bits ? contentOf(bits, 0x03) : []
  const usages = second === undefined ? first - (first % 2 ** unused) : first
  if ((usages & (isRoot ? keyCertSign : digitalSignature)) === 0)
    refuse(isRoot ? 'a root without keyCertSign' : 'without digitalSignature')
  if (!isRoot && (usages & keyCertSign) !== 0) refuse(`a ${role} with keyCertSign`)
}

// AlgorithmIdentifier of Ed25519: the number 1.3.101.112, no parameters (RFC 8410)
const ed25519Identifier = '300506032b6570'

/** The signed bytes and the signature of a certificate: SEQUENCE { tbs, algorithm, BIT STRING }. */
function splitCertificate(der: Uint8Array): { tbs: Uint8Array; signature: Uint8Array } {
  const whole = derElement(der, 0, 0x30)
  if (whole.end !== der.length) refuse('bytes after its end')
  const tbs = derElement(der, whole.start, 0x30)
  const algorithm = derElement(der, tbs.end, 0x30)
  if (toHex(der.subarray(tbs.end, algorithm.end)) !== ed25519Identifier) refuse('one not signed with Ed25519')
  const bits = derElement(der, algorithm.end, 0x03)
  if (bits.end !== whole.end || bits.end - bits.start !== signatureBytes + 1 || der[bits.start] !== 0)
    refuse('its signature is not one of Ed25519')
  return { tbs: der.subarray(whole.start, tbs.end), signature: der.subarray(bits.start + 1, bits.end) }
}

/** A BOOLEAN that is false is usually left out. */
const isTrue = (element: Uint8Array | undefined): boolean => element?.[0] === 0x01 && element[2] !== 0

function contentOf(element: Uint8Array, tag: number): Uint8Array {
  const { start, end } = derElement(element, 0, tag)
  if (end !== element.length) refuse('bytes after the end of a field')
  return element.subarray(start, end)
}

/** Returns the elements of a SEQUENCE, each with its tag and length. */
function partsOf(sequence: Uint8Array): Uint8Array[] {
  const parts: Uint8Array[] = []
  for (let rest = contentOf(sequence, 0x30); rest.length > 0; rest = rest.subarray(parts.at(-1)!.length))
    parts.push(rest.subarray(0, derElement(rest, 0, rest[0]!).end))
  return parts
}

/** Finds the content of the DER element at an offset (lengths up to 65,535, in shortest form). */
function derElement(der: Uint8Array, at: number, tag: number): { start: number; end: number } {
  const first = der[at + 1] ?? 0xff
  let start = at + 2
  let length = first
  if (first > 0x82 || first === 0x80) refuse('cut short')
  if (first > 0x80) {
    const count = first & 0x7f
    length = 0
    for (let i = 0; i < count; i++) length = length * 256 + (der[start + i] ?? 0)
    start += count
    if (length < (count === 1 ? 128 : 256)) refuse('a length that is not the shortest')
  }
  if (der[at] !== tag || start + length > der.length) refuse('cut short')
  return { start, end: start + length }
}

/** Returns a certificate's key and those that it replaces, in hex. */
export const certifiedKeys = ({ facts, replacedKeys }: Certificate): string[] => [
  toHex(facts.publicKey),
  ...replacedKeys,
]
