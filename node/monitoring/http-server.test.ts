import * as http from 'node:http'
import * as net from 'node:net'
import type { FastifyInstance } from 'fastify'
import { expect, it } from 'vitest'
import { stopAfter, until } from '../testing/p2p.ts'
import { boundConnections, listenAt } from './http-server.ts'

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

it('writes an IPv6 address in brackets, as a URL needs it', async () => {
  // not every machine has IPv6
  const server = { listen: async () => {}, server: { address: () => ({ port: 4100 }) } } as unknown as FastifyInstance
  expect(await listenAt(server, { host: '::1', port: 0 })).toBe('http://[::1]:4100')
})
