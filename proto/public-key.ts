// Which Ed25519 public keys may be registered: canonical encodings of points in the prime-order subgroup (RFC 8032,
// section 5.1.3). Verifiers differ on all other keys, and validators that disagree would split the ledger.

import { ed25519 } from '@noble/curves/ed25519.js'
import { toLatin1 } from './bytes.ts'
import { publicKeyBytes } from './keys.ts'

// The same few keys stand in genesis and in certificates, and each check takes a millisecond; ten in a new process.
const good = new Set<string>()
const goodMax = 4_096

/** Returns why a key must not be registered, or undefined. */
export function publicKeyFault(publicKey: Uint8Array): string | undefined {
  const name = toLatin1(publicKey)
  if (good.has(name)) return undefined
  const fault = faultOf(publicKey)
  if (good.size >= goodMax) good.clear()
  if (fault === undefined) good.add(name)
  return fault
}

function faultOf(publicKey: Uint8Array): string | undefined {
  if (publicKey.length !== publicKeyBytes) return 'an Ed25519 public key of 32 bytes'
  try {
    const point = ed25519.Point.fromBytes(publicKey)
    if (!point.isSmallOrder() && point.isTorsionFree()) return undefined
  } catch {
    return 'the canonical encoding of a point on Ed25519'
  }
  return 'an Ed25519 key in the prime-order subgroup'
}
