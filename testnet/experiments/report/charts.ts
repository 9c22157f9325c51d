// The pictures of a report over time: what was broken, throughput, latency and views. Each is drawn for a wide and for a narrow page; colours are names of
// the style sheet's, so that they follow light and dark.
import * as Plot from '@observablehq/plot'
import type { ExperimentReport, ReportedFault } from '../report.ts'
import { type Frame, givenFaults, phaseEdges, pictured, seconds } from './frame.ts'
import { timeText } from './text.ts'

/** Shades the times of faults. Where there is room, each shade gets the number that the fault has in the list. */
function shades(report: ExperimentReport, frame: Frame): Plot.Markish[] {
  const faults = givenFaults(report)
  const lasting = faults.filter(({ fromMs, toMs }) => toMs > fromMs)
  const sudden = faults.filter(({ fromMs, toMs }) => toMs <= fromMs)
  const numbered: { x: number; text: string }[] = []
  const named = new Set<number>()
  let freeFrom = Number.NEGATIVE_INFINITY
  for (const { fromMs, fault } of faults) {
    const x = seconds(fromMs)
    // A repeated fault is numbered only once.
    if (x < freeFrom || named.has(fault)) continue
    named.add(fault)
    numbered.push({ x, text: String(fault + 1) })
    freeFrom = x + 16 / frame.scale
  }
  return [
    Plot.rect(lasting, {
      x1: fault => seconds(fault.fromMs),
      x2: fault => seconds(fault.toMs),
      fill: 'var(--shade)',
      fillOpacity: 0.16,
    }),
    Plot.ruleX(sudden, { x: fault => seconds(fault.fromMs), stroke: 'var(--shade)', strokeWidth: 1.5 }),
    Plot.text(numbered, {
      x: 'x',
      text: 'text',
      frameAnchor: 'top',
      textAnchor: 'start',
      dx: 2,
      dy: -13,
      fill: 'var(--fault-ink)',
      fontWeight: 'bold',
    }),
    Plot.ruleX(phaseEdges(report), { x: 'x', stroke: 'var(--muted)', strokeDasharray: '2 3' }),
  ]
}

const rowHeight = 24

/** What was broken when, a row for each fault of the file. */
export function faultChart(report: ExperimentReport): string {
  const faults = report.faults
  const rows = [...new Set(faults.map(({ fault }) => fault))].sort((a, b) => a - b)
  const height = 46 + Math.max(1, rows.length) * rowHeight
  return pictured(report, 'Faults over time', height, frame => {
    const rowOf = ({ fault }: ReportedFault): number => rows.indexOf(fault)
    const labels = rows.map((row, at) =>
      labelOf(
        faults.filter(({ fault }) => fault === row),
        at,
        frame,
      ),
    )
    return {
      y: { domain: [0, Math.max(1, rows.length)], reverse: true, axis: null },
      marks: [
        Plot.ruleX(phaseEdges(report), { x: 'x', stroke: 'var(--muted)', strokeDasharray: '2 3' }),
        ...phaseNames(report, frame),
        Plot.dot(
          faults.filter(({ skipped }) => skipped !== undefined),
          {
            x: ({ fromMs }) => seconds(fromMs),
            y: fault => rowOf(fault) + 0.5,
            symbol: 'times',
            stroke: 'var(--muted)',
          },
        ),
        Plot.rect(givenFaults(report), {
          x1: fault => seconds(fault.fromMs),
          // Give a momentary fault a minimum width, so that it is visible.
          x2: fault => Math.max(seconds(fault.toMs), seconds(fault.fromMs) + 3 / frame.scale),
          y1: fault => rowOf(fault) + 0.14,
          y2: fault => rowOf(fault) + 0.86,
          rx: 3,
          fill: 'var(--fault)',
          title: ({ action, fromMs, toMs }) => `${action}, ${timeText(fromMs)} to ${timeText(toMs)}`,
        }),
        ...(['start', 'end'] as const).map(textAnchor =>
          Plot.text(
            labels.filter(label => label.textAnchor === textAnchor),
            { x: 'x', y: 'y', text: 'text', textAnchor, fill: 'var(--ink)', stroke: 'var(--paper)', strokeWidth: 3 },
          ),
        ),
      ],
    }
  })
}

/** The pixels that the longest name of a phase takes. */
const phaseWidth = 66

/** Labels the start of each phase. If two labels would overlap, only the later one is drawn. */
function phaseNames(report: ExperimentReport, frame: Frame): Plot.Markish[] {
  const isLate = ({ x }: { x: number }): boolean => (frame.endS - x) * frame.scale < phaseWidth
  let takenFrom = Number.POSITIVE_INFINITY
  const shown = phaseEdges(report)
    .toReversed()
    .filter(edge => {
      const left = edge.x * frame.scale - (isLate(edge) ? phaseWidth : 0)
      if (left + phaseWidth > takenFrom) return false
      takenFrom = left
      return true
    })
  return (['start', 'end'] as const).map(textAnchor =>
    Plot.text(
      shown.filter(edge => isLate(edge) === (textAnchor === 'end')),
      {
        x: 'x',
        text: 'text',
        frameAnchor: 'top',
        textAnchor,
        dx: textAnchor === 'end' ? -3 : 3,
        dy: -12,
        fill: 'var(--muted)',
      },
    ),
  )
}

/** Places a fault's label to the right of its bars or to their left. If neither has room, it stands on them. */
function labelOf(times: readonly ReportedFault[], row: number, frame: Frame) {
  const { fromMs } = times[0]!
  const { fault, skipped, nodes, action } = times.find(one => one.skipped === undefined) ?? times[0]!
  const who = nodes.length > 0 && nodes.length < 4 ? ` ${nodes.join(' ')}` : ''
  const full = `${fault + 1}  ${action}${who}${skipped === undefined ? '' : ' (no effect)'}`
  const text = full.length > 40 ? `${full.slice(0, 39)}…` : full
  const gap = (skipped === undefined ? 6 : 9) / frame.scale
  const after = seconds(times.at(-1)!.toMs) + gap
  const before = seconds(fromMs) - gap
  const width = (text.length * 6.4) / frame.scale
  if (after + width <= frame.endS) return { x: after, y: row + 0.5, text, textAnchor: 'start' }
  return before >= width
    ? { x: before, y: row + 0.5, text, textAnchor: 'end' }
    : { x: Math.max(0, Math.min(before + 2 * gap, frame.endS - width)), y: row + 0.5, text, textAnchor: 'start' }
}

interface Point {
  readonly x: number
  /** NaN if a line breaks off. */
  readonly y: number
}

/** A line bridges a gap of up to this many intervals. */
const bridgedMax = 4

/** Returns a point for each interval's value, at the interval's middle in seconds. A long gap breaks the line. */
function pointsOf(
  { everyMs }: ExperimentReport['series'],
  values: readonly (number | undefined | null)[],
): readonly Point[] {
  const points: Point[] = []
  let last = 0
  for (const [at, y] of values.entries()) {
    if (y === undefined || y === null) continue
    const x = seconds((at + 0.5) * everyMs)
    if (at - last > bridgedMax) points.push({ x, y: Number.NaN })
    points.push({ x, y })
    last = at
  }
  return points
}

/** Draws a quantity over time, with faults shaded in the background. */
const overTime = (
  report: ExperimentReport,
  label: string,
  height: number,
  y: Plot.ScaleOptions,
  draw: (frame: Frame) => Plot.Markish[],
): string =>
  pictured(report, label, height, frame => ({
    y: { label: null, grid: true, ...y },
    marks: [...shades(report, frame), ...draw(frame)],
  }))

const valuesOf = (points: readonly Point[]): number[] => points.flatMap(({ y }) => (Number.isNaN(y) ? [] : [y]))

/** Purchases delivered in a second. */
export function purchasesChart(report: ExperimentReport): string {
  const { series } = report
  const rates = series.delivered.map(count => (count * 1_000) / series.everyMs)
  const points = pointsOf(series, rates)
  const y = { ticks: 4, domain: [0, Math.max(1, ...rates) * 1.06] }
  return overTime(report, 'Purchases delivered in each second, over time', 180, y, () => [
    Plot.areaY(points, { x: 'x', y: 'y', curve: 'step', fill: 'var(--first)', fillOpacity: 0.28 }),
    Plot.lineY(points, { x: 'x', y: 'y', curve: 'step', stroke: 'var(--first)', strokeWidth: 1.6 }),
    Plot.ruleY([0], { stroke: 'var(--muted)' }),
  ])
}

/** Draws decided tokens as bars. Tokens are decided a block at a time, so gaps between the bars are normal. */
export function tokensChart(report: ExperimentReport): string {
  const { everyMs, tokens } = report.series
  const bars = tokens.flatMap((count, at) => (count === 0 ? [] : [{ from: seconds(at * everyMs), count }]))
  const y = { ticks: 4, domain: [0, Math.max(1, ...tokens) * 1.06] }
  return overTime(report, 'Tokens decided, over time', 130, y, () => [
    Plot.rectY(bars, { x1: 'from', x2: ({ from }) => from + seconds(everyMs), y: 'count', fill: 'var(--third)' }),
    Plot.ruleY([0], { stroke: 'var(--muted)' }),
  ])
}

/** 1, 2 and 5 of each power of ten within the bounds. */
function logTicks([low, high]: readonly [number, number]): number[] {
  const ticks: number[] = []
  for (let power = 1; power <= high; power *= 10)
    for (const factor of high / low > 300 ? [1] : [1, 2, 5])
      if (factor * power >= low && factor * power <= high) ticks.push(factor * power)
  return ticks
}

const tickText = (ms: number): string => (ms < 1_000 ? `${ms} ms` : `${ms / 1_000} s`)

/** Draws the latency of purchases or verdicts. The axis is logarithmic, because faults multiply latency. */
export function latencyChart(report: ExperimentReport, of: 'purchases' | 'verdicts'): string {
  const { latencyP50, latencyP99, verdictP50, verdictP99 } = report.series
  const [p50, p99] = of === 'purchases' ? [latencyP50, latencyP99] : [verdictP50, verdictP99]
  const atLeastOne = (values: readonly (number | undefined | null)[]): readonly Point[] =>
    pointsOf(report.series, values).map(({ x, y }) => ({ x, y: Math.max(1, y) }))
  const middle = atLeastOne(p50)
  const high = atLeastOne(p99)
  const all = valuesOf([...middle, ...high])
  const domain: [number, number] = all.length === 0 ? [1, 1_000] : [Math.min(...all) / 1.3, Math.max(...all) * 1.3]
  const y = { type: 'log', domain, ticks: logTicks(domain), tickFormat: tickText } as const
  return overTime(report, `Latency of ${of} over time, median and 99th percentile`, 180, y, () => [
    Plot.lineY(high, { x: 'x', y: 'y', stroke: 'var(--second)', strokeWidth: 1.4, strokeDasharray: '5 3' }),
    Plot.dot(high, { x: 'x', y: 'y', fill: 'var(--second)', r: 2 }),
    Plot.lineY(middle, { x: 'x', y: 'y', stroke: 'var(--first)', strokeWidth: 1.8 }),
    Plot.dot(middle, { x: 'x', y: 'y', fill: 'var(--first)', r: 2 }),
  ])
}

/** Views used up for each final block; one is as good as it gets. */
export function viewsChart(report: ExperimentReport): string {
  const points = pointsOf(report.series, report.series.viewsPerBlock)
  const top = Math.max(2, ...valuesOf(points))
  const y = { ticks: Math.min(4, Math.ceil(top)), domain: [0, top * 1.08] }
  return overTime(report, 'Views for each final block, over time', 130, y, ({ isNarrow }) => [
    Plot.ruleY([1], { stroke: 'var(--muted)', strokeDasharray: '4 3' }),
    Plot.ruleX(points, { x: 'x', y1: 0, y2: 'y', stroke: 'var(--third)', strokeWidth: isNarrow ? 1 : 2 }),
    Plot.dot(points, { x: 'x', y: 'y', fill: 'var(--third)', r: 2.4 }),
  ])
}
