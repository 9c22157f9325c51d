import { expect, it } from 'vitest'
import { payWith, userKey } from '../../node/testing/parties/homes.ts'
import { fromBase64, toBase64 } from '../bytes.ts'
import { MupibError } from '../errors.ts'
import { payloadOf, readPayload } from './payload.ts'

const network = 'cd'.repeat(32)
const holder = userKey('alice')
const shared = { bank: 'ab'.repeat(32), publication: 1, value: 1n, issuedAt: 1, payBy: 2, expiry: 3 }
const token = (index: number, changes = {}) => ({
  group: { ...shared, holder: holder.publicKey, ...changes },
  index,
  signature: new Uint8Array(64).fill(index),
})
const callWith = (tokens, parts = {}) => ({
  certificate: new Uint8Array(400),
  secret: new Uint8Array(16).fill(7),
  payment: payWith(network, holder, tokens, parts),
})
const bytesOf = call => fromBase64(payloadOf(call).payment)

it('a payment comes back as it was, with its tokens in their order', () => {
  const call = callWith([
    token(0),
    token(16_383),
    token(2, { value: 4n }),
    token(3),
    token(4, { bank: 'ef'.repeat(32) }),
  ])
  expect(readPayload(payloadOf(call), network)).toEqual(call)
})

it('a token takes 66 bytes, and the twenty of any price up to a million take less than forty of one group', () => {
  const ofOneGroup = (length: number) => bytesOf(callWith(Array.from({ length }, (_, at) => token(at)))).length
  expect(ofOneGroup(40) - ofOneGroup(39)).toBe(66)
  const twenty = Array.from({ length: 20 }, (_, at) => token(0, { publication: at + 1, value: 2n ** BigInt(at) }))
  expect(bytesOf(callWith(twenty)).length).toBeLessThan(ofOneGroup(40))
})

it('a payment that is cut short, too long, or not one that a till could store is refused with a code', () => {
  const bytes = bytesOf(callWith([token(0)]))
  const bad = [
    ...Array.from(bytes, (_, length) => bytes.slice(0, length)),
    Uint8Array.of(...bytes, 0),
    bytes.with(0, 2),
    bytesOf(callWith([])),
    bytesOf(callWith([token(0, { publication: 0 })])),
    bytesOf(callWith([token(0, { expiry: Number.MAX_SAFE_INTEGER })])),
    bytesOf(callWith([token(0)], { auditor: 'No name' })),
  ]
  for (const each of bad) expect(() => readPayload({ payment: toBase64(each) }, network)).toThrow(MupibError)
})
