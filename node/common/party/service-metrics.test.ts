import { randomUUID } from 'node:crypto'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import Fastify from 'fastify'
import { expect, test } from 'vitest'
import type { ServiceHome } from './party-home.ts'
import { addMetrics } from './service-metrics.ts'

test('a service whose cache was deleted still shows its metrics', async () => {
  const dir = join(tmpdir(), randomUUID())
  const party = { name: 'bank', role: 'bank', certificate: { facts: { notAfter: 0 } } }
  const server = Fastify()
  addMetrics(server, { ...party, dir, store: join(dir, 'store'), http: { host: '127.0.0.1' } } as ServiceHome)
  expect((await server.inject('/metrics')).body).toMatch(/^mupib_store_bytes 0$/m)
})
