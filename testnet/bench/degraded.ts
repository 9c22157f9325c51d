// Measures a network with one validator permanently dead: its throughput before and after, and whether views still wait
// for the dead leader.

import { rounded } from '../../cli/terminal/statistics.ts'
import { killActor } from '../network/control.ts'
import { readMetrics } from '../network/metrics.ts'
import type { Progress } from '../network/network.ts'
import { onBenchNetwork } from './load/bench-network.ts'
import { BlockLoad, tokensPerBlock } from './load/block-load.ts'
import type { BenchOptions, BenchRow } from './row.ts'
import { blocksFor } from './throughput.ts'

/** The time that the survivors get to adapt after the kill. It is not measured. */
const recoverySeconds = 5

/** A longer measurement adds no information, and each second needs tokens that must be signed beforehand. */
const secondsMax = 10

const blocksInFlight = 64

const viewEnds = ['timedOut', 'skipped'] as const
type ViewEnds = Readonly<Record<(typeof viewEnds)[number], number>>

/** How views ended so far at a validator. */
async function viewEndsOf(http: string): Promise<ViewEnds> {
  const metrics = await readMetrics(http)
  const count = (end: string): number => metrics.get(`mupib_views_total{end="${end}"}`) ?? 0
  return { timedOut: count('timedOut'), skipped: count('skipped') }
}

/** Rows: tokens finalized per second with all validators and with one dead, their ratio, and how the survivors' views ended. */
export async function benchDegraded(
  options: BenchOptions,
  progress: Progress,
  signal: AbortSignal,
): Promise<BenchRow[]> {
  const seconds = Math.min(options.seconds, secondsMax)
  return onBenchNetwork(options.validators, progress, signal, async bench => {
    const blocks = await blocksFor(bench, { ...options, seconds: 2 * seconds + recoverySeconds }, progress)
    const [dead, ...survivors] = bench.network.files.validators.toReversed()
    const http = (name: string): string => bench.network.processes.get(name)!.run.http
    const endsNow = (): Promise<ViewEnds[]> => Promise.all(survivors.map(({ name }) => viewEndsOf(http(name))))
    const load = new BlockLoad(bench.batches, blocks.values(), { inFlight: blocksInFlight })
    progress(`submitting to all for ${options.warmUp} + ${seconds} s, ${blocksInFlight} blocks in flight`)
    await load.pass(options.warmUp, signal)
    const whole = await load.rate(seconds, signal)
    progress(`killing ${dead!.name}; measuring again after ${recoverySeconds} s`)
    await killActor(dead!)
    await load.pass(recoverySeconds, signal)
    const before = await endsNow()
    const degraded = await load.rate(seconds, signal)
    const after = await endsNow()
    await load.stop(signal)
    const most = (end: keyof ViewEnds): number =>
      Math.max(...after.map((ends, index) => ends[end] - before[index]![end]))
    const detail = `${options.validators} validators, blocks of ${tokensPerBlock} tokens, ${blocksInFlight} in flight, ${seconds} s`
    const since = `from ${recoverySeconds} s after the death on, ${seconds} s, the most of any survivor`
    return [
      { operation: 'tokens finalized, all alive', value: rounded(whole), unit: 'tokens/s', detail },
      { operation: `tokens finalized, ${dead!.name} dead`, value: rounded(degraded), unit: 'tokens/s', detail },
      { operation: 'rate with one dead, of the whole', value: rounded(degraded / whole, 3), unit: 'ratio' },
      { operation: 'views that timed out', value: most('timedOut'), unit: 'views', detail: since },
      { operation: 'views of the dead skipped', value: most('skipped'), unit: 'views', detail: since },
    ]
  })
}
