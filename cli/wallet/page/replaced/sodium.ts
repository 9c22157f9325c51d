// libsodium's work with secret keys, on @noble/curves. Without `sodium`, keys.ts verifies with portable-signature.ts.
import { ed25519, x25519 } from '@noble/curves/ed25519.js'
import type { Sodium } from '../../../../proto/crypto/sodium.ts'

export const sodium = undefined

/** libsodium's secret key is the seed, followed by the public key. */
const seedOf = (secretKey: Uint8Array): Uint8Array => secretKey.subarray(0, 32)

const functions = {
  crypto_sign_seed_keypair(publicKey, secretKey, seed) {
    publicKey.set(ed25519.getPublicKey(seed))
    secretKey.set(seed)
    secretKey.set(publicKey, seed.length)
  },
  crypto_sign_detached: (signature, message, secretKey) => signature.set(ed25519.sign(message, seedOf(secretKey))),
  crypto_sign_ed25519_sk_to_curve25519: (converted, secretKey) =>
    converted.set(ed25519.utils.toMontgomerySecret(seedOf(secretKey))),
  crypto_sign_ed25519_pk_to_curve25519(converted, publicKey) {
    const point = ed25519.Point.fromBytes(publicKey)
    if (point.isSmallOrder() || !point.isTorsionFree()) throw new Error('the key is not in the prime-order subgroup')
    converted.set(ed25519.utils.toMontgomery(publicKey))
  },
  crypto_scalarmult: (product, scalar, point) => product.set(x25519.getSharedSecret(scalar, point)),
} satisfies Partial<Sodium>

export const requireSodium = (): typeof functions => functions
