// X25519 and ChaCha20-Poly1305 (RFC 7748, RFC 8439) for Noise, from libsodium. Noise's default parses each key as DER
// and sets up a cipher object for each packet (proto/crypto/sodium.ts).
import { randomBytes } from 'node:crypto'
import { type ICryptoInterface, type KeyPair, pureJsCrypto } from '@chainsafe/libp2p-noise'
import { toHex } from '../../../proto/bytes.ts'
import { requireSodium } from '../../../proto/crypto/sodium.ts'
import { roomForPacket } from './packet-pool.ts'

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
    const sealed = roomForPacket(plaintext.byteLength + tagBytes)
    // A packet comes in pieces. They are joined where they are then encrypted, which saves a copy.
    let length = 0
    for (const piece of plaintext instanceof Uint8Array ? [plaintext] : plaintext) {
      sealed.set(piece, length)
      length += piece.length
    }
    requireSodium().crypto_aead_chacha20poly1305_ietf_encrypt(
      sealed,
      sealed.subarray(0, length),
      data,
      null,
      nonce,
      key,
    )
    return sealed
  },

  /**
   * After the handshake, Noise passes the ciphertext once more as `text`, in one piece, and lets the plaintext overwrite
   * it. If `text` held anything else, the tag would not match.
   */
  chaCha20Poly1305Decrypt(sealed, nonce, data, key, text = Buffer.from(sealed.subarray(0, -tagBytes))) {
    const tag = sealed.subarray(sealed.byteLength - tagBytes)
    requireSodium().crypto_aead_chacha20poly1305_ietf_decrypt_detached(text, null, text, tag, data, nonce, key)
    return text
  },
}

/** An Ed25519 key, its signature, and at most one short field of extensions (libp2p's specification of Noise), in hex. */
const payloadPattern = /^0a2408011220.{64}1240.{128}(?:22([0-7].)(.*))?$/

/**
 * Ends a handshake with any other kind of key before Noise verifies its signature. An RSA key that was
 * made for it takes 17 ms, and a stranger can finish 250 handshakes at once.
 */
export const onlyEd25519 = (crypto: ICryptoInterface): ICryptoInterface => ({
  ...crypto,
  chaCha20Poly1305Decrypt(sealed, nonce, data, key, text) {
    const plaintext = crypto.chaCha20Poly1305Decrypt(sealed, nonce, data, key, text)
    // only the handshake has associated data: with a static key, and with the payload
    if (data.length === 0 || plaintext.length === keyBytes) return plaintext
    const [isPayload, length = '0', extensions = ''] = payloadPattern.exec(toHex(plaintext.subarray())) ?? []
    // a field behind the extensions could replace the key
    if (!isPayload || extensions.length !== 2 * Number.parseInt(length, 16)) throw new Error('no Ed25519 key')
    return plaintext
  },
})
