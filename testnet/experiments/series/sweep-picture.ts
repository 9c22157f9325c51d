// A sweep's charts: one for each quantity, all runs as dots, and a line through their medians. With two
// swept keys, the first is the x axis, and each value of the second has a line.
import { unitsMs } from '../../../cli/terminal/durations.ts'
import { percentile } from '../../../cli/terminal/statistics.ts'
import { type Chart, type ChartSeries, drawChart } from '../../shared/chart.ts'
import { timeAt } from '../file/schema.ts'
import { parameterPath } from '../file/settings.ts'
import { type Quantity, quantities } from './quantities.ts'
import { isUnknown, type SweepReport, unknownNote } from './sweep.ts'

/** A value's place on an axis: a number, or a time in milliseconds; undefined for words. */
function placeOf(value: string): number | undefined {
  const [, count, unit] = /^([+-]?\d+(?:\.\d+)?)(ms|s|m|h)?$/.exec(value) ?? []
  return count === undefined ? undefined : Number(count) * unitsMs[unit ?? 'ms']!
}

/** Places of all values: their sizes if all have one, else their order. */
export function placesOf(values: readonly string[]): Map<string, number> {
  const sizes = values.map(placeOf)
  return new Map(values.map((value, at) => [value, sizes.includes(undefined) ? at : sizes[at]!]))
}

/** An SVG for each quantity that any run gave, by name. */
export function sweepCharts(report: SweepReport): ReadonlyMap<string, string> {
  const places = placesOf(report.values)
  const lineOf = (label: string, of: Quantity | 'recoveryBoundMs', secondValue?: string): ChartSeries => {
    const seen = report.runs.flatMap(run => {
      const y = run[of]
      return y === null || run.secondValue !== secondValue
        ? []
        : [{ x: places.get(run.value!)!, y, isUnknown: isUnknown(run) }]
    })
    const points = [...places.values()].flatMap(x => {
      const median = percentile(
        seen.filter(dot => dot.x === x && !dot.isUnknown).map(({ y }) => y),
        0.5,
      )
      return median === undefined ? [] : [{ x, y: median, low: null, high: null }]
    })
    return { label, points: points.toSorted((a, b) => a.x - b.x), dots: of === 'recoveryBoundMs' ? [] : seen }
  }
  const { experiment, title, parameter, values, secondParameter, secondValues, seeds, engine } = report
  const isTime = timeAt(parameterPath(parameter)) !== undefined
  const isSized = !values.map(placeOf).includes(undefined)
  const common: Omit<Chart, 'panels'> = {
    title: `${experiment}: ${title}`,
    subtitle: `${engine}; seeds ${seeds[0]} to ${seeds.at(-1)}, each a dot; lines: medians${unknownNote(report)}`,
    xLabel: isTime && isSized ? `${parameter} (ms)` : parameter,
    ...(isTime && isSized ? {} : { xTicks: [...places].map(([name, x]) => ({ name, x })) }),
  }
  const drawn = quantities.flatMap(({ of, chart: { name, title: what, label }, unit: yLabel }) => {
    const bound = of === 'recoveryMs' ? [lineOf('allowed (I9)', 'recoveryBoundMs')] : []
    const lines = secondValues?.map(value => lineOf(`${secondParameter}=${value}`, of, value))
    const series = (lines ?? [lineOf(label, of), ...bound]).filter(
      ({ points, dots = [] }) => points.length + dots.length > 0,
    )
    if (series.length === 0) return []
    return [[name, drawChart({ ...common, panels: [{ title: what, yLabel, isLogarithmic: false, series }] })] as const]
  })
  return new Map(drawn)
}
