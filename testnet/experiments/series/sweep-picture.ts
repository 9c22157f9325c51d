// A sweep's charts: all runs as dots, a line through their means, and a band for the 95 % intervals. With two swept
// keys, the first is the x axis, and each value of the second has a line.
import { unitsMs } from '../../../cli/terminal/durations.ts'
import { meanOf } from '../../paper/statistics.ts'
import { type Chart, type ChartPanel, type ChartSeries, drawChart } from '../../shared/chart.ts'
import { timeAt } from '../file/schema.ts'
import { parameterPath } from '../file/settings.ts'
import { type Quantity, quantities, trustQuantities } from './quantities.ts'
import { isUnknown, type SweepReport, unknownNote } from './sweep.ts'

/** Reads a swept value that is a time; undefined for any other. */
export function millisecondsOf(value: string): number | undefined {
  const [, count, unit] = /^([+-]?\d+(?:\.\d+)?)(ms|s|m|h)$/.exec(value) ?? []
  return unit === undefined ? undefined : Number(count) * unitsMs[unit]!
}

/** A value's place on an axis: a number, or a time in milliseconds; undefined for words. */
const placeOf = (value: string): number | undefined =>
  /^[+-]?\d+(\.\d+)?$/.test(value) ? Number(value) : millisecondsOf(value)

/** Places of all values: their sizes if all have one, else their order. */
export function placesOf(values: readonly string[]): Map<string, number> {
  const sizes = values.map(placeOf)
  return new Map(values.map((value, at) => [value, sizes.includes(undefined) ? at : sizes[at]!]))
}

/** Returns a quantity's line through the means with their intervals, and a dot for each run. */
function lineOf(report: SweepReport, label: string, of: Quantity, secondValue?: string): ChartSeries {
  const places = placesOf(report.values)
  const dots = report.runs.flatMap(run =>
    run[of] === null || run.secondValue !== secondValue
      ? []
      : { x: places.get(run.value!)!, y: run[of], isUnknown: isUnknown(run) },
  )
  const points = report.means.flatMap(point => {
    const seen = point[of]
    if (seen === null || point.secondValue !== secondValue) return []
    return { x: places.get(point.value)!, y: seen.mean, low: seen.low, high: seen.high }
  })
  return { label, points: points.toSorted((a, b) => a.x - b.x), dots }
}

/** Returns the line of the longest recovery that I9 allows. */
function boundOf({ runs, values }: SweepReport): ChartSeries {
  const points = [...placesOf(values)].flatMap(([value, x]) => {
    const bounds = runs.flatMap(run => (run.value === value && !isUnknown(run) ? (run.recoveryBoundMs ?? []) : []))
    return bounds.length === 0 ? [] : { x, y: meanOf(bounds), low: null, high: null }
  })
  return { label: 'allowed (I9)', points: points.toSorted((a, b) => a.x - b.x) }
}

/** Returns a quantity's panel; none if no run gave the quantity. */
function panelOf(report: SweepReport, of: Quantity, title: string, yLabel: string, label: string): ChartPanel[] {
  if (report.runs.every(run => run[of] === null)) return []
  const { secondParameter, secondValues } = report
  const lines = secondValues?.map(value => lineOf(report, `${secondParameter}=${value}`, of, value))
  const series = lines ?? [lineOf(report, label, of), ...(of === 'recoveryMs' ? [boundOf(report)] : [])]
  return [{ title, yLabel, isLogarithmic: false, series }]
}

/** Returns the charts as SVG, by name. */
export function sweepCharts(report: SweepReport): ReadonlyMap<string, string> {
  const { experiment, title, parameter, values, seeds, engine } = report
  const isTime = timeAt(parameterPath(parameter)) !== undefined
  const isSized = !values.map(placeOf).includes(undefined)
  const seedsText =
    seeds.length === 1
      ? `seed ${seeds[0]}`
      : `seeds ${seeds[0]} to ${seeds.at(-1)}, each a dot; lines: means; bands: 95 % intervals`
  const common: Omit<Chart, 'panels'> = {
    title: `${experiment}: ${title}`,
    subtitle: `${engine}; ${seedsText}${unknownNote(report)}`,
    xLabel: isTime && isSized ? `${parameter} (ms)` : parameter,
    ...(isTime && isSized ? {} : { xTicks: [...placesOf(values)].map(([name, x]) => ({ name, x })) }),
  }
  const ofSpeed = quantities.map(({ of, chart, unit }) => ({
    name: chart.name,
    panels: panelOf(report, of, chart.title, unit, chart.label),
  }))
  const ofTrust = {
    name: 'sweep-trust',
    panels: trustQuantities.flatMap(one => panelOf(report, one.of, one.title, one.unit, 'mean')),
  }
  const charts = report.runs.some(({ loss }) => loss) ? [ofTrust, ...ofSpeed] : [...ofSpeed, ofTrust]
  return new Map(
    charts
      .filter(({ panels }) => panels.length > 0)
      .map(({ name, panels }) => [name, drawChart({ ...common, panels })]),
  )
}
