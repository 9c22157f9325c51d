import { randomUUID } from 'node:crypto'
import { statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import Fastify, { type FastifyInstance } from 'fastify'
import { expect, test } from 'vitest'
import { standbyHeader } from '../platform/http/failover.ts'
import type { ServiceHome } from './party-home.ts'
import { addMetrics } from './service-metrics.ts'

const certificate = (notAfter: number) => ({ facts: { notAfter, publicKey: new Uint8Array(32) } })

function newHome(): ServiceHome {
  const dir = join(tmpdir(), randomUUID())
  const party = { name: 'bank', role: 'bank', certificate: certificate(0) }
  return { ...party, dir, store: join(dir, 'store'), http: { host: '127.0.0.1' } } as ServiceHome
}

function measuredServer(home = newHome()): FastifyInstance {
  const server = Fastify()
  addMetrics(server, home)
  return server
}

test('a service whose cache was deleted still shows its metrics', async () => {
  expect((await measuredServer().inject('/metrics')).body).toMatch(/^mupib_store_bytes 0$/m)
})

test("a standby's refusal is not counted as a failed request", async () => {
  const server = measuredServer()
  server.get('/health', (_, reply) => reply.header(standbyHeader, 'yes').status(503).send())
  server.get('/waiting', (_, reply) => reply.status(503).send())
  for (const route of ['/health', '/health', '/waiting']) await server.inject(route)
  expect((await server.inject('/metrics')).body).toMatch(/^mupib_http_responses_total{status="5xx"} 1$/m)
})

test('shows the end of the certificate that the service has now', async () => {
  const home = newHome()
  const server = measuredServer(home)
  expect((await server.inject('/metrics')).body).toContain('mupib_state{state="certificate_expired"} 1')
  Object.assign(home, { certificate: certificate(9e12) })
  const { body } = await server.inject('/metrics')
  expect(body).toMatch(/^mupib_certificate_expiry_timestamp_seconds 9000000000$/m)
  expect(body).toContain('mupib_state{state="running"} 1')
})

test('shows the disk of its store, and no empty disk for a store that is not there yet', async () => {
  const { blocks, bsize } = statfsSync(tmpdir())
  const { body } = await measuredServer({ ...newHome(), store: tmpdir() }).inject('/metrics')
  expect(body).toContain(`mupib_disk_size_bytes ${blocks * bsize}\n`)
  expect(body).toMatch(/^mupib_disk_free_bytes [1-9]/m)
  expect((await measuredServer().inject('/metrics')).body).not.toMatch(/^mupib_disk/m)
})
