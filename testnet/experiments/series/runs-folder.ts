// Writes the output of many runs: the report as JSON and HTML, CSV tables of runs and time series, and each chart as
// SVG.
import { mkdirSync } from 'node:fs'
import * as path from 'node:path'
import { writeAtomic } from '../../../node/common/runtime/files.ts'
import { toJson } from '../../../proto/formatting.ts'
import type { Manifest } from '../file/manifest.ts'
import type { RunResult } from '../measures.ts'
import type { SeedsReport } from '../seeds.ts'
import { curveChart } from './curve.ts'
import { runsPage } from './runs-page.ts'
import type { SweepReport } from './sweep.ts'
import { sweepCharts } from './sweep-picture.ts'
import { meansCsv, runsCsv, seriesCsv } from './tables.ts'
import { timeCharts } from './time-charts.ts'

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
  mkdirSync(path.join(folder, 'charts'))
  for (const [chart, svg] of charts) writeAtomic(path.join(folder, 'charts', `${chart}.svg`), svg)
  writeAtomic(path.join(folder, 'runs.csv'), runsCsv(report))
  writeAtomic(path.join(folder, 'series.csv'), seriesCsv(report, results))
  if (isSweep) writeAtomic(path.join(folder, 'means.csv'), meansCsv(report))
  const name = isSweep ? 'sweep' : 'seeds'
  writeAtomic(path.join(folder, `${name}.html`), runsPage(report, charts.values()))
  writeAtomic(path.join(folder, `${name}.json`), `${toJson(report, 2)}\n`)
}
