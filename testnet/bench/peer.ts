// Benchmarks this ledger and another in alternating rounds, so that changes in the machine's speed affect both alike.

import { percentile, rounded } from '../../cli/terminal/statistics.ts'
import { unlessAborted } from '../../node/platform/runtime/interrupt.ts'
import { sum } from '../../node/platform/runtime/lists.ts'
import type { Progress } from '../network/network.ts'
import { onCometbft, runCometbft } from './cometbft.ts'
import { type BenchNetwork, networkCpu, onBenchNetwork } from './load/bench-network.ts'
import { BlockLoad, prepareBlocks, tokensPerBlock } from './load/block-load.ts'
import type { BenchOptions, BenchRow } from './row.ts'
import { type Contender, fullLoad, measureThroughput, mebibytes, perMillion, type Throughput } from './throughput.ts'

const rounds = 5
const inFlight = [256, 64, 1]
/**
 * The warm-up is a number of blocks, because V8 optimizes a function after a number of calls. A fixed time would leave
 * a slow machine cold.
 */
const warmUp = { blocks: 8_000, inFlight: 64 }
/** The unmeasured start of each load, in seconds, while its first blocks all arrive at once. */
const rampSeconds = 3

/** What one ledger did between its start and its end. */
interface Round {
  /** Tokens per second during the warm-up. */
  readonly warmUpRate: number
  /** For each of `inFlight`. */
  readonly loads: readonly Throughput[]
}

interface Figures {
  readonly tokensPerSecond: number
  readonly medianMs: number
  /** Of the validators alone. */
  readonly cpuSecondsPerMillionTokens: number
  /**
   * The same, including the client. Our client sends to every validator and checks proofs, whereas CometBFT's nodes
   * gossip.
   */
  readonly allCpuSecondsPerMillionTokens: number
}

const compared: Readonly<Record<keyof Figures, string>> = {
  tokensPerSecond: 'throughput',
  medianMs: 'median latency',
  cpuSecondsPerMillionTokens: 'CPU of the validators',
  allCpuSecondsPerMillionTokens: 'CPU with the client',
}

function figuresOf(runs: readonly Throughput[]): Figures {
  const median = (figure: (run: Throughput) => number): number => percentile(runs.map(figure), 0.5)!
  return {
    tokensPerSecond: rounded(median(({ tokens, seconds }) => tokens / seconds)),
    medianMs: rounded(median(({ latenciesMs }) => percentile(latenciesMs, 0.5) ?? 0)),
    cpuSecondsPerMillionTokens: median(run => perMillion(run, networkCpu(run))),
    allCpuSecondsPerMillionTokens: median(run => perMillion(run, sum(run.cpu.values()))),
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

/** CPU seconds per million tokens, for each validator. */
const cpuOfEach = (run: Throughput): number[] =>
  [...run.cpu].filter(([name]) => name !== 'client').map(([, seconds]) => perMillion(run, seconds))

const memoryOfEach = ({ peakMemory }: Throughput): number[] => [...peakMemory.values()].map(mebibytes)

/** Rows for the worst round: a median would hide a validator that lags in some rounds only. */
function validatorRows(system: string, all: readonly Round[]): BenchRow[] {
  const balanceRows = inFlight.map((count, at) => {
    const ratios = all.map(({ loads }) => {
      const cpu = cpuOfEach(loads[at]!)
      return rounded(Math.max(...cpu) / (sum(cpu) / cpu.length), 2)
    })
    return {
      operation: `${system}: CPU of the busiest validator, of the mean, ${count} in flight`,
      value: Math.max(...ratios),
      unit: 'ratio',
      detail: `the highest of ${ratios.join(', ')}`,
    }
  })
  const peaks = all.map(({ loads }) => Math.max(...loads.flatMap(memoryOfEach)))
  const memoryRow = {
    operation: `${system}: peak memory of a validator`,
    value: Math.max(...peaks),
    unit: 'MiB',
    detail: `the highest of ${peaks.join(', ')}`,
  }
  return [...balanceRows, memoryRow]
}

function ledgerOf(bench: BenchNetwork, blocks: readonly Uint8Array[], signal: AbortSignal): Contender {
  let unused = blocks.values()
  return {
    async warmUp(count, inFlight) {
      unused = blocks.slice(count).values()
      const start = performance.now()
      await unlessAborted(signal, new BlockLoad(bench.batches, blocks.slice(0, count).values(), { inFlight }).ended)
      return (performance.now() - start) / 1_000
    },
    measure: options => measureThroughput(bench, unused, options, signal),
  }
}

async function runRound(ledger: Contender, seconds: number, progress: Progress): Promise<Round> {
  progress(`warming up with ${warmUp.blocks} blocks`)
  const warmUpRate = (warmUp.blocks * tokensPerBlock) / (await ledger.warmUp(warmUp.blocks, warmUp.inFlight))
  progress(`${rounded(warmUpRate)} tokens/s meanwhile`)
  const loads: Throughput[] = []
  for (const blocksInFlight of inFlight) {
    const run = await ledger.measure({ blocksInFlight, seconds, warmUp: rampSeconds })
    loads.push(run)
    const { tokensPerSecond, medianMs, cpuSecondsPerMillionTokens: cpu } = figuresOf([run])
    progress(`${blocksInFlight} in flight: ${tokensPerSecond} tokens/s, ${medianMs} ms, ${cpu} CPU s per million`)
    progress(
      `by validator: ${cpuOfEach(run).join(', ')} CPU s per million; at most ${memoryOfEach(run).join(', ')} MiB`,
    )
  }
  return { warmUpRate, loads }
}

const rangeOf = (values: readonly number[], digits?: number): string =>
  `${rounded(Math.min(...values), digits)} to ${rounded(Math.max(...values), digits)}`

/** `ours` and `peers` have one figure for each round. */
function ratioRow(quantity: string, when: string, ours: readonly number[], peers: readonly number[]): BenchRow {
  const [own, theirs] = [percentile(ours, 0.5)!, percentile(peers, 0.5)!]
  const ratios = ours.map((figure, round) => figure / peers[round]!)
  const medians = `${rounded(own)} (${rangeOf(ours)}) and ${rounded(theirs)} (${rangeOf(peers)})`
  return {
    operation: `${quantity}, of CometBFT's, ${when}`,
    value: rounded(own / theirs, 2),
    unit: 'ratio',
    detail: `${medians}, medians of ${rounds} runs in turns; ratios from ${rangeOf(ratios, 2)}`,
  }
}

function compare(own: readonly Round[], theirs: readonly Round[]): BenchRow[] {
  const loadRows = inFlight.flatMap((count, at) => {
    const runsIn = (all: readonly Round[]): Throughput[] => all.map(({ loads }) => loads[at]!)
    const [ours, peers] = [runsIn(own), runsIn(theirs)]
    const ratios = (Object.keys(compared) as (keyof Figures)[]).map(figure => {
      const figureOf = (run: Throughput): number => figuresOf([run])[figure]
      return ratioRow(compared[figure], `${count} in flight`, ours.map(figureOf), peers.map(figureOf))
    })
    return [...rowsOf('mupib', count, figuresOf(ours)), ...rowsOf('CometBFT', count, figuresOf(peers)), ...ratios]
  })
  const [ours, peers] = [own, theirs].map(all => all.map(({ warmUpRate }) => warmUpRate))
  const warmUpRow = ratioRow('throughput', 'during the warm-up', ours!, peers!)
  return [...loadRows, warmUpRow, ...validatorRows('mupib', own), ...validatorRows('CometBFT', theirs)]
}

/** Rows: medians of both, and this ledger's figures as multiples of the other's, with many and few blocks in flight. */
export async function benchAgainstCometbft(
  { validators, seconds }: BenchOptions,
  progress: Progress,
  signal: AbortSignal,
): Promise<BenchRow[]> {
  await runCometbft('version')
  return onBenchNetwork(validators, progress, signal, async bench => {
    const { preparedPerSecond } = fullLoad
    // With one block in flight, a network decides less than a quarter of its full load.
    const fullLoads = sum(inFlight.map(count => Math.min(1, count / 4)))
    const loadSeconds = warmUp.blocks / preparedPerSecond + fullLoads * (rampSeconds + seconds)
    // Each round starts from the same state, so all get the same blocks.
    const blocks = await prepareBlocks(bench, loadSeconds, preparedPerSecond * tokensPerBlock, progress)
    const [own, theirs]: [Round[], Round[]] = [[], []]
    for (let round = 1; round <= rounds; round++) {
      const run = (name: string, ledger: Contender): Promise<Round> =>
        runRound(ledger, seconds, line => progress(`round ${round} of ${rounds}, ${name}: ${line}`))
      await bench.startOver(async () =>
        theirs.push(await onCometbft(validators, signal, peer => run('CometBFT', peer))),
      )
      own.push(await run('mupib', ledgerOf(bench, blocks, signal)))
    }
    return compare(own, theirs)
  })
}
