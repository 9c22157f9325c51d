// News of channels: complete heights in ledger order, nothing before everything earlier is known, and no endless
// waiting.
import { expect, it } from 'vitest'
import { toHex } from '../../../../proto/bytes.ts'
import { createTestChannel, openingOf } from '../../../../proto/testing/channel.ts'
import { keyOf, testGenesis } from '../../../../proto/testing/fixtures.ts'
import { createMemoryDatabase } from '../../../platform/storage/memory-database.ts'
import { TestLedger } from '../../../testing/client.ts'
import { userKey } from '../../../testing/parties/homes.ts'
import { ChannelNews } from './news.ts'
import { learn, type Place, signedChannel } from './rules.ts'
import { ChannelStore } from './store.ts'

const [client, vendor, bank] = [userKey('client'), userKey('vendor'), keyOf('bank')]

/** Creates a store, and a function that puts channels into it at a given place on the ledger. */
async function createNews() {
  const ledger = new TestLedger(await testGenesis())
  const { network, genesis } = ledger
  const member = genesis.members.find(({ role }) => role === 'bank')!.certificate.fingerprint
  const database = createMemoryDatabase()
  const store = new ChannelStore(database)
  const agree = () =>
    createTestChannel({ client, vendor, bank }, { network, bank: member, openBy: Date.now() + 60_000 })
  // one answer for all of them, because its content is checked elsewhere
  const answer = ledger.answers.get(ledger.take(openingOf(agree(), bank)))!
  const opened = (): { channel: string; put(place: Place): Promise<void> } => {
    const { channel, terms, signatures } = agree()
    const status = {
      channel,
      state: 'open',
      index: 0,
      by: 'none',
      paid: 0n,
      returned: 0n,
      windowEnd: 1,
      contestedAt: undefined,
    } as const
    const put = async (place: Place): Promise<void> => {
      const before = store.file(channel)
      const step = learn(signedChannel(channel, terms, signatures, undefined), status)
      if (!step || step === 'contradiction') throw new Error('no step')
      await database.write([...store.putFile({ ...step.file, place }, before), store.putProof(channel, 'open', answer)])
    }
    return { channel, put }
  }
  return { store, database, opened }
}

const ask = { after: 0, wait: false, signal: new AbortController().signal }

it('gives whole heights in ledger order, each channel if it changed last', async () => {
  const { store, opened } = await createNews()
  const news = new ChannelNews(store, 9)
  const all = Array.from({ length: 259 }, opened)
  const moved = opened()
  await moved.put({ height: 2, index: 0 })
  for (const [i, { put }] of all.entries()) await put({ height: i < 255 ? 3 : i < 258 ? 4 : 5, index: 300 - i })
  await moved.put({ height: 7, index: 0 })
  const first = await news.read(client.publicKey, ask)
  expect(first.height).toBe(4)
  expect(first.channels.map(({ height }) => height)).toEqual([...Array<number>(255).fill(3), 4, 4, 4])
  expect(first.channels[0]).toMatchObject({ channel: all[254]!.channel, status: { state: 'open' } })
  const second = await news.read(vendor.publicKey, { ...ask, after: first.height })
  expect(second.channels.map(({ channel }) => channel)).toEqual([all[258]!.channel, moved.channel])
  expect(second.height).toBe(9)
  expect(await news.read(bank.publicKey, ask)).toEqual({ height: 9, channels: [] })
})

it('tells of a step that seems to have the place of the one before, since no proof fixes the index', async () => {
  const { store, database, opened } = await createNews()
  const { channel, put } = opened()
  await put({ height: 5, index: 1 })
  const before = store.file(channel)!
  const closing = { ...before, status: { ...before.status!, state: 'closing' as const } }
  await database.write(store.putFile(closing, before))
  const states: string[] = []
  for await (const { state } of store.news(vendor.publicKey, 0, 5)) states.push(state)
  expect(states).toEqual(['closing'])
})

it('tells nothing before everything in front of it is known, and wakes for that only whom it concerns', async () => {
  const { store, opened } = await createNews()
  const news = new ChannelNews(store, 3)
  const { put, channel } = opened()
  await put({ height: 5, index: 0 })
  expect(await news.read(client.publicKey, ask)).toEqual({ height: 3, channels: [] })
  const waiting = news.read(client.publicKey, { ...ask, after: 3, wait: true })
  const told = waiting.then(({ channels }) => channels.map(each => each.channel))
  news.reached(4, [])
  const hungUp = new AbortController()
  const other = news.read(bank.publicKey, { after: 0, wait: true, signal: hungUp.signal })
  news.reached(5, [toHex(client.publicKey)])
  expect(await told).toEqual([channel])
  hungUp.abort()
  expect((await other).channels).toEqual([])
})
