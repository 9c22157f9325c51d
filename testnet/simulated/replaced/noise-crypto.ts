// node/platform/p2p/noise-crypto.ts of the simulated build. Keys are hashes, and messages are sent in clear with a tag.
// Real ciphers would take a tenth of the processor time, and no simulated adversary attacks them.
import { createHash } from 'node:crypto'
import type * as real from '@chainsafe/libp2p-noise'
import { randomBytes } from './node-crypto.ts'

export { onlyEd25519 } from '../../../node/platform/p2p/noise-crypto.ts'

type Crypto = real.ICryptoInterface
type Bytes = Parameters<Crypto['hashSHA256']>[0]

const tagBytes = 16

const hash = (...parts: readonly Uint8Array[]): Uint8Array => {
  const hasher = createHash('sha256')
  for (const part of parts) hasher.update(part)
  return new Uint8Array(hasher.digest())
}

const keyPair = (privateKey: Uint8Array): real.KeyPair => ({ privateKey, publicKey: hash(privateKey) })

/**
 * The tag depends on key, nonce and associated data, so a packet out of order or from another network is refused. It
 * ignores the content.
 */
function tagOf(nonce: Uint8Array, data: Uint8Array, key: Uint8Array): Uint8Array {
  const tag = new Uint8Array(tagBytes)
  for (const part of [key, nonce, data]) for (let at = 0; at < part.length; at++) tag[at % tagBytes]! ^= part[at]!
  return tag
}

export const noiseCrypto: Crypto = {
  hashSHA256: data => hash(data.subarray()),
  getHKDF: (chainingKey, input) => {
    const first = hash(chainingKey, input)
    const second = hash(first)
    return [first, second, hash(second)]
  },
  generateX25519KeyPair: () => keyPair(new Uint8Array(randomBytes(32))),
  generateX25519KeyPairFromSeed: keyPair,
  /** Sorting the two public keys gives both sides the same secret. */
  generateX25519SharedKey: (privateKey, publicKey) =>
    hash(...[hash(privateKey.subarray()), publicKey.subarray()].sort(Buffer.compare)),
  chaCha20Poly1305Encrypt: (plaintext: Bytes, nonce, data, key) => {
    const sealed = new Uint8Array(plaintext.byteLength + tagBytes)
    sealed.set(plaintext.subarray())
    sealed.set(tagOf(nonce, data, key), plaintext.byteLength)
    return sealed
  },
  chaCha20Poly1305Decrypt: (ciphertext: Bytes, nonce, data, key) => {
    const tag = ciphertext.subarray(ciphertext.byteLength - tagBytes)
    if (tagOf(nonce, data, key).some((byte, at) => byte !== tag[at])) throw new Error('not authentic')
    return ciphertext.subarray(0, ciphertext.byteLength - tagBytes)
  },
}
