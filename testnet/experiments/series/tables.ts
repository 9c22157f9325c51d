// Many runs as CSV files for other programs: a line for each run, and one for each stretch of time of each run. docs/reference/experiment-files.md
// describes the columns.
import { csv } from '../../../node/common/runtime/csv.ts'
import type { RunResult, RunsReport } from '../measures.ts'

const digits = 3

/** The values of a sweep are kept as they were typed. A negative number must not be written as text. */
const cellOf = (value = ''): string | number => (/^-\d+(\.\d{1,3})?$/.test(value) ? Number(value) : value)

/** Returns the columns that identify a run: the swept values, if any, and the seed. */
const keysOf = ({ parameter, secondParameter, runs }: RunsReport, at: number) => ({
  ...(parameter === undefined ? {} : { [parameter]: cellOf(runs[at]!.value) }),
  ...(secondParameter === undefined ? {} : { [secondParameter]: cellOf(runs[at]!.secondValue) }),
  seed: runs[at]!.seed,
})

export const runsCsv = (report: RunsReport): string =>
  csv(
    report.runs.map((run, at) => ({
      ...keysOf(report, at),
      outcome: run.outcome,
      purchases_due: run.load?.offered ?? 0,
      purchases_sent: run.load?.sent ?? 0,
      purchases_delivered: run.load?.delivered ?? 0,
      purchases_declined: run.load?.declined ?? 0,
      latency_p50_ms: run.latencyP50,
      latency_p99_ms: run.latencyP99,
      tokens_per_s: run.tokensPerSecond,
      recovery_ms: run.recoveryMs,
      recovery_bound_ms: run.recoveryBoundMs,
      trace_hash: run.traceHash,
      block_period_ms: run.blockPeriodMs,
      finality_ms: run.finalityMs,
      verdict_p50_ms: run.verdictP50,
      messages_per_block: run.messagesPerBlock,
      bytes_per_block: run.bytesPerBlock,
      finality_mean_ms: run.finalityMeanMs,
      verdict_mean_ms: run.verdictMeanMs,
    })),
    { digits },
  )

/** `results` are those of the report's runs, in their order. */
export const seriesCsv = (report: RunsReport, results: readonly RunResult[]): string =>
  csv(
    results.flatMap(({ series }, run) =>
      series.tokens.map((tokens, at) => ({
        ...keysOf(report, run),
        from_s: (at * series.everyMs) / 1_000,
        to_s: ((at + 1) * series.everyMs) / 1_000,
        purchases_delivered: series.delivered[at],
        latency_p50_ms: series.latencyP50[at],
        latency_p99_ms: series.latencyP99[at],
        tokens_decided: tokens,
        verdict_p50_ms: series.verdictP50[at],
        verdict_p99_ms: series.verdictP99[at],
        blocks: series.blocks[at],
        views_per_block: series.viewsPerBlock[at],
        finality_ms: series.finalityP50?.[at],
      })),
    ),
    { digits },
  )
