import { request as send } from 'node:http'
import { json, text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { withResolvers } from '../common/runtime/with-resolvers.ts'
import { until } from '../testing/waiting.ts'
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

async function proxyFor(upstream, base = '') {
  const url = upstreamOf((await shop.listen(upstream)) + base)
  return shop.listen(proxyTo(url, paywall(till, { '/api/*': 2 }), () => {}))
}

/** Sends a path as it is written, which `fetch` does not. */
const raw = (url, path, options = {}, body?) =>
  new Promise(resolve => send(url, { path, ...options }, resolve).end(body))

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

it('passes on the path that it has priced, and keeps a body framed', async () => {
  const url = await proxyFor(echo)
  const statusOf = async path => (await raw(url, path)).resume().statusCode
  for (const path of ['//api', '/%61pi', '/API/', '/x/../api/a', `${url}/api`]) expect(await statusOf(path)).toBe(402)
  for (const path of ['/api%2fa', '/x/..;/api', '/%ff']) expect(await statusOf(path)).toBe(400)
  expect(await json(await raw(url, '/api/../Free/%41?a/../b'))).toMatchObject({ url: '/Free/%41?a/../b' })
  for (const headers of [{ connection: 'content-length', 'content-length': 4 }, { 'transfer-encoding': 'chunked' }])
    expect(await json(await raw(url, '/free', { headers }, 'body'))).toMatchObject({ body: 'body' })
})

it.each(['/free', '/api'])('streams %s, and hangs up on the upstream when the client leaves', async path => {
  const closed = withResolvers()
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
