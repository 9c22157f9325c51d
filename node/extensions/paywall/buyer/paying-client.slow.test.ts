import * as fs from 'node:fs'
import * as path from 'node:path'
import { text } from 'node:stream/consumers'
import { describe, expect, it } from 'vitest'
import { backUp, restoreWallet } from '../../../../cli/wallet/operations.ts'
import { encodeHeader, headerNames } from '../../../../proto/x402/headers.ts'
import { sealedItem } from '../../../../proto/x402/item.ts'
import type { Database } from '../../../platform/storage/database.ts'
import { createMemoryDatabase } from '../../../platform/storage/memory-database.ts'
import { dyingAt, kept } from '../../../testing/parties/stores.ts'
import { eventually, until } from '../../../testing/waiting.ts'
import { evidenceToJson } from '../../../till/json.ts'
import { openWallet, publicWallet } from './open-wallet.ts'
import { keyDigest } from './repeatable-request.ts'
import { Market, skipTime } from './testing/market.ts'

async function open(market: Market, database?: Database) {
  const inner = await market.world.openWallet(market.folder, database)
  const wallet = publicWallet(inner)
  return { inner, wallet, pay: wallet.fetch({ maxPrice: 5, topUp: 20 }) }
}

const bodyOf = async (response: Promise<Response>) => (await response).text()
const codeOf = (call: Promise<unknown>) => call.then(String, error => error.code)
const failing = (_, response) => void response.writeHead(500).end('broken')

describe('a paying fetch', () => {
  it('pays for a call, sends its headers and body, and keeps the receipt', async () => {
    const market = await Market.start({ 'POST /ask': 3 })
    market.handler = async (request, response) => response.end(`${request.headers['x-from']}: ${await text(request)}`)
    const { pay, wallet } = await open(market)
    const init = { method: 'POST', headers: { 'x-from': 'alice' }, body: 'why?' }
    expect(await bodyOf(pay(new Request(`${market.url}/ask`, init)))).toBe('alice: why?')
    expect(await bodyOf(pay(`${market.url}/free`, init))).toBe('alice: why?')
    expect(await wallet.payments()).toMatchObject([{ vendor: 'shop', price: 3, state: 'delivered' }])
    expect(wallet.balance()).toEqual({ available: 17, pledged: 0 })
  })

  it('shows the path to buyer and seller, who can prove it, and signs nothing of it for the auditor', async () => {
    const market = await Market.start()
    const { pay, wallet } = await open(market)
    await bodyOf(pay(`${market.url}/results/blood`))
    await wallet.close()
    const [{ payment, item }] = await (await open(market)).wallet.payments()
    const { evidence, ...sale } = evidenceToJson(market.served.till.sale(payment))
    expect([item, sale.item]).toEqual([expect.stringMatching(/^GET \/results\/blood /), item])
    const { unsealed, ...signed } = evidence
    expect(JSON.stringify(signed)).toContain(sealedItem(unsealed))
    expect(JSON.stringify(signed)).not.toMatch(new RegExp(`blood|${item.slice(-40)}|${unsealed.salt}`))
  })

  it('stores no URL, drops those of 0.6.0, and still repeats a call that was redirected', async () => {
    const market = await Market.start({ '/new': 2 })
    market.handler = ({ url }, response) =>
      response.writeHead(url.startsWith('/old') ? 302 : 200, { location: '/new?key=secret' }).end(`run ${market.runs}`)
    const url = `${market.url}/old?key=secret`
    const first = await open(market)
    expect(await bodyOf(first.pay(url, { idempotencyKey: 'k' }))).toBe('run 1')
    const { storedCalls, state } = first.inner
    const { sealedTarget, ...call } = storedCalls.keyedCall(keyDigest('k'))
    expect(JSON.stringify([call, atob(call.header), atob(sealedTarget)])).not.toContain('key=')

    const old = { ...call, url: `${market.url}/new?key=secret` }
    const unanswered = { call: old, fingerprint: call.request, endsAt: 0 }
    await state.store.write([storedCalls.putKeyedCall(keyDigest('k'), old), storedCalls.putUnansweredCall(unanswered)])
    await first.wallet.close()
    const { store } = first.inner.home
    const isOnDisk = () =>
      fs.readdirSync(store).some(name => fs.readFileSync(path.join(store, name)).includes('key=secret'))
    expect(isOnDisk()).toBe(true)
    const { inner, pay } = await open(market)
    expect(await inner.storedCalls.unansweredCalls()).toEqual([{ ...unanswered, call }])
    expect([inner.storedCalls.keyedCall(keyDigest('k')), isOnDisk()]).toEqual([call, false])
    expect([await bodyOf(pay(url, { idempotencyKey: 'k' })), market.charged]).toEqual(['run 1', [2]])
  })

  it('signs nothing beyond its limits, for another network, or after a redirect to another server', async () => {
    const market = await Market.start()
    const { pay, wallet } = await open(market)
    expect(await codeOf(wallet.fetch({ maxPrice: 1, topUp: 20 })(market.url))).toBe('price_too_high')
    expect(await codeOf(wallet.fetch({ maxPrice: 2 })(market.url))).toBe('insufficient_tokens')
    const required = encodeHeader({ x402Version: 2, resource: { url: '/' }, accepts: [] })
    const other = await market.listen((request, response) => {
      if (request.url === '/moved') response.writeHead(302, { location: market.url }).end()
      else response.writeHead(402, request.url === '/x402' ? { [headerNames.required]: required } : {}).end('pay')
    })
    expect(await codeOf(pay(`${other}/moved`))).toBe('refused')
    expect(await codeOf(pay(`${other}/x402`))).toBe('wrong_network')
    expect(await bodyOf(pay(`${other}/plain`))).toBe('pay')
    expect([await wallet.payments(), wallet.balance().available]).toEqual([[], 0])
    for (const limits of [{}, { maxPrice: 0.5 }, { maxPrice: 5, budjet: 1 }, { maxPrice: 5, budget: 500 }])
      expect(() => wallet.fetch(limits as never)).toThrow(/maxPrice|budget|budjet/)
  })

  it('does not take its payment along when the paid response is a redirect', async () => {
    const market = await Market.start()
    let visits = 0
    const other = await market.listen((_, response) => response.end(String(++visits)))
    market.handler = (_, response) => void response.writeHead(302, { location: other }).end()
    const response = await (await open(market)).pay(market.url)
    expect([response.status, response.headers.get('location'), visits]).toEqual([302, other, 0])
  })

  it('tops up once for calls that run out together, and takes the last money of the account', async () => {
    const market = await Market.start(undefined, 23)
    const { pay, inner } = await open(market)
    await Promise.all(Array.from({ length: 10 }, () => bodyOf(pay(market.url))))
    expect(market.world.moneyOf(inner)).toBe(3n)
    await bodyOf(pay(market.url))
    expect(await codeOf(pay(market.url))).toBe('insufficient_funds')
    expect([market.runs, market.world.moneyOf(inner)]).toEqual([11, 0n])
  })
})

describe('pay once (U11)', () => {
  it('ten calls with one key are one payment, and the key is good for no other request', async () => {
    const market = await Market.start()
    const { pay } = await open(market)
    const bodies = await Promise.all(Array.from({ length: 10 }, () => bodyOf(pay(market.url, { idempotencyKey: 'k' }))))
    expect([new Set(bodies), market.charged]).toEqual([new Set(['answer 1']), [2]])
    expect(await codeOf(pay(`${market.url}/other`, { idempotencyKey: 'k' }))).toBe('conflict')
    expect(await codeOf(pay(market.url, { idempotencyKey: 'k', method: 'POST' }))).toBe('conflict')
  })

  it('a lost response is fetched again, also without a key, and long after the deadline', async () => {
    const market = await Market.start()
    const { pay, wallet } = await open(market)
    market.loseResponse = () => (market.loseResponse = undefined)
    expect(await bodyOf(pay(market.url))).toBe('answer 1')
    market.loseResponse = () => {}
    const error = await pay(market.url).catch(error => error)
    expect(error.code).toBe('unreachable')
    market.loseResponse = undefined
    skipTime(60_000)
    expect(await bodyOf(pay(market.url, { idempotencyKey: error.fields.idempotencyKey }))).toBe('answer 2')
    expect(market.charged).toEqual([2, 2])
    expect((await wallet.payments()).map(({ state }) => state)).toEqual(['delivered', 'delivered'])
  })

  it('a paid call whose response is gone is not paid again', async () => {
    const market = await Market.start()
    market.handler = (_, response) => void response.end(Buffer.alloc(2 * 1024 * 1024))
    const { pay } = await open(market)
    const init = { method: 'POST', idempotencyKey: 'k' }
    await bodyOf(pay(market.url, init))
    expect(await codeOf(pay(market.url, init))).toBe('response_gone')
    expect(market.charged).toEqual([2])
  })

  it('a wallet that was restored from an older backup pays nothing for a key of its original', async () => {
    const market = await Market.start()
    const { dir } = market.world.net
    const { pay, inner, wallet } = await open(market)
    await backUp(inner, path.join(dir, 'backup.json'), undefined)
    await bodyOf(pay(market.url, { idempotencyKey: 'k' }))
    await wallet.close()
    await restoreWallet(path.join(dir, 'backup.json'), path.join(dir, 'restored'), dir, undefined)
    const restored = publicWallet(await market.world.openWallet(path.join(dir, 'restored')))
    expect(await bodyOf(restored.fetch({ maxPrice: 2, topUp: 20 })(market.url, { idempotencyKey: 'k' }))).toBe(
      'answer 1',
    )
    skipTime(61_000)
    await eventually(() => expect(restored.balance()).toEqual({ available: 20, pledged: 0 }), 10_000)
    expect(market.charged).toEqual([2])
  })

  it('a call that has failed can be repeated with its key at once', async () => {
    const market = await Market.start()
    const { pay } = await open(market)
    const working = market.handler
    market.handler = failing
    expect((await pay(market.url, { idempotencyKey: 'k' })).status).toBe(500)
    market.handler = working
    for (const _ of [1, 2]) expect(await bodyOf(pay(market.url, { idempotencyKey: 'k' }))).toBe('answer 2')
    expect(market.charged).toEqual([2])
  })

  it('a server that has presented a payment cannot get another by calling it uncharged', async () => {
    const market = await Market.start()
    const { pay, wallet } = await open(market)
    const terms = (await fetch(market.url)).headers.get(headerNames.required)!
    const report = encodeHeader({
      success: false,
      transaction: '',
      network: wallet.network,
      errorReason: 'not_charged',
    })
    const forgetful = await market.listen(async (request, response) => {
      const header = request.headers[headerNames.signature] as string
      if (header) await bodyOf(fetch(market.url, { headers: { [headerNames.signature]: header } }))
      response.writeHead(402, { [headerNames.required]: terms, [headerNames.response]: report }).end()
    })
    for (const _ of [1, 2]) expect(await codeOf(pay(forgetful, { idempotencyKey: 'k' }))).toBe('unreachable')
    expect(market.charged).toEqual([2])
  })

  // The writes of a first call: the order of the top-up, its tokens, the payment, the receipt.
  it.each([1, 2, 3, 4].flatMap(write => [[write, false] as const, [write, true] as const]))(
    'a buyer that dies at write %i (on disk: %s) tops up once, pays once and counts it once',
    async (write, reaches) => {
      const market = await Market.start()
      const database = createMemoryDatabase()
      const limits = { maxPrice: 2, topUp: 20, budget: { amount: 2, per: 'day' } } as const
      const first = await open(market, dyingAt(database, write, reaches))
      await codeOf(first.wallet.fetch(limits)(market.url, { idempotencyKey: 'k' }))
      expect(first.inner.state.hasFailed).toBe(true)
      await first.wallet.close()
      const { wallet, inner } = await open(market, kept(database))
      expect(await bodyOf(wallet.fetch(limits)(market.url, { idempotencyKey: 'k' }))).toBe('answer 1')
      expect(await codeOf(wallet.fetch(limits)(market.url))).toBe('over_budget')
      expect([market.charged, wallet.balance().available, market.world.moneyOf(inner)]).toEqual([[2], 18, 80n])
    },
  )
})

describe('never beyond the budget (U12)', () => {
  it('counts concurrent calls, of every fetch of the wallet, until the period has moved on', async () => {
    const market = await Market.start()
    const { wallet } = await open(market)
    const call = () => wallet.fetch({ maxPrice: 2, topUp: 4, budget: { amount: 7, per: 'minute' } })(market.url)
    const results = await Promise.all(Array.from({ length: 12 }, () => codeOf(call())))
    expect(results.filter(result => result === 'over_budget')).toHaveLength(9)
    expect(market.charged).toEqual([2, 2, 2])
    skipTime(30_000)
    expect(await codeOf(call())).toBe('over_budget')
    skipTime(91_000)
    expect((await call()).status).toBe(200)
  })
})

describe('no charge on failure (U10)', () => {
  it('the tokens and the budget of a failed call come back by themselves after its deadline', async () => {
    const market = await Market.start()
    market.handler = failing
    const { wallet } = await open(market)
    const pay = wallet.fetch({ maxPrice: 2, topUp: 20, budget: { amount: 2, per: 'day' } })
    expect(await bodyOf(pay(market.url))).toBe('broken')
    expect([wallet.balance(), await codeOf(pay(market.url))]).toEqual([{ available: 18, pledged: 2 }, 'over_budget'])
    skipTime(61_000)
    await eventually(() => expect(wallet.balance()).toEqual({ available: 20, pledged: 0 }), 10_000)
    expect([(await pay(market.url)).status, market.charged]).toEqual([500, []])
  })

  it('recovery posts the payment to no till, not even from a backup', async () => {
    const market = await Market.start()
    const { dir } = market.world.net
    const terms = (await fetch(market.url)).headers.get(headerNames.required)!
    // The till never sees this payment, so it would take it as an ordinary purchase.
    const proxy = await market.listen((request, response) => {
      response.writeHead(request.headers[headerNames.signature] ? 502 : 402, { [headerNames.required]: terms }).end()
    })
    const { pay, inner, wallet } = await open(market)
    expect(await codeOf(pay(proxy))).toBe('unreachable')
    const file = path.join(dir, 'backup.json')
    await backUp(inner, file, undefined)
    expect(JSON.parse(fs.readFileSync(file, 'utf8')).format).toBe('mupib-wallet/2')
    await restoreWallet(file, path.join(dir, 'restored'), dir, undefined)
    for (const each of [inner, await market.world.openWallet(path.join(dir, 'restored'))])
      expect((await each.recover()).outcomes).toMatchObject([
        { entry: { state: 'open' }, problem: { code: 'too_early' } },
      ])
    await wallet.close()
    skipTime(61_000)
    const reopened = await openWallet(market.folder)
    market.world.onClose(() => reopened.close())
    await until(() => reopened.balance().available === 20)
    expect(market.charged).toEqual([])
  })
})
