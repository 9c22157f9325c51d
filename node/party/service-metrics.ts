// Metrics of banks, auditors and tills, in addition to those of every program.

import { Counter, Gauge, Histogram, Registry } from '@prometheus-io/client'
import type { FastifyInstance } from 'fastify'
import { standbyHeader } from '../platform/http/failover.ts'
import { measureProgram } from '../platform/http/program-metrics.ts'
import { systemCodeOf } from '../platform/runtime/errors.ts'
import { folderBytes } from '../platform/runtime/files.ts'
import type { LedgerClient } from './ledger-client/types.ts'
import { visibleMetrics } from './metrics-access.ts'
import type { ServiceHome } from './party-home.ts'
import { stateWithoutCertificate } from './service/health.ts'

/** Adds `GET /metrics` to a service before it listens. `state` returns the state as in its status. Returns their registry. */
export function addMetrics(
  server: FastifyInstance,
  home: ServiceHome,
  state: () => string = () => 'running',
): Registry {
  const { name, role, store } = home
  const registry = new Registry()
  const visible = visibleMetrics(registry, home)
  const registers = [registry]
  // A cache of PostgreSQL may be deleted at any time.
  const storeBytes = (): Promise<number> =>
    folderBytes(store).catch(error => (systemCodeOf(error) === 'ENOENT' ? 0 : Promise.reject(error)))
  measureProgram(registry, {
    name,
    role,
    tls: home.http.tls,
    state: () => stateWithoutCertificate(home) ?? state(),
    store,
    storeBytes,
  })
  new Gauge({
    name: 'mupib_certificate_expiry_timestamp_seconds',
    help: 'When the own certificate runs out, in seconds since 1970',
    registers,
    collect() {
      this.set(home.certificate.facts.notAfter / 1_000)
    },
  })
  const requests = new Histogram({
    name: 'mupib_http_request_seconds',
    help: 'Time from a request to its answer, long polls included',
    labelNames: ['method', 'route', 'status'],
    buckets: [0.002, 0.01, 0.05, 0.2, 1, 10],
    registers,
  })
  // The histogram has too many labels to start each at 0, so an alert on it would miss a route's first failure.
  const responses = new Counter({
    name: 'mupib_http_responses_total',
    help: 'Answers, by the class of their status',
    labelNames: ['status'],
    registers,
  })
  for (const status of ['2xx', '4xx', '5xx']) responses.inc({ status }, 0)
  server.addHook('onResponse', async (request, reply) => {
    // A standby turns callers and load balancers away all day, which must not raise the alert on failed requests.
    if (reply.statusCode === 503 && reply.hasHeader(standbyHeader)) return
    const { method, routeOptions } = request
    const route = routeOptions.url ?? 'none'
    responses.inc({ status: `${Math.floor(reply.statusCode / 100)}xx` })
    requests.observe({ method, route, status: reply.statusCode }, reply.elapsedTime / 1_000)
  })
  server.get('/metrics', { config: { access: 'anyone' } }, async ({ headers }, reply) =>
    reply
      .type(registry.contentType)
      .serializer(String)
      .send(await visible(headers.authorization)),
  )
  return registry
}

/** Adds the sessions of a bank or an auditor with the validators. */
export function measureLinks(registry: Registry, client: LedgerClient): void {
  new Gauge({
    name: 'mupib_validator_link',
    help: '1 for each validator with which this party has a session, 0 for the others',
    labelNames: ['validator'],
    registers: [registry],
    collect() {
      this.reset()
      for (const { name, connected } of client.connections()) this.set({ validator: name }, Number(connected))
    },
  })
}
