import * as fs from 'node:fs'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { run } from '../../cli/testing/in-process.ts'
import { eventsOfRunning } from '../../cli/till/follow.ts'
import { bytesOfHex } from '../../proto/bytes.ts'
import { publicTill } from '../extensions/paywall/seller/open-till.ts'
import { writeRunFile } from '../platform/runtime/run-file.ts'
import { openLevelDatabase } from '../platform/storage/level-database.ts'
import { openAccount } from '../testing/parties/bank.ts'
import { PartyWorld } from '../testing/parties/party-world.ts'
import { until } from '../testing/waiting.ts'
import { saleToJson } from './json.ts'
import { VendorStore } from './store.ts'

let world: PartyWorld
let alice
beforeAll(async () => {
  world = await PartyWorld.start()
  await world.auditor(100)
  alice = await world.wallet('alice', 100)
  await alice.withdraw(100)
})
afterAll(() => world.close())

async function openShop(name: string) {
  await openAccount(world.bank, world.net, 'vendor', name, 10)
  const shop = {
    served: await world.till(name),
    async buy(item: string, price: bigint): Promise<string> {
      await alice.pay({ vendor: name, item, price })
      return (await shop.served.till.sales(1))[0].digest
    },
    async restart(meanwhile: (store: string) => unknown) {
      await shop.served.stop()
      await meanwhile(shop.served.till.home.store)
      shop.served = await world.till(name)
    },
    /** Runs a command at the till, over HTTP. */
    async command(...args: string[]) {
      const { runFile, dir } = shop.served.till.home
      const startedAt = new Date().toISOString()
      writeRunFile(runFile, { pid: process.pid, startedAt, peerId: '', multiaddrs: [], http: shop.served.url })
      return run('vendor', ...args, '--dir', dir).finally(() => fs.rmSync(runFile))
    },
    async events(...args: string[]) {
      const { output, errors } = await shop.command('events', ...args)
      return errors ? JSON.parse(errors).error.code : (output.match(/.+/g) ?? []).map(line => JSON.parse(line))
    },
  }
  return shop
}

it('numbers sales and refunds, and gives them from any number or cursor, also to a follower', async () => {
  const shop = await openShop('kiosk')
  const [till, followed, following] = [await publicTill(shop.served), [], new AbortController()]
  const follower = (async () => {
    for await (const event of till.events({ follow: true, signal: following.signal })) followed.push(event)
  })()
  const tea = await shop.buy('tea', 5n)
  for (let repeat = 0; repeat < 2; repeat++) await till.refund(tea, { amount: 2, reference: 'cold' })
  const cake = await shop.buy('cake', 3n)
  const events = await shop.events()
  expect(events).toMatchObject([
    { event: 1, type: 'sale', payment: tea, item: 'tea', amount: '5' },
    { event: 2, type: 'refund', payment: tea, item: 'tea', amount: '2', reference: 'cold' },
    { event: 3, type: 'sale', payment: cake, amount: '3' },
  ])
  await until(() => followed.length === 3)
  following.abort()
  await follower
  expect(followed).toEqual(events.map(event => ({ ...event, amount: Number(event.amount) })))
  expect(await shop.events('--after', events[0].cursor)).toEqual(events.slice(1))
  expect(await shop.events('--from', '3')).toEqual(events.slice(2))
  expect([await shop.events('--after', events[2].cursor), await shop.events('--from', '4')]).toEqual([[], []])
  expect([await shop.events('--after', '2'), await shop.events('--from', '5')]).toEqual(['bad_input', 'unknown_cursor'])
  const { runFile, dir } = shop.served.till.home
  const page = eventsOfRunning(dir, undefined, () => {})
  writeRunFile(runFile, {
    pid: process.pid,
    startedAt: new Date().toISOString(),
    peerId: '',
    multiaddrs: [],
    http: shop.served.url,
  })
  expect(await page({ after: events[1].cursor })).toEqual(events.slice(2))
  await expect(page({ from: 9 })).rejects.toMatchObject({ code: 'unknown_cursor' })
  await shop.served.stop()
  expect(await page({ from: 1 })).toEqual([])
  fs.rmSync(runFile)
  const stopped = await run('vendor', 'events', '--from', '3', '--dir', shop.served.till.home.dir)
  expect(JSON.parse(stopped.output)).toEqual(events[2])
})

it('refuses a cursor that a restored or lost store lacks, even once the number is taken again', async () => {
  const shop = await openShop('restored')
  await shop.buy('kept', 1n)
  await shop.restart(store => fs.cpSync(store, `${store}.copy`, { recursive: true }))
  await shop.buy('lost', 1n)
  const [kept, lost] = await shop.events()
  await shop.restart(store => {
    fs.rmSync(store, { recursive: true })
    fs.renameSync(`${store}.copy`, store)
  })
  expect(await shop.events('--after', lost.cursor)).toBe('unknown_cursor')
  await shop.buy('new', 1n)
  expect(await shop.events('--after', lost.cursor)).toBe('unknown_cursor')
  expect(await shop.events('--after', kept.cursor)).toMatchObject([{ event: 2, item: 'new' }])
  await shop.restart(store => fs.rmSync(store, { recursive: true }))
  await shop.buy('kept', 1n)
  const reader = (await publicTill(shop.served)).events({ after: kept.cursor })[Symbol.asyncIterator]()
  await expect(reader.next()).rejects.toMatchObject({ code: 'unknown_cursor' })
})

it('has the event of a refund that the bank booked just before the till crashed', async () => {
  const shop = await openShop('crashing')
  const payment = await shop.buy('tea', 5n)
  vi.spyOn(shop.served.till.store, 'putRefund').mockResolvedValueOnce()
  await shop.served.till.refund(payment, { amount: 1n, reference: 'unheard' })
  await shop.served.till.refund(payment, { amount: 2n, reference: 'heard' })
  await shop.restart(() => {})
  await until(async () => (await shop.events()).length === 3)
  expect(await shop.events('--from', '2')).toMatchObject([
    { reference: 'heard' },
    { reference: 'unheard', amount: '1' },
  ])
  expect(shop.served.till.sale(payment).refunds).toMatchObject({ total: '3' })
})

it('gives the sales and refunds of a store without events theirs, once', async () => {
  const shop = await openShop('old')
  const tea = await shop.buy('tea', 5n)
  await shop.buy('cake', 3n)
  await shop.served.till.refund(tea, {})
  await shop.restart(async store => {
    const database = await openLevelDatabase(store, { genesisHash: bytesOfHex(shop.served.till.home.network) })
    for await (const [key] of database.iterate({ gte: Uint8Array.of(0x68), lt: Uint8Array.of(0x6a) }))
      await database.write([{ type: 'delete', key }])
    await database.close()
  })
  await shop.restart(() => {})
  await shop.buy('new', 1n)
  const named = (await shop.events()).map(({ event, type, item }) => `${event} ${type} ${item}`)
  expect(named).toEqual(['1 sale tea', '2 refund tea', '3 sale cake', '4 sale new'])
})

it('sums a statement up to its closing balance, and reads only its own sales', async () => {
  const shop = await openShop('stated')
  const payments = [await shop.buy('tea', 10n), await shop.buy('cake', 20n)]
  await shop.served.till.refund(payments[1], { amount: 7n, reference: 'dry' })
  const rows = async (...args) => JSON.parse((await shop.command('statement', ...args)).output).rows
  await until(async () => (await rows()).length === 4)
  const { output } = await shop.command('statement', '--no-json')
  const sums = output
    .split('\n\n')[1]
    .trim()
    .split('\n')
    .map(line => line.split(/ {2,}/))
  expect(sums).toContainEqual(['refunds', '-7'])
  expect(sums.slice(0, -1).reduce((sum, [, amount]) => sum + Number(amount), 0)).toBe(Number(sums.at(-1)[1]))

  const whole = saleToJson(shop.served.till.sale(payments[1]))
  const reads = vi.spyOn(VendorStore.prototype, 'sale')
  await shop.buy('later', 5n)
  await until(async () => (await rows()).length === 5)
  const { time } = (await rows()).at(-1)
  reads.mockClear()
  expect(await rows('--from', time)).toMatchObject([{ item: 'later' }])
  expect(reads).toHaveBeenCalledOnce()
  expect(JSON.parse((await shop.command('sales')).output)[1]).toEqual({ ...whole, price: '20' })
})
