import { getRequestListener } from '@hono/node-server'
import { x402ResourceServer } from '@x402/core/server'
import { paymentMiddleware as expressMiddleware } from '@x402/express'
import { wrapFetchWithPayment, x402Client } from '@x402/fetch'
import { paymentMiddleware as honoMiddleware } from '@x402/hono'
import express from 'express'
import { Hono } from 'hono'
import { expect, it } from 'vitest'
import { until } from '../../../testing/waiting.ts'
import { facilitator, serverScheme } from '../seller/x402.ts'
import { clientScheme, publicWallet } from './open-wallet.ts'
import { Market, skipTime } from './testing/market.ts'

const frameworks = {
  express: (routes, server, answer) =>
    express()
      .use(expressMiddleware(routes, server))
      .get('/:page', (request, response) => void response.status(answer(request.params.page)).json('text')),
  hono: (routes, server, answer) =>
    getRequestListener(
      new Hono().use(honoMiddleware(routes, server)).get('/:page', c => c.json('text', answer(c.req.param('page'))))
        .fetch,
      { overrideGlobalObjects: false },
    ),
}

function theirFetch(wallet, limits = { maxPrice: 3 }) {
  const client = x402Client.fromConfig({
    schemes: [{ network: wallet.network, client: clientScheme(wallet, limits) }],
    spendControls: { allowedAssets: [{ network: wallet.network, asset: 'minor' }] },
  })
  return wrapFetchWithPayment(fetch, client)
}

it.each(['express', 'hono'] as const)('the wallet pays the unmodified @x402/%s', async framework => {
  const market = await Market.start()
  const { till } = market
  // Without a facilitator of its own, the server would call a public one.
  const server = new x402ResourceServer(facilitator(till)).register(till.network, serverScheme(till))
  const accepts = { scheme: 'exact', network: till.network, payTo: till.name, price: 3, maxTimeoutSeconds: 30 }
  const pages: string[] = []
  const answer = (page: string) => pages.push(page) && ({ broken: 500, missing: 404 }[page] ?? 200)
  const url = await market.listen(frameworks[framework]({ 'GET /*': { accepts } }, server, answer))
  const wallet = publicWallet(await market.world.openWallet(market.folder))
  const pay = wallet.fetch({ maxPrice: 3, topUp: 16 })

  const paid = await pay(`${url}/article`, { idempotencyKey: 'k' })
  expect([paid.status, await paid.json()]).toEqual([200, 'text'])
  expect(await wallet.payments()).toMatchObject([{ price: 3, state: 'delivered' }])
  expect(await (await pay(`${url}/article`, { idempotencyKey: 'k' })).json()).toBe('text')

  // This client signs a new payment for each attempt.
  const keyed = () => theirFetch(wallet)(`${url}/order`, { headers: { 'idempotency-key': 'k' } })
  for (const _ of [1, 2]) expect(await (await keyed()).json()).toBe('text')

  expect((await pay(`${url}/broken`)).status).toBe(500)
  expect((await pay(`${url}/missing`)).status).toBe(404)
  skipTime(61_000)
  await until(() => wallet.balance().available === 10)
  expect([pages, market.charged]).toEqual([
    ['article', 'order', 'broken', 'missing'],
    [3, 3],
  ])
})

it("an x402 client pays within the wallet's budget, and the wallet keeps the receipt", async () => {
  const market = await Market.start()
  const wallet = publicWallet(await market.world.openWallet(market.folder))
  const pay = theirFetch(wallet, { maxPrice: 2, topUp: 10, budget: { amount: 3, per: 'hour' } })
  expect(await (await pay(market.url)).text()).toBe('answer 1')
  await expect(pay(market.url)).rejects.toThrow(/exceeds the budget/)
  expect(await wallet.payments()).toMatchObject([{ price: 2, state: 'delivered' }])
})

it("the wallet echoes a server's extensions, unless no header could hold them", async () => {
  const market = await Market.start()
  const required = JSON.parse(atob((await fetch(market.url)).headers.get('payment-required')!))
  const extensionsFor = (url: string) => ({ note: { info: { text: 'x'.repeat(Number(url.slice(1))) }, schema: {} } })
  const url = await market.listen(({ url, headers }, response) => {
    if (headers['payment-signature']) return void response.end(atob(headers['payment-signature'] as string))
    const terms = btoa(JSON.stringify({ ...required, extensions: extensionsFor(url!) }))
    response.writeHead(402, { 'payment-required': terms }).end()
  })
  const pay = publicWallet(await market.world.openWallet(market.folder)).fetch({ maxPrice: 2, topUp: 10 })
  const echoed = async (path: string) => ((await (await pay(url + path)).json()) as { extensions?: unknown }).extensions
  for (const path of ['/3', '/6000']) expect(await echoed(path)).toEqual(extensionsFor(path))
  expect(await echoed('/10000')).toBeUndefined()
})

it('the wallet gives a seller that requires an identifier one for each call, which its repeats keep', async () => {
  const market = await Market.start()
  const required = JSON.parse(atob((await fetch(market.url)).headers.get('payment-required')!))
  const extensions = { 'payment-identifier': { info: { required: true }, schema: {} } }
  const infos = []
  const url = await market.listen(({ headers, socket }, response) => {
    const header = headers['payment-signature']
    if (!header)
      response.writeHead(402, { 'payment-required': btoa(JSON.stringify({ ...required, extensions })) }).end()
    else if (infos.push(JSON.parse(atob(header)).extensions['payment-identifier'].info) === 1) socket.destroy()
    else response.end()
  })
  const pay = publicWallet(await market.world.openWallet(market.folder)).fetch({ maxPrice: 2, topUp: 10 })
  for (const init of [{}, {}, { idempotencyKey: 'k' }]) await pay(url, init)
  expect(infos).toEqual(Array(4).fill({ required: true, id: expect.stringMatching(/^[\w-]{16,128}$/) }))
  expect([infos[0].id === infos[1].id, new Set(infos.map(({ id }) => id)).size]).toEqual([true, 3])
})
