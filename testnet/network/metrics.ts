// Reads what validators measure themselves.
import { getText } from '../../node/platform/http/exchange.ts'
import { sum } from '../../node/platform/runtime/lists.ts'
import { readRunFile } from '../../node/platform/runtime/run-file.ts'
import type { Way } from '../../node/validator/mempool/arrivals.ts'
import type { NetworkFiles } from './folders.ts'

/** Returns the samples of a validator's metrics by name with labels (Prometheus text format, version 0.0.4). */
export async function readMetrics(http: string): Promise<ReadonlyMap<string, number>> {
  const text = await getText('/metrics', http)
  const samples = text.split('\n').filter(line => line !== '' && !line.startsWith('#'))
  return new Map(
    samples.map(line => {
      const end = line.lastIndexOf(' ')
      return [line.slice(0, end), Number(line.slice(end + 1))]
    }),
  )
}

/**
 * Adds up by which way the validators on this machine first had their records, each since its start. Returns undefined if
 * none of them answers.
 */
export async function countArrivals({ validators }: NetworkFiles): Promise<Record<Way, number> | undefined> {
  const addresses = validators.flatMap(({ runFile }) => readRunFile(runFile)?.http ?? [])
  const pages = (await Promise.all(addresses.map(http => readMetrics(http).catch(() => [])))).flat()
  if (pages.length === 0) return undefined
  const by = (way: Way): number => sum(pages.map(page => page.get(`mupib_records_arrived_total{way="${way}"}`) ?? 0))
  return { client: by('client'), gossip: by('gossip'), fetch: by('fetch') }
}
