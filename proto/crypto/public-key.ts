// Which Ed25519 public keys may be registered: canonical encodings of points in the prime-order subgroup (RFC 8032,
// section 5.1.3). Verifiers differ on all other keys, and validators that disagree would split the ledger.

import { ed25519 } from '@noble/curves/ed25519.js'
import { publicKeyBytes } from './keys.ts'
import { sodium } from './sodium.ts'

/** Returns why a key must not be registered, or undefined. */
export function publicKeyFault(publicKey: Uint8Array): string | undefined {
  if (publicKey.length !== publicKeyBytes) return 'an Ed25519 public key of 32 bytes'
  // much faster than what follows, but gives no reason
  if (sodium?.crypto_core_ed25519_is_valid_point(publicKey)) return undefined
  try {
    const point = ed25519.Point.fromBytes(publicKey)
    // not a second time: it takes milliseconds, and any stranger can show a certificate with such a key
    if (!sodium && !point.isSmallOrder() && point.isTorsionFree()) return undefined
  } catch {
    return 'the canonical encoding of a point on Ed25519'
  }
  return 'an Ed25519 key in the prime-order subgroup'
}
