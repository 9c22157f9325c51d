// What a benchmark is asked for, and what it yields: rows that scripts compare, as a table, JSON and CSV.

import { type Column, table } from '../../cli/terminal/output.ts'
import { percentile, rounded } from '../../cli/terminal/statistics.ts'
import { csv } from '../../node/platform/runtime/csv.ts'

export interface BenchOptions {
  /** How long it measures; some do so more than once. */
  readonly seconds: number
  /** Seconds of load before the measurement, in which V8 optimizes the programs. */
  readonly warmUp: number
  readonly validators: number
  /** Processes among which the users of `purchases` are divided; default 1. */
  readonly auditors?: number
  /** The buyers of `purchases`; default 32. */
  readonly users?: number
  /** The price of each of `purchases`, in base values; default 5, paid without denominations. */
  readonly price?: number
  /** False pays a given price with tokens of the base value, for comparison. */
  readonly denominations?: boolean
  /** True turns on the auditors' setting of this name in `purchases`. */
  readonly groupCommit?: boolean
  /** How many paid calls `paywall` makes under load, in place of its seconds. */
  readonly calls?: number
  /** The same for its calls on a tab. */
  readonly tabCalls?: number
  /** Makes `sync` compare a restore with block sync, on a history of so many tokens. */
  readonly tokens?: number
}

export interface BenchRow {
  readonly operation: string
  readonly value: number
  readonly unit: string
  /** CPU time of the process (or processes) named in the operation. */
  readonly cpuSecondsPerMillionTokens?: number
  /** What the figure rests on: counts, sizes, seconds measured. */
  readonly detail?: string
  /** Where the value is drawn: in the quantity's panel, on the system's line, at `x` of what is varied. */
  readonly place?: { readonly quantity: string; readonly system: string; readonly varied: string; readonly x: number }
}

const columns: readonly Column<BenchRow>[] = [
  { head: 'operation', cell: row => row.operation },
  { head: 'value', cell: row => row.value, right: true },
  { head: 'unit', cell: row => row.unit },
  { head: 'CPU s per million tokens', cell: row => row.cpuSecondsPerMillionTokens ?? '', right: true },
  { head: 'detail', cell: row => row.detail ?? '' },
]

export const benchTable = (rows: readonly BenchRow[]): string => table(rows, columns)

export const benchCsv = (rows: readonly BenchRow[]): string =>
  csv(
    rows.map(({ operation, value, unit, cpuSecondsPerMillionTokens, detail, place }) => ({
      operation,
      value,
      unit,
      cpu_s_per_million_tokens: cpuSecondsPerMillionTokens,
      detail,
      varied: place?.varied,
      x: place?.x,
    })),
  )

/** Median and 99th percentile of times in milliseconds; NaN if there are none. */
export function latencyRows(operation: string, timesMs: readonly number[], detail: string): BenchRow[] {
  return (
    [
      ['p50', 0.5],
      ['p99', 0.99],
    ] as const
  ).map(([name, share]) => ({
    operation: `${operation}, ${name}`,
    value: rounded(percentile(timesMs, share) ?? Number.NaN, 2),
    unit: 'ms',
    detail,
  }))
}
