// The payment reference, by which a bank transfer names a customer's key. It is a creditor reference (ISO 11649): "RF",
// two check digits, and 80 bits of a hash of network and key. Anybody who knows the key can work it out, so a transfer
// that has it proves nothing about who owns the account.
import { bytesOfHex } from '../bytes.ts'
import { type Digest, digestOf } from '../crypto/hash.ts'

/** Crockford's base 32, which leaves out the letters that people take for digits. */
const alphabet = '0123456789ABCDEFGHJKMNPQRSTVWXYZ'
const bodyLength = 16

function bodyOf(network: Digest, key: string): string {
  const bits = BigInt(`0x${digestOf('paymentReference', bytesOfHex(network), bytesOfHex(key)).slice(0, 20)}`)
  return [...bits.toString(32).padStart(bodyLength, '0')].map(digit => alphabet[Number.parseInt(digit, 32)]).join('')
}

/** ISO 7064, MOD 97-10. A letter counts as two digits, from 10 for A. */
function withCheckDigits(body: string): string {
  let remainder = 0
  for (const character of `${body}RF00`) {
    const value = Number.parseInt(character, 36)
    remainder = (remainder * (value < 10 ? 10 : 100) + value) % 97
  }
  return `RF${String(98 - remainder).padStart(2, '0')}${body}`
}

/** Returns the payment reference of a public key, which is given in hex. */
export const paymentReference = (network: Digest, key: string): string => withCheckDigits(bodyOf(network, key))

/** Returns the name under which a key is certified if its holder joins by bank transfer. */
export const nameOfKey = (network: Digest, role: 'user' | 'vendor', key: string): string =>
  `${role}-${bodyOf(network, key).toLowerCase()}`

/** Returns the same name for the key's payment reference; undefined if the text is no reference. */
export function nameOfReference(role: 'user' | 'vendor', text: string): string | undefined {
  const [reference] = paymentReferencesIn(text)
  return reference && `${role}-${reference.slice(4).toLowerCase()}`
}

const candidates = new RegExp(`(?=(RF[0-9]{2}[${alphabet}]{${bodyLength}}))`, 'g')

/**
 * Returns the different payment references in a text, whatever their case, and whatever spaces or signs split them. Of
 * other words that begin like one, 1 in 97 has the right check digits by chance, so the caller looks all of them up.
 * If there is none, O counts as 0, and I and L as 1.
 */
export function paymentReferencesIn(text: string): string[] {
  const joined = text.replace(/[^0-9A-Za-z]/g, '').toUpperCase()
  const found = [...joined.matchAll(candidates)].map(([, candidate]) => candidate!)
  const valid = [...new Set(found)].filter(candidate => withCheckDigits(candidate.slice(4)) === candidate)
  if (valid.length > 0 || !/[OIL]/.test(joined)) return valid
  return paymentReferencesIn(joined.replaceAll('O', '0').replace(/[IL]/g, '1'))
}
