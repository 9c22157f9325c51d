// The figures of a report by which runs are compared, across seeds or across the values of a sweep.

import { sum } from '../../node/platform/runtime/lists.ts'
import type { Environment } from '../shared/environment.ts'
import { hasProbes, isConsensusAlone } from './file/scope.ts'
import type { Experiment } from './library.ts'
import { warningsOf } from './report/text.ts'
import type { ExperimentReport, PurchaseCounts } from './report.ts'
import type { EngineName } from './support.ts'
import type { Trial } from './trial.ts'

export interface Measures {
  readonly outcome: ExperimentReport['outcome']
  readonly reasons: readonly string[]
  /** What the run has left undone, even if it passed. */
  readonly warnings: readonly string[]
  /** Null where nobody bought anything. */
  readonly load: PurchaseCounts | null
  /** Tokens with a verdict per second, from the first phase to the end of all faults; null for consensus alone. */
  readonly tokensPerSecond: number | null
  /** Of purchases, from when each was due to its delivery, in milliseconds; null if none was delivered. */
  readonly latencyP50: number | null
  readonly latencyP99: number | null
  /** From the end of all faults to the next verdict, in milliseconds, and what was allowed. */
  readonly recoveryMs: number | null
  readonly recoveryBoundMs: number | null
  /** The figures of consensus; null where the run gave none. `finalityMs` is a median. */
  readonly blockPeriodMs: number | null
  readonly finalityMs: number | null
  readonly verdictP50: number | null
  readonly finalityMeanMs: number | null
  readonly verdictMeanMs: number | null
  readonly messagesPerBlock: number | null
  readonly bytesPerBlock: number | null
  /** What all auditors paid for invalid tokens, in minor units; null if their books were not read. */
  readonly loss: number | null
  /** The same for what they withheld from vendors, and for their deficits. */
  readonly withheld: number | null
  readonly deficit: number | null
  /** The figures of trust; null if no purchase was sent. */
  readonly meanWaitMs: number | null
  readonly waitedShare: number | null
  readonly meanBlockSize: number | null
  readonly traceHash: string | null
}

/** What is kept of one of many runs. */
export interface RunResult {
  readonly measures: Measures
  readonly durationMs: number
  readonly series: ExperimentReport['series']
  readonly environment: Environment
  readonly hasProbes: boolean
}

/** Many runs of one experiment. */
export interface RunsReport {
  readonly experiment: string
  readonly title: string
  readonly engine: EngineName
  readonly outcome: Measures['outcome']
  readonly environment: Environment
  /** The command that repeats all runs. */
  readonly command: string
  /** For a sweep: the path of the value that varies. */
  readonly parameter?: string
  /** For a sweep over two keys: the path of the second. */
  readonly secondParameter?: string
  /** Whether any run had probes, which count in the figures of consensus. */
  readonly hasProbes: boolean
  readonly runs: readonly (Measures & {
    readonly value?: string
    readonly secondValue?: string
    readonly seed: number
    /** The command that repeats this run alone, with a full report. */
    readonly command: string
  })[]
}

/**
 * Returns tokens decided per second from the warm-up to healing, counting only intervals that lie wholly within that
 * time.
 */
function throughputOf({ phases, series, durationMs }: ExperimentReport): number {
  const timeOf = (name: string): number | undefined => phases.find(({ phase }) => phase === name)?.atMs
  const from = timeOf('warmUp') ?? 0
  const to = timeOf('healed') ?? durationMs
  const whole = series.tokens.filter((_, at) => at * series.everyMs >= from && (at + 1) * series.everyMs <= to)
  const tokens = sum(whole)
  return whole.length === 0 ? 0 : (tokens * 1_000) / (whole.length * series.everyMs)
}

function measuresOf(report: ExperimentReport): Measures {
  const { outcome, reasons, load, latency, recovery, consensus, verdictLatency, insurance, trust, traceHash } = report
  const ofAuditors = (amount: 'loss' | 'withheld' | 'deficit'): number | null =>
    insurance.length === 0 ? null : sum(insurance.map(one => Number(one[amount])))
  return {
    outcome,
    reasons,
    warnings: [
      ...warningsOf(report),
      ...report.faults.flatMap(({ action, skipped }) =>
        skipped === undefined ? [] : `${action} was skipped: ${skipped}`,
      ),
    ],
    load: load ?? null,
    tokensPerSecond: isConsensusAlone(report.manifest) ? null : throughputOf(report),
    latencyP50: latency?.p50 ?? null,
    latencyP99: latency?.p99 ?? null,
    recoveryMs: recovery?.ms ?? null,
    recoveryBoundMs: recovery?.boundMs ?? null,
    blockPeriodMs: consensus?.blockPeriodMs ?? null,
    finalityMs: consensus?.finality?.p50 ?? null,
    verdictP50: verdictLatency?.p50 ?? null,
    finalityMeanMs: consensus?.finality?.mean ?? null,
    verdictMeanMs: verdictLatency?.mean ?? null,
    messagesPerBlock: consensus?.messagesPerBlock ?? null,
    bytesPerBlock: consensus?.bytesPerBlock ?? null,
    loss: ofAuditors('loss'),
    withheld: ofAuditors('withheld'),
    deficit: ofAuditors('deficit'),
    meanWaitMs: trust?.meanWaitMs ?? null,
    waitedShare: trust?.waitedShare ?? null,
    meanBlockSize: trust?.meanBlockSize ?? null,
    traceHash: traceHash ?? null,
  }
}

export const resultOf = (report: ExperimentReport): RunResult => ({
  measures: measuresOf(report),
  durationMs: report.durationMs,
  series: report.series,
  environment: report.environment,
  hasProbes: hasProbes(report.manifest),
})

/** Returns `fail` if any run failed, else `pass` if any run passed, else `unknown`. */
export function outcomeOf(runs: readonly { readonly outcome: Measures['outcome'] }[]): Measures['outcome'] {
  if (runs.some(({ outcome }) => outcome === 'fail')) return 'fail'
  return runs.some(({ outcome }) => outcome === 'pass') ? 'pass' : 'unknown'
}

/** Returns `fail` if any failed, else `unknown` if any is inconclusive, else `pass`. */
export const worstOf = (all: readonly { readonly outcome: Measures['outcome'] }[]): Measures['outcome'] =>
  (['fail', 'unknown'] as const).find(bad => all.some(({ outcome }) => outcome === bad)) ?? 'pass'

/**
 * Builds the report of one experiment's trials. `results` may cover only the first trials, if the series stopped early.
 */
export const runsOf = (
  { manifest }: Experiment,
  trials: readonly Trial[],
  results: readonly RunResult[],
): Omit<RunsReport, 'command'> => ({
  experiment: manifest.name,
  title: manifest.title,
  engine: trials[0]!.engine,
  outcome: outcomeOf(results.map(({ measures }) => measures)),
  environment: results[0]!.environment,
  hasProbes: results.some(result => result.hasProbes),
  runs: results.map(({ measures }, at) => {
    const { value, secondValue, seed, command } = trials[at]!
    return {
      ...(value === undefined ? {} : { value }),
      ...(secondValue && { secondValue }),
      seed,
      ...measures,
      command,
    }
  }),
})
