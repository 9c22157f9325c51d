import { expect, it } from 'vitest'
import { payWith, returnWith, userKey } from '../../node/testing/parties/homes.ts'
import { toJson } from '../formatting.ts'
import type { LooseToken } from '../token.ts'
import { statementFromJson } from './authorization.ts'
import { informationDigest } from './information.ts'
import {
  presentedFromJson,
  presentedToJson,
  returnFromJson,
  returnToJson,
  tokensToCheck,
  userPaymentFromJson,
} from './payment.ts'

const holder = userKey('alice')
const shared = { bank: 'ab'.repeat(32), publication: 1, value: 1n, issuedAt: 1, payBy: 2, expiry: 3 }
const token: LooseToken = { group: { ...shared, holder: holder.publicKey }, index: 0, signature: new Uint8Array(64) }

it('a statement as long as a reply may be is refused with a code', () => {
  const read = () => statementFromJson('receipt', { content: 'a'.repeat(8 * 1024 * 1024), signature: '' })
  expect(read).toThrow(expect.objectContaining({ code: expect.stringMatching(/malformed|too_large/) }))
})

it('no payment is read whose auditor has a name that no store could hold', () => {
  const json = presentedToJson(payWith('cd'.repeat(32), holder, [token], { auditor: 'x'.repeat(33) }))
  expect(() => presentedFromJson(JSON.parse(toJson(json)), 'cd'.repeat(32))).toThrow(/name of an auditor/)
})

it('no payment is read without tokens or a certificate, and none is made with an overlong item', () => {
  const network = 'cd'.repeat(32)
  const sent = (json: object): unknown => JSON.parse(toJson(json))
  const payment = payWith(network, holder, [token])
  expect(() => presentedFromJson(sent(presentedToJson({ ...payment, tokens: [] })), network)).toThrow('without tokens')
  const back = { ...returnWith(network, holder, [token]), tokens: [] }
  expect(() => returnFromJson(sent(returnToJson(back)), 'file')).toThrow('without tokens')
  expect(() => userPaymentFromJson(sent(presentedToJson(payment)), network)).toThrow('certificate must be')
  expect(() => payWith(network, holder, [token], { item: 'é'.repeat(65) })).toThrow('more than 128 bytes')
})

it.each([
  [{ nonce: 'AB'.repeat(16) }, 'a nonce is 16 bytes'],
  [{ price: -1n }, 'a price out of range'],
  [{ price: 2n ** 63n }, 'a price out of range'],
])('a purchase with %o has no digest to sign', (wrong, why) => {
  const sound = { vendor: 'kiosk', item: 'newspaper', price: 1n, nonce: 'ab'.repeat(16), deadline: 1 }
  expect(() => informationDigest('cd'.repeat(32), { ...sound, ...wrong })).toThrow(why)
})

it('a payment costs its caller as many checks as it holds tokens', () => {
  const payment = payWith('cd'.repeat(32), holder, [token, { ...token, index: 1 }])
  expect(tokensToCheck(presentedToJson(payment))).toBe(2)
  for (const nonsense of [undefined, null, 1, { payment: null }, { payment: { tokens: 7 } }])
    expect(tokensToCheck(nonsense)).toBe(0)
  let nested: unknown = {}
  for (let depth = 0; depth < 60_000; depth++) nested = { payments: [nested] }
  expect(tokensToCheck(nested)).toBe(0)
})
