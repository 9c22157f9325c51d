import { expect, test } from 'vitest'
import { isName } from '../records.ts'
import { ibanOf, isHolder } from './iban.ts'
import { nameOfKey, paymentReference, paymentReferencesIn } from './payment-reference.ts'

const [network, key] = ['11'.repeat(32), '22'.repeat(32)]
const reference = paymentReference(network, key)

test('a reference has the check digits of ISO 11649, and depends on network and key', () => {
  const digits = [...(reference.slice(4) + reference.slice(0, 4))].map(each => Number.parseInt(each, 36)).join('')
  expect(BigInt(digits) % 97n).toBe(1n)
  expect(reference).toMatchInlineSnapshot(`"RF22AHQK8H72Z1WV5CE2"`)
  expect([paymentReference(key, key), paymentReference(network, network)]).not.toContain(reference)
  expect(isName(nameOfKey(network, 'vendor', key))).toBe(true)
})

test('a reference is found among other words, split, and in lower case, but not with a typing error', () => {
  const split = `for mupib RF13 ${reference.slice(0, 7).toLowerCase()}\n${reference.slice(7, 12)}-${reference.slice(12)}thanks`
  expect(paymentReferencesIn(`${split} ${reference}`)).toEqual([reference])
  expect(paymentReferencesIn(reference.slice(0, -1) + (reference.endsWith('2') ? '3' : '2'))).toEqual([])
})

test('an IBAN needs its check digits, and a holder one visible line', () => {
  expect(['de89 3704 0044 0532 0130 00', 'DE88370400440532013000'].map(ibanOf)).toEqual([
    'DE89370400440532013000',
    undefined,
  ])
  expect(['Müller & Söhne <eG>', '', 'a\nb', 'x'.repeat(71)].map(isHolder)).toEqual([true, false, false, false])
})
