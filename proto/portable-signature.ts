// Ed25519 for browsers, with the same answers as libsodium. @noble/curves checks the cofactored equation of RFC 8032,
// libsodium the one without cofactor. They agree if neither the key nor R has a torsion component, so other signatures
// are refused here.
import { ed25519 } from '@noble/curves/ed25519.js'

/** Verifies a signature by a registered (torsion-free) key. Takes about 3 ms. */
export function verifyPortably(message: Uint8Array, publicKey: Uint8Array, signature: Uint8Array): boolean {
  try {
    const commitment = ed25519.Point.fromBytes(signature.slice(0, 32))
    if (commitment.isSmallOrder() || !commitment.isTorsionFree()) return false
    return ed25519.verify(signature, message, publicKey, { zip215: false })
  } catch {
    // R is no point
    return false
  }
}
