import { once } from 'node:events'
import * as http from 'node:http'
import * as net from 'node:net'
import { json } from 'node:stream/consumers'
import Fastify, { type FastifyInstance } from 'fastify'
import { expect, it, onTestFinished, vi } from 'vitest'
import { stopAfter } from '../../testing/p2p.ts'
import { startScript } from '../../testing/scripts.ts'
import { until } from '../../testing/waiting.ts'
import { boundConnections } from './http-server.ts'
import { isLoopback, listenAt } from './listening.ts'

it('closes the oldest connection for one too many, but none that is protected', async () => {
  const server = http.createServer()
  const protect = boundConnections(server, 3)
  const accepted: net.Socket[] = []
  server.on('connection', socket => accepted.push(socket))
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  stopAfter(async () => {
    server.close()
    for (const socket of accepted) socket.destroy()
  })
  const open = async (): Promise<void> => {
    const count = accepted.length
    const socket = net.connect((server.address() as net.AddressInfo).port, '127.0.0.1')
    socket.on('error', () => {})
    await until(() => accepted.length > count)
  }
  const isClosed = () => accepted.map(socket => socket.destroyed)
  await open()
  const release = protect(accepted[0]!)
  for (let more = 0; more < 3; more++) await open()
  expect(isClosed()).toEqual([false, true, false, false])
  release()
  for (let more = 0; more < 3; more++) await open()
  expect(isClosed()).toEqual([true, true, true, true, false, false, false])
})

it.runIf(process.platform === 'linux')('leaves its process descriptors, however low their limit is', async () => {
  const child = startScript(
    new URL('../../validator/monitoring/few-descriptors.fixture.ts', import.meta.url),
    [],
    'ulimit -n 200',
  )
  onTestFinished(() => void child.kill())
  const port = Number(await once(child.stdout, 'data'))
  for (let count = 0; count < 200; count++) {
    const socket = net.connect(port, '127.0.0.1').on('error', () => {})
    stopAfter(() => void socket.destroy())
    await once(socket, 'connect')
  }
  const [response] = await once(http.get({ host: '127.0.0.1', port, agent: false }), 'response')
  expect(response.resume().statusCode).toBe(200)
})

/** Starts a server with our limits, and begins to send it one packet. */
async function sendTo(server: http.Server, packet: string): Promise<net.Socket> {
  boundConnections(server)
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  stopAfter(() => void server.close().closeAllConnections())
  const socket = net.connect((server.address() as net.AddressInfo).port, '127.0.0.1').on('error', () => {})
  socket.resume().write(packet)
  return socket
}

/** Sends one packet to a server that never answers. Returns how many requests Node parsed and how many it passed on. */
async function parsedOf(packet: string): Promise<[parsed: number, handled: number]> {
  let [parsed, handled] = [0, 0]
  class Counted extends http.IncomingMessage {
    readonly number = ++parsed
  }
  const server = http.createServer({ IncomingMessage: Counted }, () => handled++)
  const socket = await sendTo(server, packet)
  await until(() => socket.destroyed, 5_000)
  return [parsed, handled]
}

it.each([
  ['pipelined requests', 'GET / HTTP/1.1\r\nhost: a\r\n\r\n'.repeat(100), [2, 1]],
  ['those without a host', 'GET / HTTP/1.1\r\n\r\n'.repeat(100), [2, 0]],
  ['a body in chunks', 'POST / HTTP/1.1\r\nhost: a\r\ntransfer-encoding: chunked\r\n\r\n1\r\na\r\n', [1, 0]],
  [
    'chunks announced after a thousand other headers',
    `POST / HTTP/1.1\r\nhost: a\r\n${'a:\r\n'.repeat(1_100)}transfer-encoding: chunked\r\n\r\n`,
    [0, 0],
  ],
  ['many headers', `GET / HTTP/1.1\r\nhost: a\r\n${'a:\r\n'.repeat(99)}\r\n`, [1, 0]],
  ['an unknown expectation', 'GET / HTTP/1.1\r\nhost: a\r\nexpect: more\r\n\r\n', [1, 0]],
  [
    'the second, but not at a request that waits to send its body, as curl does',
    'POST / HTTP/1.1\r\nhost: a\r\nexpect: 100-Continue\r\n\r\n'.repeat(3),
    [2, 1],
  ],
])('stops reading at %s', async (_, packet, counts) => {
  expect(await parsedOf(packet)).toEqual(counts)
})

it('tells a caller that sends its body in chunks to state the length, and reads little of that body', async () => {
  const server = Fastify()
  onTestFinished(() => server.close())
  boundConnections(server.server)
  const accepted = once(server.server, 'connection')
  const request = http.request(await listenAt(server, { host: '127.0.0.1', port: 0 }), { method: 'POST', agent: false })
  request.write(Buffer.alloc(8 * 1024 * 1024))
  const [response] = await once(request, 'response')
  request.on('error', () => {})
  expect(response.statusCode).toBe(411)
  expect(await json(response)).toMatchObject({
    error: { code: 'bad_input', hint: expect.stringMatching(/Content-Length/) },
  })
  const [socket] = await accepted
  await until(() => socket.destroyed)
  expect(socket.bytesRead).toBeLessThan(256 * 1024)
})

it('stops reading at a pipelined request also if the one before is answered already', async () => {
  let handled = 0
  const server = http.createServer((_request, response) => response.end(String(++handled)))
  const socket = await sendTo(server, 'GET / HTTP/1.1\r\nhost: a\r\ncontent-length: 1\r\n\r\nx'.repeat(100))
  await until(() => socket.destroyed || handled > 1, 5_000)
  expect(handled).toBe(1)
})

it.each([
  ['blank lines', '\r\n'.repeat(100_000)],
  ['spaces', `GET / HTTP/1.1\r\nhost:${' '.repeat(200_000)}`],
])('stops reading at %s without an end', async (_, packet) => {
  expect(await parsedOf(packet)).toEqual([0, 0])
})

it('keeps few of the headers of a request that never ends them', async () => {
  const server = http.createServer()
  const packet = `GET / HTTP/1.1\r\n${'a:\r\n'.repeat(10_000)}`
  await sendTo(server, packet)
  const [accepted] = await once(server, 'connection')
  await until(() => accepted.bytesRead === packet.length)
  expect(accepted.parser?._headers.length ?? 0).toBeLessThan(300)
})

it('knows every address of loopback, and no name that only looks like one', () => {
  expect(['127.0.0.1', '127.0.1.1', '::1', 'localhost'].every(isLoopback)).toBe(true)
  expect(['0.0.0.0', '::', '127.0.0.1.evil.example', '127.evil.example'].some(isLoopback)).toBe(false)
})

it('writes an IPv6 address in brackets, as a URL needs it', async () => {
  // not every machine has IPv6
  const server = { listen: async () => {}, server: { address: () => ({ port: 4100 }) } } as unknown as FastifyInstance
  expect(await listenAt(server, { host: '::1', port: 0 })).toBe('http://[::1]:4100')
})

it('never gives Fastify the name localhost, for which it would start a second server without limits', async () => {
  const server = Fastify()
  onTestFinished(() => server.close())
  const listen = vi.spyOn(server, 'listen')
  await listenAt(server, { host: 'localhost', port: 0 })
  expect(listen.mock.calls).toMatchObject([[{ host: '127.0.0.1' }]])
})
