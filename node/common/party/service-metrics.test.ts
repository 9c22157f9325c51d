import { randomUUID } from 'node:crypto'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import Fastify, { type FastifyInstance } from 'fastify'
import { expect, test } from 'vitest'
import { standbyHeader } from '../http/failover.ts'
import type { ServiceHome } from './party-home.ts'
import { addMetrics } from './service-metrics.ts'

function measuredServer(): FastifyInstance {
  const dir = join(tmpdir(), randomUUID())
  const party = { name: 'bank', role: 'bank', certificate: { facts: { notAfter: 0 } } }
  const server = Fastify()
  addMetrics(server, { ...party, dir, store: join(dir, 'store'), http: { host: '127.0.0.1' } } as ServiceHome)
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
