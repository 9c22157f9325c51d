// Charts of many runs over time: for each moment the median of the runs, a band in which most of them are, and what was broken.
import { isDeepStrictEqual } from 'node:util'
import { percentile } from '../../../cli/terminal/statistics.ts'
import { sum } from '../../../node/platform/runtime/lists.ts'
import { counted } from '../../../proto/formatting.ts'
import { type ChartMark, type ChartPoint, drawChart } from '../../shared/chart.ts'
import type { Manifest } from '../file/manifest.ts'
import type { RunResult, RunsReport } from '../measures.ts'
import { givesFault } from '../support.ts'
import { marksOf, plannedMs } from '../timeline.ts'
import { pointText } from './sweep.ts'

type Series = RunResult['series']
/** A run's value in each stretch; null where it has none. */
type Values = readonly (number | null | undefined)[]

/** Four of five runs are in the band. */
const band = [0.1, 0.9] as const
/** Rates are averaged over a sliding window of this length. */
const windowMs = 1_000

function perSecond(counts: readonly number[], everyMs: number): number[] {
  const length = Math.max(1, Math.round(windowMs / everyMs))
  return counts.map((_, at) => {
    const last = counts.slice(Math.max(0, at + 1 - length), at + 1)
    return (sum(last) * 1_000) / (last.length * everyMs)
  })
}

function sums(counts: readonly number[]): number[] {
  let sum = 0
  return counts.map(count => {
    sum += count
    return sum
  })
}

const quantities: readonly {
  readonly name: string
  readonly title: string
  readonly yLabel: string
  readonly isLogarithmic?: true
  readonly of: (series: Series) => Values
}[] = [
  {
    name: 'purchases',
    title: 'Purchases delivered',
    yLabel: 'purchases in the last second',
    of: ({ delivered, everyMs }) => perSecond(delivered, everyMs),
  },
  {
    name: 'latency',
    title: 'Latency of purchases, from when they were due',
    yLabel: 'milliseconds',
    isLogarithmic: true,
    of: ({ latencyP50 }) => latencyP50,
  },
  { name: 'tokens', title: 'Tokens decided so far', yLabel: 'tokens', of: ({ tokens }) => sums(tokens) },
  {
    name: 'verdicts',
    title: 'Latency of verdicts on token blocks',
    yLabel: 'milliseconds',
    isLogarithmic: true,
    of: ({ verdictP50 }) => verdictP50,
  },
  {
    name: 'views',
    title: 'Views for each block',
    yLabel: 'views',
    of: ({ viewsPerBlock }) => viewsPerBlock,
  },
]

/** Median and band of runs with stretches of the same length; where none of them has a value the line breaks off. */
function pointsOf(all: readonly Values[], everyMs: number, endMs: number): ChartPoint[] {
  return Array.from({ length: Math.floor(endMs / everyMs) }, (_, at) => {
    const known = all.flatMap(values => values[at] ?? [])
    const x = ((at + 1) * everyMs) / 1_000
    if (known.length === 0) return { x, y: Number.NaN, low: null, high: null }
    const [low, high] = band.map(share => percentile(known, share)!)
    return { x, y: percentile(known, 0.5)!, low: low!, high: high! }
  })
}

/** Returns the marks of phases and faults that all manifests share, and whether any others were left out. */
function sharedMarks(manifests: readonly Manifest[]): { marks: ChartMark[]; isPartial: boolean } {
  const all = manifests.map(marksOf)
  const marks = all[0]!.filter(mark => all.every(own => own.some(other => isDeepStrictEqual(mark, other))))
  return { marks, isPartial: all.some(own => own.length > marks.length) }
}

/**
 * An SVG for each quantity that any run gave, by name; a line for each point of a sweep. `manifests` has one for each line, and `results` are those of the
 * report's runs, in their order.
 */
export function timeCharts(
  manifests: readonly Manifest[],
  report: RunsReport,
  results: readonly RunResult[],
): ReadonlyMap<string, string> {
  const { experiment, title, engine, runs } = report
  const seeds = new Set(runs.map(({ seed }) => seed)).size
  const labelOfRun = runs.map(run => pointText(report, run).join(' ') || 'median')
  const labels = [...new Set(labelOfRun)]
  const resultsOf = (label: string): RunResult[] => results.filter((_, at) => labelOfRun[at] === label)
  const { marks, isPartial } = sharedMarks(
    manifests.map(manifest => ({
      ...manifest,
      faults: manifest.faults.filter(({ action }) => givesFault(engine, action)),
    })),
  )
  const drawn = quantities.flatMap(({ name, title: what, yLabel, isLogarithmic = false, of }) => {
    const series = labels.map((label, at) => {
      const own = resultsOf(label).map(result => result.series)
      return { label, points: pointsOf(own.map(of), own[0]!.everyMs, plannedMs(manifests[at]!)) }
    })
    if (series.every(({ points }) => points.every(({ y }) => Number.isNaN(y)))) return []
    const subtitle = `${engine}, ${counted(seeds, 'seed')}; lines: medians of the runs, bands: from the 10th to the 90th percentile`
    const chart = drawChart({
      title: `${experiment}: ${title}`,
      subtitle,
      xLabel: `seconds since the first payment${isPartial ? ' (faults that differ between the lines are not marked)' : ''}`,
      marks,
      panels: [{ title: what, yLabel, isLogarithmic, series }],
    })
    return [[name, chart] as const]
  })
  return new Map(drawn)
}
