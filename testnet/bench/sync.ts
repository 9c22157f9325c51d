// Measures how fast a validator catches up after downtime, compared with the rate at which the others decided without
// it.

import { nodeEvents } from '../../cli/terminal/node-events.ts'
import { rounded } from '../../cli/terminal/statistics.ts'
import { getJson } from '../../node/platform/http/exchange.ts'
import { deadline } from '../../node/platform/runtime/deadline.ts'
import { MupibError } from '../../proto/errors.ts'
import { killActor, restartActor } from '../network/control.ts'
import type { Progress } from '../network/network.ts'
import { onBenchNetwork } from './load/bench-network.ts'
import { BlockLoad, tokensPerBlock } from './load/block-load.ts'
import { benchRestore } from './restore.ts'
import type { BenchOptions, BenchRow } from './row.ts'
import { blocksFor, fullLoad } from './throughput.ts'

const { blocksInFlight } = fullLoad

/** Resolves when the validator at `http` has reached `height()`, which may grow meanwhile. */
async function reachHeight(http: string, height: () => number, signal: AbortSignal): Promise<void> {
  const stop = new AbortController()
  try {
    for await (const event of nodeEvents(http, AbortSignal.any([signal, stop.signal])))
      if (Number(event.height) >= height()) return
  } finally {
    stop.abort()
  }
  signal.throwIfAborted()
  throw new MupibError('unreachable', 'the validator ended before it had caught up')
}

/** Rows: tokens per second decided without the validator, and fetched by it afterwards. See restore.ts for `tokens`. */
export async function benchSync(options: BenchOptions, progress: Progress, signal: AbortSignal): Promise<BenchRow[]> {
  if (options.tokens !== undefined) return benchRestore(options.tokens, options.validators, progress, signal)
  return onBenchNetwork(options.validators, progress, signal, async bench => {
    const blocks = await blocksFor(bench, options, progress)
    const { validators } = bench.network.files
    const absent = validators.at(-1)!
    await killActor(absent)
    progress(`submitting for ${options.warmUp} + ${options.seconds} s while ${absent.name} is away`)
    const load = new BlockLoad(bench.batches, blocks.values(), { ...fullLoad, inFlight: blocksInFlight })
    await load.pass(options.warmUp, signal)
    const live = await load.rate(options.seconds, signal)
    await load.stop(signal)
    const { http } = bench.network.processes.get(validators[0]!.name)!.run
    const { height } = await getJson<{ height: number }>('/status', http)
    const tokens = load.decided * tokensPerBlock
    progress(`${absent.name} is back and fetches ${tokens} tokens in ${height} blocks`)
    const { run } = await restartActor(absent, undefined, signal)
    const start = performance.now()
    await reachHeight(run.http, () => height, signal)
    const seconds = (performance.now() - start) / 1000
    const detail = `${options.validators} validators, ${tokens} tokens in blocks of ${tokensPerBlock}`
    return [
      { operation: 'tokens decided while one is away', value: rounded(live), unit: 'tokens/s', detail },
      {
        operation: 'tokens fetched by it afterwards',
        value: rounded(tokens / seconds),
        unit: 'tokens/s',
        detail: `in ${rounded(seconds, 2)} s from when it is ready on`,
      },
      { operation: 'catching up, of the live rate', value: rounded(tokens / seconds / live, 2), unit: 'ratio' },
    ]
  })
}

/** Rows: how long a validator takes to catch up while the others keep deciding small blocks. Throws `timeout`. */
export function benchSyncLive(
  { seconds, validators }: BenchOptions,
  progress: Progress,
  signal: AbortSignal,
): Promise<BenchRow[]> {
  return onBenchNetwork(validators, progress, signal, async bench => {
    const [preparedPerSecond, limitSeconds] = [100, seconds + 10]
    const blocks = await bench.prepare(preparedPerSecond, seconds + limitSeconds, 5, progress)
    const absent = bench.network.files.validators.at(-1)!
    await killActor(absent)
    progress(`submitting one record at a time for ${seconds} s while ${absent.name} is away`)
    let height = 0
    const onDecided = (answer: { readonly height: number }): void => {
      height = answer.height
    }
    const load = new BlockLoad(bench.batches, blocks.values(), {
      inFlight: 1,
      restMs: latencyMs => 1_000 / preparedPerSecond - latencyMs,
      onDecided,
    })
    await load.pass(seconds, signal)
    const { run } = await restartActor(absent, undefined, signal)
    const [missed, start, limit] = [height, performance.now(), deadline(limitSeconds * 1_000, signal)]
    const level = reachHeight(run.http, () => height, limit).catch(error => {
      if (signal.aborted || !limit.aborted) throw error
      throw new MupibError('timeout', `${absent.name} has not caught up within ${limitSeconds} s`)
    })
    if (await Promise.race([level, load.ended.then(() => true)]))
      throw new MupibError('timeout', `${absent.name} has not caught up while there were blocks to submit`)
    const value = rounded((performance.now() - start) / 1_000)
    const detail = `${missed} blocks behind, ${height - missed} more meanwhile`
    await load.stop(signal)
    return [{ operation: 'catching up while the others go on', value, unit: 's', detail }]
  })
}
