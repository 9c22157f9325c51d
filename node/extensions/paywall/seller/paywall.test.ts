import { createServer, get } from 'node:http'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import express from 'express'
import Fastify from 'fastify'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { headerNames } from '../../../../proto/x402/headers.ts'
import { headerBytesMax, headerTokensMax } from '../../../../proto/x402/payload.ts'
import { atOneMoment, eventually } from '../../../testing/waiting.ts'
import { paywall } from './paywall.ts'
import { paymentOf, Shop, summaryOf } from './testing/shop.ts'
import type { Till } from './types.ts'

let shop: Shop
let till: Till
beforeAll(async () => {
  shop = await Shop.start(450)
  till = (await shop.till('kiosk')).till
})
afterAll(() => shop.world.close())

const prices = {
  'GET /articles/*': 2,
  'POST /ask': (_, body) => Math.min(body.length, 3) || 1,
  '/throws': 1,
  '/fails': 1,
}
const post = body => ({ method: 'POST', body, headers: { 'content-type': 'application/json' } })
const presented = response => shop.auditor.presented.has(paymentOf(response).transaction)

const servers = {
  http: async wall =>
    createServer((request, response) =>
      wall(request, response, async () => {
        if (request.url === '/throws') throw new Error('sorry')
        const body = request.method === 'POST' ? JSON.parse(await text(request)) : undefined
        response.writeHead(request.url === '/fails' ? 503 : 200, { 'cache-control': 'public, max-age=60' })
        response.end(JSON.stringify({ body, user: request.payment?.user }))
      }),
    ),
  express: async wall => createServer(routed(express().use(wall, express.json({ limit: '1mb' })))),
  'express, after its body parser': async wall =>
    createServer(routed(express().use(express.json({ limit: '1mb' }), wall))),
  async fastify(wall) {
    const app = Fastify().addHook('onRequest', wall)
    app.all('/throws', async () => Promise.reject(new Error('sorry')))
    app.all('/*', async (request, reply) => {
      reply.code(request.url === '/fails' ? 503 : 200).header('cache-control', 'public, max-age=60')
      return { body: request.body, user: request.payment?.user }
    })
    await app.ready()
    return app.server
  },
}

const routed = app =>
  app.use((request, response) => {
    if (request.url === '/throws') throw new Error('sorry')
    response.status(request.url === '/fails' ? 503 : 200).set('cache-control', 'public, max-age=60')
    response.json({ body: request.body, user: request.payment?.user })
  })

describe.each(Object.keys(servers))('a paywall in %s', kind => {
  let url: string
  beforeAll(async () => {
    url = await shop.listen(await servers[kind](paywall(till, prices)))
  })

  it('charges for a route with a price, tells handler and till, and lets others pass', async () => {
    expect((await fetch(`${url}/free`)).status).toBe(200)
    expect((await fetch(`${url}/articles/1`, { method: 'HEAD' })).status).toBe(402)
    expect(await (await fetch(`${url}/articles/1`)).json()).toMatchObject({
      error: { code: 'payment_required', price: '2' },
    })
    const sale = new Promise(resolve => till.once('sale', resolve))
    const response = await shop.pay(`${url}/articles/1`)
    const { payer, transaction, extra } = paymentOf(response)
    expect([summaryOf(response), await response.json()]).toEqual(['200 paid', { user: payer }])
    expect(Object.keys(extra)).toEqual(['receipt', 'authorization'])
    expect(response.headers.get('cache-control')).toBe('private, max-age=60')
    const item = expect.stringMatching(/^GET \/articles\/1 [0-9a-f]{40}$/)
    expect(await sale).toMatchObject({ payment: transaction, user: payer, price: 2, item, via: 'paywall' })
  })

  it('leaves the body to the handler, and takes the payment for no other request (PW1)', async () => {
    const body = { question: 'x'.repeat(300_000) }
    const { send } = await shop.prepare(`${url}/ask`, post(JSON.stringify(body)))
    expect(summaryOf(await send(`${url}/ask`, { body: '{"question":1}' }))).toBe('402 payment_refused wrong_item')
    expect(summaryOf(await send(`${url}/ask?more`))).toBe('402 payment_refused wrong_item')
    expect(await (await send()).json()).toMatchObject({ body })
    const other = await shop.prepare(`${url}/fails`)
    expect(summaryOf(await other.send(undefined, { method: 'DELETE' }))).toBe('402 payment_refused wrong_item')
    expect(summaryOf(await shop.pay(`${url}/articles/1`, {}, { price: 1n }))).toBe('402 payment_refused wrong_price')
  })

  it.each([
    ['/throws', 500],
    ['/fails', 503],
  ])('does not charge for %s, and does not run it again (PW3)', async (path, status) => {
    const { send } = await shop.prepare(url + path)
    const response = await send()
    expect(summaryOf(response)).toBe(`${status} not_charged handler_failed`)
    expect(summaryOf(await send())).toBe('402 not_charged handler_failed')
    expect(presented(response)).toBe(false)
  })
})

describe('a paywall', () => {
  const serve = (priced, handler, options?) => {
    const wall = paywall(till, priced, options)
    return shop.listen((request, response) => wall(request, response, () => handler(request, response)))
  }
  const hello = (_, response) => response.end('hello')

  it('refuses at its start what cannot work, and says why', () => {
    expect(() => paywall(till, { 'GET /a': 97 })).toThrow(/GET \/a: a price of 97 takes 97 tokens .* at most 96 fit/)
    for (const price of [-1, 0.5, undefined, null, '2 cents'])
      expect(() => paywall(till, { '/a': price })).toThrow('/a: ')
    expect(() => paywall(till, { 'FETCH /a': 1 })).toThrow('is not a route')
    expect(() => paywall(till, { '/a': 1 }, { timeoutSeconds: 1e6 })).toThrow('a timeout is')
    expect(() => paywall(Promise.resolve(till), {})).toThrow('not an open till')
  })

  it('answers a computed price that cannot work with the reason, and runs no handler', async () => {
    const price = request => ({ '/dear': 97, '/free': 0 })[request.url] ?? Promise.reject(new Error('a secret'))
    const url = await serve({ '/*': price }, hello)
    const answers = await Promise.all(['/dear', '/free', '/bug'].map(path => fetch(url + path)))
    expect(answers.map(({ status }) => status)).toEqual([500, 200, 500])
    expect(await answers[0].text()).toContain('at most 96 fit into a header')
    expect(await answers[2].text()).not.toContain('a secret')
  })

  it('takes 40 tokens in a header under 8 kB, and its highest price in one that Node accepts', async () => {
    const url = await serve({ '/forty': 40, '/most': headerTokensMax }, hello)
    const [forty, most] = [await shop.prepare(`${url}/forty`), await shop.prepare(`${url}/most`)]
    expect(forty.header.length).toBeLessThan(8_000)
    expect(most.header.length).toBeLessThan(headerBytesMax)
    expect([summaryOf(await forty.send()), summaryOf(await most.send())]).toEqual(['200 paid', '200 paid'])
  })

  it('refuses a header that it cannot read, a body that is too long, and an ambiguous path', async () => {
    const url = await serve({ '/a/*': 1 }, hello, { requestBytesMax: 10 })
    const { header } = await shop.prepare(`${url}/a`)
    for (const bad of ['', '!', btoa('null'), btoa('{"x402Version":2}'), header.slice(0, -40)])
      expect(summaryOf(await fetch(`${url}/a`, { headers: { [headerNames.signature]: bad } }))).toMatch(
        /^402 payment_refused/,
      )
    for (const body of ['x'.repeat(11), Readable.from(['x'.repeat(6), 'x'.repeat(6)])])
      expect((await fetch(`${url}/a`, { method: 'POST', body, duplex: 'half' })).status).toBe(413)
    const { port } = new URL(url)
    const raw = await new Promise(resolve => get({ host: '127.0.0.1', port, path: '/a/../free' }, resolve))
    expect([raw.statusCode, JSON.parse(await text(raw)).error.code]).toEqual([400, 'ambiguous_path'])
  })

  it('keeps the header of its terms short, however long the URL is', async () => {
    const url = await serve({ '/a/*': 1 }, hello)
    const lengthAt = async path => (await fetch(url + path)).headers.get(headerNames.required).length
    expect(await lengthAt(`/a?${'x'.repeat(5_000)}`)).toBe(await lengthAt('/a'))
    expect(await lengthAt(`/a/${'x'.repeat(5_000)}`)).toBeLessThan(2_000)
  })

  it.each([
    [1_000, ['receipt', 'authorization']],
    [2_400, ['receipt']],
    [3_400, []],
  ])('keeps a paid response with %i bytes of headers below 4 kB, with the statements %j', async (bytes, kept) => {
    const url = await serve({ '/a': 1 }, (_, response) => response.setHeader('x-own', 'x'.repeat(bytes)).end())
    const { send } = await shop.prepare(`${url}/a`)
    for (const response of [await send(), await send()]) {
      expect([summaryOf(response), Object.keys(paymentOf(response).extra)]).toEqual(['200 paid', kept])
      expect([...response.headers].flat().join(': ').length).toBeLessThan(4_050)
    }
  })

  it('lets no gateway cache a paid response or its repeat, whoever has asked it to', async () => {
    const names = ['CDN-Cache-Control', 'Cloudflare-CDN-Cache-Control', 'Surrogate-Control', 'Edge-Control']
    const own = Object.fromEntries(names.map(name => [name, 'max-age=600']))
    own['cache-control'] = 'private="a, b", s-maxage=9, no-cache="c, d"'
    const wall = paywall(till, { '/a': 1 })
    const url = await shop.listen((request, response) =>
      wall(request, response.setHeader('X-Accel-Expires', 600), () => response.writeHead(200, own).end()),
    )
    const cachingOf = ({ headers }) => [...headers].filter(([name]) => /control|expires/.test(name))
    const { send } = await shop.prepare(`${url}/a`)
    for (const response of [await send(), await send()])
      expect(cachingOf(response)).toEqual([['cache-control', 'private, no-cache="c, d"']])
    expect(cachingOf(await fetch(`${url}/free`))).toHaveLength(6)
  })

  it('charges for HEAD, 304 and 206', async () => {
    const url = await serve({ '/*': 1 }, (request, response) => response.writeHead(request.url.slice(1)).end())
    expect(summaryOf(await shop.pay(`${url}/200`, { method: 'HEAD' }))).toBe('200 paid')
    for (const status of [304, 206]) expect(summaryOf(await shop.pay(`${url}/${status}`))).toBe(`${status} paid`)
  })

  it('writes no body where none belongs, for which a strict server would throw', async () => {
    const wall = paywall(till, { '/*': 1 }, { cors: '*' })
    const handler = ({ url }, response) => {
      if (url === '/throws') throw new Error('sorry')
      if (url !== '/stream') return response.writeHead(url.slice(1)).end()
      response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders()
      till.once('sale', () => setTimeout(() => response.end(), 50))
    }
    const strict = createServer({ rejectNonStandardBodyWrites: true }, (request, response) =>
      wall(request, response, () => handler(request, response)),
    )
    const url = await shop.listen(strict)
    for (const [method, path, summary] of [
      ['POST', '/204', '204 paid'],
      ['GET', '/304', '304 paid'],
      ['HEAD', '/200', '200 paid'],
      ['HEAD', '/stream', '200 paid'],
      ['HEAD', '/throws', '500 not_charged handler_failed'],
    ])
      expect(summaryOf(await shop.pay(url + path, { method })), path).toBe(summary)
    const { send } = await shop.prepare(`${url}/204`)
    expect([summaryOf(await send()), summaryOf(await send())]).toEqual(['204 paid', '204 paid'])
    const headers = { origin: 'https://app.example', 'access-control-request-method': 'PUT' }
    expect((await fetch(url, { method: 'OPTIONS', headers })).status).toBe(204)
  })

  it('leaves an empty chunked body its end', async () => {
    const url = await serve({ '/a': 1 }, (request, response) => request.on('end', () => response.end('ended')).resume())
    const { send } = await shop.prepare(`${url}/a`, { method: 'POST' })
    expect(await (await send(undefined, { body: Readable.from([]), duplex: 'half' })).text()).toBe('ended')
  })

  it('charges below a mount path, however the route is written', async () => {
    const url = await shop.listen(routed(express().use('/v1', paywall(till, { '/v1/a': 1, '/b': 1 }))))
    for (const path of ['/v1/a', '/v1/b']) expect(summaryOf(await shop.pay(url + path))).toBe('200 paid')
  })

  it('takes the most specific route below a mount path too', async () => {
    const url = await shop.listen(routed(express().use('/v1', paywall(till, { '/*': 1, '/premium': 5 }))))
    expect((await (await fetch(`${url}/v1/premium`)).json()).error.price).toBe('5')
  })

  it.each(['*', 'http:///shop/a'])('does not run a handler for the target %s', async path => {
    const url = await serve({ '/': 1, '/a': 1 }, hello)
    expect((await new Promise(resolve => get(url, { path }, resolve))).resume().statusCode).toBe(400)
  })

  it('does not spend a run that was paid first on a repeat with a higher price (PW1)', async () => {
    let socket
    const price = request => {
      socket = request.socket
      return Number(request.headers['x-size'] ?? 1)
    }
    const url = await serve({ '/a': { price, settleFirst: true } }, hello)
    const { send } = await shop.prepare(`${url}/a`)
    till.once('sale', () => socket.destroy())
    await expect(send()).rejects.toThrow('fetch failed')
    expect(summaryOf(await send(undefined, { headers: { 'x-size': '9' } }))).toBe('410 paid')
    expect(await (await send()).text()).toBe('hello')
  })

  it('keeps a run that was paid first if a timeout of the application has answered meanwhile', async () => {
    let last
    const wall = paywall(till, { '/a': { price: 1, settleFirst: true } })
    const url = await shop.listen((request, response) => {
      last = response
      wall(request, response, () => response.setHeader('x-own', 'set').end('hello'))
    })
    const { send } = await shop.prepare(`${url}/a`)
    till.once('sale', () => last.writeHead(503).end())
    expect((await send()).status).toBe(503)
    expect(await (await send()).text()).toBe('hello')
  })

  it('makes a stream that waits for its writes wait until it is paid', async () => {
    let written = 0
    const handler = async (_, response) => {
      for (; written < 100; written++) await new Promise(resolve => response.write('ten bytes.', resolve))
      response.end()
    }
    const url = await serve({ '/a': 1 }, handler, { responseBytesMax: 20 })
    const writtenAtSale = new Promise(resolve => till.once('sale', () => resolve(written)))
    expect(await (await shop.pay(`${url}/a`)).text()).toHaveLength(1_000)
    expect(await writtenAtSale).toBe(2)
  })

  it('shows a browser a page, in which the URL stays text', async () => {
    const url = await serve({ '/a': 2 }, hello)
    const { port } = new URL(url)
    const options = { host: '127.0.0.1', port, path: "/a?<b>';ls'", headers: { accept: 'text/html' } }
    const page = await text(await new Promise(resolve => get(options, resolve)))
    expect(page).toContain('<strong>2</strong>')
    expect(page).toContain('/a?&#60;b&#62;&#39;\\&#39;&#39;;ls')
  })

  it.each(['text/event-stream', 'text/plain'])(
    'settles a stream of %s on its status line, and cannot repeat it',
    async type => {
      const last = Promise.withResolvers()
      const url = await serve({ '/a': 1 }, async (_, response) => {
        response.writeHead(200, { 'content-type': type }).write('first')
        await last.promise
        response.end('last')
      })
      const { send } = await shop.prepare(`${url}/a`)
      const response = await send()
      const chunks = response.body.pipeThrough(new TextDecoderStream()).getReader()
      expect([summaryOf(response), (await chunks.read()).value]).toEqual(['200 paid', 'first'])
      expect(response.headers.get('x-accel-buffering')).toBe('no')
      last.resolve()
      expect((await chunks.read()).value).toBe('last')
      const repeat = await send()
      expect([summaryOf(repeat), (await repeat.json()).error.code]).toEqual(['410 paid', 'response_gone'])
    },
  )

  it('pipes a long response through whole', async () => {
    const chunks = Array.from({ length: 50 }, (_, at) => String(at % 10).repeat(50_000))
    const url = await serve({ '/a': 1 }, (_, response) => Readable.from(chunks).pipe(response))
    expect((await (await shop.pay(`${url}/a`)).text()) === chunks.join('')).toBe(true)
  })

  it('does not charge for half a response that Express cuts off', async () => {
    const { promise, resolve } = Promise.withResolvers()
    const app = express().use(paywall(till, { '/a': 1 }), async (request, response) => {
      request.payment.signal.addEventListener('abort', () => resolve(request.payment.payment))
      response.write('half')
      throw new Error('sorry')
    })
    await expect(shop.pay(`${await shop.listen(app)}/a`)).rejects.toThrow('fetch failed')
    expect(shop.auditor.presented.has(await promise)).toBe(false)
  })

  it('answers for a handler that misses the deadline, which may then write what it likes (PW3)', async () => {
    let isDone = false
    const app = express().use(paywall(till, { '/a': 1 }, { timeoutSeconds: 1 }), async (request, response) => {
      await new Promise(resolve => request.payment.signal.addEventListener('abort', resolve))
      response.status(200).json({ late: true })
      isDone = true
    })
    const url = `${await shop.listen(app)}/a`
    const response = await atOneMoment(() => shop.pay(url, {}, { deadline: Date.now() + 2_000 }))
    expect(summaryOf(response)).toBe('504 not_charged deadline_passed')
    await eventually(() => expect(isDone).toBe(true))
    expect(presented(response)).toBe(false)
  })
})
