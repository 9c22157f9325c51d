import { createHmac } from 'node:crypto'
import { expect, it } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { domainPrefix } from '../../../proto/crypto/hash.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { codeOf, sharedKey } from './shared-key.ts'

const [alice, bank, mallory] = [keyOf('alice'), keyOf('bank'), keyOf('mallory')]
const bytesOf = (...parts: Parameters<typeof sharedKey>): string => toHex(sharedKey(...parts).inner)

it('a key is the same for both parties, another in each direction, and nobody else’s', () => {
  const key = bytesOf(alice, alice.publicKey, bank.publicKey)
  expect(bytesOf(bank, alice.publicKey, bank.publicKey)).toBe(key)
  expect(bytesOf(alice, bank.publicKey, alice.publicKey)).not.toBe(key)
  expect(bytesOf(mallory, alice.publicKey, bank.publicKey)).not.toBe(key)
  expect(bytesOf(mallory, mallory.publicKey, bank.publicKey)).not.toBe(key)
})

it('no key is shared with a point of small order', () => {
  for (const y of [0, 1]) {
    const point = Uint8Array.from({ length: 32 }, (_, at) => (at === 0 ? y : 0))
    expect(() => sharedKey(alice, point, alice.publicKey)).toThrow()
  }
})

it('a code is an HMAC', () => {
  const shared = sharedKey(alice, alice.publicKey, bank.publicKey)
  const key = shared.inner.subarray(0, 32).map(byte => byte ^ 0x36)
  const message = Buffer.from('message')
  const expected = createHmac('sha256', key).update(domainPrefix('requestCode')).update(message).digest('hex')
  expect(toHex(codeOf('requestCode', message, shared))).toBe(expected)
})
