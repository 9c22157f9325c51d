// docs/reference/metrics.md: what the programs' own functions register, when they are given a stand-in to measure.
import { Registry } from '@prometheus-io/client'
import { measureAuditor } from '../../node/auditor/reports/metrics.ts'
import { measureBank } from '../../node/bank/metrics.ts'
import { joining } from '../../node/extensions/joining/bank.ts'
import { measureOwnership } from '../../node/extensions/postgres/ownership-routes.ts'
import { amounts } from '../../node/party/metrics-access.ts'
import { addMetrics, measureLinks } from '../../node/party/service-metrics.ts'
import { measureProgram } from '../../node/platform/http/program-metrics.ts'
import { Metrics } from '../../node/validator/monitoring/metrics.ts'
import { code, escaped, page, table } from './markdown.ts'

/** Has every member and takes every call. That is enough, because nothing is scraped. */
const standIn = (members: object = {}): never =>
  new Proxy(() => {}, { get: (_, key) => Reflect.get(members, key) ?? standIn(), apply: () => standIn() }) as never

function registered(measure: (registry: Registry, measured: never) => void, measured = standIn()): Registry {
  const registry = new Registry()
  measure(registry, measured)
  return registry
}

export function metricsPage(): string {
  const program = standIn({ name: '', role: '', dir: import.meta.dirname })
  const servers = {
    'Validators, banks, auditors and tills': registered(measureProgram, program),
    Validators: new Metrics(program).registry,
    'Banks, auditors and tills': addMetrics(standIn(), program),
    'Banks and auditors': registered(measureLinks),
    Banks: registered(measureBank, standIn({ parts: [joining.part!(standIn())] })),
    Auditors: registered(measureAuditor),
    'Banks and auditors with PostgreSQL': registered(measureOwnership),
  }
  const seen = new Set<string>()
  const rowsOf = (registry: Registry): string[][] =>
    registry
      .getMetricsAsArray()
      .filter(({ name }) => name.startsWith('mupib_') && !seen.has(name) && seen.add(name))
      .map(metric => [
        code(metric.name),
        String(metric.type),
        (Reflect.get(metric, 'labelNames') as string[]).map(code).join(', '),
        escaped(metric.help) + (amounts.has(metric.name) ? ' (needs the secret)' : ''),
      ])
  return page('the declarations of the metrics', [
    '# Metrics',
    'Each heading names the processes that serve its metrics at `GET /metrics`. All of them also serve the usual `process_` and `nodejs_` metrics. Amounts of money go only to callers with [the secret](../operating/monitoring.md#amounts-need-a-secret).',
    ...Object.entries(servers).flatMap(([who, registry]) => [
      `## ${who}`,
      table(['metric', 'type', 'labels', 'meaning'], rowsOf(registry)),
    ]),
  ])
}
