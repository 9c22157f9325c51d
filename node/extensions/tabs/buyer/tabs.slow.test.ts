// Tabs end to end, between an honest seller and an honest buyer. The money is read from the bank.
import * as fs from 'node:fs'
import express from 'express'
import Fastify from 'fastify'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { closeChannel, withChannels } from '../../../../cli/channel/operations.ts'
import { openChannel } from '../../../../cli/testing/channels.ts'
import { readPaymentResponse } from '../../../../proto/x402/headers.ts'
import type { PartyWorld } from '../../../testing/parties/party-world.ts'
import { eventually, until } from '../../../testing/waiting.ts'
import { stepClient } from '../../channels/buyer/client-rules.ts'
import { ChannelConnection } from '../../channels/buyer/connection.ts'
import { skipTime } from '../../paywall/buyer/testing/market.ts'
import { paywall } from '../../paywall/seller/paywall.ts'
import { Bar, startWorld } from './testing/bar.ts'

let world: PartyWorld
beforeAll(async () => {
  world = await startWorld()
})
afterAll(() => world.close())

const textOf = async (response: Promise<Response>) => (await response).text()
const settlesAt = (bar: Bar, paid: bigint) =>
  eventually(() => expect(bar.money()).toEqual({ vendor: paid, buyerLacks: paid }), 10_000)

describe('a fixed price on a tab', () => {
  it('is stored when the wallet closes, also if it uses up the credit exactly', async () => {
    const bar = await Bar.start(world, { '/*': '400000micro' })
    const pay = bar.fetch()
    for (let calls = 0; calls < 5; calls++) await textOf(pay('/'))
    await bar.restartBuyer()
    expect(await (await bar.core.tabs()).list()).toMatchObject([{ credit: 2n, spent: 2_000_000n }])
  })

  it('TS6: adds up overlapping calls, rounds up once, and gives the rest of the deposit back', async () => {
    const bar = await Bar.start(world, { 'GET /quote/*': '10001micro' })
    bar.handler = (request, response) => setTimeout(() => response.end(request.url), Math.random() * 5)
    const pay = bar.fetch()
    const lane = async (_: unknown, lane: number) => {
      for (let at = 0; at < 10; at++) expect(await textOf(pay(`/quote/${lane}-${at}`))).toBe(`/quote/${lane}-${at}`)
    }
    await Promise.all(Array.from({ length: 30 }, lane))
    expect(bar).toMatchObject({ runs: 300, unpaid: 30 })
    expect(await bar.served.tabs.list()).toMatchObject([{ state: 'open', deposit: 500n, spent: 3_000_300n }])
    expect(bar.money()).toEqual({ vendor: 0n, buyerLacks: 500n })
    expect(await bar.wallet.closeTabs()).toMatchObject([{ vendor: bar.vendor, paid: 4, returned: 496 }])
    await settlesAt(bar, 4n)
    expect(await bar.wallet.closeTabs()).toEqual([])
  })

  it('follows a price that changes, and a route that becomes free', async () => {
    let price = '300000micro'
    const bar = await Bar.start(world, { '/*': () => price })
    const pay = bar.fetch()
    for (price of ['300000micro', '1micro', '2500000micro', '0']) expect(await textOf(pay('/a'))).toBe('served')
    expect(bar.runs).toBe(4)
    expect(await bar.served.tabs.list()).toMatchObject([{ spent: 2_800_001n }])
  })

  it('is free if the handler fails, throws or is late, and an unused tab comes back at once', async () => {
    const bar = await Bar.start(world, { '/*': '500000micro', '/up/*': { upTo: 3 } }, { timeoutSeconds: 1 })
    bar.handler = ({ url, payment }, response) => {
      if (url!.startsWith('/up')) payment.charge(2)
      if (url!.endsWith('throw')) throw new Error('broken')
      if (url!.endsWith('404')) response.writeHead(404).end()
    }
    const pay = bar.fetch()
    const paths = ['/404', '/throw', '/late', '/up/404', '/up/throw', '/up/late']
    expect(await Promise.all(paths.map(async path => (await pay(path)).status))).toEqual([404, 500, 504, 404, 500, 504])
    expect(await bar.wallet.closeTabs()).toMatchObject([{ paid: 0, returned: 500 }])
    await settlesAt(bar, 0n)
  })
})

describe('a price upTo', () => {
  it('TS4: costs the sum of its charges, and never more than the maximum', async () => {
    const bar = await Bar.start(world, { 'POST /chat': { upTo: 5 }, '/fixed': '1micro' })
    bar.handler = ({ url, payment }, response) => {
      for (const tokens of new URL(url!, bar.url).searchParams.getAll('n')) payment.charge('150micro', Number(tokens))
      response.end(String(payment.price))
    }
    const pay = bar.fetch()
    const spentAfter = async (query: string) => {
      expect(await textOf(pay(`/chat?${query}`, { method: 'POST', body: query }))).toBe('5')
      return (await bar.served.tabs.list())[0]!.spent
    }
    expect(await spentAfter('n=1000&n=234')).toBe(185_100n)
    expect(await spentAfter('')).toBe(185_100n)
    expect(await spentAfter('n=1000000')).toBe(5_185_100n)
    expect((await pay('/chat?n=-1', { method: 'POST' })).status).toBe(500)
    expect((await pay('/fixed?n=1')).status).toBe(500)
    expect(await (await bar.core.tabs()).list()).toMatchObject([{ spent: 5_185_100n }])
  })

  it('lets calls wait whose maxima exceed the deposits together', async () => {
    const bar = await Bar.start(world, { '/*': { upTo: 5 } })
    bar.handler = ({ payment }, response) => setTimeout(() => response.end(payment.charge('1000micro')), 10)
    const pay = bar.fetch({ tab: { deposit: 12, total: 12 } })
    await Promise.all(Array.from({ length: 12 }, () => textOf(pay('/a'))))
    expect(await bar.served.tabs.list()).toMatchObject([{ spent: 12_000n }])
  })
})

describe('who pays how', () => {
  it('offers a tab for an ordinary price only with tabs: true, and tokens go on paying', async () => {
    const bar = await Bar.start(world, { '/*': 2 })
    const isTab = async (response: Promise<Response>) =>
      readPaymentResponse((await response).headers.get('payment-response')!).transaction.includes(':')
    expect(await isTab(bar.fetch({ topUp: 20 })('/a'))).toBe(false)
    expect(fs.existsSync(bar.sellerStore)).toBe(false)
    await bar.served.stop()
    bar.options = { tabs: true }
    await bar.startSeller()
    expect(await isTab(bar.fetch({ tab: undefined })('/a'))).toBe(false)
    expect(await isTab(bar.fetch()('/a', { idempotencyKey: 'k' }))).toBe(false)
    expect(await isTab(bar.fetch({ tab: { deposit: 20_000 } })('/a'))).toBe(false)
    await bar.restartBuyer()
    const pay = bar.fetch()
    expect(await isTab(pay('/a', { headers: { 'idempotency-key': 'k' } }))).toBe(true)
    await bar.served.stop()
    bar.options = {}
    await bar.startSeller()
    expect(await isTab(pay('/a'))).toBe(false)
    expect(await bar.wallet.closeTabs()).toMatchObject([{ paid: 2 }])
  })

  it('gives a code and a hint to a wallet that cannot pay', async () => {
    const bar = await Bar.start(world, { '/cheap': '1micro', '/dear': { upTo: 60 } })
    const refusal = (code: string, hint = '') => ({ code, ...(hint && { hint: expect.stringContaining(hint) }) })
    await expect(bar.fetch({ tab: undefined })('/cheap')).rejects.toMatchObject(refusal('tab_required', 'deposit'))
    await expect(bar.fetch()('/dear')).rejects.toMatchObject(refusal('price_too_high'))
    await expect(bar.fetch({ maxPrice: 60, tab: { deposit: 59 } })('/dear')).rejects.toMatchObject(
      refusal('price_too_high'),
    )
    await expect(bar.fetch({ tab: { deposit: 20_000 } })('/cheap')).rejects.toMatchObject(refusal('insufficient_funds'))
    expect(() => bar.fetch({ tab: { deposit: 5, totl: 1 } })).toThrow('no option "totl"')
    expect(await (await fetch(`${bar.url}/cheap`)).json()).toMatchObject({ error: refusal('payment_required', 'tab') })
    expect(bar.runs).toBe(0)
    expect(await textOf(bar.fetch({ maxPrice: '1micro' })('/cheap'))).toBe('served')
  })

  it('keeps all deposits within tab.total', async () => {
    const bar = await Bar.start(world, { '/*': '1micro' })
    const wall = paywall(bar.till, bar.prices)
    const listen = () => bar.listen((request, response) => wall(request, response, () => response.end()))
    const pay = bar.wallet.fetch({ maxPrice: 1, tab: { deposit: 100 } })
    const urls = await Promise.all(Array.from({ length: 6 }, listen))
    const ends = await Promise.all(
      urls.map(url =>
        pay(url).then(
          ({ status }) => status,
          ({ code }) => code,
        ),
      ),
    )
    expect(ends.sort()).toEqual([200, 200, 200, 200, 'over_budget', 'over_budget'])
    expect(bar.money().buyerLacks).toBe(400n)
  })

  it('works below a mount path after a body parser, in Fastify, and behind a proxy that rewrites URLs', async () => {
    const bar = await Bar.start(world, { '/quote/*': '400000micro' })
    const wall = paywall(bar.till, bar.prices)
    const mounted = express()
      .use(express.json())
      .use('/api/v1', wall, (_, response) => response.send('served'))
    const fastify = Fastify({ forceCloseConnections: true })
      .addHook('onRequest', wall)
      .get('/quote/:id', () => 'served')
    onTestFinished(() => fastify.close())
    bar.front = (request, response, pass) => {
      if (!request.url!.startsWith('/outer/')) return response.writeHead(404).end()
      request.url = request.url!.slice('/outer'.length)
      pass()
    }
    const pay = bar.wallet.fetch({ maxPrice: 1, tab: { deposit: 10 } })
    for (const base of [
      `${await bar.listen(mounted)}/api/v1`,
      await fastify.listen({ host: '127.0.0.1', port: 0 }),
      `${bar.url}/outer`,
    ])
      for (const id of [1, 2, 3]) expect(await textOf(pay(`${base}/quote/${id}`))).toBe('served')
    expect((await bar.wallet.closeTabs()).map(({ paid }) => paid)).toEqual([2, 2, 2])
  })

  it("answers nothing else at the tab's address, and refuses bad messages there", async () => {
    const bar = await Bar.start(world, { '/quote': '1micro' })
    bar.handler = (_, response) => response.writeHead(418).end()
    const address = `${bar.url}/.well-known/mupib/tabs/${bar.vendor}`
    for (const path of ['/payments', '/metrics']) expect((await fetch(address + path)).status).toBe(418)
    expect((await fetch(address)).status).toBe(404)
    const offer = '{"type":"offer","certificate":"AAAA","terms":"00","client":"00"}'
    const opening = `{"type":"opening","channel":"${'0'.repeat(64)}","answer":"00"}`
    for (const body of ['', '{', '[]', '{"type":"sales"}', '{"type":"voucher","voucher":"AAAA"}', offer, opening])
      expect((await fetch(address, { method: 'POST', body })).status, body).toBe(400)
    expect(bar.warnings).toEqual([])
    expect(fs.existsSync(bar.sellerStore)).toBe(false)
  })
})

describe('the life of a tab', () => {
  it('is renewed before its money runs out, without a failed call', async () => {
    const bar = await Bar.start(world, { '/*': '500000micro' })
    const pay = bar.fetch({ tab: { deposit: 10 } })
    for (let at = 0; at < 70; at++) expect(await textOf(pay('/a'))).toBe('served')
    await bar.wallet.closeTabs()
    const tabs = await (await bar.core.tabs()).list()
    expect(tabs.length).toBeGreaterThan(3)
    expect(tabs.reduce((sum, { spent }) => sum + spent, 0n)).toBe(35_000_000n)
    expect(tabs.map(({ paid }) => paid)).toEqual(tabs.map(({ spent }) => (spent + 999_999n) / 1_000_000n))
    await settlesAt(
      bar,
      tabs.reduce((sum, { paid }) => sum + paid!, 0n),
    )
  })

  it('survives a restart of either side', async () => {
    const bar = await Bar.start(world, { '/*': '300000micro' })
    await bar.fetch()('/a')
    await bar.restartBuyer()
    const pay = bar.fetch()
    await pay('/a')
    await bar.served.stop()
    expect((await pay('/a')).status).toBe(503)
    await bar.startSeller()
    await pay('/a')
    await pay('/a')
    expect(await bar.served.tabs.list()).toMatchObject([{ spent: 1_200_000n }])
    await bar.restartBuyer()
    expect(await bar.wallet.closeTabs()).toMatchObject([{ paid: 2 }])
  })

  it('says what stays open if the seller is away, and never closes alone', async () => {
    const bar = await Bar.start(world, { '/*': '300000micro' })
    await bar.fetch()('/a')
    await bar.served.stop()
    await expect(bar.wallet.closeTabs()).rejects.toMatchObject({ code: 'unreachable', hint: /comes back after/ })
    const [{ channel }] = await (await bar.core.tabs()).list()
    const whose = { dir: bar.core.home.dir, user: undefined }
    await bar.restartBuyer(async () => {
      for (const alone of [true, false])
        await expect(closeChannel(whose, channel, { alone, wait: false })).rejects.toThrow('is a tab')
      await expect(openChannel(whose, { channel })).rejects.toMatchObject({ code: 'refused' })
    })
    await bar.startSeller()
    expect(await bar.wallet.closeTabs()).toMatchObject([{ paid: 1 }])
  })

  it('lets handlers finish when it closes, and charges the others what they have charged by then', async () => {
    const bar = await Bar.start(world, { '/*': { upTo: 5 } })
    const go = Promise.withResolvers()
    bar.handler = ({ url, payment }, response) =>
      url === '/slow' ? payment.charge(1) : go.promise.then(() => response.end(payment.charge(2)))
    const pay = bar.fetch()
    const ends = Promise.allSettled([pay('/quick'), pay('/slow')])
    await until(() => bar.runs === 2)
    const { books } = await bar.sellerTab()
    const closed = bar.wallet.closeTabs()
    await until(() => books.isClosed)
    go.resolve()
    expect(await closed).toMatchObject([{ paid: 3 }])
    expect(await ends).toMatchObject([{ value: { status: 200 } }, { reason: { code: 'unreachable' } }])
    expect((await pay('/quick')).status).toBe(200)
  })

  it('is not served over the stream of ordinary channels, where its words would pay a second time', async () => {
    const bar = await Bar.start(world, { '/*': '2500000micro' }, {}, { channels: { unit: '1', windowMs: 1_000 } })
    await bar.fetch()('/a')
    const { channel } = await bar.sellerTab()
    await bar.wallet.close()
    world.address(bar.vendor, bar.served.url)
    const heard: unknown[] = []
    const step = (context, state, event) => {
      if (event.type === 'received') heard.push(event.message)
      return stepClient(context, state, event)
    }
    await withChannels({ dir: bar.core.home.dir, user: undefined, step }, async channels => {
      const other = await channels.open({ vendor: bar.vendor, payments: 10, suite: 'schnorr', expiresInMs: 3_600_000 })
      const { multiaddrs } = await channels.listening(other.channel)
      channels.store.tab = () => undefined
      const connection = await ChannelConnection.open(channels, channel, multiaddrs, {})
      await until(() => heard.length > 0).finally(() => connection.stop())
    })
    expect(heard[0]).toMatchObject({ type: 'refused', reason: 'not_open' })
  })

  // Last, because the ledger keeps the time that it has seen.
  it('is renewed before it expires, and claimed at its expiry by a till that no paywall uses', async () => {
    const bar = await Bar.start(world, { '/*': '600000micro' })
    const pay = bar.fetch()
    const states = async () => (await (await bar.core.tabs()).list()).map(({ state }) => state)
    await pay('/a')
    skipTime(41 * 60_000)
    await pay('/a')
    await until(async () => (await pay('/a')).ok && (await states())[0] !== 'open')
    await eventually(async () => expect(await states()).toEqual(['settled', 'open']), 10_000, 200)
    await bar.wallet.close()
    await bar.served.stop()
    const first = bar.money().vendor
    skipTime(60 * 60_000)
    const { tabs } = await world.till(bar.vendor)
    await eventually(
      async () => expect(await tabs.list()).toMatchObject([{ state: 'settled' }, { state: 'settled' }]),
      10_000,
    )
    await settlesAt(bar, first + 1n)
  })
})
