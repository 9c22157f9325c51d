// Scans of a store on disk while it is written to.
import * as fc from 'fast-check'
import { Level } from 'level'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { rowsOf } from '../../testing/storage/database-suite.ts'
import { withTempFolder } from '../../testing/storage/temp-folder.ts'
import type { Database, WriteOp } from './database.ts'
import { prefixes, rangeOf } from './keys.ts'
import { openLevelDatabase } from './level-database.ts'
import { storeLimits } from './limits.ts'
import { createMemoryDatabase } from './memory-database.ts'

const range = rangeOf(prefixes.stateRow)
const key = (...values: number[]) => Uint8Array.of(prefixes.stateRow, ...values)
const put = (key: Uint8Array, value: Uint8Array, isLasting = false): WriteOp => ({ type: 'put', key, value, isLasting })

const withStore = (work: (database: Database) => Promise<void>) =>
  withTempFolder(async folder => {
    const database = await openLevelDatabase(folder, { genesisHash: new Uint8Array(32) })
    await work(database).finally(() => database.close())
  })

const { readAheadRows } = storeLimits
const setPageRows = (rows: number) => Object.assign(storeLimits, { readAheadRows: rows })
afterEach(() => {
  setPageRows(readAheadRows)
  vi.restoreAllMocks()
})

describe('LevelDB keeps one version of a row, so that it cannot bring an older one back,', () => {
  test('while a scan is open', () =>
    withStore(async database => {
      setPageRows(1)
      await database.write([put(key(1), Uint8Array.of(0)), put(key(2), Uint8Array.of(0))])
      await database.compact()
      const scan = database.iterate(range)[Symbol.asyncIterator]()
      await scan.next()
      for (let version = 1; version <= 10; version++)
        await database.write([put(key(2), new Uint8Array(100_000).fill(version))])
      await database.compact()
      expect(await database.approximateSize()).toBeLessThan(200_000)
      expect((await scan.next()).value).toEqual([key(2), Uint8Array.of(0)])
    }))

  test.for(['batch', 'compaction'])('while a page is slow: one batch passes it, and the next %s waits', next =>
    withStore(async database => {
      const events: string[] = []
      const { iterator } = Level.prototype
      let release = () => {}
      const slowDisk = new Promise<void>(resolve => (release = resolve))
      vi.spyOn(Level.prototype, 'iterator').mockImplementationOnce(function (this: Level, options) {
        const real = iterator.call(this, options)
        const nextv = real.nextv.bind(real)
        return Object.assign(real, { nextv: (size: number) => slowDisk.then(() => nextv(size)) }) as never
      })
      const scanned = rowsOf(database)
      await database.write([put(key(1), Uint8Array.of(1))])
      const second = next === 'batch' ? database.write([put(key(2), Uint8Array.of(2))]) : database.compact()
      const done = second.then(() => events.push(next))
      // Another store shows that there was time enough for the write.
      await withStore(other => other.compact())
      events.push('page')
      release()
      await done
      expect(events).toEqual(['page', next])
      expect(await scanned).toEqual([])
    }),
  )
})

describe('a scan shows the moment of its first step', () => {
  const someKey = fc.array(fc.constantFrom(0, 1, 200, 255), { maxLength: 2 }).map(suffix => key(...suffix))
  const someOp: fc.Arbitrary<WriteOp> = fc.oneof(
    fc.tuple(someKey, fc.uint8Array({ maxLength: 2 })).map(([key, value]) => put(key, value)),
    someKey.map(key => ({ type: 'delete', key }) as const),
  )
  const someScan = fc.record(
    {
      gte: fc.oneof(fc.constant(range.gte), someKey),
      lt: fc.oneof(fc.constant(range.lt), someKey),
      reverse: fc.boolean(),
      limit: fc.integer({ min: 0, max: 12 }),
    },
    { requiredKeys: ['gte', 'lt'] },
  )
  const someWrite = fc.record({ ops: fc.array(someOp, { maxLength: 8 }), isAwaited: fc.boolean() })

  test('whatever is written between and during its pages', () =>
    withStore(async database => {
      const model = createMemoryDatabase()
      const write = (ops: WriteOp[]) => Promise.all([database.write(ops), model.write(ops)])
      const property = fc.property(
        fc.integer({ min: 1, max: 4 }),
        fc.array(someOp, { minLength: 10, maxLength: 30 }),
        someScan,
        fc.array(someWrite, { minLength: 1, maxLength: 10 }),
        async (pageRows, before, options, [first, ...later]) => {
          setPageRows(pageRows)
          await write(before)
          const expected = await rowsOf(model, options)
          // LevelDB is applying this batch as the scan begins.
          const writes = [write(first!.ops)]
          const found = []
          for await (const row of database.iterate(options)) {
            found.push(row)
            const next = later.shift()
            if (next) writes.push(write(next.ops))
            if (next?.isAwaited) await Promise.all(writes)
          }
          await Promise.all(writes)
          expect(found).toEqual(expected)
          expect(await rowsOf(database)).toEqual(await rowsOf(model))
        },
      )
      await fc.assert(property, { numRuns: 150, seed: 320 })
    }))

  test.for([false, true])('and does not follow a writer that adds rows ahead of it (reverse: %s)', reverse =>
    withStore(async database => {
      const at = (place: number) => put(key(reverse ? 255 - place : place), Uint8Array.of(place))
      setPageRows(1)
      await database.write([at(0), at(1)])
      const reads = vi.spyOn(Level.prototype, 'iterator')
      const added = Array.from({ length: 50 }, (_, i) => at(2 + i))
      for await (const _row of database.iterate({ ...range, reverse })) await database.write(added)
      expect(reads.mock.calls.length).toBeLessThan(5)
    }),
  )

  test('also of rows in the value log', () =>
    withStore(async database => {
      const large = (fill: number) => new Uint8Array(storeLimits.readAheadBytes).fill(fill)
      setPageRows(1)
      await database.write([put(key(1), large(1), true), put(key(2), large(2), true)])
      const fills = []
      for await (const [, value] of database.iterate(range)) {
        fills.push(value.at(-1))
        await database.write([put(key(2), large(3), true)])
      }
      expect(fills).toEqual([1, 2])
    }))
})
