import { expect, it } from 'vitest'
import { fromHex } from '../../proto/bytes.ts'
import { signStatement } from '../../proto/statements.ts'
import { keyOf } from '../../proto/testing/fixtures.ts'
import { part, signedRow } from './signed-rows.ts'
import { codec, column, packed, table } from './table.ts'

const [network, digest] = ['ab'.repeat(32), '0123456789abcdef'.repeat(4)]
const parts = { digest: part.hex, payment: part.payment, receipt: part.statement('receipt') }
const rowCodec = signedRow(parts, codec.json({ to: ({ state }) => ({ state }) }), codec.json())
const rows = table(0x51, [column.hex(32)], packed(rowCodec))

const holder = keyOf('alice').publicKey
const groups = [1, 2].map(publication => {
  return { bank: network, publication, value: 2n ** 32n, issuedAt: 1, payBy: 2, expiry: 3, holder }
})
const payment = {
  holder,
  auditor: 'auditor',
  time: 4,
  information: network,
  signature: new Uint8Array(64).fill(5),
  details: { vendor: 'kiosk', item: 'Zeitung für 2 €', price: 2n ** 63n - 1n, nonce: 'f0'.repeat(16), deadline: 6 },
  tokens: [0, 1, 0].map((at, index) => ({ group: groups[at], index, signature: new Uint8Array(64).fill(index) })),
}
const receipt = signStatement(
  { kind: 'receipt', network, signer: network, payload: digest, time: 7, outcome: 'delivered', item: 'x' },
  keyOf('kiosk'),
)
const whole = { state: 'delivered', digest, payment, receipt }

it.each([
  ['all its parts', whole],
  ['some', { state: 'open', digest: '', payment }],
  ['none', { state: 'half a character: \ud800' }],
])('reads back a row with %s, packed or not', (_, row) => {
  for (const isShortLived of [false, true]) {
    const { key, value } = rows.put([digest], row, { isShortLived })
    expect(rows.decodeRow(key, value).value).toEqual(row)
  }
})

it('reads the JSON that formats before 10 have in its place, packed or not', () => {
  const earlier = table(0x51, [column.hex(32)], packed(codec.json()))
  for (const isShortLived of [false, true]) {
    const { key, value } = earlier.put([digest], { state: 'open', digest }, { isShortLived })
    expect(rows.decodeRow(key, value).value).toEqual({ state: 'open', digest })
  }
})

it('reads a row that format 10 has packed, whose layout and dictionary must never change', () => {
  const { key } = rows.put([digest], whole)
  const stored = fromHex(
    'ffff800300005f01000000151a0101107d1a001f20370005051800f31cd5bf4a3fcce717b0388bcc2749ebc148ad9969b23f45ee1b605fd58778576ac40000000761756469746f7293002f04ab01000c1f0501002cf113000000056b696f736b000000125a656974756e672066c3bc72203220e282ac7fffff02001bf00100029e000d02005f0600000002b2000c13ab3600003301000400040200040c00130211001f032e010d0f680014005000045c00000200040c000018000002000f68000e400000000329000f020030007c001f0101002d0188001f0201002d008b002f6f0344010d0f02000d05db020b2a0304180001ac00300000076e00f0330178a6b9dbbfb6aecbb3708c6844192d8a669402c90594842cb477d9800cafd4ce0b32ad6f4348398d0cde5d320de3e63b33cf808b43e9e904da2fd6dab5e448e50a',
  )
  expect(rows.decodeRow(key, stored).value).toEqual(whole)
  expect(() => rows.decodeRow(key, stored.subarray(0, -9))).toThrow()
})
