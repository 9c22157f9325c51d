// How a caller finds the owner among the addresses of a service, also if the owner is far away or busy.
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type TestContext, test } from 'vitest'
import { exchangeWithOwner, ownerAmong, standbyHeader } from './failover.ts'

const machines = {
  standby: (_, reply) => reply.writeHead(503).end('standby'),
  'standby that shows its status': ({ url }, reply) =>
    reply.writeHead(url === '/health' ? 503 : 200, { [standbyHeader]: 'yes' }).end('standby'),
  paused: () => {},
  owner: (_, reply) => reply.end('owner'),
  'distant owner': (_, reply) => setTimeout(() => reply.end('owner'), 1_200),
  'flooded owner': ({ url }, reply) => reply.writeHead(url === '/health' ? 429 : 200).end('owner'),
  'owner that waits for another party': ({ url }, reply) => reply.writeHead(url === '/health' ? 200 : 503).end('owner'),
} satisfies Record<string, RequestListener>

type Machine = keyof typeof machines

async function listen(machine: Machine, onTestFinished: TestContext['onTestFinished']): Promise<string> {
  const server = createServer(machines[machine])
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

test.concurrent.for<[Machine, Machine, string]>([
  ['standby', 'owner', 'owner'],
  ['standby that shows its status', 'owner', 'owner'],
  ['paused', 'owner', 'owner'],
  ['standby', 'distant owner', 'owner'],
  ['paused', 'distant owner', 'owner'],
  ['standby', 'flooded owner', 'owner'],
  ['paused', 'flooded owner', 'owner'],
  ['owner that waits for another party', 'paused', 'owner'],
  ['standby', 'standby', 'standby'],
])('of %s and %s, the %s answers', { timeout: 30_000 }, async ([first, second, wanted], { expect, onTestFinished }) => {
  const addresses = await Promise.all([first, second].map(machine => listen(machine, onTestFinished)))
  const url = new URL('/page', ownerAmong(addresses))
  const request = { method: 'GET', url, headers: {}, body: new Uint8Array(), signal: undefined }
  const { body } = await exchangeWithOwner({ ...request, limitMs: 20_000, replyBytesMax: 100 })
  expect(Buffer.from(body).toString()).toBe(wanted)
})
