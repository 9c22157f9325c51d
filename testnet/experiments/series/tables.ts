// Many runs as CSV files for other programs: a line for each run, and one for each interval of each run.
// docs/reference/experiment-files.md shows the doc comments of the columns.
import { rounded } from '../../../cli/terminal/statistics.ts'
import { csv } from '../../../node/platform/runtime/csv.ts'
import { bandwidthPattern, bytesPerSecondOf } from '../../network/fault-proxy/geography.ts'
import type { Measures, RunResult, RunsReport } from '../measures.ts'
import type { Quantity } from './quantities.ts'
import { type Means, type SweepPoint, type SweepReport, sweptColumns } from './sweep.ts'
import { millisecondsOf } from './sweep-picture.ts'

type Figures = Readonly<Record<string, string | number | null | undefined>>

const digits = 3

/** The units of swept values: the suffix of the column that has them as numbers, and how a value is read. */
const units: readonly (readonly [string, (value: string) => number | undefined])[] = [
  ['ms', millisecondsOf],
  ['bits_per_s', value => (bandwidthPattern.test(value) ? 8 * bytesPerSecondOf(value) : undefined)],
]

/**
 * Formats lines of figures. Each begins with its swept values as they were typed, and ends with those that have a unit
 * as numbers.
 */
function tableOf(report: RunsReport, lines: readonly (readonly [Partial<SweepPoint>, Figures])[]): string {
  const keys = sweptColumns(report)
  const numeric = keys.flatMap(({ head, cell }) =>
    units
      .filter(([, read]) => report.runs.some(run => read(cell(run)) !== undefined))
      .map(([unit, read]) => ({ head: `${head}_${unit}`, cell: (point: Partial<SweepPoint>) => read(cell(point)) })),
  )
  return csv(
    lines.map(([point, figures]) =>
      Object.fromEntries([
        // The writer would mark a negative number as text, if it came as a string.
        ...keys.map(({ head, cell }) => [head, /^-[\d.]+$/.test(cell(point)) ? Number(cell(point)) : cell(point)]),
        ...Object.entries(figures).map(([head, one]) => [head, typeof one === 'number' ? rounded(one, digits) : one]),
        ...numeric.map(({ head, cell }) => [head, cell(point)]),
      ]),
    ),
  )
}

/** A run's measures, or the means of a sweep's point, which has only the quantities. */
type Measured<Value> = Readonly<Record<Quantity, Value>> & Partial<Omit<Measures, Quantity>>

const runColumns = <Value>(run: Measured<Value>) => ({
  /** `pass`, `fail` or `unknown`. */
  outcome: run.outcome,
  /** Purchases that the load asked for. */
  purchases_due: run.load?.offered ?? 0,
  /** Those whose payment a user handed to a vendor. */
  purchases_sent: run.load?.sent ?? 0,
  /** Those that the vendor delivered. */
  purchases_delivered: run.load?.delivered ?? 0,
  /** Those that it declined. */
  purchases_declined: run.load?.declined ?? 0,
  /** The median latency of purchases. */
  latency_p50_ms: run.latencyP50,
  /** Its 99th percentile. */
  latency_p99_ms: run.latencyP99,
  /** Tokens with a verdict each second, from the first payment to the end of all faults. */
  tokens_per_s: run.tokensPerSecond,
  /** The time from the end of all faults to the next verdict. */
  recovery_ms: run.recoveryMs,
  /** The longest such time that I9 allows. */
  recovery_bound_ms: run.recoveryBoundMs,
  /** The hash of a simulation's trace. */
  trace_hash: run.traceHash,
  /** The mean block period. */
  block_period_ms: run.blockPeriodMs,
  /** The median time from proposal to finality. */
  finality_ms: run.finalityMs,
  /** The median latency of verdicts. */
  verdict_p50_ms: run.verdictP50,
  /** Messages between validators for each final block. */
  messages_per_block: run.messagesPerBlock,
  /** Their bytes. */
  bytes_per_block: run.bytesPerBlock,
  /** The mean time from proposal to finality. */
  finality_mean_ms: run.finalityMeanMs,
  /** The mean latency of verdicts. */
  verdict_mean_ms: run.verdictMeanMs,
  /** What the invalid tokens of delivered purchases were worth, which the auditors bear. In minor units. */
  loss: run.loss,
  /** The report's `trust.meanWaitMs`. */
  wait_mean_ms: run.meanWaitMs,
  /** Its `trust.waitedShare`. */
  waited_share: run.waitedShare,
  /** Its `trust.meanBlockSize`. */
  w_mean: run.meanBlockSize,
  /** What all auditors withheld from vendors, in minor units. */
  withheld: run.withheld,
  /** The sum of their deficits. */
  deficit: run.deficit,
})

const seriesColumns = (series: RunResult['series'], at: number) => ({
  /** When the interval begins, in seconds since the first payment. */
  from_s: (at * series.everyMs) / 1_000,
  /** When it ends. */
  to_s: ((at + 1) * series.everyMs) / 1_000,
  /** Purchases that were delivered in it. */
  purchases_delivered: series.delivered[at],
  /** Their median latency; empty if there were none. */
  latency_p50_ms: series.latencyP50[at],
  /** Its 99th percentile. */
  latency_p99_ms: series.latencyP99[at],
  /** Tokens of purchases that got a verdict in the interval. */
  tokens_decided: series.tokens[at],
  /** The median latency of those verdicts. */
  verdict_p50_ms: series.verdictP50[at],
  /** Its 99th percentile. */
  verdict_p99_ms: series.verdictP99[at],
  /** Blocks that became final in the interval. */
  blocks: series.blocks[at],
  /** Views that were used for each of them; 1 at best. */
  views_per_block: series.viewsPerBlock[at],
  /** The median time from proposal to finality. */
  finality_ms: series.finalityP50?.[at],
})

export const runsCsv = (report: RunsReport): string =>
  tableOf(
    report,
    report.runs.map(run => [run, { seed: run.seed, ...runColumns(run) }]),
  )

/** Returns a line for each point of a sweep and each quantity that it gave, named like its column in `runs.csv`. */
export const meansCsv = (report: SweepReport, means: readonly Means[] = report.means): string =>
  tableOf(
    report,
    means.flatMap(point =>
      Object.entries(runColumns(point)).flatMap(([quantity, mean]) =>
        mean instanceof Object ? [[point, { quantity, ...mean }] as const] : [],
      ),
    ),
  )

/** `results` are those of the report's runs, in their order. */
export const seriesCsv = (report: RunsReport, results: readonly RunResult[]): string =>
  tableOf(
    report,
    report.runs.flatMap((run, nth) => {
      const { series } = results[nth]!
      return series.tokens.map((_, at) => [run, { seed: run.seed, ...seriesColumns(series, at) }] as const)
    }),
  )
