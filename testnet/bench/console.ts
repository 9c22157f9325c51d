// Measures the console's overhead on a fully loaded network: throughput and processor time, with and without it.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { availableParallelism } from 'node:os'
import { createInterface } from 'node:readline'
import { rounded } from '../../cli/terminal/statistics.ts'
import { patientFetch } from '../../node/extensions/paywall/buyer/patient-fetch.ts'
import { sum } from '../../node/platform/runtime/lists.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Progress } from '../network/network.ts'
import { cpuCounter } from '../network/process-table.ts'
import { programFile } from '../shared/run-program.ts'
import { pause } from '../shared/waiting.ts'
import { onBenchNetwork } from './load/bench-network.ts'
import { BlockLoad } from './load/block-load.ts'
import type { BenchOptions, BenchRow } from './row.ts'

const users = 64
/**
 * Small blocks need less signing beforehand, and still cost a validator more than half as much as blocks of 100 tokens.
 */
const tokensPerBlock = 5
const blocksPerSecondMax = 1_000
const blocksInFlight = 128
/** The warm-up before each turn, in which V8 compiles a new console's code. */
const settleSeconds = 6
/** The page polls at the same interval. */
const askEveryMs = 500

interface OpenConsole {
  readonly pid: number
  close(): Promise<void>
}

/** Starts a network's console as a separate process, and polls it as the page would. */
async function watchNetwork(dir: string, signal: AbortSignal): Promise<OpenConsole> {
  const child = spawn(process.execPath, [programFile, 'testnet', 'console', '--json', '--dir', dir], {
    stdio: ['ignore', 'pipe', 'ignore'],
    signal,
  })
  const ended = once(child, 'close')
  const [line]: unknown[] = await Promise.race([once(createInterface({ input: child.stdout }), 'line'), ended])
  if (typeof line !== 'string') throw new MupibError('stopped', 'the console has ended before it gave its address')
  const { origin, hash } = new URL((JSON.parse(line) as { console: string }).console)
  const closing = new AbortController()
  const asking = (async () => {
    while (!closing.signal.aborted) {
      const from = Math.floor(Date.now() / 1_000) - 1
      const answer = await patientFetch(`${origin}/api/now?from=${from}`, {
        headers: { authorization: `Bearer ${hash.slice(1)}` },
      })
      await answer.arrayBuffer()
      await pause(askEveryMs)
    }
  })()
  // Avoid an unhandled rejection: `close` rethrows the failure.
  asking.catch(() => {})
  return {
    pid: child.pid!,
    async close() {
      closing.abort()
      await asking.finally(() => child.kill())
      await ended
    },
  }
}

/** Rows: tokens finalized per second and processor time with the console and without, and the console's own share. */
export async function benchConsole(
  options: BenchOptions,
  progress: Progress,
  signal: AbortSignal,
): Promise<BenchRow[]> {
  // This symmetric order cancels out a machine that gets steadily faster or slower.
  const turns = [false, true, true, false]
  const turnSeconds = options.seconds / turns.length
  return onBenchNetwork(options.validators, progress, signal, async bench => {
    const seconds = turns.length * (turnSeconds + settleSeconds)
    const blocksPerUser = Math.ceil((seconds * blocksPerSecondMax) / users)
    const blocks = await bench.prepare(users, blocksPerUser, tokensPerBlock, progress)
    const load = new BlockLoad(bench.batches, blocks.values(), {
      inFlight: blocksInFlight,
      preparedPerSecond: blocksPerSecondMax,
    })
    const sums = new Map(turns.map(isWatched => [isWatched, { seconds: 0, tokens: 0, cpu: 0, ofConsole: 0 }]))
    for (const isWatched of turns) {
      progress(`submitting for ${turnSeconds} s ${isWatched ? 'with' : 'without'} the console`)
      const open = isWatched ? await watchNetwork(bench.network.files.dir, signal) : undefined
      try {
        await load.pass(settleSeconds, signal)
        const [consoleCpu, end] = [open && cpuCounter('the console', open.pid), bench.measure()]
        const decided = (await load.latencies(turnSeconds, signal)).length
        const { seconds: passed, cpu } = end()
        const total = sums.get(isWatched)!
        total.seconds += passed
        total.tokens += decided * tokensPerBlock
        total.cpu += sum(cpu.values())
        total.ofConsole += consoleCpu?.() ?? 0
      } finally {
        await open?.close()
      }
    }
    await load.stop(signal)
    const [without, watched] = [sums.get(false)!, sums.get(true)!]
    const detail = `${options.validators} validators and their client, blocks of ${tokensPerBlock} tokens, ${blocksInFlight} in flight`
    const rate = (operation: string, { tokens, seconds: passed, cpu }: typeof watched): BenchRow => ({
      operation,
      value: rounded(tokens / passed),
      unit: 'tokens/s',
      cpuSecondsPerMillionTokens: rounded((cpu / tokens) * 1e6, 2),
      detail,
    })
    return [
      rate('tokens finalized, nobody watches', without),
      rate('tokens finalized, watched in the console', watched),
      {
        operation: "the console's own processor time",
        // Relative to all cores, which is the console's share if the network has the machine to itself.
        value: rounded((watched.ofConsole / watched.seconds / availableParallelism()) * 100, 2),
        unit: '% of the machine',
        detail: `${rounded((watched.ofConsole / watched.seconds) * 100)} % of a core`,
      },
    ]
  })
}
