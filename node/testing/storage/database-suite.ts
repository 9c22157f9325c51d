// Tests that every implementation of the storage port must pass.
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { type Database, type IterateOptions, type WriteOp, wholeRange } from '../../platform/storage/database.ts'
import { prefixes, rangeOf } from '../../platform/storage/keys.ts'

const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values)
const put = (key: Uint8Array, value: Uint8Array): WriteOp => ({ type: 'put', key, value })
const del = (key: Uint8Array): WriteOp => ({ type: 'delete', key })

/** Returns the rows of a range, without the database's internal ones. */
export async function rowsOf(database: Database, options: IterateOptions = rangeOf(prefixes.stateRow)) {
  const rows: [Uint8Array, Uint8Array][] = []
  for await (const row of database.iterate(options)) rows.push(row)
  return rows
}

/** Describes the port's contract. `withDatabase` runs some work on an empty database, and removes it afterwards. */
export function describeDatabase(
  name: string,
  withDatabase: (work: (database: Database) => Promise<void>) => Promise<void>,
): void {
  describe(name, () => {
    const test = (title: string, work: (database: Database) => Promise<void>): void =>
      it(title, () => withDatabase(work))
    const key = (...values: number[]): Uint8Array => bytes(prefixes.stateRow, ...values)

    test('what was written is read, what was not is undefined, and the empty value is a value', async database => {
      await database.write([put(key(1), bytes(7, 8)), put(key(2), bytes())])
      expect(database.get(key(1))).toEqual(bytes(7, 8))
      expect(database.get(key(2))).toEqual(bytes())
      expect(database.get(key(3))).toBeUndefined()
      expect([3, 2, 1].map(number => database.get(key(number)))).toEqual([undefined, bytes(), bytes(7, 8)])
    })

    test('overwriting and deleting: the last change of a batch counts', async database => {
      await database.write([put(key(1), bytes(1)), put(key(2), bytes(1))])
      await database.write([put(key(1), bytes(2)), put(key(1), bytes(3)), del(key(2)), del(key(9))])
      expect(database.get(key(1))).toEqual(bytes(3))
      expect(database.get(key(2))).toBeUndefined()
      expect(await rowsOf(database)).toEqual([[key(1), bytes(3)]])
    })

    test('writes under way at once are applied in the order of the calls', async database => {
      await Promise.all(
        Array.from({ length: 50 }, (_, i) => database.write([put(key(0), bytes(i)), put(key(1, i), bytes(i))])),
      )
      expect(database.get(key(0))).toEqual(bytes(49))
      expect(await rowsOf(database)).toHaveLength(51)
    })

    test('a value that its reader changes stays as it is in the store', async database => {
      await database.write([put(key(1), bytes(1, 2, 3))])
      database.get(key(1))?.fill(9)
      expect(database.get(key(1))).toEqual(bytes(1, 2, 3))
    })

    test('ranges, order, reverse and limit agree with a sorted list', async database => {
      const text = (key: Uint8Array): string => Buffer.from(key).toString('latin1')
      const shortKey = fc.uint8Array({ maxLength: 3 }).map(suffix => key(...suffix))
      await fc.assert(
        fc.property(
          fc.array(shortKey, { maxLength: 20 }),
          fc.record({ gte: shortKey, lt: shortKey, reverse: fc.boolean(), limit: fc.integer({ min: 1, max: 8 }) }),
          async (keys, options) => {
            for await (const [old] of database.iterate(rangeOf(prefixes.stateRow))) await database.write([del(old)])
            await database.write(keys.map(key => put(key, key)))
            const [from, to] = [text(options.gte), text(options.lt)]
            const expected = [...new Set(keys.map(text))].filter(key => key >= from && key < to).sort()
            if (options.reverse) expected.reverse()
            const found = await rowsOf(database, options)
            expect(found.map(([key]) => text(key))).toEqual(expected.slice(0, options.limit))
            for (const [key, value] of found) expect(value).toEqual(key)
          },
        ),
        { numRuns: 30 },
      )
    })

    test('an iteration shows the rows of its first step, and may be left early', async database => {
      await database.write([put(key(1), bytes(1)), put(key(2), bytes(2)), put(key(3), bytes(3))])
      const seen: Uint8Array[] = []
      for await (const [found] of database.iterate(rangeOf(prefixes.stateRow))) {
        seen.push(found)
        await database.write([del(key(2)), put(key(4), bytes(4))])
      }
      expect(seen).toEqual([key(1), key(2), key(3)])
      for await (const [found] of database.iterate(rangeOf(prefixes.stateRow))) {
        expect(found).toEqual(key(1))
        break
      }
    })

    test('compaction and size', async database => {
      const big = new Uint8Array(100_000).map((_, i) => (i * 7919) >>> 3)
      await database.write([put(key(1), big)])
      await database.compact()
      expect(await database.approximateSize()).toBeGreaterThan(90_000)
      await database.write([del(key(1))])
      await database.compact(wholeRange)
      expect(await database.approximateSize()).toBeLessThan(10_000)
    })

    test('a scan that is cut off by closing has stopped, and reports no damage', async database => {
      await database.write([put(key(1), bytes(1))])
      const scan = async (): Promise<void> => {
        for await (const _row of database.iterate({ gte: key(1), lt: key(2) })) await database.close()
      }
      await expect(scan()).rejects.toMatchObject({ code: 'stopped' })
    })

    test('after close everything is refused; writes under way are finished first', async database => {
      const writing = database.write([put(key(1), bytes(1))])
      await database.close()
      await writing
      const stopped = expect.objectContaining({ code: 'stopped' })
      expect(() => database.get(key(1))).toThrow(stopped)
      await expect(database.write([])).rejects.toThrow(stopped)
      await expect(rowsOf(database)).rejects.toThrow(stopped)
    })
  })
}
