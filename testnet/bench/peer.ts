// This ledger and another in turns, so that a machine that becomes faster or slower favours neither.

import { percentile, rounded } from '../../cli/shared/statistics.ts'
import type { Progress } from '../network/network.ts'
import { networkCpu, onBenchNetwork } from './bench-network.ts'
import { measureCometbft, runCometbft } from './cometbft.ts'
import type { BenchOptions, BenchRow } from './row.ts'
import { blocksFor, measureThroughput, perMillion, type Throughput } from './throughput.ts'

const rounds = 5
const inFlight = [256, 64, 1]

interface Figures {
  readonly tokensPerSecond: number
  readonly medianMs: number
  /** Of the validators alone. */
  readonly cpuSecondsPerMillionTokens: number
}

function figuresOf(runs: readonly Throughput[]): Figures {
  const median = (figure: (run: Throughput) => number): number => percentile(runs.map(figure), 0.5)!
  return {
    tokensPerSecond: rounded(median(({ tokens, seconds }) => tokens / seconds)),
    medianMs: rounded(median(({ latenciesMs }) => percentile(latenciesMs, 0.5) ?? 0)),
    cpuSecondsPerMillionTokens: median(run => perMillion(run, networkCpu(run))),
  }
}

function rowsOf(system: string, x: number, figures: Figures): BenchRow[] {
  const place = { system, varied: 'token blocks in flight', x }
  return [
    {
      operation: `${system}: tokens decided, ${x} in flight`,
      value: figures.tokensPerSecond,
      unit: 'tokens/s',
      cpuSecondsPerMillionTokens: figures.cpuSecondsPerMillionTokens,
      place: { ...place, quantity: 'Throughput' },
    },
    {
      operation: `${system}: median latency, ${x} in flight`,
      value: figures.medianMs,
      unit: 'ms',
      place: { ...place, quantity: 'Median latency' },
    },
  ]
}

/** Rows: medians of both, and this ledger's throughput as a multiple of the other's, with many and few blocks in flight. */
export async function benchAgainstCometbft(
  options: BenchOptions,
  progress: Progress,
  signal: AbortSignal,
): Promise<BenchRow[]> {
  await runCometbft('version')
  return onBenchNetwork(options.validators, progress, signal, async bench => {
    // signing takes longer than a round, so all rounds get the same blocks
    const blocks = await blocksFor(bench, options, progress)
    const rows: BenchRow[] = []
    for (const blocksInFlight of inFlight) {
      const load = { ...options, blocksInFlight }
      const [own, theirs]: [Throughput[], Throughput[]] = [[], []]
      for (let round = 0; round < rounds; round++) {
        await bench.startOver(async () => theirs.push(await measureCometbft(load, progress, signal)))
        own.push(await measureThroughput(bench, blocks, load, progress, signal))
        const [mupib, peer] = [own, theirs].map(runs => figuresOf(runs.slice(-1)).tokensPerSecond)
        progress(`round ${round + 1}: ${mupib} tokens/s, CometBFT ${peer}`)
      }
      const [ours, peers] = [figuresOf(own), figuresOf(theirs)]
      rows.push(...rowsOf('mupib', blocksInFlight, ours), ...rowsOf('CometBFT', blocksInFlight, peers), {
        operation: `throughput, of CometBFT's, ${blocksInFlight} in flight`,
        value: rounded(ours.tokensPerSecond / peers.tokensPerSecond, 2),
        unit: 'ratio',
        detail: `medians of ${rounds} runs in turns`,
      })
    }
    return rows
  })
}
