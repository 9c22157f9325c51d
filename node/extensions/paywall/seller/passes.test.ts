import { get } from 'node:http'
import { text } from 'node:stream/consumers'
import express from 'express'
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest'
import { headerNames, readPaymentRequired, readPaymentSignature, termsOf } from '../../../../proto/x402/headers.ts'
import { itemOf } from '../../../../proto/x402/item.ts'
import { cookieCheckTicket, isItemFor, passSecondsOf, passText, urlWithTicket } from '../../../../proto/x402/pass.ts'
import { readPayload } from '../../../../proto/x402/payload.ts'
import { createMemoryDatabase } from '../../../platform/storage/memory-database.ts'
import { kept } from '../../../testing/parties/stores.ts'
import { pageOf } from './passes.ts'
import { paywall } from './paywall.ts'
import { proxyTo } from './proxy.ts'
import { sellerOf } from './seller.ts'
import { paymentOf, Shop, summaryOf } from './testing/shop.ts'

const wallet = 'https://wallet.example/'
const passSeconds = 600
let shop: Shop
let till
let served
let wall
let site: string
let network

function handler(request, response) {
  const location = request.headers['x-moved-to']
  if (location) return response.writeHead(302, { location }).end(`see ${location}`)
  if (request.headers['x-fails']) throw new Error('broken')
  const status = request.url.includes('missing') ? 404 : 200
  response.writeHead(status, { 'cache-control': 'public, s-maxage=60, max-age=5', 'cdn-cache-control': 'max-age=60' })
  response.end(`${request.url} for ${request.payment?.payment ?? request.headers['mupib-payment']}`)
}

beforeAll(async () => {
  shop = await Shop.start(150)
  network = shop.world.net.ledger.network
  ;({ till, served } = await shop.till('kiosk'))
  const prices = {
    '/articles/:id/*': { price: 2, passSeconds },
    'GET /articles/:id/video': 3,
    'GET /story': { price: 1, passSeconds },
    'GET /map': { price: request => Number(request.headers['x-zoom'] ?? 1), passSeconds },
    'GET /api': 1,
  }
  wall = paywall(till, prices, { wallet })
  site = await shop.listen((request, response) => wall(request, response, () => handler(request, response)))
})
afterAll(() => shop.world.close())
afterEach(() => vi.useRealTimers())

const ticketFor = async (url, pass) =>
  (await fetch(url, { headers: { 'mupib-pass': passText(pass) } })).headers.get('mupib-ticket')

const arrive = (url, ticket, headers = {}) => fetch(urlWithTicket(url, ticket), { redirect: 'manual', headers })

async function buy(url) {
  const paid = await shop.prepare(url)
  const payment = paymentOf(await paid.send()).transaction
  const pass = { payment, secret: readPayload(readPaymentSignature(paid.header, network), network).secret }
  const ticket = await ticketFor(url, pass)
  const back = await arrive(url, ticket)
  return { pass, ticket, back, cookie: back.headers.getSetCookie()[0]?.split(';')[0] }
}

/** Sends a path as it is written. The pass goes under the cookie's name that the path's own page has. */
async function statusOf(path, pass, origin = site) {
  const ask = (path, headers = {}) =>
    new Promise(resolve => get(origin, { path, headers }, reply => text(reply).then(() => resolve(reply))))
  const required = (await ask(path)).headers[headerNames.required]
  const name = required ? termsOf(readPaymentRequired(required, network)).item.slice(-12) : ''
  return (await ask(path, { cookie: `mupib-pass-${name}=${passText(pass)}` })).statusCode
}

describe('a pass (PW6)', () => {
  it('is offered with a link to the wallet, on terms that name the page', async () => {
    const url = `${site}/articles/1/part?a="<b>`
    const unpaid = await fetch(url, { headers: { accept: 'text/html' } })
    const accepted = readPaymentRequired(unpaid.headers.get(headerNames.required), network)
    expect(await unpaid.text()).toContain(`href="${wallet}#pay=${encodeURIComponent(new URL(url).href)}"`)
    expect(passSecondsOf(accepted)).toBe(passSeconds)
    const urls = [url, `${site}/articles/1`, `${site}/articles/10`, 'https://other.example/articles/1']
    expect(urls.map(each => isItemFor(termsOf(accepted).item, new URL(each)))).toEqual([true, true, false, false])
    expect(await (await fetch(`${site}/api`, { headers: { accept: 'text/html' } })).text()).not.toContain('href')
  })

  it('moves into a cookie, and opens the page privately, with its payment', async () => {
    const { pass, back, cookie } = await buy(`${site}/articles/2/?from=mail`)
    expect([back.status, back.headers.get('location')]).toEqual([303, `${site}/articles/2/?from=mail`])
    expect(back.headers.get('set-cookie')).toMatch(/Max-Age=(600|5\d\d); Path=\/articles\/2; HttpOnly; SameSite=Lax$/)
    const image = await fetch(`${site}/articles/2/a.png`, { headers: { cookie: `a=b; ${cookie}` } })
    expect(await image.text()).toBe(`/articles/2/a.png for ${pass.payment}`)
    expect(image.headers.get('cache-control')).toBe('private, max-age=5')
    expect(image.headers.has('cdn-cache-control')).toBe(false)
    const status = async method => (await fetch(`${site}/articles/2`, { method, headers: { cookie } })).status
    expect([await status('HEAD'), await status('POST')]).toEqual([200, 402])
  })

  it('is sold after a check of cookies, which ends at the wallet', async () => {
    const url = `${site}/articles/1?from=mail`
    const first = await arrive(url, cookieCheckTicket)
    const endWith = async headers =>
      (await fetch(first.headers.get('location'), { redirect: 'manual', headers })).headers.get('location')
    expect(await endWith({ cookie: first.headers.get('set-cookie').split(';')[0] })).toBe(wallet)
    expect(await endWith({})).toBe(`${wallet}#pay=${encodeURIComponent(url)}&cookies=blocked`)
  })

  it('opens nothing else', async () => {
    const { pass } = await buy(`${site}/articles/3`)
    expect(await statusOf('/articles/3/a/b', pass)).toBe(200)
    const others = ['4', '33', '3/video', '3/../4', '3/%2e%2e/4', '3//../4', '3;/x', '3%2f4'].map(
      id => `/articles/${id}`,
    )
    for (const path of [...others, '/story', '/api']) expect(await statusOf(path, pass), path).toBe(402)
    expect(await statusOf('/articles/3/..%2f4', pass)).toBe(400)
    expect(await statusOf('/articles/3', { ...pass, secret: new Uint8Array(16) })).toBe(402)
  })

  it('does not cover a path below its page that some server reads as that of another', async () => {
    const { pass } = await buy(`${site}/articles/5`)
    const page = path => pageOf({ origin: site, path, url: site + path, body: new Uint8Array() }, 2).path
    expect(['/articles/5/a', '/articles/5/a%2fb', '/articles/5/%2561'].map(page)).toEqual([
      '/articles/5',
      '/articles/5/a%2fb',
      '/articles/5/%2561',
    ])
    expect(await statusOf('/articles/5/a%2fb', pass)).toBe(402)
  })

  it('is not got for a cheaper URL that is cut elsewhere into host and path', async () => {
    // The readable part of an item ends within these slashes, which routes ignore.
    const [cheap, dear] = ['api?', 'articles/7'].map(path => '/'.repeat(64) + path)
    const { pass } = await buy(site + cheap + dear)
    const request = { path: dear, headers: { host: new URL(site).host + cheap, 'mupib-pass': passText(pass) } }
    const reply = await new Promise(resolve => get(site, request, resolve))
    expect(reply.resume().statusCode).toBe(402)
  })

  it('covers one URL on any other route, and no higher computed price', async () => {
    const { pass } = await buy(`${site}/story?id=1`)
    expect([await statusOf('/story?id=1', pass), await statusOf('/story?id=2', pass)]).toEqual([200, 402])
    const { cookie } = await buy(`${site}/map`)
    const status = async zoom => (await fetch(`${site}/map`, { headers: { cookie, 'x-zoom': zoom } })).status
    expect([await status('1'), await status('2')]).toEqual([200, 402])
  })

  it('that has cost less than the price holds only where it was bought, also after a restart', async () => {
    const database = createMemoryDatabase()
    let [open, walls, at] = [undefined, [], 0]
    async function start(...prices) {
      await open?.served.stop()
      open = await shop.till('two-sites', {}, kept(database))
      walls = prices.map(price => paywall(open.till, { 'GET /a': { price, passSeconds } }, { wallet }))
    }
    await start(1, 5)
    const origin = await shop.listen((request, response) => walls[at](request, response, () => response.end()))
    const { pass } = await buy(`${origin}/a`)
    const statusAt = wall => {
      at = wall
      return statusOf('/a', pass, origin)
    }
    expect([await statusAt(0), await statusAt(1)]).toEqual([200, 402])
    await start(2, 5)
    expect([await statusAt(0), await statusAt(1)]).toEqual([200, 402])
  })

  it('counts the segments of a mount path', async () => {
    const app = express().use('/blog', paywall(till, { 'GET /:id/*': { price: 1, passSeconds } }, { wallet }), handler)
    const origin = await shop.listen(app)
    const { pass } = await buy(`${origin}/blog/1`)
    expect([await statusOf('/blog/1/a', pass, origin), await statusOf('/blog/2', pass, origin)]).toEqual([200, 402])
  })

  it('does not come with a call that has failed, and ends in time', async () => {
    expect((await buy(`${site}/articles/missing`)).ticket).toBeNull()
    const { pass } = await buy(`${site}/articles/5`)
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 1_000 * passSeconds })
    expect(await statusOf('/articles/5', pass)).toBe(402)
  })

  it('is not got with a ticket from a log: one that is used, old, or for another page', async () => {
    const url = `${site}/articles/20`
    const { pass, ticket } = await buy(url)
    const [old, foreign] = [await ticketFor(url, pass), await ticketFor(url, pass)]
    const refused = [await arrive(url, ticket), await arrive(`${site}/articles/21`, foreign)]
    refused.push(await arrive(url, passText(pass)))
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 31_000 })
    refused.push(await arrive(url, old))
    expect(refused.map(({ status, headers }) => [status, headers.get('set-cookie')])).toEqual(
      Array(4).fill([303, null]),
    )
    expect((await fetch(`${url}?mupib-pass=${passText(pass)}`, { redirect: 'manual' })).status).toBe(402)
  })

  it('ends once its sale is refunded in full', async () => {
    const { pass } = await buy(`${site}/articles/22`)
    const refund = (reference, refunded) =>
      served.till.store.putRefund(pass.payment, { time: Date.now(), amount: 1n, reference, refunded })
    await refund('one half', 1n)
    expect(await statusOf('/articles/22', pass)).toBe(200)
    await refund('the other half', 2n)
    expect([await statusOf('/articles/22', pass), await ticketFor(`${site}/articles/22`, pass)]).toEqual([402, null])
  })

  it('opens a URL with and without a slash at its end, also if the stored sale names the slash', async () => {
    const { pass, back } = await buy(`${site}/story/?id=4`)
    expect(back.headers.get('set-cookie')).toContain('Path=/story;')
    expect([await statusOf('/story?id=4', pass), await statusOf('/story/?id=4', pass)]).toEqual([200, 200])
    const url = `${site}/story/?id=5`
    const item = itemOf({ method: 'GET', url, path: '/story/', body: new Uint8Array() })
    const { calls } = sellerOf(till)
    const given = readPayload(readPaymentSignature((await shop.prepare(url, {}, { item })).header, network), network)
    const call = calls.callOf(given, item, undefined)
    await calls.serve(call, { item, price: 1n, timeoutSeconds: 30, settlesFirst: false }, async () => ({ status: 200 }))
    const cookie = `mupib-pass-${item.slice(-12)}=${passText({ payment: call.digest, secret: given.secret })}`
    expect((await fetch(url, { headers: { cookie } })).status).toBe(200)
  })

  it('makes room among the cookies of its path', async () => {
    const { pass } = await buy(`${site}/story?id=3`)
    const names = Array.from({ length: 16 }, (_, at) => `mupib-pass-${String(at).padStart(12, '0')}`)
    const headers = { cookie: names.map(name => `${name}=old`).join('; ') }
    const back = await arrive(`${site}/story?id=3`, await ticketFor(`${site}/story?id=3`, pass), headers)
    expect(back.headers.getSetCookie().slice(1)).toEqual([
      expect.stringMatching(`^${names[0]}=; Max-Age=0; Path=/story`),
    ])
  })

  it('works through the proxy', async () => {
    const proxy = await shop.listen(proxyTo(new URL(await shop.listen(handler)), wall, () => {}))
    const { pass, cookie } = await buy(`${proxy}/articles/6`)
    const page = await fetch(`${proxy}/articles/6`, { headers: { cookie } })
    expect(await page.text()).toBe(`/articles/6 for ${pass.payment}`)
    expect(page.headers.get('cache-control')).toBe('private, max-age=5')
  })
})

describe('a redirect', () => {
  const pay = (path, location, origin = new URL(wallet).origin) =>
    shop.pay(site + path, { redirect: 'manual', headers: { origin, 'x-moved-to': location } })

  it.for([
    ['/story', '/story/', '302 paid', null],
    ['/articles/30', '30/index.html', '302 paid', null],
    ['/story', '/articles/31', '402 not_charged redirect', '/articles/31'],
    ['/articles/30', '30/video', '402 not_charged redirect', null],
    ['/story', '/login', '402 not_charged redirect', null],
    ['/story', '/api?key=secret', '402 not_charged redirect', null],
    ['/story', 'https://files.example/articles/31', '402 not_charged redirect', null],
  ])("from %s to %s is, for the wallet's page, %s", async ([path, location, summary, named]) => {
    const reply = await pay(path, location)
    expect([summaryOf(reply), reply.headers.get('mupib-moved-to')]).toEqual([summary, named && site + named])
    expect(reply.headers.has('location') || (await reply.text()).includes(location)).toBe(summary === '302 paid')
  })

  it('is sold to a program like any other response', async () => {
    expect(summaryOf(await pay('/story', '/login', 'null'))).toBe('302 paid')
  })
})

describe('a paid page that fails', () => {
  it('tells a person after eight seconds that it is slow, and gives the reload and all others the whole time', async () => {
    let arrived
    const origin = await shop.listen((request, response) =>
      wall(request, response, () => (arrived ? arrived(response) : handler(request, response))),
    )
    const { cookie } = await buy(`${origin}/articles/42`)
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
    const loadSlowly = async headers => {
      const reply = new Promise(resolve =>
        get(`${origin}/articles/42`, { headers: { accept: 'text/html', cookie, ...headers } }, resolve),
      )
      const response = await new Promise(resolve => (arrived = resolve))
      await vi.advanceTimersByTimeAsync(9_000)
      response.end('the article')
      return { headers: (await reply).headers, body: await text(await reply) }
    }
    const person = { 'sec-fetch-dest': 'document' }
    const first = await loadSlowly(person)
    expect([first.headers.refresh, first.body]).toEqual(['1', expect.stringContaining('This site is slow')])
    const reload = await loadSlowly({ ...person, cookie: `${cookie}; ${first.headers['set-cookie'][0].split(';')[0]}` })
    expect([reload.body, (await loadSlowly({})).body]).toEqual(['the article', 'the article'])
  })

  it('is a page for a person, and JSON for a program', async () => {
    const dropping = await shop.listen(request => request.socket.destroy())
    let isDown = false
    const down = proxyTo(new URL(dropping), wall, () => {})
    const origin = await shop.listen((request, response) =>
      isDown ? down(request, response) : wall(request, response, () => handler(request, response)),
    )
    const { cookie } = await buy(`${origin}/articles/40`)
    const read = async accept =>
      (await fetch(`${origin}/articles/40`, { headers: { cookie, accept, 'x-fails': '1' } })).text()
    for (isDown of [false, true]) {
      expect(await read('text/html')).toMatch(/<h1>This site is down.*stays paid/s)
      expect(JSON.parse(await read('*/*')).error.code).toBe('unreachable')
    }
  })
})

it('keeps passes from the server behind the proxy', async () => {
  const upstream = await shop.listen(({ headers }, response) => response.end(`${headers.cookie}`))
  const proxy = await shop.listen(proxyTo(new URL(upstream), wall, () => {}))
  const { cookie } = await buy(`${proxy}/articles/41`)
  const page = await fetch(`${proxy}/articles/41`, { headers: { cookie: `a=1; ${cookie}; b="2 3"` } })
  expect(await page.text()).toBe('a=1; b="2 3"')
})

it('lets only the wallet read across origins, and only pages with passes', async () => {
  const allowed = async (path, origin, asked?) => {
    const init = asked
      ? { method: 'OPTIONS', headers: { origin, 'access-control-request-method': asked } }
      : { headers: { origin } }
    return (await fetch(site + path, init)).headers.get('access-control-allow-origin')
  }
  const own = 'https://wallet.example'
  expect([await allowed('/story', own), await allowed('/story', own, 'GET')]).toEqual([own, own])
  const refused = [
    ['/story', 'https://other.example'],
    ['/api', own],
    ['/api', own, 'GET'],
    ['/articles/1', own, 'POST'],
  ]
  for (const request of refused) expect(await allowed(...request), String(request)).toBeNull()
})

it.for([
  [{ 'GET /a': { price: 1, passSeconds } }, {}, 'need a wallet'],
  [{ 'POST /a': { price: 1, passSeconds } }, { wallet }, 'only for GET'],
  [{ 'GET /a': { price: 1, passSeconds: 86_401 } }, { wallet }, 'from 1 to 86400'],
  [{}, { wallet: 'javascript:alert(1)' }, 'no address'],
])('refuses %j with %j', ([prices, options, message]) => {
  expect(() => paywall(till, prices, options)).toThrow(message)
})
