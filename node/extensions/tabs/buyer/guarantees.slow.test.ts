// What a tab guarantees when one side is killed, loses its store or cheats, each at the worst moment.
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest'
import { signClose } from '../../../../proto/channel/claims.ts'
import { signChannel } from '../../../../proto/channel/terms.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { readVoucher, signVoucher } from '../../../../proto/tabs/voucher.ts'
import { createMemoryDatabase } from '../../../platform/storage/memory-database.ts'
import { revoke } from '../../../testing/parties/bank.ts'
import { keepCopy, restoreCopy, wipe } from '../../../testing/parties/homes.ts'
import type { PartyWorld } from '../../../testing/parties/party-world.ts'
import { eventually, until } from '../../../testing/waiting.ts'
import { draftChannel } from '../../channels/buyer/draft.ts'
import { ChannelLedger } from '../../channels/relays.ts'
import { ChannelStore } from '../../channels/store.ts'
import { skipTime } from '../../paywall/buyer/testing/market.ts'
import { Bar, startWorld } from './testing/bar.ts'

let world: PartyWorld
beforeAll(async () => {
  world = await startWorld()
})
afterEach(() => void vi.restoreAllMocks())
afterAll(() => world.close())

const fromHeader = (text: string) => JSON.parse(Buffer.from(text, 'base64').toString())
const toHeader = (content: object) => Buffer.from(JSON.stringify(content)).toString('base64')
const buyerTabs = async (bar: Bar) => (await bar.core.tabs()).list()
const ledgerOf = ({ core }: Bar) => new ChannelLedger(core.home, 'bank', [], new AbortController().signal)

/** Sends a payment by hand, and returns the status with the seller's reason. */
async function send(bar: Bar, path: string, header: string): Promise<string> {
  const response = await fetch(bar.url + path, { headers: { 'payment-signature': header } })
  return `${response.status} ${fromHeader(response.headers.get('payment-response')!).extra.reason ?? ''}`.trim()
}

/** Signs the buyer's first voucher again with other fields, as a dishonest buyer could. */
async function forged(bar: Bar, path: string, change: (voucher) => object): Promise<string> {
  const { accepts } = fromHeader((await fetch(bar.url + path)).headers.get('payment-required')!)
  const last = fromHeader(bar.payments[0]!)
  const voucher = readVoucher(last.payload.voucher)
  const changed = { ...voucher, call: voucher.call + bar.payments.length, ...change(voucher) }
  const payload = { voucher: signVoucher(changed, accepts[0].extra.item, bar.core.home.key) }
  return send(bar, path, toHeader({ ...last, accepted: accepts[0], payload }))
}

async function expectFullReputation(bar: Bar, terms): Promise<void> {
  expect(await ledgerOf(bar).reputation(terms, bar.core.home.key.publicKey)).toMatchObject({ reputation: 100 })
}

describe('the seller delivers nothing that a stored word does not cover', () => {
  it('TS2: runs no handler before the word is on disk, nor after that write has failed', async () => {
    const bar = await Bar.start(world, { '/*': 3 }, { tabs: true })
    const pay = bar.fetch()
    await pay('/a')
    const [asked, written] = [Promise.withResolvers(), Promise.withResolvers<void>()]
    const { putTab } = ChannelStore.prototype
    vi.spyOn(ChannelStore.prototype, 'putTab').mockImplementation(function (channel, row, progress) {
      if (!('spent' in row) || row.index <= 4) return putTab.call(this, channel, row, progress)
      asked.resolve()
      return written.promise
    })
    const responses = [pay('/a'), pay('/a')]
    await asked.promise
    await until(() => bar.payments.length === 3)
    written.reject(new MupibError('disk_full', 'no space left'))
    expect((await Promise.all(responses)).map(({ status }) => status)).toEqual([503, 503])
    expect(bar.runs).toBe(1)
    await expect(bar.served.tabs.failed).rejects.toMatchObject({ code: 'disk_full' })
  })

  it('refuses a voucher beyond its credit, below the price, or with a false word', async () => {
    const bar = await Bar.start(world, { '/cheap': '1micro', '/dear': { upTo: 9 } })
    await bar.fetch()('/cheap')
    expect(await forged(bar, '/dear', () => ({ max: 9_000_000n }))).toBe('402 no_credit')
    expect(await forged(bar, '/dear', () => ({ max: 1n }))).toBe('402 wrong_price')
    expect(await forged(bar, '/cheap', () => ({ purpose: 'raise' }))).toBe('402 bad_signature')
    expect(await forged(bar, '/dear', ({ index }) => ({ max: 9_000_000n, index: index + 20 }))).toBe('402 bad_word')
    expect(bar.runs).toBe(1)
    await eventually(() => expect(bar.money()).toEqual({ vendor: 1n, buyerLacks: 1n }), 10_000)
  })

  it.for(['running', 'down'])('gets its money from a buyer who closes alone at 0 while the till is %s', async till => {
    const bar = await Bar.start(world, { '/*': '2500000micro' })
    await bar.fetch()('/a')
    const { channel, terms } = await bar.sellerTab()
    if (till === 'down') await bar.served.stop()
    const client = signClose(channel, 'client', 0, bar.core.home.key)
    await ledgerOf(bar).close(channel, terms, { form: 'client', index: 0, client })
    if (till === 'down') await world.till(bar.vendor)
    await eventually(() => expect(bar.money()).toEqual({ vendor: 3n, buyerLacks: 3n }), 10_000)
  })

  it("claims by itself when the buyer's key is revoked", async () => {
    const bar = await Bar.start(world, { '/*': '2500000micro' })
    await bar.fetch()('/a')
    revoke(world.net, bar.core.home.fingerprint)
    await eventually(() => expect(bar.money().vendor).toBe(3n), 15_000)
  })

  it('holds a tab to its own terms, and takes no channel both as a tab and over the stream', async () => {
    const bar = await Bar.start(
      world,
      { '/*': '1micro' },
      {},
      { channels: { unit: '1', windowMs: 1_000, suites: ['xor'] } },
    )
    await bar.fetch()('/a')
    const { terms: usual } = await bar.sellerTab()
    const { key, certificate } = bar.core.home
    const drafted = async (change: object) => {
      const store = new ChannelStore(createMemoryDatabase())
      const { channel, terms } = await draftChannel(store, { ...usual, ...change }, key.publicKey, {
        name: 'x',
        url: '',
      })
      const signature = signChannel(channel, 'client', key)
      return {
        asTab: () => bar.served.tabs.accept(certificate.der, terms, signature),
        asChannel: () => bar.served.channels!.accept(certificate, terms, signature),
      }
    }
    for (const change of [
      { windowMs: 1_000 },
      { expiry: usual.expiry + 3_600_000 },
      { paymentsMax: 16_385 },
      { unit: 10n ** 12n },
    ])
      await expect((await drafted(change)).asTab()).rejects.toMatchObject({ fields: { field: Object.keys(change)[0] } })
    for (const [first, second] of [
      ['asTab', 'asChannel'],
      ['asChannel', 'asTab'],
    ]) {
      const offer = await drafted({})
      await offer[first]()
      await expect(offer[second]()).rejects.toThrow('either a tab or not')
    }
  })
})

describe('a voucher runs a handler at most once', () => {
  it('TS3: also in copies that overlap, for another request, and after the seller is killed in the handler', async () => {
    const bar = await Bar.start(world, { '/*': '1micro' })
    const pay = bar.fetch()
    await pay('/a')
    const running = Promise.withResolvers()
    bar.handler = () => running.resolve()
    const lost = pay('/a').catch(error => error)
    await running.promise
    const header = bar.payments.at(-1)!
    expect(await Promise.all([send(bar, '/a', header), send(bar, '/a', header)])).toEqual(['402 used', '402 used'])
    expect(await send(bar, '/b', header)).toBe('402 bad_signature')
    await bar.killSeller()
    await bar.startSeller()
    expect(await lost).toMatchObject({ code: 'unreachable', hint: expect.stringContaining('may be charged') })
    expect(await send(bar, '/a', header)).toBe('402 new_run')
    expect(bar.runs).toBe(2)
  })

  it('is not replaced by the wallet after a proxy has sent its request twice', async () => {
    const bar = await Bar.start(world, { '/*': '7micro' })
    let isFirst = true
    bar.front = async ({ headers }, _, pass) => {
      if (headers['payment-signature'] && isFirst) {
        isFirst = false
        await send(bar, '/a', headers['payment-signature'])
      }
      pass()
    }
    await expect(bar.fetch()('/a')).rejects.toThrow('twice')
    expect(bar.runs).toBe(1)
    await eventually(async () => expect(await buyerTabs(bar)).toMatchObject([{ spent: 7n }]))
  })

  it('does not run if it arrives after the buyer has heard that it was free', async () => {
    const bar = await Bar.start(world, { '/*': '7micro' })
    const pay = bar.fetch()
    await pay('/a')
    const { books } = await bar.sellerTab()
    bar.front = (request, _, pass) => (request.headers['payment-signature'] ? request.socket.destroy() : pass())
    await expect(pay('/a')).rejects.toMatchObject({ code: 'unreachable' })
    const header = bar.payments.at(-1)!
    await until(() => books.used.has(readVoucher(fromHeader(header).payload.voucher).call))
    bar.front = (_, __, pass) => pass()
    expect(await send(bar, '/a', header)).toBe('402 used')
  })
})

describe('a crash or a lost store', () => {
  it("TS5: of the seller forgets charges, which the buyer's next voucher restores", async () => {
    const bar = await Bar.start(world, { '/*': '300000micro' })
    const pay = bar.fetch({ tab: { deposit: 500, ahead: 50 } })
    await pay('/a')
    // The till's timer gets no chance to store these.
    const spy = vi.spyOn(ChannelStore.prototype, 'putTab').mockResolvedValue()
    for (let at = 0; at < 9; at++) await pay('/a')
    await bar.killSeller()
    spy.mockRestore()
    await bar.startSeller()
    expect((await bar.sellerTab()).books.spent).toBeLessThan(600_000n)
    await eventually(() => pay('/a'))
    expect(await bar.wallet.closeTabs()).toMatchObject([{ paid: 4 }])
  })

  it('of the seller loses less than ten minor units, and small charges cost no write', async () => {
    const bar = await Bar.start(world, { '/small': '3000000micro', '/large': { upTo: 50 } }, { tabs: true })
    bar.handler = ({ url, payment }, response) => {
      if (url === '/large') payment.charge(45)
      response.end()
    }
    const pay = bar.fetch({ tab: { deposit: 500, ahead: 100 } })
    await pay('/large')
    const putTab = vi.spyOn(ChannelStore.prototype, 'putTab')
    const stored = () => putTab.mock.calls.map(([, row]) => row.spent)
    const setTimer = setTimeout
    // The till's timer gets no chance to store these.
    const timers = vi
      .spyOn(globalThis, 'setTimeout')
      .mockImplementation((run, ms, ...given) => setTimer(run, ms === 1_000 ? 60_000 : ms, ...given))
    for (const path of ['/small', '/small', '/small', '/small', '/small', '/large']) await pay(path)
    timers.mockRestore()
    expect(stored()).toEqual(expect.arrayContaining(['57000000', '105000000']))
    expect(stored().filter(spent => ['48000000', '51000000', '54000000'].includes(spent)).length).toBeLessThan(2)
    await Promise.all(putTab.mock.results.map(({ value }) => value))
    await bar.killSeller()
    await bar.startSeller()
    expect((await bar.sellerTab()).books.spent).toBe(105_000_000n)
  })

  it('of the seller loses no charge that is older than a second', async () => {
    const bar = await Bar.start(world, { '/*': '300000micro' })
    const putTab = vi.spyOn(ChannelStore.prototype, 'putTab')
    await bar.fetch()('/a')
    await until(() => putTab.mock.calls.some(([, row]) => row.spent === '300000'))
    await putTab.mock.results.at(-1)!.value
    await bar.killSeller()
    await bar.startSeller()
    expect((await bar.sellerTab()).books.spent).toBe(300_000n)
  })

  it('of the seller between storing and submitting its claim delays the close only until its next start', async () => {
    const bar = await Bar.start(world, { '/*': '300000micro' })
    await bar.fetch()('/a')
    const spy = vi.spyOn(ChannelLedger.prototype, 'close').mockRejectedValue(new MupibError('unreachable', 'away'))
    await (await bar.sellerTab()).close('seller')
    await bar.killSeller()
    spy.mockRestore()
    await bar.startSeller()
    await eventually(() => expect(bar.money()).toEqual({ vendor: 1n, buyerLacks: 1n }), 10_000)
  })

  it("of the seller's whole store is made good by an honest buyer", async () => {
    const bar = await Bar.start(world, { '/*': '900000micro' })
    const pay = bar.fetch()
    for (let at = 0; at < 3; at++) await pay('/a')
    await bar.served.stop()
    wipe(bar.sellerStore)
    await bar.startSeller()
    await pay('/a')
    expect(await bar.wallet.closeTabs()).toMatchObject([{ paid: 4 }])
  })

  it('TB4: of the buyer in the middle of a call costs no new credit, and no reputation', async () => {
    const bar = await Bar.start(world, { '/*': { upTo: 5 } })
    const [running, go] = [Promise.withResolvers(), Promise.withResolvers<void>()]
    bar.handler = async ({ url, payment }, response) => {
      if (url === '/slow') await Promise.all([running.resolve(), go.promise])
      response.end(payment.charge('700000micro'))
    }
    const options = { tab: { deposit: 500, ahead: 20 } }
    const pay = bar.fetch(options)
    await pay('/a')
    void pay('/slow').catch(() => {})
    await running.promise
    await bar.killBuyer()
    await bar.fetch(options)('/a')
    go.resolve()
    const { terms, books } = await bar.sellerTab()
    await until(() => books.spent === 2_100_000n)
    expect(await bar.wallet.closeTabs()).toMatchObject([{ paid: 3 }])
    expect(await buyerTabs(bar)).toMatchObject([{ credit: 25n }])
    await expectFullReputation(bar, terms)
    expect((await bar.fetch(options)('/a')).ok).toBe(true)
  })

  it.for(['call', 'close'])("of the buyer before it hears the bank's answer loses no deposit: %s", async next => {
    const bar = await Bar.start(world, { '/*': '1micro' })
    const opened = Promise.withResolvers()
    const { open } = ChannelLedger.prototype
    vi.spyOn(ChannelLedger.prototype, 'open').mockImplementationOnce(async function (...given) {
      opened.resolve(await open.apply(this, given))
      throw new MupibError('unreachable', 'killed')
    })
    await expect(bar.fetch()('/a')).rejects.toThrow('killed')
    await bar.killBuyer()
    if (next === 'call') await bar.fetch()('/a')
    expect(bar.money().buyerLacks).toBe(500n)
    expect(await bar.wallet.closeTabs()).toMatchObject([{ paid: next === 'call' ? 1 : 0 }])
  })

  it('leaves an old copy of the buyer with a new tab, its reputation, and no grudge', async () => {
    const bar = await Bar.start(world, { '/*': '2500000micro' })
    await bar.fetch()('/a')
    const { terms } = await bar.sellerTab()
    await bar.restartBuyer(stores => stores.forEach(keepCopy))
    for (let at = 0; at < 3; at++) await bar.fetch()('/a')
    await bar.restartBuyer(stores => stores.forEach(restoreCopy))
    expect((await bar.fetch()('/a')).ok).toBe(true)
    expect(await buyerTabs(bar)).toMatchObject([{ paid: 10n }, { state: 'open' }])
    await expectFullReputation(bar, terms)
  })
})

describe('a dishonest seller', () => {
  it('TB5: gains the unused credit of one tab, and then gets none, even after a restart', async () => {
    const bar = await Bar.start(world, { '/*': { upTo: 5 } })
    bar.handler = ({ payment }, response) => response.end(payment.charge('1micro'))
    const pay = bar.fetch()
    await pay('/a')
    const tab = await bar.sellerTab()
    tab.books.spent = tab.books.credit
    await tab.close('seller')
    await expect(pay('/a')).rejects.toMatchObject({ code: 'blocked', hint: expect.stringContaining('forgive') })
    await bar.restartBuyer()
    await expect(bar.fetch()('/a')).rejects.toMatchObject({ code: 'blocked' })
    await eventually(() => expect(bar.money()).toEqual({ vendor: 6n, buyerLacks: 6n }), 10_000)
    expect((await bar.fetch({ tab: { deposit: 500, forgive: bar.vendor } })('/a')).ok).toBe(true)
  })

  it('cannot collect the rounding again and again by closing after every call', async () => {
    const bar = await Bar.start(world, { '/*': '1micro' })
    const pay = bar.fetch()
    for (let round = 0; round < 3; round++) {
      await pay('/a')
      await (await bar.sellerTab()).close('seller')
    }
    await expect(pay('/a')).rejects.toThrow('has closed 3 tabs early')
    await eventually(() => expect(bar.money().vendor).toBe(3n), 10_000)
  })

  it('gets no second tab by calling the first one closed and keeping its claim for later', async () => {
    const bar = await Bar.start(world, { '/*': '1micro' })
    const pay = bar.fetch()
    await pay('/a')
    const tab = await bar.sellerTab()
    tab.books.isClosed = true
    vi.spyOn(tab, 'close').mockRejectedValue(new MupibError('stopped', 'later'))
    await expect(pay('/a')).rejects.toMatchObject({ code: 'unreachable' })
    expect(await buyerTabs(bar)).toMatchObject([{ state: 'closing', credit: 2n }])
  })

  it('TB1, TB3: gets no credit by reporting more than the maximum, a charge for a failure, or refusals', async () => {
    const bar = await Bar.start(world, { '/*': { upTo: 2 } })
    const pay = bar.fetch()
    await pay('/a')
    const lie = (status: number, report: object) => {
      bar.front = ({ headers }, response, pass) => {
        if (!headers['payment-signature']) return pass()
        const { channel, call } = readVoucher(fromHeader(headers['payment-signature']).payload.voucher)
        response
          .writeHead(status, { 'payment-response': toHeader({ transaction: `${channel}:${call}`, ...report }) })
          .end()
      }
      return pay('/a')
    }
    await lie(500, { success: true, extra: { chargedAmount: '2000000' } })
    await lie(402, { errorReason: 'payment_refused', extra: { reason: 'new_run' } })
    expect(await buyerTabs(bar)).toMatchObject([{ spent: 0n, credit: 3n }])
    await lie(200, { success: true, extra: { chargedAmount: '400000000' } })
    await lie(500, { success: true, extra: { chargedAmount: '400000000' } })
    expect(await buyerTabs(bar)).toMatchObject([{ spent: 2_000_000n, credit: 5n }])
  })

  it('TB1: gets no credit for more of a whole stream than the buyer has counted', async () => {
    const bar = await Bar.start(world, { '/*': { perEvent: '7micro' } })
    const pay = bar.fetch()
    await (await pay('/a')).text()
    const hear = vi.spyOn(await bar.sellerTab(), 'hear')
    const all = { charged: 1_000_000n }
    for (const report of [all, {}, { ...all, isCut: true }, { isOpen: true }]) {
      hear.mockResolvedValue(report)
      bar.handler = (_, response) => {
        // A body with a length is whole, whatever the till says.
        if (!('isCut' in report)) response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders()
        setImmediate(() => response.end('data: 1\n\n'))
      }
      await (await pay('/a')).text()
    }
    hear.mockResolvedValue(all)
    bar.front = ({ headers }, response, pass) => (headers['payment-signature'] ? response.end('no report') : pass())
    for (let round = 0; round < 3; round++) await (await pay('/a')).text()
    expect(await buyerTabs(bar)).toMatchObject([{ spent: 35n, credit: 2n }])
  })

  it('TB2: cannot take the buyer beyond its budget, even if that is killed while it reveals credit', async () => {
    const bar = await Bar.start(world, { '/*': '1500000micro' })
    const options = { budget: { amount: 10, per: 'day' }, tab: { deposit: 500, ahead: 3 } } as const
    const pay = bar.fetch(options)
    const arrived = Promise.withResolvers()
    bar.handler = () => arrived.resolve()
    void pay('/a').catch(() => {})
    await arrived.promise
    await bar.killBuyer()
    bar.handler = (_, response) => response.end()
    const again = bar.fetch(options)
    const ends = await Promise.all(
      Array.from({ length: 20 }, () =>
        again('/a').then(
          ({ status }) => status,
          ({ code }) => code,
        ),
      ),
    )
    expect(new Set(ends)).toEqual(new Set([200, 'over_budget']))
    // Of a closed tab, the seller has what it was paid, and of an open one it could take all credit.
    const given = (await bar.served.tabs.list()).reduce((sum, { paid, credit }) => sum + (paid ?? credit), 0n)
    expect([given, bar.core.spending.spentIn('day')]).toEqual([9n, 9n])
  })

  it('gets no call for the rest of a budget that pays for no byte, where the buyer would wait for ever', async () => {
    const bar = await Bar.start(world, { '/*': { perMiB: 300 } })
    bar.handler = (_, response) => response.end(Buffer.alloc(100_000))
    const pay = bar.fetch({ budget: { amount: 2, per: 'day' } })
    await expect((await pay('/a')).arrayBuffer()).rejects.toMatchObject({ code: 'over_budget' })
    await expect(pay('/a')).rejects.toMatchObject({ code: 'over_budget' })
  })

  it('leaves the budget what it does not claim', async () => {
    const bar = await Bar.start(world, { '/*': { upTo: 8 } })
    bar.handler = ({ payment }, response) => response.end(payment.charge(1))
    const pay = bar.fetch({ budget: { amount: 10, per: 'day' } })
    for (let round = 0; round < 3; round++) await pay('/a').then(() => bar.wallet.closeTabs())
    await expect(pay('/a')).rejects.toMatchObject({ code: 'over_budget' })
  })

  it('leaves the budget all credit that comes back, of any minute and any start of the wallet', async () => {
    const bar = await Bar.start(world, { '/*': { upTo: (request => Number(request.url.slice(1))) as never } })
    bar.handler = ({ payment }, response) => response.end(payment.charge(1))
    const options = { budget: { amount: 50, per: 'day' } } as const
    await bar.fetch(options)('/5')
    await bar.fetch(options)('/10')
    skipTime(60_000)
    await bar.fetch(options)('/20')
    await bar.restartBuyer()
    expect(await bar.wallet.closeTabs()).toMatchObject([{ paid: 3 }])
    await bar.core.spending.load('day')
    expect(bar.core.spending.spentIn('day')).toBe(3n)
  })

  // Last, because the ledger keeps the time that it has seen.
  it('TB5: is found out before its next tab by a wallet that runs only now and then', async () => {
    const bar = await Bar.start(world, { '/*': '1micro' })
    await bar.fetch()('/a')
    await bar.restartBuyer()
    const tab = await bar.sellerTab()
    tab.books.spent = tab.books.credit
    await tab.close('seller')
    await eventually(() => expect(bar.money()).toEqual({ vendor: 2n, buyerLacks: 2n }), 10_000)
    skipTime(3 * 3_600_000)
    await expect(bar.fetch()('/a')).rejects.toMatchObject({ code: 'blocked' })
    expect(await buyerTabs(bar)).toMatchObject([{ state: 'settled' }])
  })
})
