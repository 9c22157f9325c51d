import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { boundConnections } from '../../platform/http/http-server.ts'
import { until } from '../../testing/waiting.ts'

async function refusing(): Promise<number> {
  const server = createServer((_request, response) => response.writeHead(401).end())
  boundConnections(server)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close().closeAllConnections())
  return (server.address() as AddressInfo).port
}

it('closes connections once it is seconds behind with discarding', async () => {
  const port = await refusing()
  const request = Buffer.from(`POST / HTTP/1.1\r\nhost: x\r\ncontent-length: 9999999\r\n\r\n${'x'.repeat(200_000)}`)
  const sockets = Array.from({ length: 400 }, () => connect(port, '127.0.0.1').on('error', () => {}))
  onTestFinished(() => void sockets.map(socket => socket.destroy()))
  for (const socket of sockets) socket.resume().write(request)
  // sooner than Node closes an idle connection
  await until(() => sockets.some(({ destroyed }) => destroyed), 4_000)
})

it('discards the body of a refused request slowly, and then answers the next request', async () => {
  const socket = connect(await refusing(), '127.0.0.1')
  const body = Buffer.alloc(6_000_000)
  const begun = performance.now()
  socket.write(`POST / HTTP/1.1\r\nhost: x\r\ncontent-length: ${body.length}\r\n\r\n`)
  socket.write(body)
  socket.write('GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n')
  expect((await socket.toArray()).join('').match(/ 401 /g)).toHaveLength(2)
  expect(performance.now() - begun).toBeGreaterThan(1_000)
})
