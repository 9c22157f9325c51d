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

it('reads only the newest tabs, also of a store from before their index', async () => {
  const store = new ChannelStore(createMemoryDatabase())
  const digestOf = (expiry: number) => String(9 - expiry).repeat(64)
  const stored = (expiry: number) => ({ channel: digestOf(expiry), terms: { expiry } }) as StoredChannel
  vi.spyOn(tables.channel, 'put').mockImplementation(([channel]) => tables.unsettled.put([channel], true))
  const read = vi.spyOn(store, 'channel').mockImplementation(channel => stored(9 - Number(channel[0])))
  const newest = async (count: number) => (await store.tabs({ newest: count })).map(({ channel }) => channel)
  await store.database.write([1, 2, 3].map(expiry => tables.tab.put([digestOf(expiry)], {})))
  expect(await newest(2)).toEqual([2, 3].map(digestOf))
  for (const expiry of [4, 5]) await store.create(stored(expiry), {})
  await store.create(stored(6))
  await store.drop(digestOf(5))
  read.mockClear()
  expect(await newest(2)).toEqual([3, 4].map(digestOf))
  expect(read).not.toHaveBeenCalled()
})
