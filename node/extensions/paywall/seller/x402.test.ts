// Both sides with the unmodified x402 packages. Their server must always get our facilitator, or it calls a public one.
import { getRequestListener } from '@hono/node-server'
import * as x402Express from '@x402/express'
import { wrapFetchWithPayment, x402Client } from '@x402/fetch'
import * as x402Hono from '@x402/hono'
import express from 'express'
import { Hono } from 'hono'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { asset, headerNames } from '../../../../proto/x402/headers.ts'
import { createMemoryDatabase } from '../../../platform/storage/memory-database.ts'
import { kept } from '../../../testing/parties/stores.ts'
import { clientScheme, publicWallet } from '../buyer/open-wallet.ts'
import { paywall } from './paywall.ts'
import { sellerOf } from './seller.ts'
import { paymentOf, Shop, summaryOf } from './testing/shop.ts'
import type { Till } from './types.ts'
import { facilitator, serverScheme } from './x402.ts'

let shop: Shop
let till: Till
let wallet: ReturnType<typeof publicWallet>
let runs = 0
beforeAll(async () => {
  shop = await Shop.start()
  till = (await shop.till('kiosk')).till
  wallet = publicWallet(await shop.world.wallet('bob', 100))
  await wallet.withdraw(100)
})
afterAll(() => shop.world.close())
afterEach(() => {
  runs = 0
  shop.auditor.script = () => 'approved'
})

const post = (question: string) => ({
  method: 'POST',
  body: JSON.stringify({ question }),
  headers: { 'content-type': 'application/json' },
})

function theirFetch() {
  const client = x402Client.fromConfig({
    schemes: [{ network: wallet.network, client: clientScheme(wallet, { maxPrice: 40 }) }],
    spendControls: { allowedAssets: [{ network: wallet.network, asset }] },
  })
  return wrapFetchWithPayment(fetch, client)
}

it('@x402/fetch pays our paywall, 40 tokens in under 8 kB', async () => {
  const wall = paywall(till, { 'POST /ask': 40, '/first': { price: 1, settleFirst: true } })
  const app = express().use(wall, express.json(), (request, response) => {
    response.json({ ...request.body, bytes: request.headers[headerNames.signature].length })
  })
  const url = await shop.listen(app)
  const response = await theirFetch()(`${url}/ask`, post('why'))
  const { question, bytes } = await response.json()
  expect([summaryOf(response), question, bytes < 8_000]).toEqual(['200 paid', 'why', true])
  expect(summaryOf(await theirFetch()(`${url}/first`))).toBe('200 paid')
  expect(await wallet.payments(2)).toMatchObject([1, 40].map(price => ({ price, state: 'delivered' })))
})

function theirMiddleware({ paymentMiddleware, x402ResourceServer }, of = till) {
  const accepts = { scheme: 'exact', network: of.network, payTo: of.name, price: 2 }
  const upfront = { ...accepts, extra: { paymentFlow: 'upfront' } }
  const routes = {
    'POST /ask': { accepts },
    '/fails': { accepts },
    '/text': { accepts },
    '/wordy': { accepts },
    '/raw': { accepts },
    '/slow': { accepts: { ...accepts, maxTimeoutSeconds: 500 } },
    '/either': { accepts: [upfront, accepts] },
    '/first': { accepts: upfront },
  }
  return paymentMiddleware(routes, new x402ResourceServer(facilitator(of)).register(of.network, serverScheme(of)))
}

/** The handler of `/raw` sends these bytes and headers. */
let raw
const answerRaw = (type, body, headers = {}) => {
  raw = { body: Buffer.from(body), headers: { 'content-type': type, ...headers } }
}

const servers = {
  express: of =>
    express().use(express.json(), theirMiddleware(x402Express, of), ({ path, body }, response) => {
      if (path === '/wordy') response.set('x-own', 'x'.repeat(3_400))
      if (path === '/raw') response.set(raw.headers).send(raw.body)
      else if (path === '/text') response.type('text').send(`run ${++runs}`)
      else response.status(path === '/fails' ? 500 : 200).json({ ...body, run: ++runs })
    }),
  hono: of =>
    getRequestListener(
      new Hono().use(theirMiddleware(x402Hono, of)).all('*', async context => {
        const { path, method } = context.req
        if (path === '/wordy') context.header('x-own', 'x'.repeat(3_400))
        if (path === '/raw') return context.body(raw.body, 200, raw.headers)
        if (path === '/text') return context.text(`run ${++runs}`)
        const body = method === 'POST' ? await context.req.json() : {}
        return context.json({ ...body, run: ++runs }, path === '/fails' ? 500 : 200)
      }).fetch,
      { overrideGlobalObjects: false },
    ),
}

describe.each(['express', 'hono'])('@x402/%s with our facilitator and scheme', kind => {
  let url: string
  beforeAll(async () => {
    url = await shop.listen(servers[kind](till))
  })

  it('is paid by our client, and by theirs with our scheme', async () => {
    const pay = wallet.fetch({ maxPrice: 2 })
    expect(await (await pay(`${url}/ask`, post('why'))).json()).toEqual({ question: 'why', run: 1 })
    expect(await (await pay(`${url}/first`)).json()).toEqual({ run: 2 })
    expect(await (await theirFetch()(`${url}/ask`, post('how'))).json()).toEqual({ question: 'how', run: 3 })
    expect(await wallet.payments(3)).toMatchObject(Array(3).fill({ price: 2, state: 'delivered' }))
  })

  it('runs a payment once, and for no other body', async () => {
    const { send } = await shop.prepare(`${url}/ask`, post('why'))
    expect((await send(undefined, post('how'))).status).toBe(402)
    for (const response of await Promise.all(Array.from({ length: 10 }, () => send())))
      expect([summaryOf(response), await response.json()]).toEqual(['200 paid', { question: 'why', run: 1 }])
  })

  it.each(['/text', '/first'])('says that it cannot repeat %s', async path => {
    const { send } = await shop.prepare(url + path)
    expect([summaryOf(await send()), summaryOf(await send()), runs]).toEqual(['200 paid', '402 response_gone', 1])
  })

  it.each([
    ['application/json', '{"order":1346889436626259969,"price":19.90}'],
    ['application/ld+json', '1346889436626259969'],
    ['text/html', '<p>Café</p>'],
  ])('repeats %s as it was: %s', async (type, body) => {
    answerRaw(type, body)
    const { send } = await shop.prepare(`${url}/raw`)
    expect([await (await send()).text(), await (await send()).text()]).toEqual([body, body])
  })

  it.each([
    ['application/x-ndjson', '{"a":1}\n'],
    ['application/json', '{"a":1}\n{"a":2}\n'],
    ['application/json', 'null'],
    ['text/html', [0x43, 0x61, 0x66, 0xe9]],
  ])('says that it cannot repeat %s, which it would change: %j', async (type, body) => {
    answerRaw(type, body)
    const { send } = await shop.prepare(`${url}/raw`)
    expect([summaryOf(await send()), summaryOf(await send())]).toEqual(['200 paid', '402 response_gone'])
  })

  it.each([
    ['0', '402 not_charged amount_overridden'],
    ['50%', '402 not_charged amount_overridden'],
    ['100%', '200 paid'],
  ])('never charges more than a handler that overrides the amount with %s', async (amount, summary) => {
    answerRaw('application/json', '{}', { 'settlement-overrides': JSON.stringify({ amount }) })
    const { send } = await shop.prepare(`${url}/raw`)
    const [first, repeat] = [await send(), await send()]
    expect([summaryOf(first), summaryOf(repeat)]).toEqual([summary, summary])
    expect(shop.auditor.presented.has(paymentOf(first).transaction)).toBe(first.ok)
  })

  it('runs a payment once on a route that offers both flows', async () => {
    const { send, header } = await shop.prepare(`${url}/either`)
    const content = JSON.parse(atob(header))
    content.accepted.extra.paymentFlow = undefined
    const headers = { [headerNames.signature]: btoa(JSON.stringify(content)) }
    expect(summaryOf(await send(undefined, { headers }))).toBe('200 paid')
    expect([summaryOf(await send()), runs]).toEqual(['402 response_gone', 1])
  })

  it('leaves out the statements that would not fit through a gateway', async () => {
    const response = await shop.pay(`${url}/wordy`)
    expect([summaryOf(response), paymentOf(response).extra]).toEqual(['200 paid', {}])
  })

  it("keeps a handler's time if that is more than half of the longest payment (PW7)", async () => {
    const hasty = await shop.pay(`${url}/slow`, {}, { deadline: Date.now() + 400_000 })
    expect([summaryOf(hasty), runs]).toEqual(['402 not_charged deadline_too_soon', 0])
    expect(summaryOf(await shop.pay(`${url}/slow`))).toBe('200 paid')
  })

  it('does not charge for a failure', async () => {
    const { send } = await shop.prepare(`${url}/fails`)
    expect((await send()).status).toBe(500)
    const repeat = await send()
    expect([summaryOf(repeat), runs]).toEqual(['402 not_charged handler_failed', 1])
    expect(shop.auditor.presented.has(paymentOf(repeat).transaction)).toBe(false)
  })

  it('calls a payment pending if its till stops after presenting it, so that the buyer does not pay again', async () => {
    const database = createMemoryDatabase()
    const first = await shop.till(`stopping-${kind}`, {}, kept(database))
    let app = servers[kind](first.till)
    const url = await shop.listen((request, response) => app(request, response))
    const { send, header } = await shop.prepare(`${url}/ask`, post('why'))
    const presented = Promise.withResolvers()
    shop.auditor.script = digest => {
      presented.resolve(digest)
      return 'pending'
    }
    const lost = send()
    const digest = await presented.promise
    await first.served.stop()
    for (const response of [await lost, await send()]) expect(summaryOf(response)).toBe('402 settlement_pending')
    shop.auditor.rule(digest, 'approved')
    const second = await shop.till(`stopping-${kind}`, {}, kept(database))
    app = servers[kind](second.till)
    // The test's vendor has a new certificate at each start, and their middleware takes only its present terms.
    const content = JSON.parse(atob(header))
    content.accepted.extra.certificate = sellerOf(second.till).vendorTerms.certificate
    const headers = { [headerNames.signature]: btoa(JSON.stringify(content)) }
    expect(await (await send(undefined, { headers })).json()).toEqual({ question: 'why', run: 1 })
  })

  it('withholds the response to a declined payment', async () => {
    const strict = await shop.listen(servers[kind]((await shop.till(kind)).till))
    shop.auditor.script = () => 'declined'
    const response = await shop.pay(`${strict}/ask`, post('why'))
    expect([summaryOf(response), await response.json()]).toEqual(['402 payment_declined invalid_tokens', {}])
  })
})

it('the facilitator alone verifies without presenting, and settles only what meets the requirements', async () => {
  const wall = paywall(till, { '/a': 2 })
  const { header } = await shop.prepare(
    `${await shop.listen((request, response) => wall(request, response, () => {}))}/a`,
  )
  const payment = JSON.parse(atob(header))
  const { accepted } = payment
  const { verify, settle } = facilitator(till)
  const before = shop.auditor.presented.size
  expect(await verify(payment, accepted)).toMatchObject({ isValid: true })
  expect(await verify(payment, { ...accepted, amount: '3' })).toEqual({ isValid: false, invalidReason: 'wrong_price' })
  expect(await settle(payment, { ...accepted, payTo: 'other' })).toMatchObject({ errorReason: 'payment_refused' })
  expect(shop.auditor.presented.size).toBe(before)
  expect(await settle(payment, accepted)).toMatchObject({ success: true, extra: { receipt: expect.anything() } })
})
