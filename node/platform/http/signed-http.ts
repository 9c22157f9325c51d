// Signed HTTP. A request's signature covers its caller's certificate, the recipient, a nonce, the time, method, path,
// and the length and hash of the body. All of that is in the headers, so it is checked before the body is read. A
// reply's signature covers the request, including its signature. A caller that knows the service's certificate uses a
// code under the key that the two share instead of a signature, and gets such a code back.
//
// TLS alone would leave nothing to show to a third party. HTTP Message Signatures (RFC 9421) have many options on which
// both sides must agree, and a fixed list of fields has none. The first call to a service costs about 0.3 ms, and a
// later one, with a code, a tenth of that.
import { randomUUID, timingSafeEqual } from 'node:crypto'
import { bytesEqual, bytesOfHex, toHex, Writer } from '../../../proto/bytes.ts'
import type { Certificate } from '../../../proto/certificates.ts'
import { type Digest, digestOf, sha256Hex } from '../../../proto/crypto/hash.ts'
import { sign, verify } from '../../../proto/crypto/keys.ts'
import { MupibError } from '../../../proto/errors.ts'
import { passing } from '../../../proto/memory/slab.ts'
import { certificateBytes, certificateToText, fingerprintOf } from '../../../proto/payment/certificate-text.ts'
import { type Role, roles } from '../../../proto/records.ts'
import type { CertificateChecks, Identity } from './identity.ts'
import { codeOf, type SharedKey, sharedKey } from './shared-key.ts'

export const signedHeaders = {
  certificate: 'mupib-certificate',
  to: 'mupib-to',
  time: 'mupib-time',
  nonce: 'mupib-nonce',
  body: 'mupib-body',
  signature: 'mupib-signature',
  code: 'mupib-code',
} as const

/** How far a request's time may be from the receiver's clock, in milliseconds. */
export const clockSkewMsMax = 300_000
export const nonceBytes = 16

export type Headers = Readonly<Record<string, string | string[] | undefined>>

/** A party by its role and name. */
export interface PartyName {
  readonly role: Role
  readonly name: string
}

/** The party from which a reply must come. */
export interface Replier extends PartyName {
  /** If given, no other key will do. */
  readonly publicKey?: Uint8Array
}

/** What a request's signature covers. */
interface RequestFacts {
  readonly network: Digest
  /** Fingerprint of the caller's certificate. */
  readonly caller: Digest
  readonly peer: PartyName
  /** Makes identical requests differ, and so their replies. */
  readonly nonce: string
  readonly time: number
  readonly method: string
  /** Including the query. */
  readonly path: string
  readonly bodyBytes: number
  readonly bodyHash: Digest
}

/**
 * What a reply's signature or code covers. Because it includes the request's own, the refusal of a garbled copy cannot
 * pass for the reply to the original.
 */
export interface SignedRequest {
  readonly digest: Digest
  /** The request's signature or code. */
  readonly proof: Uint8Array
}

/** A request as its caller sent it. */
interface SentRequest extends SignedRequest {
  /** The service's certificate and the key shared with it, if the request has a code. */
  readonly shared: { readonly service: Certificate; readonly key: SharedKey } | undefined
}

/** A request according to its headers, not verified yet. */
export interface ReceivedRequest extends SignedRequest {
  readonly facts: RequestFacts
  /** DER of the caller's certificate. */
  readonly certificate: Uint8Array
  readonly hasCode: boolean
}

function requestDigest(facts: RequestFacts): Digest {
  const { network, caller, peer, nonce, time, method, path, bodyBytes, bodyHash } = facts
  const writer = new Writer(256).digest(network).digest(caller).u8(roles[peer.role]).text(peer.name)
  writer.fixed(bytesOfHex(nonce), nonceBytes).u64(time).text(method).text(path).u64(bodyBytes).digest(bodyHash)
  return digestOf('request', writer.finish(passing))
}

function replyDigest({ digest, proof }: SignedRequest, status: number, body: Uint8Array): Digest {
  const writer = new Writer(144).digest(digest).bytes(proof).u16(status).digest(sha256Hex(body))
  return digestOf('reply', writer.finish(passing))
}

/**
 * Signs a request, or proves it by a code if the service's certificate is given. Returns its headers, and what the
 * reply must be signed over.
 */
export function signRequest(
  { network, certificate, key }: Identity,
  { role, name }: PartyName,
  { method, path, body }: { readonly method: string; readonly path: string; readonly body: Uint8Array },
  { service, time = Date.now() }: { readonly service?: Certificate | undefined; readonly time?: number } = {},
): { readonly headers: Record<string, string>; readonly signed: SentRequest } {
  // made from a store of random bytes, where `randomBytes` asks for each few
  const nonce = randomUUID().replaceAll('-', '')
  const bodyHash = sha256Hex(body)
  const content = { method, path, bodyBytes: body.length, bodyHash }
  const { fingerprint: caller, publicKey } = certificate.facts
  const digest = requestDigest({ network, caller, peer: { role, name }, nonce, time, ...content })
  const shared = service && { service, key: sharedKey(key, publicKey, service.facts.publicKey) }
  const proof = shared
    ? codeOf('requestCode', bytesOfHex(digest), shared.key)
    : sign('requestSignature', bytesOfHex(digest), key)
  const headers = {
    [signedHeaders.certificate]: certificateToText(certificate),
    [signedHeaders.to]: `${role}/${name}`,
    [signedHeaders.time]: String(time),
    [signedHeaders.nonce]: nonce,
    [signedHeaders.body]: bodyHash,
    [shared ? signedHeaders.code : signedHeaders.signature]: toHex(proof),
  }
  return { headers, signed: { digest, proof, shared } }
}

/**
 * Returns headers that sign a reply, or prove it by a code if the request had a valid one: `caller` is who sent it, if
 * that is certain.
 */
export function signReply(
  { certificate, key }: Identity,
  request: SignedRequest & { readonly hasCode?: boolean },
  caller: Certificate | undefined,
  status: number,
  body: Uint8Array,
): Record<string, string> {
  const digest = bytesOfHex(replyDigest(request, status, body))
  if (request.hasCode && caller) {
    const shared = sharedKey(key, caller.facts.publicKey, certificate.facts.publicKey)
    return { [signedHeaders.code]: toHex(codeOf('replyCode', digest, shared)) }
  }
  return {
    [signedHeaders.certificate]: certificateToText(certificate),
    [signedHeaders.signature]: toHex(sign('replySignature', digest, key)),
  }
}

/**
 * Returns what the reply to `GET /time` is signed over in place of a signed request. A nonce is shorter than any signature
 * or code, so that reply cannot pass for another.
 */
export const timeRequest = (network: Digest, nonce: string): SentRequest => ({
  digest: network,
  proof: bytesOfHex(nonce),
  shared: undefined,
})

function headerOf(headers: Headers, name: string, pattern: RegExp): string {
  const value = headers[name]
  if (typeof value !== 'string') throw new MupibError('bad_signature', `no header ${name}`, { field: name })
  if (!pattern.test(value))
    throw new MupibError('bad_signature', `the header ${name} is not as it should be`, { field: name })
  return value
}

const signatureOf = (headers: Headers): Uint8Array =>
  bytesOfHex(headerOf(headers, signedHeaders.signature, /^[0-9a-f]{128}$/))
const codeIn = (headers: Headers): Uint8Array => bytesOfHex(headerOf(headers, signedHeaders.code, /^[0-9a-f]{64}$/))

/** Returns whether a request or a reply has a code instead of a signature. */
export const hasCode = (headers: Headers): boolean => headers[signedHeaders.code] !== undefined

/** Returns whether somebody signed a request or a reply, or proved it by a code. */
export const isSigned = (headers: Headers): boolean =>
  headers[signedHeaders.signature] !== undefined || hasCode(headers)

/** Returns the length of the body that a request announces. Throws `bad_input` if it does not. */
export function announcedBytes(headers: Headers): number {
  const length = headers['content-length'] ?? '0'
  // "00" has the signature of "0", and would get a signed refusal from Fastify
  if (headers['transfer-encoding'] === undefined && /^(0|[1-9]\d{0,14})$/.test(String(length))) return Number(length)
  throw new MupibError('bad_input', 'a request says how long its body is', { field: 'content-length' })
}

/** Reads the headers of a signed request. Throws `bad_signature`, `bad_certificate`, `bad_input`. */
export function readRequest(
  network: Digest,
  { method, path, headers }: { readonly method: string; readonly path: string; readonly headers: Headers },
): ReceivedRequest {
  const certificate = certificateBytes(headerOf(headers, signedHeaders.certificate, /./))
  const [role, name] = headerOf(headers, signedHeaders.to, /^[a-z]+\/[^/]+$/).split('/') as [Role, string]
  if (!Object.hasOwn(roles, role))
    throw new MupibError('bad_signature', `"${role}" is no role`, { field: signedHeaders.to })
  const bodyBytes = announcedBytes(headers)
  // nothing covers the type, so only this one is possible, and a request with another gets no signed refusal
  if (headers['content-type'] !== (bodyBytes > 0 ? 'application/json' : undefined))
    throw new MupibError('bad_input', 'the body of a request is application/json', { field: 'content-type' })
  const facts = {
    network,
    caller: fingerprintOf(certificate),
    peer: { role, name },
    nonce: headerOf(headers, signedHeaders.nonce, /^[0-9a-f]{32}$/),
    time: Number(headerOf(headers, signedHeaders.time, /^\d{1,15}$/)),
    method,
    path,
    bodyBytes,
    bodyHash: headerOf(headers, signedHeaders.body, /^[0-9a-f]{64}$/),
  }
  const isCoded = hasCode(headers)
  const proof = isCoded ? codeIn(headers) : signatureOf(headers)
  return { facts, certificate, digest: requestDigest(facts), proof, hasCode: isCoded }
}

/**
 * Checks who sent a request; `checkBody` checks its body. Throws `bad_signature`, `bad_certificate`,
 * `certificate_dead`, `times`. Requests may be repeated, so what they do must be safe to repeat.
 */
export function verifyRequest(
  { certificate: own, key }: Identity,
  checks: CertificateChecks,
  { facts, certificate, digest, proof, hasCode }: ReceivedRequest,
  now: number,
  outlivesRoot?: (caller: Certificate) => boolean,
): Certificate {
  const { peer, time } = facts
  if (peer.name !== own.name || peer.role !== own.role)
    throw new MupibError('bad_signature', `this is the ${own.role} ${own.name}, not the ${peer.role} ${peer.name}`, {
      field: signedHeaders.to,
    })
  if (Math.abs(time - now) > clockSkewMsMax)
    throw new MupibError('times', 'the time of the request is too far from the time here', {
      field: signedHeaders.time,
      hint: 'set the clock',
    })
  const caller = checks.check(certificate, Object.keys(roles) as Role[], now, own, outlivesRoot)
  const { publicKey } = caller.facts
  const isProved = hasCode
    ? isCodeOf('requestCode', digest, () => sharedKey(key, publicKey, own.facts.publicKey), proof)
    : verify('requestSignature', bytesOfHex(digest), publicKey, proof)
  if (!isProved) throw new MupibError('bad_signature', 'the request is not signed by the key of its certificate')
  return caller
}

/** `key` may fail: a certificate's key need not be one with which another can be shared. */
function isCodeOf(
  domain: 'requestCode' | 'replyCode',
  digest: Digest,
  key: () => SharedKey,
  code: Uint8Array,
): boolean {
  try {
    return timingSafeEqual(codeOf(domain, bytesOfHex(digest), key()), code)
  } catch {
    return false
  }
}

/** Checks that this is the signed body. Throws `bad_signature`. */
export function checkBody({ facts }: ReceivedRequest, body: Uint8Array): void {
  if (body.length !== facts.bodyBytes || sha256Hex(body) !== facts.bodyHash)
    throw new MupibError('bad_signature', 'the body is not the one that was signed', { field: signedHeaders.body })
}

/**
 * Checks that the called party signed the reply, or proved it by a code. Throws `bad_signature`, `bad_certificate`,
 * `wrong_role`, `certificate_dead`, `not_admitted`.
 */
export function verifyReply(
  checks: CertificateChecks,
  from: Replier,
  request: SentRequest,
  reply: { readonly status: number; readonly headers: Headers; readonly body: Uint8Array },
  now: number,
): Certificate {
  const { status, headers, body } = reply
  const digest = replyDigest(request, status, body)
  const { shared } = request
  if (shared && hasCode(headers)) {
    // the service may have been revoked since the request
    if (isCodeOf('replyCode', digest, () => shared.key, codeIn(headers)))
      return checks.check(shared.service.der, [from.role], now)
    throw new MupibError('bad_signature', `the reply is not what ${from.name} signed`)
  }
  const signer = checks.check(certificateBytes(headerOf(headers, signedHeaders.certificate, /./)), [from.role], now)
  if (signer.name !== from.name)
    throw new MupibError('bad_signature', `the reply is signed by ${signer.name}, not by ${from.name}`)
  if (from.publicKey && !bytesEqual(signer.facts.publicKey, from.publicKey))
    throw new MupibError('bad_signature', `the reply is signed by another key of ${from.name}`, {
      hint: 'if it has just got a new key, restart it',
    })
  if (!verify('replySignature', bytesOfHex(digest), signer.facts.publicKey, signatureOf(headers)))
    throw new MupibError('bad_signature', `the reply is not what ${from.name} signed`)
  return signer
}
