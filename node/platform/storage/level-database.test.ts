// The store on disk: what it refuses to open, and what survives killed processes and full disks. Uses real files and
// real processes.
import { execFileSync } from 'node:child_process'
import { cp, mkdir, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Level } from 'level'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { rowsOf } from '../../testing/storage/database-suite.ts'
import { runWriter, withTempFolder } from '../../testing/storage/temp-folder.ts'
import { toStored } from './database.ts'
import { newestFormat } from './format.ts'
import { batchMarkerKey, blockKey, metaKey, newestVotesKey, prefixes, rangeOf } from './keys.ts'
import { checkStore, copyStore, type LevelDatabase, openLevelDatabase } from './level-database.ts'
import * as files from './leveldb-files.ts'
import { storeLimits } from './limits.ts'

const genesisHash = new Uint8Array(32)
const open = (location: string): Promise<LevelDatabase> => openLevelDatabase(location, { genesisHash })
const withCode = (code: string) => expect.objectContaining({ code, hint: expect.any(String) })
const writeBlock = (database: LevelDatabase, height: number): Promise<void> =>
  database.write([{ type: 'put', key: blockKey(height), value: new Uint8Array(100).fill(height) }])
const heights = async (database: LevelDatabase): Promise<number[]> =>
  (await rowsOf(database, rangeOf(prefixes.block))).map(([, value]) => value[0]!)

/** Changes a closed store without our own code. */
async function tamper(location: string, change: (level: Level<Uint8Array, Uint8Array>) => Promise<void>) {
  const options = { keyEncoding: 'view', valueEncoding: 'view', compression: false }
  const level = new Level<Uint8Array, Uint8Array>(location, options)
  await level.open()
  await change(level)
  await level.close()
}

/** Creates a closed store with some blocks. */
async function makeStore(location: string, blocks: number): Promise<void> {
  const database = await open(location)
  for (let height = 1; height <= blocks; height++) await writeBlock(database, height)
  await database.close()
}

describe('a write that LevelDB has done, and whose promise is still open', () => {
  /** Writes block 2, and blocks this thread until LevelDB shows it. */
  async function unconfirmed(folder: string) {
    const batches = vi.spyOn(Level.prototype, 'batch')
    const snapshots = vi.spyOn(Level.prototype, 'snapshot')
    const database = await open(folder)
    await writeBlock(database, 1)
    const written = writeBlock(database, 2)
    const level = batches.mock.contexts[0] as Level<Uint8Array, Uint8Array>
    for (const end = Date.now() + 30_000; !level.getSync(blockKey(2));) expect(Date.now()).toBeLessThan(end)
    return { database, written, snapshots }
  }
  afterEach(() => void vi.restoreAllMocks())

  test('is not shown, not even to a scan that outlasts it', () =>
    withTempFolder(async folder => {
      const { database, written } = await unconfirmed(folder)
      const seen = [database.get(blockKey(2)), database.has(blockKey(2))]
      const scanned: unknown[] = []
      for await (const [, [height]] of database.iterate(rangeOf(prefixes.block)))
        scanned.push(await written.then(() => height))
      const afterwards = await heights(database)
      await database.close()
      expect({ seen, scanned, afterwards }).toEqual({ seen: [undefined, false], scanned: [1], afterwards: [1, 2] })
    }))

  test('leaves no snapshot open, which would keep old rows for ever', () =>
    withTempFolder(async folder => {
      const { database, written, snapshots } = await unconfirmed(folder)
      const closed = vi.spyOn(snapshots.mock.results.at(-1)!.value, 'close')
      await Promise.all([heights(database), written])
      expect(closed).toHaveBeenCalledOnce()
      await database.close()
    }))

  test('lets the store close under a scan', () =>
    withTempFolder(async folder => {
      const { database } = await unconfirmed(folder)
      const scan = database.iterate(rangeOf(prefixes.block))[Symbol.asyncIterator]()
      await scan.next()
      await database.close()
      await expect(scan.next()).rejects.toMatchObject({ code: 'stopped' })
    }))
})

test('every batch is synced, since LevelDB would not sync a full log that it closes', () =>
  withTempFolder(async folder => {
    const database = await open(folder)
    const level = new Level(join(folder, 'other'))
    await level.open()
    const writes = vi.spyOn(Object.getPrototypeOf(level.batch()), '_write')
    await writeBlock(database, 1)
    const options = writes.mock.calls.map(([options]) => options)
    writes.mockRestore()
    await Promise.all([database.close(), level.close()])
    expect(options).toMatchObject([{ sync: true }])
  }))

describe('opening', () => {
  test('a store that another process has just created is not called damaged', () =>
    withTempFolder(async folder => {
      await makeStore(folder, 1)
      const stale = vi.spyOn(files, 'storeFolderState').mockResolvedValue('empty')
      await expect(open(folder).finally(() => stale.mockRestore())).rejects.toEqual(withCode('store_locked'))
    }))

  test('a store goes on where it was closed', () =>
    withTempFolder(async folder => {
      const location = join(folder, 'deep', 'store')
      await makeStore(location, 3)
      const database = await open(location)
      expect(await heights(database)).toEqual([1, 2, 3])
      expect(database.batchNumber).toBe(4)
      await writeBlock(database, 4)
      await database.close()
      expect(await checkStore(location, genesisHash)).toMatchObject({ batches: 5, files: { tornLog: false } })
    }))

  test('a folder without a store is made into one only if that is wanted', () =>
    withTempFolder(async folder => {
      const options = { genesisHash, createIfMissing: false }
      const missing = expect.objectContaining({ code: 'store_missing', hint: expect.stringContaining('start') })
      await expect(openLevelDatabase(folder, options)).rejects.toThrow(missing)
      await expect(openLevelDatabase(join(folder, 'none'), options)).rejects.toThrow(missing)
      expect(await readdir(folder)).toEqual([])
    }))

  test('the store of another network is refused, and untouched by that', () =>
    withTempFolder(async folder => {
      await makeStore(folder, 2)
      const foreign = { genesisHash: genesisHash.with(0, 1) }
      await expect(openLevelDatabase(folder, foreign)).rejects.toThrow(withCode('store_foreign'))
      const database = await open(folder)
      expect(await heights(database)).toEqual([1, 2])
      await database.close()
    }))

  test('an earlier format is read, and kept until the first write', () =>
    withTempFolder(async folder => {
      await makeStore(folder, 1)
      const key = metaKey('format')
      await tamper(folder, level => level.put(key, toStored(key, Uint8Array.of(1))))
      const database = await open(folder)
      expect(database.get(key)).toEqual(Uint8Array.of(1))
      await database.write([{ type: 'delete', key: blockKey(1) }])
      expect(database.get(key)).toEqual(Uint8Array.of(newestFormat))
      await database.close()
    }))

  test.for([
    [newestFormat + 1, 'store_newer'],
    [0, 'store_corrupt'],
  ] as const)('format %i is refused as %s', ([format, code]) =>
    withTempFolder(async folder => {
      await makeStore(folder, 1)
      const key = metaKey('format')
      await tamper(folder, level => level.put(key, toStored(key, Uint8Array.of(format))))
      await expect(open(folder)).rejects.toThrow(withCode(code))
    }),
  )

  test('a store that lost its identity is refused, not made anew', () =>
    withTempFolder(async folder => {
      for (const name of ['format', 'genesis']) {
        const location = join(folder, name)
        await makeStore(location, 1)
        await tamper(location, level => level.del(metaKey(name)))
        await expect(open(location)).rejects.toThrow(withCode('store_corrupt'))
      }
    }))

  test('a store that another program has compressed is refused', () =>
    withTempFolder(async folder => {
      await makeStore(folder, 5)
      const level = new Level(folder, { compression: true })
      await level.open()
      await level.close()
      await expect(open(folder)).rejects.toThrow('a compressed block')
    }))

  test('a path that is no folder is refused', () =>
    withTempFolder(async folder => {
      const location = join(folder, 'file')
      await writeFile(location, 'text')
      await expect(open(location)).rejects.toThrow(withCode('bad_config'))
      await expect(open(join(location, 'below'))).rejects.toThrow(withCode('bad_config'))
    }))

  test('a store in use is refused: in this process, in another, and under another name; its owner goes on', () =>
    withTempFolder(async folder => {
      const database = await open(folder)
      await expect(open(folder)).rejects.toThrow(withCode('store_locked'))
      await expect(open(`${folder}/../${folder.split('/').at(-1)}`)).rejects.toThrow(withCode('store_locked'))
      for (let round = 0; round < 2; round++) {
        const lines: string[] = []
        await runWriter(folder, line => void lines.push(line))
        expect(lines).toEqual(['store_locked'])
      }
      await writeBlock(database, 1)
      expect(await heights(database)).toEqual([1])
      await database.close()
    }))
})

describe('what is lost is noticed', () => {
  test('but not in a store that another process opens and closes while it is verified', () =>
    withTempFolder(async folder => {
      await makeStore(folder, 1)
      const verifying = vi.spyOn(files, 'verifyStoreFiles').mockImplementationOnce(async () => {
        await tamper(folder, async () => {})
        throw new Error('a file is gone')
      })
      await expect(open(folder).finally(() => verifying.mockRestore())).rejects.toThrow(withCode('store_locked'))
    }))

  test('a batch missing in the middle', () =>
    withTempFolder(async folder => {
      await makeStore(folder, 5)
      await tamper(folder, level => level.del(batchMarkerKey(3)))
      await expect(open(folder)).rejects.toThrow('batch 3 of 6 is missing')
    }))

  test('a marker that holds the number of another batch', () =>
    withTempFolder(async folder => {
      await makeStore(folder, 1)
      const key = batchMarkerKey(1)
      await tamper(folder, level => level.put(key, toStored(key, new Uint8Array(8).with(7, 2))))
      await expect(open(folder)).rejects.toThrow('batch marker 1 holds 2')
    }))

  test('the end of a table', () =>
    withTempFolder(async folder => {
      for (let round = 0; round < 2; round++) await makeStore(folder, 1)
      const table = (await readdir(folder)).find(name => name.endsWith('.ldb'))!
      await truncate(join(folder, table), 10)
      await expect(open(folder)).rejects.toThrow('the file has 10 bytes instead of')
    }))

  test('a batch missing after the ring of markers has gone round', () =>
    withTempFolder(async folder => {
      await makeStore(folder, 1)
      const marker = (number: number): [Uint8Array, Uint8Array] => {
        const value = new Uint8Array(8)
        new DataView(value.buffer).setBigUint64(0, BigInt(number))
        const key = batchMarkerKey(number % storeLimits.batchRing)
        return [key, toStored(key, value)]
      }
      const newest = storeLimits.batchRing + 100
      await tamper(folder, async level => {
        const batch = level.batch()
        for (let number = 3; number <= newest; number++) batch.put(...marker(number))
        await batch.write()
      })
      const database = await open(folder)
      expect(database.batchNumber).toBe(newest)
      await database.close()
      await tamper(folder, level => level.put(...marker(50)))
      await expect(open(folder)).rejects.toThrow(`batch ${storeLimits.batchRing + 50} of ${newest} is missing`)
    }))

  test('each file that a store cannot do without', () =>
    withTempFolder(async folder => {
      const whole = join(folder, 'whole')
      for (let round = 0; round < 2; round++) await makeStore(whole, 2)
      const needed = (await readdir(whole)).filter(name => /^(CURRENT|MANIFEST.*|.*\.ldb|.*\.log)$/.test(name))
      expect(needed.length).toBeGreaterThanOrEqual(4)
      for (const name of needed) {
        const copy = join(folder, 'copy')
        await cp(whole, copy, { recursive: true })
        await rm(join(copy, name))
        await expect(open(copy)).rejects.toThrow(withCode('store_corrupt'))
        await rm(copy, { recursive: true })
      }
    }))

  test('with the name of the store, and advice for parties that are no validators', () =>
    withTempFolder(async folder => {
      await makeStore(folder, 2)
      await rm(join(folder, 'CURRENT'))
      await expect(open(folder)).rejects.toMatchObject({
        message: expect.stringContaining(`store ${folder} is damaged: CURRENT`),
        hint: expect.stringContaining('Anybody else'),
      })
    }))

  test('a log cut anywhere opens with the batches before the cut, whole', () =>
    withTempFolder(async folder => {
      const whole = join(folder, 'whole')
      await mkdir(whole)
      const database = await open(whole)
      for (let height = 1; height <= 4; height++) await writeBlock(database, height)
      const copy = join(folder, 'copy')
      await cp(whole, copy, { recursive: true, filter: source => !source.endsWith('LOCK') })
      await database.close()
      const name = (await readdir(copy)).find(name => name.endsWith('.log'))!
      const log = await readFile(join(copy, name))
      let fewest = 4
      for (let size = log.length; size >= 0; size -= 13) {
        const cut = join(folder, 'cut')
        await cp(copy, cut, { recursive: true })
        await writeFile(join(cut, name), log.subarray(0, size))
        const reopened = await open(cut)
        const found = await heights(reopened)
        expect(found).toEqual([1, 2, 3, 4].slice(0, found.length))
        expect(found.length).toBeLessThanOrEqual(fewest)
        fewest = found.length
        await reopened.close()
        await rm(cut, { recursive: true })
      }
      expect(fewest).toBe(0)
    }))
})

describe('a copy', () => {
  const rounds = 20_000
  const both = [metaKey('a'), metaKey('z')] as const
  const writeRound = (database: LevelDatabase, round: number): Promise<void> => {
    const value = Buffer.alloc(200)
    value.writeUInt32BE(round)
    const ops = [blockKey(round), ...both].map(key => ({ type: 'put', key, value }) as const)
    return database.write(ops)
  }

  test('of a store that is written to holds one moment of it, and goes on by itself', () =>
    withTempFolder(async folder => {
      const database = await open(join(folder, 'store'))
      for (let round = 1; round <= rounds; round++) void writeRound(database, round)
      await writeRound(database, rounds + 1)
      let isCopied = false
      const copied = copyStore(join(folder, 'store'), join(folder, 'copy'), genesisHash).finally(() => {
        isCopied = true
      })
      let round = rounds + 1
      while (!isCopied) await writeRound(database, ++round)
      await copied
      await database.close()
      await checkStore(join(folder, 'copy'), genesisHash)
      const copy = await open(join(folder, 'copy'))
      const [first, last] = both.map(key => Buffer.from(copy.get(key)!).readUInt32BE())
      expect(first).toBe(last)
      expect(first).toBeGreaterThan(rounds)
      expect(first).toBeLessThan(round)
      expect((await rowsOf(copy, rangeOf(prefixes.block))).length).toBe(first)
      await writeBlock(copy, 1)
      await copy.close()
    }))

  test('of a store that nobody uses leaves it closed; one of another process is refused', () =>
    withTempFolder(async folder => {
      const store = join(folder, 'store')
      await makeStore(store, 3)
      await copyStore(store, join(folder, 'copy'), genesisHash)
      for (const location of [store, join(folder, 'copy')]) {
        const database = await open(location)
        expect(await heights(database)).toEqual([1, 2, 3])
        await database.close()
      }
      await runWriter(store, async (line, writer) => {
        // what it wrote until it was killed can still be read afterwards
        if (line !== 'open') return
        const refused = copyStore(store, join(folder, 'second'), genesisHash)
        await expect(refused).rejects.toThrow(withCode('store_locked'))
        writer.kill('SIGKILL')
      })
    }))
})

describe('processes and disks that fail', () => {
  test('kill -9: every acknowledged batch is there, and no half of one', () =>
    withTempFolder(async folder => {
      let acknowledged = 0
      for (const target of [7, 40, 90]) {
        await runWriter(folder, (line, child) => {
          if (line !== 'open') acknowledged = Math.max(acknowledged, Number(line))
          if (acknowledged >= target) child.kill('SIGKILL')
        })
        const database = await open(folder)
        for (let number = 1; number <= acknowledged; number++) {
          expect(database.get(blockKey(number))).toEqual(new Uint8Array(1000).fill(number))
        }
        const last = (await heights(database)).length
        expect(database.get(newestVotesKey(last % 4))?.[0]).toBe(last % 256)
        await database.close()
      }
    }))

  /**
   * Checks that a full disk leads to one clear error, that everything acknowledged is there, and that nothing is half
   * written.
   */
  async function expectFull(folder: string, run: (onLine: (line: string) => void) => Promise<void>): Promise<void> {
    const lines: string[] = []
    await run(line => void lines.push(line))
    expect(lines[0]).toBe('open')
    expect(lines.at(-1)).toBe('disk_full')
    const acknowledged = lines.length - 2
    expect(lines.slice(1, -1)).toEqual(Array.from({ length: acknowledged }, (_, i) => String(i + 1)))
    expect(acknowledged).toBeGreaterThan(10)
    return withTempFolder(async room => {
      const copy = join(room, 'store')
      await cp(folder, copy, { recursive: true })
      const database = await open(copy)
      for (let number = 1; number <= acknowledged; number++) {
        expect(database.get(blockKey(number))).toEqual(new Uint8Array(1000).fill(number))
      }
      await database.close()
    })
  }

  test.skipIf(process.platform === 'win32')('a file size limit is a full disk', () =>
    withTempFolder(folder => expectFull(folder, onLine => runWriter(folder, onLine, 'ulimit -f 200'))),
  )

  const canMount = process.platform === 'linux' && process.getuid?.() === 0
  test.skipIf(!canMount)('a full disk (needs root, to mount a small one)', ({ skip }) =>
    withTempFolder(async folder => {
      try {
        execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=400k', 'tmpfs', folder], { stdio: 'pipe' })
      } catch {
        skip('mounting is not allowed here')
      }
      try {
        await expectFull(folder, onLine => runWriter(folder, onLine))
        // not even what opening writes fits
        await runWriter(folder, line => expect(line).toBe('disk_full'))
      } finally {
        execFileSync('umount', [folder])
      }
    }),
  )
})
