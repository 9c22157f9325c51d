import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { limits } from './limits.ts'
import { createAmount, formatAmount, multiplyAmount, parseAmount, parseCurrency } from './money.ts'

const bad = expect.objectContaining({ code: 'bad_input' })

it('amounts go through text unchanged', async () => {
  await fc.assert(
    fc.property(fc.bigInt(0n, limits.amount), value => {
      expect(parseAmount(String(createAmount(value)))).toBe(value)
    }),
  )
})

it.each(['', '-1', '+1', '01', '1.0', '1e3', ' 1', '0x10', '9223372036854775808', '99999999999999999999', '１'])(
  'refuses %j',
  text => {
    expect(() => parseAmount(text)).toThrow(bad)
  },
)

it('stays in range', () => {
  const most = createAmount(limits.amount)
  expect(parseAmount('9223372036854775807')).toBe(most)
  expect(() => createAmount(-1n)).toThrow(bad)
  expect(() => createAmount(limits.amount + 1n)).toThrow(bad)
  expect(() => multiplyAmount(most, 2)).toThrow(bad)
  expect(() => multiplyAmount(createAmount(1n), -1)).toThrow(bad)
  expect(multiplyAmount(createAmount(5n), 3n)).toBe(15n)
})

const euro = parseCurrency('EUR')

it('a currency has its usual decimals unless others are named', () => {
  expect(['EUR', 'JPY', 'EUR:4', 'CREDIT'].map(text => parseCurrency(text).decimals)).toEqual([2, 0, 4, 2])
  const decimals = ['HUF', 'IDR', 'COP', 'IQD', 'CLF', 'ISK', 'HUF:0'].map(text => parseCurrency(text).decimals)
  expect(decimals).toEqual([2, 2, 2, 3, 4, 0, 0])
  for (const text of ['', 'eur', 'E', 'EUR:', 'EUR:19', 'EUR:02', '<b>'])
    expect(() => parseCurrency(text), text).toThrow('not a currency')
})

it('amounts are shown in major units only with a currency', () => {
  const shown = [1999n, '5', 0, -120n, '-401.2', 'none'].map(amount => formatAmount(amount, euro))
  expect(shown).toEqual(['19.99 EUR', '0.05 EUR', '0.00 EUR', '-1.20 EUR', '-4.012 EUR', 'none'])
  expect(formatAmount(1999n, parseCurrency('JPY'))).toBe('1999 JPY')
  expect(formatAmount(1999n, undefined)).toBe('1999')
})

it('a bare number means minor units, and one with its unit major units', () => {
  const texts = ['20', '20EUR', '19.99EUR', '19.9 eur', '0.01EUR', '92233720368547758.07EUR']
  expect(texts.map(text => parseAmount(text, euro))).toEqual([20n, 2000n, 1999n, 1990n, 1n, 2n ** 63n - 1n])
  for (const text of [
    '19.99',
    '1.000EUR',
    '1.500 eur',
    '19.999EUR',
    '19.99USD',
    '1.2.3EUR',
    '.5EUR',
    '-1EUR',
    '92233720368547758.08EUR',
  ])
    expect(() => parseAmount(text, euro), text).toThrow(expect.objectContaining({ code: 'bad_input' }))
  expect(() => parseAmount('19.99EUR')).toThrow('no currency is known here')
})
