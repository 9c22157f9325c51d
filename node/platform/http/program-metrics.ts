// The Prometheus metrics that every program has.
import { statfsSync } from 'node:fs'
import * as prometheus from '@prometheus-io/client'
import { droppedLogLines } from '../runtime/log-output.ts'
import { version } from '../runtime/version.ts'
import { type TlsFiles, tlsExpiryOf } from './tls.ts'

/** A program's identity in its metrics, and what is read at each scrape. */
export interface Measured {
  readonly name: string
  readonly role: string
  readonly tls?: TlsFiles | undefined
  /** What it is doing, in one word, as in its status. */
  state(): string
  /** The folder of its store. */
  readonly store?: string
  storeBytes(): Promise<number>
}

/** Made once: they cannot be stopped, and would keep a timer and all the memory of each validator that has run here. */
let ofProcess: prometheus.Metric[] | undefined

function measureProcess(): prometheus.Metric[] {
  const register = new prometheus.Registry()
  // The library samples the event loop's utilization ten times a second, for two metrics that are removed below. That
  // takes half a percent of a core, and the longest interval is the only way to turn it off.
  prometheus.collectDefaultMetrics({ register, eventLoopUtilizationTimeout: 2 ** 31 - 1 })
  // names that Prometheus' own checker refuses
  for (const what of ['handles', 'requests', 'resources']) register.removeSingleMetric(`nodejs_active_${what}_total`)
  for (const type of ['histogram', 'summary']) register.removeSingleMetric(`nodejs_eventloop_utilization_${type}`)
  return register.getMetricsAsArray().map(({ name }) => register.getSingleMetric(name)!)
}

/** Adds the metrics of every program: identity, state, store size, and the usual ones of a Node process. */
export function measureProgram(registry: prometheus.Registry, measured: Measured): void {
  const { name, role, tls, state, store, storeBytes } = measured
  const registers = [registry]
  ofProcess ??= measureProcess()
  for (const metric of ofProcess) registry.registerMetric(metric)
  new prometheus.Gauge({
    name: 'mupib_info',
    help: 'Always 1; its labels say what runs',
    labelNames: ['name', 'role', 'version'],
    registers,
  }).set({ name, role, version }, 1)
  new prometheus.Gauge({
    name: 'mupib_state',
    help: '1 for the state that the program is in',
    labelNames: ['state'],
    registers,
    collect() {
      this.reset()
      this.set({ state: state() }, 1)
    },
  })
  new prometheus.Gauge({
    name: 'mupib_store_bytes',
    help: 'Size of the store on disk, roughly',
    registers,
    async collect() {
      this.set(await storeBytes())
    },
  })
  new prometheus.Counter({
    name: 'mupib_log_lines_dropped_total',
    help: 'Lines that are missing from the log, because its reader had stalled or its disk was full',
    registers,
    collect() {
      this.reset()
      this.inc(droppedLogLines())
    },
  })
  if (store) measureDisk(registry, store)
  if (!tls) return
  new prometheus.Gauge({
    name: 'mupib_tls_certificate_expiry_timestamp_seconds',
    help: 'When the TLS certificate in use runs out, in seconds since 1970',
    registers,
    collect() {
      this.set((tlsExpiryOf(tls) ?? Number.NaN) / 1_000)
    },
  })
}

/** Adds the size of the disk that holds a store, and how much of it a process that is not root can still fill. */
function measureDisk(registry: prometheus.Registry, store: string): void {
  const gauges = [
    ['mupib_disk_free_bytes', 'Free space on the disk of the store', 'bavail'],
    ['mupib_disk_size_bytes', 'Size of the disk of the store', 'blocks'],
  ] as const
  for (const [name, help, field] of gauges)
    new prometheus.Gauge({
      name,
      help,
      registers: [registry],
      collect() {
        try {
          const disk = statfsSync(store)
          this.set(disk[field] * disk.bsize)
        } catch {
          // The store is not created yet. A value of 0 would raise an alert.
          this.remove()
        }
      },
    })
}
