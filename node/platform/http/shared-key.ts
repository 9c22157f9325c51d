// A key that two parties share without having met: X25519 (RFC 7748) between their certified Ed25519 keys. A code under
// it convinces only the two of them, so it takes the place of signatures where nobody else has to be shown anything.
//
// Limit: Requests are authenticated with a key that both ends share. So whoever steals a party's key can send that
// party requests in anybody's name.
import { toLatin1 } from '../../../proto/bytes.ts'
import { type Domain, domainPrefix, hashParts, sha256Of } from '../../../proto/crypto/hash.ts'
import { agreedSecret, type SigningKey } from '../../../proto/crypto/keys.ts'

/** A shared key as HMAC uses it: padded to a block of the hash, for the inner and the outer hash (RFC 2104). */
export interface SharedKey {
  readonly inner: Uint8Array
  readonly outer: Uint8Array
}

const padded = (key: Uint8Array, pad: number): Uint8Array =>
  Uint8Array.from({ length: 64 }, (_, at) => (key[at] ?? 0) ^ pad)

// An agreement costs about as much as two signatures.
const known = new Map<string, SharedKey>()
const knownMax = 4_096

/**
 * Returns the key for what `caller` asks of `service`, given as public keys; `own` is the key of one of them. Throws if
 * the other's key is not in the prime-order subgroup.
 */
export function sharedKey(own: SigningKey, caller: Uint8Array, service: Uint8Array): SharedKey {
  const name = toLatin1(own.publicKey) + toLatin1(caller) + toLatin1(service)
  const before = known.get(name)
  if (before) return before
  const other = toLatin1(own.publicKey) === toLatin1(caller) ? service : caller
  const key = hashParts('sharedKey', agreedSecret(own, other), caller, service)
  const shared = { inner: padded(key, 0x36), outer: padded(key, 0x5c) }
  if (known.size >= knownMax) known.clear()
  known.set(name, shared)
  return shared
}

/**
 * Returns the code of a message under a shared key: HMAC-SHA256. Two plain hashes take a third of the time that Node's
 * Hmac needs for so few bytes.
 */
export const codeOf = (domain: Domain, message: Uint8Array, { inner, outer }: SharedKey): Uint8Array =>
  sha256Of(outer, sha256Of(inner, domainPrefix(domain), message))
