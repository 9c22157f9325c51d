// Many runs as CSV files for other programs: a line for each run, and one for each interval of each run.
// docs/reference/experiment-files.md shows the doc comments of the columns.
import { csv } from '../../../node/common/runtime/csv.ts'
import type { Measures, RunResult, RunsReport } from '../measures.ts'
import { allQuantities } from './quantities.ts'
import { type SweepReport, sweptColumns } from './sweep.ts'

const digits = 3

/** The values of a sweep are kept as they were typed. A negative number must not be written as text. */
const cellOf = (value = ''): string | number => (/^-\d+(\.\d{1,3})?$/.test(value) ? Number(value) : value)

/** Returns the columns that identify a run: the swept values, if any, and the seed. */
const keysOf = ({ parameter, secondParameter, runs }: RunsReport, at: number) => ({
  ...(parameter === undefined ? {} : { [parameter]: cellOf(runs[at]!.value) }),
  ...(secondParameter === undefined ? {} : { [secondParameter]: cellOf(runs[at]!.secondValue) }),
  seed: runs[at]!.seed,
})

const runColumns = (run: Measures) => ({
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
  csv(
    report.runs.map((run, at) => ({ ...keysOf(report, at), ...runColumns(run) })),
    { digits },
  )

/** Returns a line for each point of a sweep and each quantity that it gave. */
export const meansCsv = (report: SweepReport): string =>
  csv(
    report.means.flatMap(point => {
      const keys = Object.fromEntries(sweptColumns(report).map(({ head, cell }) => [head, cellOf(cell(point))]))
      return allQuantities.flatMap(({ of }) => (point[of] ? { ...keys, quantity: of, ...point[of] } : []))
    }),
    { digits },
  )

/** `results` are those of the report's runs, in their order. */
export const seriesCsv = (report: RunsReport, results: readonly RunResult[]): string =>
  csv(
    results.flatMap(({ series }, run) =>
      series.tokens.map((_, at) => ({ ...keysOf(report, run), ...seriesColumns(series, at) })),
    ),
    { digits },
  )
