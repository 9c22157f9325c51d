// Reads what a validator measures itself.
import { getText } from '../../node/common/http/exchange.ts'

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
