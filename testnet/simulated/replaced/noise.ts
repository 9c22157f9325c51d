// The package `@chainsafe/libp2p-noise` of the simulated build: its handshake with hashes for keys, and messages that only a tag with the
// key locks. A tenth of the processor time was spent on ciphers that nobody here could break either.
import { createHash } from 'node:crypto'
import * as real from '@chainsafe/libp2p-noise'
import { randomBytes } from './node-crypto.ts'

type Crypto = real.ICryptoInterface
type Bytes = Parameters<Crypto['hashSHA256']>[0]

const tagBytes = 16

const hash = (...parts: readonly Uint8Array[]): Uint8Array => {
  const hasher = createHash('sha256')
  for (const part of parts) hasher.update(part)
  return new Uint8Array(hasher.digest())
}

const keyPair = (privateKey: Uint8Array): real.KeyPair => ({ privateKey, publicKey: hash(privateKey) })

const crypto: Crypto = {
  hashSHA256: data => hash(data.subarray()),
  getHKDF: (chainingKey, input) => {
    const first = hash(chainingKey, input)
    const second = hash(first)
    return [first, second, hash(second)]
  },
  generateX25519KeyPair: () => keyPair(new Uint8Array(randomBytes(32))),
  generateX25519KeyPairFromSeed: keyPair,
  /** Both sides get the same. */
  generateX25519SharedKey: (privateKey, publicKey) =>
    hash(...[hash(privateKey.subarray()), publicKey.subarray()].sort(Buffer.compare)),
  chaCha20Poly1305Encrypt: (plaintext: Bytes, _nonce, _data, key) => {
    const sealed = new Uint8Array(plaintext.byteLength + tagBytes)
    sealed.set(plaintext.subarray())
    sealed.set(key.subarray(0, tagBytes), plaintext.byteLength)
    return sealed
  },
  chaCha20Poly1305Decrypt: (ciphertext: Bytes, _nonce, _data, key) => {
    const tag = ciphertext.subarray(ciphertext.byteLength - tagBytes)
    if (Buffer.compare(tag, key.subarray(0, tagBytes)) !== 0) throw new Error('sealed with another key')
    return ciphertext.subarray(0, ciphertext.byteLength - tagBytes)
  },
}

export const noise: typeof real.noise = init => real.noise({ ...init, crypto })

export const pureJsCrypto = crypto
