// X25519 and ChaCha20-Poly1305 (RFC 7748, RFC 8439) for Noise, from libsodium. Noise's default parses each key as DER
// and sets up a cipher object for each packet (docs/decisions/libsodium.md).
import { randomBytes } from 'node:crypto'
import { type ICryptoInterface, type KeyPair, pureJsCrypto } from '@chainsafe/libp2p-noise'
import { requireSodium } from '../../proto/sodium.ts'

const keyBytes = 32
const tagBytes = 16

function keyPairOf(privateKey: Uint8Array): KeyPair {
  const publicKey = new Uint8Array(keyBytes)
  requireSodium().crypto_scalarmult_base(publicKey, privateKey)
  return { privateKey, publicKey }
}

/** Throws on a key of small order and on a packet that is not authentic; Noise then ends the connection. */
export const noiseCrypto: ICryptoInterface = {
  ...pureJsCrypto,
  generateX25519KeyPair: () => keyPairOf(randomBytes(keyBytes)),
  generateX25519KeyPairFromSeed: keyPairOf,

  generateX25519SharedKey(privateKey, publicKey) {
    const shared = new Uint8Array(keyBytes)
    requireSodium().crypto_scalarmult(shared, privateKey.subarray(), publicKey.subarray())
    return shared
  },

  chaCha20Poly1305Encrypt(plaintext, nonce, data, key) {
    const sealed = Buffer.allocUnsafe(plaintext.byteLength + tagBytes)
    requireSodium().crypto_aead_chacha20poly1305_ietf_encrypt(sealed, plaintext.subarray(), data, null, nonce, key)
    return sealed
  },

  chaCha20Poly1305Decrypt(sealed, nonce, data, key) {
    const plaintext = Buffer.allocUnsafe(sealed.byteLength - tagBytes)
    requireSodium().crypto_aead_chacha20poly1305_ietf_decrypt(plaintext, null, sealed.subarray(), data, nonce, key)
    return plaintext
  },
}
