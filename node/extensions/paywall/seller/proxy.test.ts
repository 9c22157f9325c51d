import { request as send } from 'node:http'
import { connect } from 'node:net'
import { json, text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { until } from '../../../testing/waiting.ts'
import { paywall } from './paywall.ts'
import { proxyTo, upstreamOf } from './proxy.ts'
import { paymentOf, Shop, summaryOf } from './testing/shop.ts'
import type { Till } from './types.ts'

let shop: Shop
let till: Till
beforeAll(async () => {
  shop = await Shop.start()
  till = (await shop.till('kiosk')).till
})
afterAll(() => shop.world.close())

const echo = async (request, response) =>
  response.end(JSON.stringify({ url: request.url, headers: request.headers, body: await text(request) }))

async function proxyFor(upstream, base = '', options = {}) {
  const url = upstreamOf((await shop.listen(upstream)) + base)
  return shop.listen(proxyTo(url, paywall(till, { '/api/*': 2, 'PUT /put': 1 }, options), () => {}, options))
}

/** Sends a path as it is written, which `fetch` does not. */
const raw = (url, path, options = {}, body?) =>
  new Promise(resolve => send(url, { path, ...options }, resolve).end(body))

it('tells nginx not to hold events back, also on a free path', async () => {
  const url = await proxyFor(({ url }, response) => response.writeHead(200, { 'content-type': url.slice(1) }).end())
  const bufferingOf = async type => (await fetch(`${url}/${type}`)).headers.get('x-accel-buffering')
  expect([await bufferingOf('text/event-stream'), await bufferingOf('text/html')]).toEqual(['no', null])
})

it('tells the upstream payer and payment, in headers that a client cannot forge', async () => {
  const url = await proxyFor(echo, '/base/')
  const headers = { 'mupib-payer': 'bob', Mupib_Payment: 'forged', 'x-http-method-override': 'PUT', 'x-own': 'kept' }
  const response = await shop.pay(`${url}/api/a?b`, { method: 'POST', body: 'asked', headers })
  const seen = await response.json()
  const { payer, transaction } = paymentOf(response)
  expect(seen).toMatchObject({ url: '/base/api/a?b', body: 'asked', headers: { 'x-own': 'kept' } })
  const sensitive = ({ headers }) => Object.entries(headers).filter(([name]) => /mupib|payment|override/.test(name))
  expect(Object.fromEntries(sensitive(seen))).toEqual({
    'mupib-payer': payer,
    'mupib-payment': transaction,
    'mupib-price': '2',
  })
  expect(sensitive(await (await fetch(`${url}/free`, { headers })).json())).toEqual([])
})

it("sends the seller's headers in place of a client's, and refuses TRACE, which would show them", async () => {
  const url = await proxyFor(echo, '', { headers: { authorization: 'Bearer secret' } })
  const response = await shop.pay(`${url}/api/a`, { headers: { Authorization: 'Bearer none' } })
  expect((await response.json()).headers.authorization).toBe('Bearer secret')
  expect((await raw(url, '/free', { method: 'TRACE' })).resume().statusCode).toBe(400)
})

it.for(['http://me:secret@host', 'http://:secret@host', 'http://host?key=secret', 'me:secret@host'])(
  'refuses the upstream %s without printing it',
  address => expect(() => upstreamOf(address)).toThrow(/^(?!.*secret).*without a password/),
)

it('passes on the path that it has priced, and keeps a body framed', async () => {
  const url = await proxyFor(echo)
  const statusOf = async path => (await raw(url, path)).resume().statusCode
  for (const path of ['//api', '/%61pi', '/API/', '/x/../api/a', `${url}/api`]) expect(await statusOf(path)).toBe(402)
  for (const path of ['/api%2fa', '/x/..;/api', '/x/..%2f..%2fy']) expect(await statusOf(path)).toBe(400)
  for (const path of ['/@acme%2Fwidget', '/100%2525', '/caf%E9'])
    expect((await json(await raw(url, path))).url).toBe(path)
  expect(await json(await raw(url, '/api/../Free/%41?a/../b'))).toMatchObject({ url: '/Free/%41?a/../b' })
  for (const headers of [{ connection: 'content-length', 'content-length': 4 }, { 'transfer-encoding': 'chunked' }])
    expect(await json(await raw(url, '/free', { headers }, 'body'))).toMatchObject({ body: 'body' })
})

it.each(['/free', '/api'])('streams %s, and hangs up on the upstream when the client leaves', async path => {
  const closed = Promise.withResolvers()
  const url = await proxyFor((_, response) => response.on('close', closed.resolve).write('first'))
  const response = await (path === '/free' ? fetch(url + path) : shop.pay(url + path))
  const chunks = response.body.pipeThrough(new TextDecoderStream()).getReader()
  expect((await chunks.read()).value).toBe('first')
  await chunks.cancel()
  await closed.promise
})

it('passes a long paid response through whole', async () => {
  const body = 'x'.repeat(5_000_000)
  const response = await shop.pay(`${await proxyFor((_, answer) => answer.end(body))}/api`)
  expect([summaryOf(response), (await response.text()).length]).toEqual(['200 paid', body.length])
})

it.each([
  ['answers 404', (_, response) => response.writeHead(404).end(), 404],
  ['hangs up', request => request.socket.destroy(), 502],
  [
    'breaks off',
    (_, response) => response.writeHead(200, { 'content-length': 9 }).write('half', () => response.destroy()),
    502,
  ],
])('does not charge if the upstream %s', async (_, upstream, status) => {
  const response = await shop.pay(`${await proxyFor(upstream)}/api`)
  expect(summaryOf(response)).toBe(`${status} not_charged handler_failed`)
  expect(shop.auditor.presented.has(paymentOf(response).transaction)).toBe(false)
})

it('stores the response for a buyer who left while the upstream worked', async () => {
  const waiting = []
  const url = await proxyFor((_, response) => waiting.push(response))
  const call = await shop.prepare(`${url}/api`)
  const leaving = new AbortController()
  const lost = call.send(undefined, { signal: leaving.signal }).catch(() => {})
  await until(() => waiting.length === 1)
  leaving.abort()
  await lost
  const repeat = call.send()
  await fetch(`${url}/api`)
  waiting[0].end('late')
  expect([await (await repeat).text(), waiting.length]).toEqual(['late', 1])
})

it.each([
  ['', 'http://UPSTREAM/a/?b#c', 'http://WALL/a/?b#c'],
  ['', '//UPSTREAM', 'http://WALL/'],
  ['', 'https://UPSTREAM/a', 'https://WALL/a'],
  ['', 'http://UPSTREAM.example/a', 'http://UPSTREAM.example/a'],
  ['', 'https://example.com/?to=http://UPSTREAM/', 'https://example.com/?to=http://UPSTREAM/'],
  ['', '../a', '../a'],
  ['/base', 'http://UPSTREAM/base/a', 'http://WALL/a'],
  ['/base', 'http://WALL/base/a', 'http://WALL/a'],
  ['/base', '/base?a', '/?a'],
  ['/base', '/basement', '/basement'],
  ['/base', '/base//example.com', '/.//example.com'],
])('with the folder "%s", turns a reference to %s into %s', async (base, given, expected) => {
  let filled
  const url = await proxyFor(({ headers }, response) => {
    filled = text => text.replace('UPSTREAM', headers.host).replace('WALL', headers['x-forwarded-host'])
    response.writeHead(301, { location: filled(given), 'content-location': filled(given) }).end()
  }, base)
  const { send } = await shop.prepare(`${url}/api`, { redirect: 'manual' })
  for (const { headers } of [await fetch(url, { redirect: 'manual' }), await send(), await send()])
    expect([headers.get('location'), headers.get('content-location')]).toEqual([filled(expected), filled(expected)])
})

it.each([true, false])('believes a front proxy only if trustProxy is set (%s)', async trustProxy => {
  const url = await proxyFor(echo, '', { trustProxy })
  const headers = { 'x-forwarded-host': 'shop.example, inner', 'x-forwarded-proto': 'https, http' }
  const origin = trustProxy ? 'https://shop.example' : url
  const seen = (await (await shop.pay(`${url}/api`, { headers })).json()).headers
  expect(`${seen['x-forwarded-proto']}://${seen['x-forwarded-host']}`).toBe(origin)
  const unpaid = await fetch(`${url}/api`, { headers })
  expect(JSON.parse(atob(unpaid.headers.get('payment-required'))).resource.url).toBe(`${origin}/api`)
})

it('answers 502 if the upstream switches protocols unasked', async () => {
  const head = 'HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n'
  expect((await fetch(await proxyFor(({ socket }) => socket.write(head)))).status).toBe(502)
})

it.each([
  ['/api', 413],
  ['/api%2fa', 400],
  ['/free', 403],
])(
  'answers a long upload to %s with %i, also to a client that reads only once it has sent all',
  async (path, status) => {
    const url = await proxyFor((_, response) => response.writeHead(403, { 'content-length': 0 }).end())
    const body = Buffer.alloc(30_000_000)
    const socket = connect(Number(new URL(url).port), '127.0.0.1').pause()
    socket.write(`POST ${path} HTTP/1.1\r\nhost: shop\r\nconnection: close\r\ncontent-length: ${body.length}\r\n\r\n`)
    await new Promise((resolve, reject) => socket.on('error', reject).write(body, error => error || resolve()))
    expect(await text(socket)).toContain(`HTTP/1.1 ${status}`)
  },
)

it('answers the preflights of priced routes itself, and lets the named origins read its answers', async () => {
  const [page, seen] = ['https://app.example', []]
  const upstream = ({ method, url }, response) => {
    seen.push(`${method} ${url}`)
    response.writeHead(200, { vary: 'Accept', 'access-control-expose-headers': 'etag' }).end()
  }
  const url = await proxyFor(upstream, '', { cors: [page, 'https://second.example'] })
  const corsOf = ({ status, headers }, ...names) => [
    status,
    ...names.map(name => headers.get(`access-control-${name}`)),
  ]
  const preflight = (path, origin) => {
    const asked = { 'access-control-request-method': 'PUT', 'access-control-request-headers': 'payment-signature' }
    return fetch(url + path, { method: 'OPTIONS', headers: { origin, ...asked } })
  }
  for (const path of ['/api', '/put']) {
    const allowed = corsOf(await preflight(path, page), 'allow-origin', 'allow-methods', 'allow-headers')
    expect(allowed).toEqual([204, page, 'PUT', 'payment-signature'])
    expect(corsOf(await preflight(path, 'https://other.example'), 'allow-origin')).toEqual([204, null])
  }
  expect(corsOf(await preflight('/free', page), 'allow-origin')).toEqual([200, null])
  const init = { headers: { origin: page } }
  const ours = 'payment-required, payment-response, retry-after'
  const unpaid = await fetch(`${url}/api`, { ...init, method: 'OPTIONS' })
  expect(corsOf(unpaid, 'allow-origin', 'expose-headers')).toEqual([402, page, ours])
  const { send } = await shop.prepare(`${url}/api`, init)
  for (const origin of [page, 'https://second.example']) {
    const paid = await send(undefined, { headers: { origin } })
    expect(corsOf(paid, 'allow-origin', 'expose-headers')).toEqual([200, origin, `etag, ${ours}`])
    expect(paid.headers.get('vary')).toBe('Accept, Origin')
  }
  expect(seen).toEqual(['OPTIONS /free', 'GET /api'])
  for (const cors of [`${page}/`, 'app.example', 'null', 'https://*.example'])
    expect(() => paywall(till, {}, { cors })).toThrow('is not an origin')
})
