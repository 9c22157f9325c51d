// Ed25519 (RFC 8032) through libsodium. Nodes must agree on signatures, so this is the only verifier on every path
// where they do. A browser verifies with the same answers, and signs nothing.

import { bytesEqual, bytesOfHex, concatBriefly } from '../bytes.ts'
import { MupibError } from '../errors.ts'
import { type Domain, domainPrefix } from './hash.ts'
import { verifyPortably } from './portable-signature.ts'
import { requireSodium, sodium } from './sodium.ts'

/** Checks a signature over a domain's tag and a message. It is `verify` wherever nodes must agree. */
export type SignatureCheck = typeof verify

/** Lengths of an Ed25519 seed, public key and signature. */
export const seedBytes = 32
export const publicKeyBytes = 32
export const signatureBytes = 64

// The SPKI header of an Ed25519 key (RFC 8410), followed by the raw key.
const spkiHeader = bytesOfHex('302a300506032b6570032100')

/** A private key with its public half. */
export interface SigningKey {
  readonly publicKey: Uint8Array
  /** Returns the key as libsodium takes it. A function, so that no log or JSON can show it by mistake. */
  readonly secret: () => Uint8Array
}

/** Derives the signing key from a 32-byte seed. */
export function signingKeyFromSeed(seed: Uint8Array): SigningKey {
  if (seed.length !== seedBytes) throw new MupibError('bad_key', 'a seed is 32 bytes')
  const publicKey = new Uint8Array(publicKeyBytes)
  const secretKey = new Uint8Array(seedBytes + publicKeyBytes)
  requireSodium().crypto_sign_seed_keypair(publicKey, secretKey, seed)
  return { publicKey, secret: () => secretKey }
}

/** A fresh random seed. */
export const randomSeed = (): Uint8Array => crypto.getRandomValues(new Uint8Array(seedBytes))

/**
 * Returns the secret that two Ed25519 keys share: X25519 (RFC 7748) with both moved to the other form of the curve.
 * Throws unless the public key is in the prime-order subgroup.
 */
export function agreedSecret(own: SigningKey, publicKey: Uint8Array): Uint8Array {
  const [scalar, point, secret] = [new Uint8Array(32), new Uint8Array(32), new Uint8Array(32)]
  requireSodium().crypto_sign_ed25519_sk_to_curve25519(scalar, own.secret())
  requireSodium().crypto_sign_ed25519_pk_to_curve25519(point, publicKey)
  requireSodium().crypto_scalarmult(secret, scalar, point)
  return secret
}

/** Extracts the public key from a SubjectPublicKeyInfo; throws `bad_key` if it is not Ed25519. */
export function publicKeyOfSpki(spki: Uint8Array): Uint8Array {
  if (
    spki.length !== spkiHeader.length + publicKeyBytes ||
    !bytesEqual(spki.subarray(0, spkiHeader.length), spkiHeader)
  )
    throw new MupibError('bad_key', 'not an Ed25519 key')
  return new Uint8Array(spki.subarray(spkiHeader.length))
}

/** Signs bytes without a domain tag: only for formats that others define (X.509), never for our own messages. */
export function signUntagged(message: Uint8Array, key: SigningKey): Uint8Array {
  const signature = new Uint8Array(signatureBytes)
  requireSodium().crypto_sign_detached(signature, message, key.secret())
  return signature
}

/** Verifies what `signUntagged` signed, without the cofactor. Refuses keys and R of small order (K5). Never throws. */
export function verifyUntagged(message: Uint8Array, publicKey: Uint8Array, signature: Uint8Array): boolean {
  if (publicKey.length !== publicKeyBytes || signature.length !== signatureBytes) return false
  return sodium
    ? sodium.crypto_sign_verify_detached(signature, message, publicKey)
    : verifyPortably(message, publicKey, signature)
}

/** Signs the domain's tag followed by the message. */
export function sign(domain: Domain, message: Uint8Array, key: SigningKey): Uint8Array {
  return signUntagged(concatBriefly(domainPrefix(domain), message), key)
}

/** Returns whether the signature over the domain's tag and the message holds. Never throws. */
export function verify(domain: Domain, message: Uint8Array, publicKey: Uint8Array, signature: Uint8Array): boolean {
  return verifyUntagged(concatBriefly(domainPrefix(domain), message), publicKey, signature)
}
