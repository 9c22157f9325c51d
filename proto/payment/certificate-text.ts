// Certificates as they stand in JSON and in HTTP headers: the base64 of their DER.
import { fromBase64, toBase64 } from '../bytes.ts'
import type { Certificate } from '../certificates.ts'
import { type Digest, sha256Hex } from '../crypto/hash.ts'
import { MupibError } from '../errors.ts'
import { limits } from '../limits.ts'

/** A party sends its certificate with each request and each payment, so the recent ones are decoded only once. */
const recent = new Map<string, Uint8Array>()
const recentMax = 1_024

const fingerprints = new WeakMap<Uint8Array, Digest>()

/** Returns the SHA-256 of a certificate's DER. The same bytes are hashed only once, so they must never change. */
export function fingerprintOf(der: Uint8Array): Digest {
  const fingerprint = fingerprints.get(der) ?? sha256Hex(der)
  fingerprints.set(der, fingerprint)
  return fingerprint
}

/** Encodes a certificate for headers and JSON: base64 of its DER. */
export const certificateToText = (certificate: Certificate): string => toBase64(certificate.der)

/** Decodes what `certificateToText` returned. Callers must not change the bytes. Throws `bad_certificate`, `too_large`. */
export function certificateBytes(text: string): Uint8Array {
  const known = recent.get(text)
  if (known) return known
  const der = decode(text)
  if (recent.size >= recentMax) recent.clear()
  recent.set(text, der)
  return der
}

function decode(text: string): Uint8Array {
  if (text.length > 2 * limits.certificateBytes)
    throw new MupibError('too_large', `a certificate of more than ${limits.certificateBytes} bytes`, {
      field: 'certificate',
    })
  try {
    if (text !== '') return fromBase64(text)
  } catch {
    // refused below
  }
  throw new MupibError('bad_certificate', 'a certificate is the base64 of its DER', { field: 'certificate' })
}
