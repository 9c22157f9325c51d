// Ed25519 for browsers, with the same answers as libsodium. The verifier of @noble/curves checks the cofactored equation
// of RFC 8032, libsodium the one without cofactor. They differ if R or the key has a torsion component, and evidence
// contains keys that the accused has chosen.
import { ed25519 } from '@noble/curves/ed25519.js'
import { bytesToNumberLE } from '@noble/curves/utils.js'
import { sha512 } from '@noble/hashes/sha2.js'
import { concatBytes } from '../bytes.ts'

/** Checks [S]B = R + [k]A (RFC 8032, section 5.1.7), and refuses an R or A of small order. Takes about 3 ms. */
export function verifyPortably(message: Uint8Array, publicKey: Uint8Array, signature: Uint8Array): boolean {
  const { Point } = ed25519
  try {
    const commitmentBytes = signature.subarray(0, 32)
    const [commitment, key] = [Point.fromBytes(commitmentBytes), Point.fromBytes(publicKey)]
    if (commitment.isSmallOrder() || key.isSmallOrder()) return false
    const challenge = Point.Fn.create(bytesToNumberLE(sha512(concatBytes(commitmentBytes, publicKey, message))))
    const response = Point.Fn.fromBytes(signature.subarray(32))
    return Point.BASE.multiplyUnsafe(response).equals(commitment.add(key.multiplyUnsafe(challenge)))
  } catch {
    // no canonical point or scalar
    return false
  }
}
