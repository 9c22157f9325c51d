// The benchmarks by name.
//
// To compare two versions, run both at once and compare processor time: runs in turns differ by more than most changes gain.
// For a change inside a validator, give it to only some validators of one network, since all do the same work. To profile
// a network, preload a module in NODE_OPTIONS that starts the profiler of node:inspector and saves its result at the exit.
// That profiler misses the threads of the compiler, the collector and LevelDB, which `perf record -a` shows.
//
// Tests hold the counts that do not depend on the machine: syncs for a block, bytes for a token, signature checks for a
// record, and calls for a purchase.
import { quorumOf } from '../../proto/chain.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Progress } from '../network/network.ts'
import type { BenchOptions, BenchRow } from './row.ts'

type Bench = (options: BenchOptions, progress: Progress, signal: AbortSignal) => Promise<BenchRow[]>

// Each benchmark is imported only when it runs, because every help text needs this list of names.
const benches: Readonly<Record<string, Bench>> = {
  throughput: async (...run) => (await import('./throughput.ts')).benchThroughput(...run),
  cometbft: async (...run) => (await import('./peer.ts')).benchAgainstCometbft(...run),
  purchases: async (...run) => (await import('./purchases.ts')).benchPurchases(...run),
  paywall: async (...run) => (await import('./paywall.ts')).benchPaywall(...run),
  latency: async (...run) => (await import('./latency.ts')).benchLatency(...run),
  idle: async (...run) => (await import('./latency.ts')).benchIdle(...run),
  scaling: async (...run) => (await import('./scaling.ts')).benchScaling(...run),
  engines: async ({ seconds }, ...run) => (await import('./engines.ts')).benchEngines(seconds, ...run),
  sync: async (...run) => (await import('./sync.ts')).benchSync(...run),
  'sync-live': async (...run) => (await import('./sync.ts')).benchSyncLive(...run),
  sizes: async (...run) => (await import('./sizes.ts')).benchSizes(...run),
  history: async (...run) => (await import('./history.ts')).benchHistory(...run),
  degraded: async (...run) => (await import('./degraded.ts')).benchDegraded(...run),
  console: async (...run) => (await import('./console.ts')).benchConsole(...run),
  locks: async (_options, ...run) => (await import('./locks.ts')).benchLocks(...run),
  channel: async (...run) => (await import('./channel.ts')).benchChannel(...run),
  claims: async (...run) => (await import('./claims.ts')).benchClaims(...run),
  postgres: async (...run) => (await import('./postgres.ts')).benchPostgres(...run),
  crypto: async ({ seconds }) => (await import('./crypto.ts')).benchCrypto(Math.min(seconds, 5)),
}

export const benchNames: readonly string[] = Object.keys(benches)

/** These run only when named, because they need gigabytes of disk or an extra program, or draw their own picture. */
export const onRequest: readonly string[] = ['history', 'cometbft', 'engines', 'postgres']

/** These kill a validator, and wait for verdicts of the others. */
const withOneDead: readonly string[] = ['sync', 'sync-live', 'degraded']

/** The benchmarks on which an option has no effect. */
const ignoring: Readonly<Record<keyof BenchOptions, readonly string[]>> = {
  seconds: ['locks'],
  validators: ['scaling', 'engines', 'locks', 'channel', 'crypto'],
  auditors: benchNames.filter(name => name !== 'purchases'),
  tokens: benchNames.filter(name => name !== 'sync'),
  users: benchNames.filter(name => name !== 'purchases'),
  price: benchNames.filter(name => name !== 'purchases'),
  denominations: benchNames.filter(name => name !== 'purchases'),
  groupCommit: benchNames.filter(name => name !== 'purchases'),
  calls: benchNames.filter(name => name !== 'paywall'),
  tabCalls: benchNames.filter(name => name !== 'paywall'),
  warmUp: ['cometbft', 'idle', 'engines', 'sync-live', 'sizes', 'console', 'locks', 'claims', 'crypto'],
}

/** Throws `usage` for an option that the benchmark ignores, so that nobody attributes the result to that option. */
export function checkGiven(name: string, isGiven: (option: string) => boolean): void {
  for (const [option, names] of Object.entries(ignoring))
    if (isGiven(option) && names.includes(name))
      throw new MupibError(
        'usage',
        `--${option.replace(/[A-Z]/, letter => `-${letter.toLowerCase()}`)} has no effect on ${name}`,
        { hint: 'leave it out' },
      )
}

/** Runs one benchmark, or most of them one after the other. Throws `usage` if none has the name, or one needs more validators. */
export async function runBenches(
  name: string | undefined,
  options: BenchOptions,
  progress: Progress,
  signal: AbortSignal,
): Promise<BenchRow[]> {
  if (name !== undefined && !benchNames.includes(name))
    throw new MupibError('usage', `no benchmark is called ${name}`, { hint: `there are: ${benchNames.join(', ')}` })
  const names = name === undefined ? benchNames.filter(each => !onRequest.includes(each)) : [name]
  const { validators } = options
  const killing = names.find(each => withOneDead.includes(each))
  if (killing !== undefined && quorumOf(validators) === validators)
    throw new MupibError('usage', `${killing} kills one of ${validators} validators, which leaves no quorum`, {
      hint: 'use --validators 4 or more, or name another benchmark',
    })
  const rows: BenchRow[] = []
  for (const chosen of names) {
    progress(`benchmark ${chosen}`)
    rows.push(...(await benches[chosen]!(options, progress, signal)))
  }
  return rows
}
