import { createServer, request } from 'node:http'
import { expect, it, onTestFinished } from 'vitest'
import { paywall } from './paywall.ts'
import { Shop } from './testing/shop.ts'

it('refuses a WebSocket on a path with a price, also once the till has stopped, and leaves others alone', async () => {
  const shop = await Shop.start(1)
  onTestFinished(() => shop.world.close())
  const { till } = await shop.till('shop')
  const wall = paywall(till, { '/live/*': 2, '/live/free': 0 })
  const server = createServer((request, response) => wall(request, response, () => response.end()))
  // Some frameworks add their listener only once a connection is open.
  server.once('connection', () =>
    setImmediate(() =>
      server.on('upgrade', (_, socket) =>
        socket.end('HTTP/1.1 101 OK\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n'),
      ),
    ),
  )
  const url = await shop.listen(server)
  const statusOf = (path, headers = { connection: 'upgrade', upgrade: 'websocket' }) =>
    new Promise(resolve =>
      request(url + path, { headers }, answer => answer.resume().on('end', () => resolve(answer.statusCode)))
        .on('upgrade', (_, socket) => socket.destroy() && resolve(101))
        .end(),
    )
  expect(await statusOf('/other', {})).toBe(200)
  await new Promise(setImmediate)
  for (const path of ['/live/a?b', '//LIVE/b', '/live%2Fa']) expect(await statusOf(path)).toBe(403)
  for (const path of ['/other', '/live/free']) expect(await statusOf(path)).toBe(101)
  await till.close()
  expect(await statusOf('/live/a')).toBe(403)
})
