// Measures throughput, store size and memory against the number of published tokens. Each length of history has its own
// network. The networks take short turns under the same load, because a machine's speed varies within a minute.
import { randomFillSync } from 'node:crypto'
import { percentile, rounded } from '../../cli/terminal/statistics.ts'
import { unlessAborted } from '../../node/platform/runtime/interrupt.ts'
import { partsOf } from '../../node/platform/runtime/parts.ts'
import { limits } from '../../proto/limits.ts'
import { readMetrics } from '../network/metrics.ts'
import type { Progress } from '../network/network.ts'
import { peakMemoryBytes } from '../network/process-table.ts'
import { type BenchNetwork, networkCpu, openBenchNetwork } from './load/bench-network.ts'
import { BlockLoad, prepareBlocks, tokensPerBlock } from './load/block-load.ts'
import type { BenchOptions, BenchRow } from './row.ts'
import { fullLoad, perMillion } from './throughput.ts'

const published = [100_000, 1_000_000, 10_000_000]
const { blocksInFlight } = fullLoad
const tokensPerTurn = 80_000
/** About as long as a turn takes on two cores. */
const turnSeconds = 2
const megabyte = 1_000_000

/** Yields random hashes for tokens that are never spent. The ledger cannot tell them from real ones. */
function* unspent(tokens: number): Generator<Uint8Array> {
  for (let left = tokens; left > 0; left -= limits.publicationTokens)
    yield randomFillSync(new Uint8Array(Math.min(left, limits.publicationTokens) * 32))
}

/** A network with a history, and the blocks of each of its turns. */
interface Ledger {
  readonly tokens: number
  readonly bench: BenchNetwork
  readonly turns: readonly Uint8Array[][]
}

/** Gives each ledger these turns. Returns the tokens per second of each turn, by ledger. */
async function takeTurns(
  ledgers: readonly Ledger[],
  from: number,
  to: number,
  signal: AbortSignal,
): Promise<number[][]> {
  const rates = ledgers.map((): number[] => [])
  const order = [...ledgers.entries()]
  for (let turn = from; turn < to; turn++) {
    for (const [at, { bench, turns }] of order) {
      const end = bench.measure()
      const load = new BlockLoad(bench.batches, turns[turn]!.values(), { inFlight: blocksInFlight })
      await unlessAborted(signal, load.ended)
      rates[at]!.push((load.decided * tokensPerBlock) / end().seconds)
    }
    // Vary the order, because a store may still be compacting during the next network's turn, and slow that one down.
    order.push(...order.splice(1).reverse())
  }
  return rates
}

/** Rows for the largest store and memory among a ledger's validators. */
async function sizeRows({ tokens, bench }: Ledger): Promise<BenchRow[]> {
  const processes = bench.network.files.validators.map(({ name }) => bench.network.processes.get(name)!)
  const metrics = await Promise.all(processes.map(({ run }) => readMetrics(run.http)))
  const row = (what: string, bytes: readonly number[]): BenchRow => ({
    operation: `${what} of a validator, ${tokens} tokens published`,
    value: rounded(Math.max(...bytes) / megabyte),
    unit: 'MB',
  })
  const stores = metrics.map(of => of.get('mupib_store_bytes')!)
  const peaks = processes.map(({ run }) => peakMemoryBytes(run.pid))
  return [row('store', stores), row('peak memory', peaks)]
}

/** Measures the turns after the warm-up. The validators' CPU time includes what they do between their turns. */
async function rateRows(
  ledgers: readonly Ledger[],
  from: number,
  to: number,
  signal: AbortSignal,
): Promise<BenchRow[]> {
  const ends = ledgers.map(({ bench }) => bench.measure())
  const rates = await takeTurns(ledgers, from, to, signal)
  return ledgers.flatMap(({ tokens }, at) => {
    const cpuSeconds = networkCpu(ends[at]!())
    const ratios = rates[at]!.map((rate, turn) => rate / rates[0]![turn]!)
    const ratioAt = (share: number): number => rounded(percentile(ratios, share)!, 2)
    const rate = {
      operation: `tokens finalized, ${tokens} tokens published`,
      value: rounded(percentile(rates[at]!, 0.5)!),
      unit: 'tokens/s',
      cpuSecondsPerMillionTokens: perMillion({ tokens: (to - from) * tokensPerTurn }, cpuSeconds),
      detail: `and ${to * tokensPerTurn} for the load`,
    }
    const ratio = {
      operation: `throughput with ${tokens} tokens, of that with ${published[0]}`,
      value: ratioAt(0.5),
      unit: 'ratio',
      detail: `median of ${ratios.length} turns, ${ratioAt(0)} to ${ratioAt(1)}`,
    }
    return at === 0 ? [rate] : [rate, ratio]
  })
}

/** Rows for each length of history: tokens finalized per second, and the largest store and memory of a validator. */
export async function benchHistory(
  { seconds, warmUp, validators }: BenchOptions,
  progress: Progress,
  signal: AbortSignal,
): Promise<BenchRow[]> {
  const coldTurns = Math.ceil(warmUp / turnSeconds)
  const allTurns = coldTurns + Math.ceil(seconds / turnSeconds)
  const opened: BenchNetwork[] = []
  try {
    const ledgers: Ledger[] = []
    for (const tokens of published) {
      const bench = await openBenchNetwork(validators, progress, signal)
      opened.push(bench)
      progress(`publishing ${tokens} tokens`)
      await bench.publish(unspent(tokens))
      const blocks = await prepareBlocks(bench, allTurns, tokensPerTurn, progress)
      ledgers.push({ tokens, bench, turns: [...partsOf(blocks, tokensPerTurn / tokensPerBlock)] })
    }
    progress(`warming up: ${coldTurns} turns for each network`)
    await takeTurns(ledgers, 0, coldTurns, signal)
    progress(`measuring: ${allTurns - coldTurns} turns for each network`)
    const rows = await rateRows(ledgers, coldTurns, allTurns, signal)
    return [...rows, ...(await Promise.all(ledgers.map(sizeRows))).flat()]
  } finally {
    await Promise.all(opened.map(bench => bench.close()))
  }
}
