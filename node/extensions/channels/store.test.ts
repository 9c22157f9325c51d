// The channel store finds tabs without reading the others.
import { expect, it, vi } from 'vitest'
import { createMemoryDatabase } from '../../platform/storage/memory-database.ts'
import { ChannelStore, type StoredChannel, tables } from './store.ts'

it('reads only the tabs whose digests begin with a text', async () => {
  const store = new ChannelStore(createMemoryDatabase())
  const digests = [
    '5d0'.padEnd(64, 'f'),
    '5d1'.padEnd(64, '0'),
    '5d1'.padEnd(64, 'f'),
    '5d2'.padEnd(64, '0'),
    'f'.repeat(64),
  ]
  await store.database.write(digests.map(channel => tables.tab.put([channel], {})))
  const found = async (begins?: string) => (await store.tabs({ begins })).map(({ channel }) => channel)
  const decode = vi.spyOn(tables.tab, 'decodeRow')
  expect(await found('5d1')).toEqual(digests.slice(1, 3))
  expect(decode).toHaveBeenCalledTimes(2)
  expect(await found()).toEqual(digests)
  for (const digest of digests) expect(await found(digest)).toEqual([digest])
  for (const text of ['5e', '5D1', 'tea', 'f'.repeat(65)]) expect(await found(text)).toEqual([])
})

const digestOf = (expiry: number) => String(9 - expiry).repeat(64)
const stored = (expiry: number) => ({ channel: digestOf(expiry), terms: { expiry } }) as StoredChannel

/** Returns a store of an earlier version with three tabs, of which the second is reviewed. */
async function storeWithoutIndex() {
  const store = new ChannelStore(createMemoryDatabase())
  vi.spyOn(tables.channel, 'put').mockImplementation(([channel]) => tables.unsettled.put([channel], true))
  vi.spyOn(store, 'channel').mockImplementation(channel => stored(9 - Number(channel[0])))
  await store.database.write([1, 2, 3].map(at => tables.tab.put([digestOf(at)], at === 2 ? { isReviewed: true } : {})))
  return store
}

it('lists all tabs of an earlier version without writing, and only the newest once they are indexed', async () => {
  const store = await storeWithoutIndex()
  const newest = async (count: number) => (await store.tabs({ newest: count })).map(({ channel }) => channel)
  const write = vi.spyOn(store.database, 'write')
  expect(await newest(2)).toHaveLength(3)
  expect(write).not.toHaveBeenCalled()
  await store.indexTabs('till')
  expect(await newest(2)).toEqual([2, 3].map(digestOf))
  for (const expiry of [4, 5]) await store.create(stored(expiry), {})
  await store.create(stored(6))
  await store.drop(digestOf(5))
  expect([await newest(2), await store.unreviewedTabs()]).toEqual([[3, 4].map(digestOf), []])
})

it('finds the tabs that a wallet has yet to review, without reading any', async () => {
  const store = await storeWithoutIndex()
  await store.indexTabs('wallet')
  const decode = vi.spyOn(tables.tab, 'decodeRow').mockClear()
  for (const expiry of [4, 5]) await store.create(stored(expiry), { isReviewed: false })
  await store.putTab(digestOf(1), { isReviewed: true })
  await store.putTab(digestOf(4), {})
  await store.drop(digestOf(5))
  await store.indexTabs('wallet')
  expect(await store.unreviewedTabs()).toEqual([4, 3].map(digestOf))
  expect(decode).not.toHaveBeenCalled()
})
