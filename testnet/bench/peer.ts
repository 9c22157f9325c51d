// This ledger and another in turns, so that a machine that becomes faster or slower favours neither.
import { percentile, rounded } from '../../cli/shared/statistics.ts'
import type { Progress } from '../network/network.ts'
import { measureCometbft } from './cometbft.ts'
import type { BenchOptions, BenchRow } from './row.ts'
import { fullLoad, measureThroughput, perMillion, type Throughput } from './throughput.ts'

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
    cpuSecondsPerMillionTokens: median(run => {
      const validators = [...run.cpu].filter(([name]) => name !== 'client')
      return perMillion(
        run,
        validators.reduce((sum, [, used]) => sum + used, 0),
      )
    }),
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
  { seconds, warmUp, validators }: BenchOptions,
  progress: Progress,
  signal: AbortSignal,
): Promise<BenchRow[]> {
  const rows: BenchRow[] = []
  for (const blocksInFlight of inFlight) {
    // one at a time decides few, and every token is signed beforehand
    const tokensPerSecondMax = blocksInFlight === 1 ? 15_000 : fullLoad.tokensPerSecondMax
    const options = { seconds, warmUp, validators, blocksInFlight, tokensPerSecondMax }
    const [own, theirs]: [Throughput[], Throughput[]] = [[], []]
    for (let round = 0; round < rounds; round++) {
      theirs.push(await measureCometbft(options, progress, signal))
      own.push(await measureThroughput(options, progress, signal))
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
}
