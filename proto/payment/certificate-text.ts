// Certificates as they stand in JSON and in HTTP headers: the base64 of their DER.
import { fromBase64, toBase64 } from '../bytes.ts'
import type { Certificate } from '../certificates.ts'
import { MupibError } from '../errors.ts'
import { limits } from '../limits.ts'

/** Encodes a certificate for headers and JSON: base64 of its DER. */
export const certificateToText = (certificate: Certificate): string => toBase64(certificate.der)

/** Decodes what `certificateToText` returned. Throws `bad_certificate`, `too_large`. */
export function certificateBytes(text: string): Uint8Array {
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
