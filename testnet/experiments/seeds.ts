// One experiment with many seeds, up to the first that fails.
import type { Experiment } from './library.ts'
import { type Measures, type RunResult, type RunsReport, runsOf } from './measures.ts'
import type { Trial } from './trial.ts'

/** The results of one experiment with many seeds. */
export interface SeedsReport extends RunsReport {
  readonly format: 'mupib-seeds/1'
  readonly seeds: { readonly first: number; readonly asked: number; readonly ran: number }
  readonly counts: Readonly<Record<Measures['outcome'], number>>
  /** The lowest seed that fails, and how to repeat it; null if none does. */
  readonly firstFailure: { readonly seed: number; readonly reasons: readonly string[]; readonly command: string } | null
}

/** Builds the report of consecutive seeds. `results` may cover only the first trials, if a seed failed. */
export function seedsReport(
  experiment: Experiment,
  trials: readonly Trial[],
  results: readonly RunResult[],
): SeedsReport {
  const report = runsOf(experiment, trials, results)
  const count = (wanted: Measures['outcome']): number => report.runs.filter(({ outcome }) => outcome === wanted).length
  const failure = report.runs.find(({ outcome }) => outcome === 'fail')
  const { seed: first, command } = trials[0]!
  return {
    format: 'mupib-seeds/1',
    ...report,
    seeds: { first, asked: trials.length, ran: results.length },
    counts: { pass: count('pass'), fail: count('fail'), unknown: count('unknown') },
    firstFailure: failure ? { seed: failure.seed, reasons: failure.reasons, command: failure.command } : null,
    command: `${command} --seeds ${trials.length}`,
  }
}
