import { get } from 'node:http'
import express from 'express'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { headerNames } from '../../../../proto/x402/headers.ts'
import { Bar, startWorld } from '../../tabs/buyer/testing/bar.ts'
import { paywall } from './paywall.ts'
import { paymentOf, Shop, summaryOf } from './testing/shop.ts'

let shop
let site
let world
/** Where the handler redirects to. */
let location
beforeAll(async () => {
  ;[shop, world] = [await Shop.start(40), await startWorld()]
  const { till } = await shop.till('kiosk')
  const wall = paywall(till, { '/*': 1, '/dear': 2, '/open/*': 0, '/sized/*': () => 1 })
  const app = express().use('/v1', wall)
  site = await shop.listen(app.use((_, response) => response.writeHead(301, { location }).end()))
})
afterAll(() => Promise.all([shop.world.close(), world.close()]))

const free = '301 not_charged same_price'

it.each([
  ['GET', '/docs', '/v1/docs/', free],
  ['HEAD', '/docs', 'docs/', free],
  ['GET', '/docs?a', 'SITE/v1/docs/?a', free],
  ['GET', '/old', '/v1/new', free],
  ['GET', '/sized/a', '/v1/sized/a/', free],
  ['POST', '/docs', '/v1/docs/', '301 paid'],
  ['GET', '/docs', '/v1/dear', '301 paid'],
  ['GET', '/docs', '/v1/open/file', '301 paid'],
  ['GET', '/docs', '/v2/docs/', '301 paid'],
  ['GET', '/docs', '/v1/dear;a', '301 paid'],
  ['GET', '/sized/a', '/v1/sized/b', '301 paid'],
  ['GET', '/docs', 'https://files.example/v1/docs/', '301 paid'],
])('%s %s that leads to %s is %s', async (method, path, to, summary) => {
  location = to.replace('SITE', site)
  const response = await shop.pay(`${site}/v1${path}`, { method, redirect: 'manual' })
  expect([summaryOf(response), response.headers.get('location')]).toEqual([summary, location])
  expect(shop.auditor.presented.has(paymentOf(response).transaction)).toBe(summary !== free)
})

it.each([
  ['files.example', 'http://files.example/v1/file?signature=1'],
  ['files.example', '//files.example/v1/file?signature=1'],
  ['shop/v1', '../file?signature=1'],
])('a buyer who sends the Host %s pays for the address %s', async (host, to) => {
  location = to
  const asking = headers =>
    new Promise(resolve => get(`${site}/v1/a`, { headers: { ...headers, host } }, resolve)).then(answer =>
      answer.resume(),
    )
  const { headers, statusCode } = await asking({})
  const terms = await shop.listen((_, response) =>
    response.writeHead(statusCode, { [headerNames.required]: headers[headerNames.required] }).end(),
  )
  const paid = await asking({ [headerNames.signature]: (await shop.prepare(terms)).header })
  expect(summaryOf(new Response(null, { status: paid.statusCode, headers: paid.headers }))).toBe('301 paid')
})

it.each([
  ['tokens', 20, { tab: undefined, topUp: 40 }],
  ['a tab', 20, {}],
  ['a tab, with upTo', { upTo: 30 }, {}],
  ['a tab, by the line', { perEvent: 20 }, {}],
])('a buyer who follows the redirect to the last slash pays once with %s (TC1)', async (_, price, options) => {
  const bar = await Bar.start(world, { 'GET /docs': price }, { tabs: true })
  bar.handler = ({ url, payment }, response) => {
    if (price.upTo) payment.charge(20)
    response.writeHead(url === '/docs' ? 301 : 200, { location: '/docs/' }).end(`${url}\n`)
  }
  const pay = bar.fetch(options)
  const moved = await pay('/docs')
  expect([moved.status, await moved.text()]).toEqual([301, '/docs\n'])
  expect(await (await pay(moved.headers.get('location'))).text()).toBe('/docs/\n')
  const inTokens = (await bar.wallet.payments()).filter(({ state }) => state === 'delivered').map(({ price }) => price)
  expect([...inTokens, ...(await bar.wallet.closeTabs()).map(({ paid }) => paid)]).toEqual([20])
})
