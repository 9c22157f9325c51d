// PEM encoding of certificates (RFC 7468): strict base64, free white space between lines, and any text around the
// boundaries, such as the description that `openssl x509 -text` writes.
import { fromBase64, toBase64 } from '../bytes.ts'
import { MupibError } from '../errors.ts'
import { limits } from '../limits.ts'

const begin = '-----BEGIN CERTIFICATE-----'
const end = '-----END CERTIFICATE-----'

/** Encodes DER as PEM, with lines of 64 characters and a final line break. */
export function derToPem(der: Uint8Array): string {
  const lines = toBase64(der).match(/.{1,64}/g) ?? []
  return `${[begin, ...lines, end].join('\n')}\n`
}

/** Decodes exactly one certificate. Throws `bad_certificate`. */
export function pemToDer(pem: string): Uint8Array {
  const [from, to] = [pem.indexOf(begin), pem.indexOf(end)]
  if (from < 0 || to < from + begin.length)
    throw new MupibError('bad_certificate', `a certificate in PEM stands between ${begin} and ${end}`)
  if (pem.includes(begin, to)) throw new MupibError('bad_certificate', 'several certificates where one is expected')
  const base64 = pem.slice(from + begin.length, to).replace(/\s+/g, '')
  if (base64.length > Math.ceil(limits.certificateBytes / 3) * 4)
    throw new MupibError('bad_certificate', `a certificate of more than ${limits.certificateBytes} bytes`)
  if (base64 === '') throw new MupibError('bad_certificate', 'an empty certificate')
  try {
    return fromBase64(base64)
  } catch (cause) {
    throw new MupibError('bad_certificate', 'a certificate that is not base64', { cause })
  }
}
