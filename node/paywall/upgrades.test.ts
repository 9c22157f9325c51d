import { once } from 'node:events'
import { createServer, request } from 'node:http'
import { expect, it, onTestFinished } from 'vitest'
import { paywall } from './paywall.ts'
import { Shop } from './testing/shop.ts'

it('warns the seller at the first WebSocket on a path with a price, and leaves it to the application', async () => {
  const shop = await Shop.start(1)
  onTestFinished(() => shop.world.close())
  const wall = paywall((await shop.till('shop')).till, { '/live/*': 2, '/live/free': 0 })
  const server = createServer((request, response) => wall(request, response, () => response.end()))
  server.on('upgrade', (_, socket) =>
    socket.end('HTTP/1.1 101 OK\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n'),
  )
  const url = await shop.listen(server)
  async function upgrade(path) {
    const [, socket] = await once(
      request(url + path, { headers: { connection: 'upgrade', upgrade: 'websocket' } }).end(),
      'upgrade',
    )
    socket.destroy()
  }
  for (const path of ['/other', '/live/free', '/live%2Fa']) await upgrade(path)
  expect(shop.warnings).toEqual([])
  for (const path of ['/live/a?b', '/live/b']) await upgrade(path)
  expect(shop.warnings).toEqual([expect.stringMatching(/^\/live\/\* has a price, but WebSockets there are free/)])
})
