// Schedules of the whole system: a seed draws an experiment, the programs run it in a simulated world, and every rule is checked.
//
// Usually one process dies again and again, often right after a message that overtook a write. One seed in twenty has
// slow links, and few fault profiles. Every 23rd seed runs twice (I13). Processes have no memory of their own, and process
// ids, file modes, terminals and garbage collection are not simulated. Wallets share one clock, which is never wrong.
import type { EngineRun, SimulatedBuild } from '../experiments/engine.ts'
import type { Manifest } from '../experiments/file/manifest.ts'
import { nodesOf } from '../experiments/file/validators.ts'
import { keepCompiledCode, loadSimulated } from '../simulated/build.ts'
import { type PlantedBug, patchesOf, plant } from './bugs/change.ts'
import { writtenManifest } from './bugs/schedules.ts'
import { checkWhole } from './checks/index.ts'
import { plantedBugs } from './planted-bugs.ts'
import { drawExperiment, hasTightLimits } from './profiles/table.ts'
import { shortDays } from './spent-budgets.ts'
import { tightLimits } from './tight-limits.ts'
import { scheduleSeedOf, timingOf } from './timings.ts'

export interface WholeResult {
  readonly seed: number
  /** Unknown if no token was decided, so that nothing was put to the test. */
  readonly outcome: 'pass' | 'fail' | 'unknown'
  readonly violations: readonly { readonly invariant: string; readonly text: string }[]
  readonly traceHash: string
  readonly manifest: Manifest
  /** Empty if the run broke off. */
  readonly history: EngineRun['history']
  /** Planted bugs that would have made a difference; none if no bugs were built in. */
  readonly reached: ReadonlySet<string>
}

export interface WholeOptions {
  /** `noBug` to see which of them would have made a difference. */
  readonly bug?: PlantedBug | undefined
  /** Gets the engine's progress and the logs of all processes. */
  readonly print?: ((line: string) => void) | undefined
}

/**
 * Returns the number of events after which a run is given up: ten times the usual number, for each minute of faults. It
 * grows with the square of the validators, and doubles with many users.
 */
const eventsMaxOf = (manifest: Manifest): number =>
  (manifest.load.users > 4 ? 25_000 : 12_500) *
  Math.max(2, nodesOf(manifest).length ** 2) *
  Math.max(1, manifest.phases.faults / 60_000)

/** Runs the schedule of a seed to its end. */
export async function runWholeSchedule(seed: number, options?: WholeOptions): Promise<WholeResult> {
  const schedule = scheduleSeedOf(seed)
  const written = writtenManifest(schedule)
  if (!written) return runChecked(drawExperiment(schedule), seed, options)
  // A schedule's place in the list must not change its run. Each timing also draws other purchases: links without
  // jitter would otherwise decide a race the same way in all timings.
  return { ...(await runChecked(written, 1 + timingOf(seed), options)), seed }
}

/** Simulates an experiment, and holds the run against every rule of the search. */
async function runChecked(manifest: Manifest, seed: number, { bug, print }: WholeOptions = {}): Promise<WholeResult> {
  const switches = {
    ...(manifest.network.bytesPerDay ? { shortDays } : {}),
    ...(hasTightLimits(scheduleSeedOf(seed), manifest) ? { tightLimits } : {}),
  }
  const { runSimulated } = await loadSimulated<SimulatedBuild>(
    'testnet/simulated/experiment.ts',
    [...(bug === undefined ? [] : patchesOf(plantedBugs)), ...Object.values(switches).flat()],
    Object.keys(switches),
  )
  const reached = plant(bug)
  const { signal } = new AbortController()
  const seeds = { seed: scheduleSeedOf(seed), worldSeed: seed }
  const options = { ...seeds, folder: '', progress: () => {}, trace: print, signal, eventsMax: eventsMaxOf(manifest) }
  const run = await runSimulated(manifest, options).catch((error: Error) => error)
  keepCompiledCode()
  if (!('history' in run)) {
    const violations = [{ invariant: 'I9', text: `the run breaks off: ${run.message}` }]
    return { seed, outcome: 'fail', violations, traceHash: '0', manifest, history: [], reached }
  }
  const broken = checkWhole(run).filter(({ verdict }) => verdict === 'broken')
  const bugs = run.history.flatMap(event => (event.type === 'bug' ? [`${event.node}: ${event.text}`] : []))
  const violations = [
    ...broken.map(({ invariant, evidence }) => ({ invariant: invariant as string, text: evidence[0] ?? '' })),
    ...bugs.map(text => ({ invariant: 'bug', text })),
  ]
  const isTested = run.history.some(event => event.type === 'record' && event.kind === 'tokenBlock')
  const outcome = violations.length > 0 ? 'fail' : isTested ? 'pass' : 'unknown'
  return { seed, outcome, violations, traceHash: run.traceHash!, manifest, history: run.history, reached }
}
