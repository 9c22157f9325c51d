// Writes the output of many runs: the report as JSON and HTML, CSV tables of runs and time series, and each chart as
// SVG.
import { mkdirSync } from 'node:fs'
import * as path from 'node:path'
import { writeAtomic } from '../../../node/platform/runtime/files.ts'
import { groupBy } from '../../../node/platform/runtime/lists.ts'
import { toJson } from '../../../proto/formatting.ts'
import { type ChartPanel, drawChart } from '../../shared/chart.ts'
import type { Manifest } from '../file/manifest.ts'
import type { RunResult } from '../measures.ts'
import type { SeedsReport } from '../seeds.ts'
import { runsPage } from './runs-page.ts'
import { isUnknown, mediansOf, type SweepReport, sweptColumns, unknownNote } from './sweep.ts'
import { placesOf, sweepCharts } from './sweep-picture.ts'
import { meansCsv, runsCsv, seriesCsv } from './tables.ts'
import { timeCharts } from './time-charts.ts'

// The curve of a sweep over the load: latency against the throughput that was reached, with a line for each value of
// the other swept key.

const latencies = [
  { of: 'verdictP50', title: 'Verdict on a token block, median' },
  { of: 'latencyP50', title: 'Purchase, median' },
] as const

/** Returns the SVG under its name; nothing if the sweep leaves the load alone, or no run gave a latency. */
export function curveChart(report: SweepReport): ReadonlyMap<string, string> {
  const { experiment, title, engine, seeds, runs } = report
  const medians = mediansOf(
    report.medians,
    runs.filter(run => !isUnknown(run)),
  )
  const keys = sweptColumns(report)
  const load = keys.find(({ head }) => head.endsWith('.rate') && isLoad(head)) ?? keys.find(({ head }) => isLoad(head))
  if (!load) return new Map()
  const other = keys.find(key => key !== load)
  const labelOf = (row: (typeof medians | typeof runs)[number]): string =>
    other ? `${other.head}=${other.cell(row)}` : 'median'
  const places = placesOf([...new Set(medians.map(load.cell))])
  // A line follows the offered load. Beyond saturation the throughput may fall, and the line then bends back.
  const rising = medians.toSorted((a, b) => places.get(load.cell(a))! - places.get(load.cell(b))!)
  const panels = latencies.flatMap(({ of, title: what }): ChartPanel[] => {
    const placed = (rows: typeof medians | typeof runs) =>
      rows.flatMap(row => {
        const { tokensPerSecond: x, [of]: y } = row
        return x === null || y === null
          ? []
          : { x, y, low: null, high: null, isUnknown: 'seed' in row && isUnknown(row) }
      })
    const series = [...groupBy(rising, labelOf)].map(([label, rows]) => ({
      label,
      points: placed(rows),
      dots: placed(runs.filter(run => labelOf(run) === label)),
    }))
    if (series.every(({ dots }) => dots.length === 0)) return []
    return [{ title: what, yLabel: 'milliseconds', isLogarithmic: false, series }]
  })
  if (panels.length === 0) return new Map()
  const loads = [...new Set(rising.map(load.cell))].join(', ')
  const seedsText =
    seeds.length === 1 ? `seed ${seeds[0]}` : `seeds ${seeds[0]} to ${seeds.at(-1)}, each a dot; lines: medians`
  const subtitle = `${engine}; ${load.head} = ${loads}; ${seedsText}${unknownNote(report)}`
  const xLabel = 'throughput (tokens decided per second)'
  return new Map([
    ['latency-throughput', drawChart({ title: `${experiment}: ${title}`, subtitle, xLabel, isFromZero: true, panels })],
  ])
}

/** Who cheats, and how far users are trusted, does not change how much they buy. */
const isLoad = (key: string): boolean => /^load\.(?!cheat|q$|trustModel)/.test(key)

/** `manifests` has one for each point of a sweep, else one. `results` are those of the report's runs, in their order. */
export function writeRuns(
  folder: string,
  manifests: readonly Manifest[],
  report: SeedsReport | SweepReport,
  results: readonly RunResult[],
): void {
  const isSweep = 'medians' in report
  const charts = new Map([
    ...(isSweep ? [...curveChart(report), ...sweepCharts(report)] : []),
    ...timeCharts(manifests, report, results),
  ])
  mkdirSync(path.join(folder, 'charts'), { recursive: true })
  for (const [chart, svg] of charts) writeAtomic(path.join(folder, 'charts', `${chart}.svg`), svg)
  writeAtomic(path.join(folder, 'runs.csv'), runsCsv(report))
  writeAtomic(path.join(folder, 'series.csv'), seriesCsv(report, results))
  if (isSweep) writeAtomic(path.join(folder, 'means.csv'), meansCsv(report))
  if (isSweep) writeAtomic(path.join(folder, 'differences.csv'), meansCsv(report, report.differences))
  const name = isSweep ? 'sweep' : 'seeds'
  writeAtomic(path.join(folder, `${name}.html`), runsPage(report, charts.values()))
  writeAtomic(path.join(folder, `${name}.json`), `${toJson(report, 2)}\n`)
}
