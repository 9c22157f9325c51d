import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { keyOf } from '../testing/fixtures.ts'
import { createMeter } from './meter.ts'
import { formatPrice, parseCharge, parseMicros } from './price.ts'
import { readVoucher, signVoucher, verifyVoucher } from './voucher.ts'

const euro = { code: 'EUR', decimals: 2 }

describe('a price in micros', () => {
  it.for([
    ['0.0001EUR', 10_000n, '0.0001 EUR'],
    ['0.00000001 eur', 1n, '0.00000001 EUR'],
    ['1.005EUR', 100_500_000n, '1.005 EUR'],
    ['250micro', 250n, '0.0000025 EUR'],
    ['100', 100_000_000n, '1.00 EUR'],
    ['0', 0n, '0.00 EUR'],
  ] as const)('reads and shows %s', ([text, amount, shown]) => {
    expect(parseMicros(text, euro)).toBe(amount)
    expect(formatPrice({ kind: 'fixed', amount }, euro)).toBe(shown)
  })

  it.for(['0.000000001EUR', '1.000EUR', '2.500micro', '0.5', '0.5micro', '1USD', '-1', '', '9223372036855'])(
    'refuses "%s"',
    text => {
      expect(() => parseMicros(text, euro)).toThrow(expect.objectContaining({ code: 'bad_input' }))
    },
  )
})

describe('a meter', () => {
  const events = (type: string) => createMeter({ kind: 'perEvent', amount: 10n }, type)

  it.for(['\n', '\r\n', '\r'])('counts events with data, however they are cut (%j)', end => {
    const body = Buffer.from(': ping||event: a|data: 1|data: d||id: 7||data||data: 3||'.replaceAll('|', end))
    for (let cut = 0; cut <= body.length; cut++) {
      const meter = events('text/event-stream; charset=utf-8')
      expect(meter.take(body.subarray(0, cut), 30n) + meter.take(body.subarray(cut), 30n)).toBe(body.length)
      expect(meter.cost).toBe(30n)
    }
    expect(events('text/event-stream').take(body, 29n)).toBe(body.indexOf('data: 3'))
  })

  it('counts the lines of any other body', () => {
    const meter = events('application/x-ndjson')
    expect(meter.take(Buffer.from('{}\r\n\n{}\n{}\n'), 20n)).toBe(8)
  })

  it('lets as many bytes pass as the maximum pays for, and no more', async () => {
    const amount = fc.bigInt(1n, 10n ** 9n)
    const check = (rate: bigint, max: bigint, lengths: number[]) => {
      const meter = createMeter({ kind: 'perMiB', amount: rate })
      const passed = lengths.reduce((sum, length) => sum + meter.take(new Uint8Array(length), max), 0)
      expect(meter.cost).toBe((BigInt(passed) * rate + 2n ** 20n - 1n) / 2n ** 20n)
      expect(meter.cost <= max).toBe(true)
      if (passed < lengths.reduce((sum, length) => sum + length, 0)) expect(meter.nextCost > max).toBe(true)
    }
    await fc.assert(fc.property(amount, fc.bigInt(0n, 10n ** 7n), fc.array(fc.nat(70_000)), check))
  })
})

describe('a voucher', () => {
  const key = keyOf('alice')
  const voucher = {
    ...{ purpose: 'call', channel: 'ab'.repeat(32), run: 'cd'.repeat(8), call: 2 ** 51, index: 7 },
    ...{ word: new Uint8Array(32).fill(9), max: 5n, acknowledged: 6n },
  } as const

  it('holds for one item, and for nothing but its own bytes', () => {
    const text = signVoucher(voucher, 'GET /a', key)
    expect(readVoucher(text)).toMatchObject(voucher)
    expect(verifyVoucher(readVoucher(text), 'GET /a', key.publicKey)).toBe(true)
    expect(verifyVoucher(readVoucher(text), 'GET /b', key.publicKey)).toBe(false)
    for (let at = 0; at < Buffer.from(text, 'base64').length; at++) {
      const bytes = Buffer.from(text, 'base64')
      bytes[at] ^= 1
      const holds = () =>
        expect(verifyVoucher(readVoucher(bytes.toString('base64')), 'GET /a', key.publicKey)).toBe(true)
      expect(holds).toThrow()
    }
  })
})

describe('a charge', () => {
  it.for([
    ['0.00030000000000000003EUR', 1, 30_000n],
    [`${1.5e-7}EUR`, 1, 15n],
    ['1.5E-07 eur', 2n, 30n],
    [String(0.1 + 0.2), 1, 300_000n],
    ['2', 3, 6_000_000n],
    ['1e+2micro', 1, 100n],
    ['0.49micro', 1, 0n],
    ['0.5micro', 1, 1n],
    ['0.000000075EUR', 1_000, 7_500n],
  ])('of %s times %s is rounded to micros once', ([text, count, micros]) => {
    expect(parseCharge(text, count, euro)).toBe(micros)
  })

  it.for([['NaN'], ['Infinity'], ['-1'], [''], ['1USD'], ['1e9999'], ['1,5EUR'], ['1', -1], ['1', 0.5], ['1', '2']])(
    'is not %s times %s',
    ([text, count = 1]) => {
      expect(() => parseCharge(text, count, euro)).toThrow(expect.objectContaining({ code: 'bad_input' }))
    },
  )
})
