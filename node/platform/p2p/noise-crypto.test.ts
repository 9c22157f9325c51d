// Against another implementation, because a node that differs from the standard would still understand its own kind.
import { pureJsCrypto as other } from '@chainsafe/libp2p-noise'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { noiseCrypto } from './noise-crypto.ts'

const bytes = (length: number) => fc.uint8Array({ minLength: length, maxLength: length })

it('agrees on keys, and on none with a point of small order', () => {
  const [own, theirs] = [noiseCrypto.generateX25519KeyPair(), other.generateX25519KeyPair()]
  expect(toHex(noiseCrypto.generateX25519SharedKey(own.privateKey, theirs.publicKey))).toBe(
    toHex(other.generateX25519SharedKey(theirs.privateKey, own.publicKey)),
  )
  expect(() => noiseCrypto.generateX25519SharedKey(own.privateKey, new Uint8Array(32))).toThrow()
})

it('seals and opens packets, and refuses one that is changed or cut short', async () => {
  const text = fc.uint8Array({ maxLength: 5_000, size: 'max' })
  const property = fc.property(text, bytes(12), fc.uint8Array(), bytes(32), fc.nat(), (plain, nonce, data, key, at) => {
    const open = (packet: Uint8Array) => noiseCrypto.chaCha20Poly1305Decrypt(packet, nonce, data, key).subarray()
    const sealed = other.chaCha20Poly1305Encrypt(plain, nonce, data, key).subarray()
    expect(toHex(noiseCrypto.chaCha20Poly1305Encrypt(plain, nonce, data, key).subarray())).toBe(toHex(sealed))
    expect(toHex(open(sealed))).toBe(toHex(plain))
    const text = Uint8Array.from(sealed.subarray(0, -16))
    expect(noiseCrypto.chaCha20Poly1305Decrypt(sealed, nonce, data, key, text)).toBe(text)
    expect(toHex(text)).toBe(toHex(plain))
    expect(() => open(sealed.subarray(0, at % sealed.length))).toThrow()
    sealed[at % sealed.length]! ^= 1
    expect(() => open(sealed)).toThrow()
  })
  await fc.assert(property, {
    examples: [[new Uint8Array(0), new Uint8Array(12), new Uint8Array(0), new Uint8Array(32), 0]],
  })
})
