import { describe, expect, it } from 'vitest'
import { toHex } from '../../proto/bytes.ts'
import type { Put } from '../platform/storage/database.ts'
import { createMemoryDatabase } from '../platform/storage/memory-database.ts'
import { codec, column, table } from './table.ts'

const debts = table(
  0x20,
  [column.hex(1), column.number, column.text],
  codec.json({ from: (json: { owed: string }) => ({ owed: BigInt(json.owed) }) }),
)
const keys = [
  ['01', 2, 'bank'],
  ['01', 2, 'bank-2'],
  ['01', 256, 'bank'],
  ['ff', 1, 'bank'],
] as const

async function filled() {
  const database = createMemoryDatabase()
  const neighbours = [0x1f, 0x21].map(prefix => table(prefix, [], codec.flag).put([], true))
  await database.write([...neighbours, ...keys.map(key => debts.put(key, { owed: 5n }))])
  return database
}

describe('a table', () => {
  it('stores the prefix and the columns as the key', () => {
    const { key, value } = debts.put(['ab', 258, 'b'], { owed: 5n }) as Put
    expect([toHex(key), Buffer.from(value).toString()]).toEqual(['20ab000000000000010262', '{"owed":"5"}'])
  })

  it('returns what was put, until it is deleted', async () => {
    const database = await filled()
    expect([debts.get(database, keys[0]), debts.has(database, keys[0])]).toEqual([{ owed: 5n }, true])
    await database.write([debts.delete(keys[0])])
    expect([debts.get(database, keys[0]), debts.has(database, keys[0])]).toEqual([undefined, false])
  })

  it.for([
    [{}, [0, 1, 2, 3]],
    [{ under: ['01'] }, [0, 1, 2]],
    [{ under: ['ff'] }, [3]],
    [{ under: ['01'], reverse: true, limit: 1 }, [2]],
    [{ after: keys[0] }, [1, 2, 3]],
    [{ under: ['01'], after: ['01', 2] }, [2]],
    [{ from: ['01', 256], before: ['ff'] }, [2]],
  ] as const)('scans %j', async ([options, expected]) => {
    const rows = await debts.list(await filled(), options)
    expect(rows.map(({ key }) => key)).toEqual(expected.map(at => keys[at]))
  })

  it('tells a terminated text from a longer one', async () => {
    const paid = table(0x20, [column.terminatedText, column.number], codec.number)
    const database = createMemoryDatabase()
    await database.write([paid.put(['bank', 1], 7), paid.put(['bank-2', 1], 8)])
    expect(await paid.list(database, { under: ['bank'] })).toEqual([{ key: ['bank', 1], value: 7 }])
  })
})
