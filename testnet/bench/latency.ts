// How long a verdict takes one record at a time and at a steady rate, and what an idle network costs.

import { setMaxListeners } from 'node:events'
import { rounded } from '../../cli/terminal/statistics.ts'
import type { BlockBatcher } from '../../node/party/ledger-client/batcher.ts'
import { unlessAborted } from '../../node/platform/runtime/interrupt.ts'
import { decodeRecord, type SignedRecord, type TokenBlock } from '../../proto/records.ts'
import type { Progress } from '../network/network.ts'
import { pause, whenPassed } from '../shared/waiting.ts'
import { assertAllValid, onBenchNetwork } from './load/bench-network.ts'
import { BlockLoad } from './load/block-load.ts'
import { type BenchOptions, type BenchRow, latencyRows } from './row.ts'

/** Records are prepared for this rate, which a network does not reach when it gets one at a time. */
const recordsPerSecondMax = 150
const tokensPerBlock = 100
const users = 8
/** Records a second of the open loop. */
const steadyRate = 50

/** Rows: submit to verified proof at the client, on a network that has nothing else to do. */
export async function benchLatency(
  options: BenchOptions,
  progress: Progress,
  signal: AbortSignal,
): Promise<BenchRow[]> {
  return onBenchNetwork(options.validators, progress, signal, async bench => {
    const steady = steadyRate * options.seconds
    const perUser = Math.ceil((recordsPerSecondMax * (options.warmUp + options.seconds) + steady) / users)
    const blocks = await bench.prepare(users, perUser, tokensPerBlock, progress)
    progress(`submitting one record at a time for ${options.seconds} s`)
    const load = new BlockLoad(bench.batches, blocks.slice(0, -steady).values(), {
      inFlight: 1,
      preparedPerSecond: recordsPerSecondMax,
    })
    await load.pass(options.warmUp, signal)
    const times = await load.latencies(options.seconds, signal)
    await load.stop(signal)
    const detail = `${options.validators} validators, idle, ${times.length} records of ${tokensPerBlock} tokens`
    progress(`submitting ${steadyRate} records a second for ${options.seconds} s`)
    const open = await submitSteadily(bench.batches, blocks.slice(load.decided, load.decided + steady), signal)
    return [
      ...latencyRows('verdict, submit to verified proof', times, detail),
      ...latencyRows('verdict, open loop', open, `${steadyRate} records/s, ${open.length} records`),
    ]
  })
}

/**
 * Submits each block on schedule, without waiting for answers. Latency counts from the scheduled time, so a stall
 * counts against every block that it delays.
 */
async function submitSteadily(
  batches: BlockBatcher,
  blocks: readonly Uint8Array[],
  signal: AbortSignal,
): Promise<number[]> {
  setMaxListeners(0, signal)
  const start = performance.now()
  const latencies = Promise.all(
    blocks.map(async (bytes, place) => {
      const dueMs = (place * 1_000) / steadyRate
      await whenPassed(start, dueMs, signal)
      assertAllValid(await batches.submit(decodeRecord(bytes) as SignedRecord<TokenBlock>))
      return performance.now() - start - dueMs
    }),
  )
  return unlessAborted(signal, latencies)
}

/** Rows: CPU of each validator of a network on which nothing happens. */
export async function benchIdle(options: BenchOptions, progress: Progress, signal: AbortSignal): Promise<BenchRow[]> {
  return onBenchNetwork(options.validators, progress, signal, async bench => {
    progress(`doing nothing for ${options.seconds} s`)
    const end = bench.measure()
    await pause(options.seconds * 1000, signal)
    signal.throwIfAborted()
    const { seconds, cpu } = end()
    return [...cpu].map(([name, used]) => ({
      operation: `CPU of ${name}, idle`,
      value: rounded((used / seconds) * 100, 2),
      unit: '% of a core',
      detail: `${rounded(seconds)} s`,
    }))
  })
}
