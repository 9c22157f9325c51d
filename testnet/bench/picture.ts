// Draws the rows of benchmarks that vary something: a panel for each quantity, and a line for each system.
import { type ChartPanel, drawChart } from '../shared/chart.ts'
import type { BenchRow } from './row.ts'

const distinct = <T>(values: readonly T[]): T[] => [...new Set(values)]

/** Returns an SVG; undefined if no row has a place in one. All that have one must vary the same thing. */
export function benchPicture(rows: readonly BenchRow[], subtitle: string): string | undefined {
  const drawn = rows.flatMap(({ place, value, unit }) => (place ? [{ ...place, value, unit }] : []))
  if (drawn.length === 0) return undefined
  const xs = distinct(drawn.map(({ x }) => x)).toSorted((a, b) => a - b)
  const panelOf = (title: string): ChartPanel => {
    const own = drawn.filter(({ quantity }) => quantity === title)
    const series = distinct(own.map(({ system }) => system)).map(label => ({
      label,
      points: own
        .filter(({ system }) => system === label)
        .map(({ x, value }) => ({ x: xs.indexOf(x), y: value, low: null, high: null })),
    }))
    return { title, yLabel: own[0]!.unit, isLogarithmic: false, series }
  }
  const { varied } = drawn[0]!
  return drawChart({
    title: `The ledger by the number of ${varied}`,
    subtitle,
    xLabel: varied,
    xTicks: xs.map((value, x) => ({ x, name: String(value) })),
    panels: distinct(drawn.map(({ quantity }) => quantity)).map(panelOf),
  })
}
