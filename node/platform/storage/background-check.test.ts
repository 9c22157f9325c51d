import * as fs from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { withTempFolder } from '../../testing/storage/temp-folder.ts'
import { until } from '../../testing/waiting.ts'
import { formatKey } from './format.ts'
import { blockKey } from './keys.ts'
import { openLevelDatabase } from './level-database.ts'
import { storeLimits } from './limits.ts'

const genesisHash = new Uint8Array(32)
const corrupt = expect.objectContaining({ code: 'store_corrupt' })
const usual = { ...storeLimits }
const hidden = blockKey(30)

// The background check waits for the fake clock, and has every table to verify.
beforeEach(() => {
  Object.assign(storeLimits, { bytesVerifiedBeforeServing: 0, bytesVerifiedAtOnce: 1, checkDelayMs: 1 })
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
})
afterEach(() => {
  Object.assign(storeLimits, usual)
  vi.useRealTimers()
})

/** Each row fills a block. */
async function fill(folder: string, isLasting = false): Promise<void> {
  const database = await openLevelDatabase(folder, { genesisHash })
  const value = new Uint8Array(storeLimits.tableBlockBytes)
  for (let at = 0; at < 24; at++) await database.write([{ type: 'put', key: blockKey(2 * at), value, isLasting }])
  await database.compact()
  await database.close()
}

/** Turns a row into a deletion, which no checksum of a row can show. */
function hideRow(folder: string, key = hidden): void {
  const file = join(folder, fs.readdirSync(folder).find(name => name.endsWith('.ldb'))!)
  const bytes = fs.readFileSync(file)
  bytes[bytes.indexOf(key) + key.length] = 0
  fs.writeFileSync(file, bytes)
}

async function serve(folder: string) {
  const onDamage = vi.fn()
  return { onDamage, database: await openLevelDatabase(folder, { genesisHash, onDamage }) }
}

/** Has LevelDB rewrite the old table, and delete it. */
async function compactAll(database): Promise<void> {
  await database.write([1, 47].map(at => ({ type: 'put', key: blockKey(at), value: Uint8Array.of(1) })))
  await database.compact()
}

async function expectBlocked(folder: string): Promise<void> {
  for (const _ of [1, 2]) await expect(serve(folder)).rejects.toThrow(corrupt)
  await expect(openLevelDatabase(folder, { genesisHash })).rejects.toThrow(corrupt)
}

const isChecking = (folder: string): boolean => fs.existsSync(join(folder, 'unverified'))

test('a service opens its store before it has verified it, and leaves nothing behind once it has', () =>
  withTempFolder(async folder => {
    await fill(folder)
    const { database, onDamage } = await serve(folder)
    expect([database.opened!.tableBytesVerified, isChecking(folder), database.has(hidden)]).toEqual([0, true, true])
    await until(() => !isChecking(folder))
    await database.close()
    expect(onDamage).not.toHaveBeenCalled()
  }))

test('a stop during the check does not make the next start wait, and that finds the damage', () =>
  withTempFolder(async folder => {
    await fill(folder)
    hideRow(folder)
    await (await serve(folder)).database.close()
    const { database, onDamage } = await serve(folder)
    expect(onDamage).not.toHaveBeenCalled()
    await until(() => onDamage.mock.calls.length > 0)
    expect(onDamage.mock.calls).toEqual([[corrupt]])
    expect(() => database.get(blockKey(0))).toThrow(corrupt)
    await database.close()
    await expectBlocked(folder)
  }))

test('a read that comes before the check finds the damage itself', () =>
  withTempFolder(async folder => {
    await fill(folder)
    hideRow(folder)
    const { database, onDamage } = await serve(folder)
    expect(database.has(blockKey(0))).toBe(true)
    expect(() => database.get(hidden)).toThrow(corrupt)
    expect(onDamage).toHaveBeenCalledOnce()
    await database.close()
    await expectBlocked(folder)
  }))

test('damage that fails an opening is not also reported later, so a cache that is then loaded anew can serve', () =>
  withTempFolder(async folder => {
    await fill(folder)
    hideRow(folder, formatKey)
    const onDamage = vi.fn()
    await expect(openLevelDatabase(folder, { genesisHash, onDamage })).rejects.toThrow(corrupt)
    expect(onDamage).not.toHaveBeenCalled()
    await expectBlocked(folder)
  }))

test('no row is read from the compaction of a damaged table', () =>
  withTempFolder(async folder => {
    await fill(folder)
    hideRow(folder)
    const { database } = await serve(folder)
    await compactAll(database)
    expect(() => database.get(blockKey(0))).toThrow(corrupt)
    await database.close()
    await expectBlocked(folder)
  }))

test.for(['crash', 'stop'])('a %s after a compaction has renewed the checksums hides no damage', ending =>
  withTempFolder(async top => {
    const [folder, crashed] = [join(top, 'store'), join(top, 'crashed')]
    await fill(folder)
    hideRow(folder)
    const { database } = await serve(folder)
    await compactAll(database)
    fs.cpSync(folder, crashed, { recursive: true })
    await database.close()
    const left = ending === 'crash' ? crashed : folder
    await expectBlocked(left)

    // Only the links show it.
    fs.rmSync(join(left, 'unverified'), { recursive: true })
    const deceived = await openLevelDatabase(left, { genesisHash })
    expect(deceived.has(hidden)).toBe(false)
    await deceived.close()
  }),
)

test('a sound store opens after a crash during the check', () =>
  withTempFolder(async top => {
    const [folder, crashed] = [join(top, 'store'), join(top, 'crashed')]
    await fill(folder)
    const first = await serve(folder)
    await compactAll(first.database)
    fs.cpSync(folder, crashed, { recursive: true })
    await first.database.close()
    const { database, onDamage } = await serve(crashed)
    await until(() => !isChecking(crashed))
    expect([database.has(hidden), onDamage.mock.calls]).toEqual([true, []])
    await database.close()
  }))

test('damage in the older part of the value log is found in the background, and blocks later starts', () =>
  withTempFolder(async folder => {
    await fill(folder, true)
    const values = fs.openSync(join(folder, 'VALUES'), 'r+')
    fs.writeSync(values, 'x', 100)
    fs.closeSync(values)
    const { database, onDamage } = await serve(folder)
    await until(() => onDamage.mock.calls.length > 0)
    await database.close()
    await expectBlocked(folder)
  }))

test('a new store in the place of a damaged one opens, even if the links were left', () =>
  withTempFolder(async folder => {
    await fill(folder)
    hideRow(folder)
    const { database } = await serve(folder)
    expect(() => database.get(hidden)).toThrow(corrupt)
    await database.close()
    for (const name of fs.readdirSync(folder)) if (name !== 'unverified') fs.rmSync(join(folder, name))
    for (const _ of [1, 2]) await (await serve(folder)).database.close()
    expect(isChecking(folder)).toBe(false)
  }))

test('a store in which no link can be made is verified before it opens', () =>
  withTempFolder(async folder => {
    await fill(folder)
    hideRow(folder)
    fs.symlinkSync('nowhere/at-all', join(folder, 'unverified'))
    await expect(serve(folder)).rejects.toThrow(corrupt)
  }))

test.for(['table', 'value log'])('the scrubber finds damage in a %s that no start verifies', where =>
  withTempFolder(async folder => {
    storeLimits.tableBytesVerifiedAtOpen = 0
    await fill(folder, where !== 'table')
    if (where === 'table') hideRow(folder)
    else fs.writeFileSync(join(folder, 'VALUES'), 'x', { flag: 'r+' })
    const { database, onDamage } = await serve(folder)
    vi.advanceTimersByTime(storeLimits.scrubMs.delay - 1)
    expect(onDamage).not.toHaveBeenCalled()
    vi.advanceTimersByTime(10_000)
    expect(onDamage.mock.calls).toEqual([[corrupt]])
    expect(() => database.get(blockKey(0))).toThrow(corrupt)
    await database.close()
    if (where === 'table') await expectBlocked(folder)
  }),
)

test('the scrubber outlasts a compaction, and its next round finds what was damaged since', () =>
  withTempFolder(async folder => {
    await fill(folder)
    const { database, onDamage } = await serve(folder)
    vi.advanceTimersByTime(storeLimits.scrubMs.delay + 200)
    await compactAll(database)
    vi.advanceTimersByTime(10_000)
    expect(onDamage).not.toHaveBeenCalled()
    hideRow(folder)
    vi.advanceTimersByTime(storeLimits.scrubMs.round + 10_000)
    expect(onDamage.mock.calls).toEqual([[corrupt]])
    await database.close()
  }))
