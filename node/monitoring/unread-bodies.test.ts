import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { boundConnections } from './http-server.ts'

it('discards the body of a refused request slowly, and then answers the next request', async () => {
  const server = createServer((_request, response) => response.writeHead(401).end())
  boundConnections(server)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const body = Buffer.alloc(6_000_000)
  const begun = performance.now()
  socket.write(`POST / HTTP/1.1\r\nhost: x\r\ncontent-length: ${body.length}\r\n\r\n`)
  socket.write(body)
  socket.write('GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n')
  expect((await socket.toArray()).join('').match(/ 401 /g)).toHaveLength(2)
  expect(performance.now() - begun).toBeGreaterThan(1_000)
})
