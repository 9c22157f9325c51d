import { expect, it } from 'vitest'
import { fromHex } from '../../proto/bytes.ts'
import type { Put } from '../platform/storage/database.ts'
import { createMemoryDatabase } from '../platform/storage/memory-database.ts'
import { certificateIn, referTo } from './certificate-rows.ts'
import { codec, column, packed, table } from './table.ts'

const plain = table(0x51, [column.hex(32)], codec.json())
const small = table(0x51, [column.hex(32)], packed(codec.json()))
const [first, second] = ['0123456789abcdef'.repeat(4), 'ff'.repeat(32)]
const row = { state: 'delivered', reason: '', digest: first, receipt: { content: 'x'.repeat(300) } }

it('reads packed rows and those of earlier releases from one table', async () => {
  const database = createMemoryDatabase()
  const [now, before] = [small.put([first], row), plain.put([second], row)] as Put[]
  await database.write([now!, before!])
  expect(now!.value.length).toBeLessThan(before!.value.length / 4)
  expect([small.get(database, [first]), small.get(database, [second])]).toEqual([row, row])
  expect((await small.list(database)).map(({ value }) => value)).toEqual([row, row])
})

it('reads a row that format 8 has packed, whose dictionary must never change', () => {
  const { key } = small.put([first], row)
  expect(small.decodeRow(key, fromHex('ff239ca2e1898a52ab9470f8ba6214100d946a6b01')).value).toEqual(row)
  expect(() => small.decodeRow(key, Uint8Array.of(0xff, 0xff))).toThrow(
    expect.objectContaining({ code: 'store_corrupt' }),
  )
})

it('stores a certificate once, and takes a missing one for damage', async () => {
  const database = createMemoryDatabase()
  const der = new Uint8Array(400).fill(0x30)
  const { reference, operations } = referTo(database, der)
  expect(() => certificateIn(database, reference)).toThrow(expect.objectContaining({ code: 'store_corrupt' }))
  await database.write(operations)
  expect(referTo(database, der)).toEqual({ reference, operations: [] })
  expect([certificateIn(database, reference), certificateIn(database, der)]).toEqual([der, der])
})
