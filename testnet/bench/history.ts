// What a long history costs: throughput, store and memory by the number of tokens that the ledger knows.
import { randomFillSync } from 'node:crypto'
import { rounded } from '../../cli/shared/statistics.ts'
import { limits } from '../../proto/limits.ts'
import type { Progress } from '../network/network.ts'
import { onBenchNetwork } from './bench-network.ts'
import { BlockLoad, prepareBlocks, tokensPerBlock } from './block-load.ts'
import { readMetrics } from './metrics.ts'
import type { BenchOptions, BenchRow } from './row.ts'
import { fullLoad } from './throughput.ts'

const published = [100_000, 1_000_000, 10_000_000]
const { tokensPerSecondMax, blocksInFlight } = fullLoad
const megabyte = 1_000_000

/** Tokens that nobody will spend. To the ledger, a hash of nothing is like any other. */
function* unspent(tokens: number): Generator<Uint8Array> {
  for (let left = tokens; left > 0; left -= limits.publicationTokens)
    yield randomFillSync(new Uint8Array(Math.min(left, limits.publicationTokens) * 32))
}

/** Rows for each length of history: tokens finalized per second, and the largest store and memory of a validator. */
export async function benchHistory(
  { seconds, warmUp, validators }: BenchOptions,
  progress: Progress,
  signal: AbortSignal,
): Promise<BenchRow[]> {
  return onBenchNetwork(validators, progress, signal, async bench => {
    const blocks = await prepareBlocks(bench, warmUp + seconds * published.length, tokensPerSecondMax, progress)
    const rest = blocks.values()
    const detail = `and ${blocks.length * tokensPerBlock} for the load`
    let known = 0
    const rows: BenchRow[] = []
    for (const total of published) {
      progress(`publishing up to ${total} tokens`)
      await bench.publish(unspent(total - known))
      known = total
      const load = new BlockLoad(bench.auditor, rest, { inFlight: blocksInFlight })
      if (rows.length === 0) await load.pass(warmUp, signal)
      const rate = await load.rate(seconds, signal)
      await load.stop(signal)
      const processes = bench.network.files.validators.map(({ name }) => bench.network.processes.get(name)!)
      const metrics = await Promise.all(processes.map(({ run }) => readMetrics(run.http)))
      const most = (name: string): number => rounded(Math.max(...metrics.map(of => of.get(name) ?? 0)) / megabyte)
      const among = `${known} tokens published`
      rows.push(
        { operation: `tokens finalized, ${among}`, value: rounded(rate), unit: 'tokens/s', detail },
        { operation: `store of a validator, ${among}`, value: most('mupib_store_bytes'), unit: 'MB' },
        { operation: `memory of a validator, ${among}`, value: most('process_resident_memory_bytes'), unit: 'MB' },
      )
    }
    return rows
  })
}
