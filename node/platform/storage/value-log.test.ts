// Large values that last, on real files: where they go, and what damage and failed writes do to them.
import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs/promises'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { expect, onTestFinished, test, vi } from 'vitest'
import { rowsOf } from '../../testing/storage/database-suite.ts'
import { withTempFolder } from '../../testing/storage/temp-folder.ts'
import type { Put, WriteOp } from './database.ts'
import { blockKey, prefixes, rangeOf } from './keys.ts'
import { checkStore, copyStore, openLevelDatabase } from './level-database.ts'
import { storeLimits } from './limits.ts'
import { ValueLog, valueLogName } from './value-log.ts'

const genesisHash = new Uint8Array(32)
const corrupt = expect.objectContaining({ code: 'store_corrupt' })
const chunkBytes = storeLimits.loggedBatchBytes + 8

function lasting(height: number, bytes: number = storeLimits.loggedBatchBytes): Put {
  return { type: 'put', key: blockKey(height), value: new Uint8Array(randomBytes(bytes)), isLasting: true }
}

const textOf = (value: Uint8Array): string => Buffer.from(value).toString('base64')
const valuesOf = (...puts: Put[]): string[] => puts.map(({ value }) => textOf(value))

/** Opens the store, writes each change as a batch, and returns all its blocks. */
async function written(folder: string, ...ops: WriteOp[]): Promise<string[]> {
  const database = await openLevelDatabase(folder, { genesisHash })
  try {
    for (const op of ops) await database.write([op])
    return (await rowsOf(database, rangeOf(prefixes.block))).map(([, value]) => textOf(value))
  } finally {
    await database.close()
  }
}

test('small batches and rows that may change stay in LevelDB', () =>
  withTempFolder(async folder => {
    await written(folder, lasting(1, 10_000), { ...lasting(2), isLasting: false })
    expect(await fs.readdir(folder)).not.toContain(valueLogName)
  }))

test('logged values are written once, and read, replaced, deleted and copied like others', () =>
  withTempFolder(async folder => {
    const [store, copy] = [join(folder, 'store'), join(folder, 'copy')]
    const [kept, likePointer] = [lasting(1), lasting(2, 14)]
    await written(store, kept, lasting(2), lasting(3))
    expect((await fs.stat(join(store, valueLogName))).size).toBe(3 * chunkBytes)
    expect(await written(store, likePointer, { type: 'delete', key: blockKey(3) })).toEqual(valuesOf(kept, likePointer))
    const database = await openLevelDatabase(store, { genesisHash })
    expect(Math.round((await database.approximateSize()) / chunkBytes)).toBe(3)
    await database.close()
    await copyStore(store, copy, genesisHash)
    const more = lasting(4)
    expect(await written(copy, more)).toEqual(valuesOf(kept, likePointer, more))
  }))

test.each([0, 1])('a batch whose values could not be synced is not stored, after %i that were', count =>
  withTempFolder(async folder => {
    const before = [lasting(1)].slice(0, count)
    await written(folder, ...before)
    const handle = await fs.open(folder)
    await handle.close()
    const sync = vi.spyOn(Object.getPrototypeOf(handle), 'datasync').mockRejectedValueOnce(new Error('ENOSPC'))
    onTestFinished(() => sync.mockRestore())
    await expect(written(folder, lasting(2, 100_000))).rejects.toMatchObject({ code: 'disk_full' })
    const next = lasting(3)
    expect(await written(folder, next)).toEqual(valuesOf(...before, next))
    await checkStore(folder, genesisHash)
  }),
)

test('a store whose log is cut short or missing is refused', () =>
  withTempFolder(async folder => {
    await written(folder, lasting(1), lasting(2))
    await fs.truncate(join(folder, valueLogName), chunkBytes)
    await expect(openLevelDatabase(folder, { genesisHash })).rejects.toThrow(corrupt)
    await fs.rm(join(folder, valueLogName))
    await expect(openLevelDatabase(folder, { genesisHash })).rejects.toThrow(corrupt)
  }))

test('every flipped byte is found at the start, and a value too old for that when it is read', () =>
  withTempFolder(async folder => {
    const log = new ValueLog(folder)
    const [pointer] = await log.append([randomBytes(5), randomBytes(9)])
    await log.append([randomBytes(7)])
    await log.close()
    const file = join(folder, valueLogName)
    const sound = await fs.readFile(file)
    for (const [at, byte] of sound.entries()) {
      await fs.writeFile(file, sound.with(at, byte ^ 1))
      await expect(log.open(sound.length, sound.length).finally(() => log.close())).rejects.toThrow(corrupt)
    }
    await fs.writeFile(file, sound.with(0, sound[0]! ^ 1))
    await log.open(sound.length, 0)
    expect(() => log.read(pointer!)).toThrow(corrupt)
    await log.close()
  }))

test('a logged value is not read to tell that it is there', () =>
  withTempFolder(async folder => {
    await written(folder, lasting(1), lasting(2, 14))
    const database = await openLevelDatabase(folder, { genesisHash })
    const read = vi.spyOn(ValueLog.prototype, 'read')
    onTestFinished(() => read.mockRestore())
    const found = [1, 2, 3].map(height => database.has(blockKey(height)))
    await database.close()
    expect(found).toEqual([true, true, false])
    expect(read).not.toHaveBeenCalled()
  }))

test('a batch of any size goes into chunks that a start can verify', () =>
  withTempFolder(async folder => {
    const log = new ValueLog(folder)
    onTestFinished(() => log.close())
    const values = [new Uint8Array(2 ** 26), Uint8Array.of(1, 2, 3)]
    const pointers = await log.append(values)
    expect(log.length).toBe(2 ** 26 + 3 + 2 * 8)
    expect(log.read(pointers[1]!)).toEqual(values[1])
  }))

test('values with the short pointers of format 10 are read and verified, beside newer ones', () =>
  withTempFolder(async folder => {
    const { append } = ValueLog.prototype
    // Such a pointer ends with the CRC-32 of its value alone. The chunks were as they are now.
    vi.spyOn(ValueLog.prototype, 'append').mockImplementationOnce(async function (this: ValueLog, values) {
      return (await append.call(this, values)).map((pointer, at) => {
        const short = Buffer.from(pointer.subarray(0, 14))
        short.writeUInt32BE(crc32(values[at]!), 10)
        return short
      })
    })
    onTestFinished(() => void vi.restoreAllMocks())
    const [old, more] = [[lasting(1), lasting(2)], lasting(3)]
    const first = await openLevelDatabase(folder, { genesisHash })
    await first.write(old).finally(() => first.close())
    const likePointer = lasting(4, 18)
    expect(await written(folder, more, likePointer)).toEqual(valuesOf(...old, more, likePointer))
    await checkStore(folder, genesisHash)
    const database = await openLevelDatabase(folder, { genesisHash })
    expect(database.partsOf!(blockKey(2))!(5, 9)).toEqual(old[1]!.value.subarray(5, 14))
    const file = join(folder, valueLogName)
    const [sound, at] = [await fs.readFile(file), storeLimits.loggedBatchBytes + 7]
    await fs.writeFile(file, sound.with(at, sound[at]! ^ 1))
    expect(() => database.get(blockKey(2))).toThrow(corrupt)
    await database.close()
  }))
