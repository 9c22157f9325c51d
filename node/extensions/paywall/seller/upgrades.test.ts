import { createServer, request } from 'node:http'
import express from 'express'
import { expect, it, onTestFinished } from 'vitest'
import { paywall } from './paywall.ts'
import { Shop } from './testing/shop.ts'

const statusAt =
  url =>
  (path, headers = { connection: 'upgrade', upgrade: 'websocket' }) =>
    new Promise(resolve =>
      request(url + path, { headers }, answer => answer.resume().on('end', () => resolve(answer.statusCode)))
        .on('upgrade', (_, socket) => socket.destroy() && resolve(101))
        .end(),
    )

const accept = (_, socket) => socket.end('HTTP/1.1 101 OK\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n')

it('refuses a WebSocket on a path with a price, also once the till has stopped, and leaves others alone', async () => {
  const shop = await Shop.start(1)
  onTestFinished(() => shop.world.close())
  const { till } = await shop.till('shop')
  const wall = paywall(till, { '/live/*': 2, '/live/free': 0 })
  const server = createServer((request, response) => wall(request, response, () => response.end()))
  // Some frameworks add their listener only once a connection is open.
  server.once('connection', () => setImmediate(() => server.on('upgrade', accept)))
  const statusOf = statusAt(await shop.listen(server))
  expect(await statusOf('/other', {})).toBe(200)
  await new Promise(setImmediate)
  for (const path of ['/live/a?b', '//LIVE/b', '/live%2Fa']) expect(await statusOf(path)).toBe(403)
  for (const path of ['/other', '/live/free', '/other/live/a']) expect(await statusOf(path)).toBe(101)
  await till.close()
  expect(await statusOf('/live/a')).toBe(403)
})

it.for([false, true])('follows a mount path, with refuseUnpriced: %s', async refuseUnpriced => {
  const shop = await Shop.start(1)
  onTestFinished(() => shop.world.close())
  const { till } = await shop.till('shop')
  onTestFinished(() => till.close())
  const app = express().use(
    '/api/:version',
    paywall(till, { 'GET /feed/*': 2, '/open': 0, '/news': 0 }, { refuseUnpriced }),
  )
  const own = statusAt(await shop.listen(createServer(app).on('upgrade', accept)))
  const unrelated = statusAt(await shop.listen(createServer().on('upgrade', accept)))
  const unpriced = refuseUnpriced ? 403 : 101
  // No request has shown the paywall its mount path yet.
  expect([await own('/api/1/feed/a'), await own('/api/1/other'), await own('/news')]).toEqual([403, unpriced, 101])
  expect(await own('/api/1/feed/a', {})).toBe(402)
  for (const path of ['/api/1/feed/a', '/api/2/feed/a', '/api/1/feed/open']) expect(await own(path), path).toBe(403)
  expect([await own('/API/1/other'), await own('/api/1/open')]).toEqual([unpriced, 101])
  expect([await own('/chat'), await unrelated('/api/1/other')]).toEqual([101, 101])
})
