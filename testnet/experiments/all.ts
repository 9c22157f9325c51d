// Runs of several experiments on one engine with the same seeds: each outcome, and the faults that the engine
// skips.
import type { Experiment } from './library.ts'
import { type Measures, type RunResult, worstOf } from './measures.ts'
import { type SeedsReport, seedsReport } from './seeds.ts'
import { type EngineName, leftOutBy } from './support.ts'
import type { Trial } from './trial.ts'

export interface AllReport {
  readonly format: 'mupib-all/1'
  readonly engine: EngineName
  readonly outcome: Measures['outcome']
  /** In the order in which they were named; with `--all`, in that of their names. */
  readonly experiments: readonly (SeedsReport & {
    readonly leftOut: readonly string[]
    /** The distinct reasons of the runs that did not pass. */
    readonly reasons: readonly string[]
  })[]
}

/** Builds the report. Every experiment must have the same number of trials, and `results` follows their order. */
export function allReport(
  experiments: readonly Experiment[],
  trials: readonly Trial[],
  results: readonly RunResult[],
): AllReport {
  const each = trials.length / experiments.length
  const { engine } = trials[0]!
  const reports = experiments.map((experiment, at) => {
    const own = results.slice(at * each, (at + 1) * each)
    return {
      ...seedsReport(experiment, trials.slice(at * each, (at + 1) * each), own),
      leftOut: leftOutBy(engine, experiment.manifest),
      reasons: [...new Set(own.flatMap(({ measures }) => measures.reasons))],
    }
  })
  // An experiment whose faults the engine skips may be inconclusive, as long as another one passes.
  const judged = reports.filter(({ outcome, leftOut }) => outcome !== 'unknown' || leftOut.length === 0)
  return { format: 'mupib-all/1', engine, outcome: worstOf(judged.length > 0 ? judged : reports), experiments: reports }
}
