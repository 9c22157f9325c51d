// The servers here ignore the method, as file servers do.
import { once } from 'node:events'
import { createServer, request as send } from 'node:http'
import http2 from 'node:http2'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { paywall } from './paywall.ts'
import { proxyTo, upstreamOf } from './proxy.ts'
import { Shop, summaryOf } from './testing/shop.ts'

let shop
let till
beforeAll(async () => {
  shop = await Shop.start(20)
  till = (await shop.till('kiosk')).till
})
afterAll(() => shop.world.close())

const prices = {
  'GET /api/*': 2,
  'GET /api/sample': 0,
  'POST /api/feedback': 0,
  'POST /ask': () => 1,
  'DELETE /ask': 3,
  'GET /feed': { perEvent: 1 },
}
const page = 'https://app.example'

function handler({ url }, response) {
  response.writeHead(200, { 'access-control-allow-origin': page, link: '</secret>' })
  if (url === '/feed') response.write('the goods, without an end')
  else response.end('the goods')
}

const servers = {
  middleware: async wall => (request, response) => wall(request, response, () => handler(request, response)),
  proxy: async wall => proxyTo(upstreamOf(await shop.listen(handler)), wall, () => {}),
}

describe.each(Object.keys(servers))('the %s', kind => {
  let url
  beforeAll(async () => {
    url = await shop.listen(await servers[kind](paywall(till, prices)))
  })

  it.each([
    ['POST', '/api/report', 'GET, HEAD'],
    ['OPTIONS', '/API//report/', 'GET, HEAD'],
    ['PUT', '/api/feedback', 'GET, HEAD, POST'],
    ['PATCH', '/ask', 'GET, HEAD, POST, DELETE'],
    ['POST', '/feed', 'GET, HEAD'],
  ])('refuses %s %s, which has a price for another method', async (method, path, allowed) => {
    const response = await fetch(url + path, { method })
    expect([response.status, (await response.json()).error.code]).toEqual([405, 'method_not_allowed'])
    expect(response.headers.get('allow').split(', ').sort()).toEqual(allowed.split(', ').sort())
  })

  it.each([
    ['GET', '/ask', 200],
    ['HEAD', '/ask', 200],
    ['POST', '/api/feedback', 200],
    ['POST', '/api/sample', 200],
    ['POST', '/other', 200],
    ['HEAD', '/api/report', 402],
    ['POST', '/api;v=1/report', 400],
  ])('answers %s %s with %i', async (method, path, status) => {
    expect((await fetch(url + path, { method })).status).toBe(status)
  })

  it.each([
    ['GET', '/ask', { 'content-length': 8 }, 405],
    ['GET', '/ask', { 'transfer-encoding': 'chunked' }, 405],
    ['HEAD', '/ask', { 'content-length': 8 }, 405],
    ['GET', '/api/sample', { 'content-length': 8 }, 200],
    ['HEAD', '/api/report', { 'content-length': 8 }, 402],
    ['GET', '/other', { 'content-length': 8 }, 200],
  ])('answers %s %s with a body of %j with %i', async (method, path, headers, status) => {
    const response = await new Promise(resolve => send(url + path, { method, headers }, resolve).end('question'))
    expect(response.resume().statusCode).toBe(status)
  })

  it.each(['x-http-method-override', 'x-http-method', 'x-method-override'])(
    'refuses %s if it leads to another price',
    async name => {
      const statusOf = async (method, path, named) =>
        (await fetch(url + path, { method, headers: { [name]: named } })).status
      expect(await statusOf('POST', '/api/feedback', 'get')).toBe(405)
      expect(await statusOf('POST', '/ask', 'POST, DELETE')).toBe(405)
      expect(await statusOf('GET', '/ask', 'POST')).toBe(405)
      expect(await statusOf('POST', '/other', 'GET')).toBe(200)
      const forged = { [name]: 'POST', origin: page, 'access-control-request-method': 'POST' }
      expect((await fetch(`${url}/ask`, { method: 'OPTIONS', headers: forged })).status).toBe(405)
      expect(summaryOf(await shop.pay(`${url}/ask`, { method: 'POST', headers: { [name]: 'POST' } }))).toBe('200 paid')
    },
  )

  it.each(['/api/report', '/feed'])(
    "passes on only the CORS of the server's answer to a preflight of %s",
    async path => {
      const headers = { origin: page, 'access-control-request-method': 'GET' }
      const response = await fetch(url + path, { method: 'OPTIONS', headers })
      const seen = ['access-control-allow-origin', 'link'].map(name => response.headers.get(name))
      expect([response.status, ...seen, await response.text()]).toEqual([200, page, null, ''])
    },
  )
})

it('refuses an upgrade with another method on a path with a price', async () => {
  const server = createServer(await servers.middleware(paywall(till, prices)))
  server.on('upgrade', (_, socket) => socket.end('HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n'))
  const url = await shop.listen(server)
  const options = { method: 'POST', headers: { connection: 'upgrade', upgrade: 'websocket' } }
  const response = await new Promise(resolve => send(`${url}/api/report`, options, resolve).end())
  expect(response.resume().statusCode).toBe(403)
})

it.each([
  [{ '/*': 0, 'GET /api/*': 2 }, 405],
  [{ 'POST /*': 0, 'GET /api/*': 2 }, 405],
  [{ '/*': 1, 'GET /api/*': 9 }, 405],
  [{ '/api/*': 0, 'GET /api/*': 2 }, 200],
  [{ 'POST /api/*': 1, 'GET /*': 2 }, 402],
])('with %j, POST /api/report gets %i', async (routes, status) => {
  const url = await shop.listen(await servers.middleware(paywall(till, routes)))
  expect((await fetch(`${url}/api/report`, { method: 'POST' })).status).toBe(status)
})

it('tells a GET with a body from one without in HTTP/2, where it needs no length', async () => {
  const server = http2.createServer(await servers.middleware(paywall(till, prices)))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const session = http2.connect(`http://127.0.0.1:${server.address().port}`)
  onTestFinished(() => {
    session.destroy()
    server.close()
  })
  const statusOf = async stream => (await once(stream.resume(), 'response'))[0][':status']
  expect(await statusOf(session.request({ ':path': '/ask' }))).toBe(200)
  expect(await statusOf(session.request({ ':path': '/ask' }, { endStream: false }).end('question'))).toBe(405)
})

it('runs no handler for a preflight with a body', async () => {
  const url = await shop.listen(await servers.middleware(paywall(till, prices)))
  const headers = { origin: page, 'access-control-request-method': 'POST' }
  expect((await fetch(`${url}/ask`, { method: 'OPTIONS', headers, body: 'a question' })).status).toBe(405)
})

it('answers 404 to a method without a route, with refuseUnpriced', async () => {
  const url = await shop.listen(await servers.middleware(paywall(till, prices, { refuseUnpriced: true })))
  expect((await fetch(`${url}/api/report`, { method: 'POST' })).status).toBe(404)
})
