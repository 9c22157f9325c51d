// Draws a chart as a standalone SVG: lines, intervals as bands or single runs as dots, a legend and axis labels.
// The caption is not drawn, because a paper sets its own. The SVG has it as its `title` and `desc`.
import * as Plot from '@observablehq/plot'
import { drawPlot, escapeText, shortNumbers } from './drawing.ts'

export interface ChartPoint {
  readonly x: number
  /** The mean or median of what was seen there; NaN breaks the line. */
  readonly y: number
  /** Ends of the interval; null if it is not known. */
  readonly low: number | null
  readonly high: number | null
}

export interface ChartSeries {
  /** Colour and legend entry; series of several panels share one. */
  readonly label: string
  readonly points: readonly ChartPoint[]
  /** Single runs behind the line's points. One whose outcome is unknown is drawn as a cross. */
  readonly dots?: readonly { readonly x: number; readonly y: number; readonly isUnknown?: boolean }[]
}

/** One of the pictures that stand side by side, two in a row. */
export interface ChartPanel {
  readonly title: string
  readonly yLabel: string
  readonly isLogarithmic: boolean
  readonly series: readonly ChartSeries[]
}

/** Something that happened at a place of the x axis, or lasted for a stretch of it. */
export interface ChartMark {
  readonly from: number
  readonly to: number
  readonly text: string
}

export interface Chart {
  readonly title: string
  /** What was held fixed. */
  readonly subtitle: string
  readonly xLabel: string
  /** The ticks of the x axis, with their labels. By default they are chosen automatically. */
  readonly xTicks?: readonly { readonly x: number; readonly name: string }[]
  /** The x axis begins at 0, instead of at the smallest value. */
  readonly isFromZero?: boolean
  readonly marks?: readonly ChartMark[]
  readonly panels: readonly ChartPanel[]
}

// Colours that people with any colour vision tell apart (Okabe and Ito), and an ordered row for numbers (viridis).
const modelColours: Readonly<Record<string, string>> = {
  optimistic: '#009e73',
  neutral: '#0072b2',
  pessimistic: '#d55e00',
}
const orderedColours = ['#440154', '#414487', '#2a788e', '#22a884', '#7ad151', '#d4b106']

/** Width of a panel where it stands alone, and where it stands beside another. */
const panelWidths = [720, 500] as const
const panelsPerRow = 2
const panelHeight = 360
const rowGap = 14
/** Padding for the outer halves of the first and the last tick label. */
const namedInset = 32
const headHeight = 28
const legendY = 14
const legendRowHeight = 18
const sideMargins = 100
/** What was broken is named above the plot, in rows of this height. */
const markRowHeight = 15
const markColour = '#a33c00'
/** A line with more points than this gets dots only for isolated points, which would otherwise be invisible. */
const dottedMax = 32
/** The axis for values that are all 0, which have no range of their own. */
const onlyZero = { domain: [0, 1] }
/** Enough for a digit or an average letter, in pixels. */
const letterWidth = 7.3
const panelTitleY = 14
const fontFamily = 'Helvetica, Arial, sans-serif'
const panelFont = 'font-size="13" text-anchor="middle" fill="currentColor"'

function coloursOf(labels: readonly string[]): Map<string, string> {
  return new Map(
    labels.map((label, at) => {
      const step = labels.length < 2 ? 0 : Math.round((at * (orderedColours.length - 1)) / (labels.length - 1))
      // With more lines than ordered colours, the hues are spread evenly, so that no two lines share one.
      const spread = `hsl(${Math.round(280 - (280 * at) / (labels.length - 1))},70%,${at % 2 === 0 ? 35 : 55}%)`
      return [
        label,
        modelColours[label.replace(/^.*=/, '')] ??
          (labels.length > orderedColours.length ? spread : orderedColours[step]!),
      ]
    }),
  )
}

/** The chart as SVG text. */
export function drawChart(chart: Chart): string {
  const colours = coloursOf([...new Set(chart.panels.flatMap(({ series }) => series.map(({ label }) => label)))])
  const columns = Math.min(chart.panels.length, panelsPerRow)
  const panelWidth = columns === 1 ? panelWidths[0] : panelWidths[1]
  const width = columns * panelWidth
  const legend = legendOf(colours, width)
  const top = headHeight + legend.extraHeight
  const height = top + Math.ceil(chart.panels.length / columns) * (panelHeight + rowGap)
  const panels = chart.panels.map((panel, at) => {
    const marks = drawPanel(panel, chart, colours, panelWidth)
    const x = (at % columns) * panelWidth
    const y = top + Math.floor(at / columns) * (panelHeight + rowGap)
    return `<g transform="translate(${x},${y})" ${panelFont}>${marks}</g>`
  })
  const open = `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}"`
  const background = `<rect width="${width}" height="${height}" fill="white"/>`
  const caption = `<title>${escapeText(chart.title)}</title><desc>${escapeText(chart.subtitle)}</desc>`
  const body = [caption, background, legend.svg, ...panels].join('\n')
  return `${shortNumbers(`${open} font-family="${fontFamily}">\n${body}`)}\n</svg>\n`
}

/** Returns a drawn chart as a figure for a page, with its subtitle below it. */
export const captioned = (svg: string): string =>
  `<figure class="drawn">${svg}<figcaption>${/<desc>([^<]*)/.exec(svg)?.[1] ?? ''}</figcaption></figure>`

function drawPanel(
  { title, yLabel, isLogarithmic, series }: ChartPanel,
  { xLabel, xTicks, isFromZero, marks: events = [] }: Chart,
  colours: ReadonlyMap<string, string>,
  width: number,
): string {
  const rows = series.flatMap(({ label, points }) => points.map(point => ({ ...point, label })))
  // A logarithmic axis cannot show an interval that reaches 0.
  const bands = rows.filter(({ y, low }) => Number.isNaN(y) || (low !== null && (!isLogarithmic || low > 0)))
  const dots = series.flatMap(one => (one.dots ?? []).map(dot => ({ ...dot, label: one.label })))
  const unknown = dots.filter(dot => dot.isUnknown)
  const ticks = xTicks ? namedTicks(xTicks, width - sideMargins - 2 * namedInset) : { ticks: 8 }
  const xs = [...rows, ...dots].map(({ x }) => x)
  const end = Math.max(...xs)
  const named = placed(events, (width - sideMargins) / end)
  const marginTop = 28 + markRowHeight * Math.max(0, ...named.map(({ row }) => row + 1))
  const marks = drawPlot({
    width,
    height: panelHeight,
    marginTop,
    marginRight: 24,
    marginBottom: 48,
    // Millions need room beside the axis label.
    marginLeft: rows.some(({ y }) => y >= 1_000_000) ? 100 : 76,
    color: { domain: [...colours.keys()], range: [...colours.values()] },
    x: {
      label: xLabel,
      labelAnchor: 'center',
      labelArrow: 'none',
      ...ticks,
      ...(isFromZero && { zero: true }),
      ...(!xTicks && xs.every(x => x === 0) && onlyZero),
      ...(events.length > 0 ? { domain: [0, end] } : { inset: xTicks ? namedInset : 4 }),
    },
    y: {
      label: yLabel,
      labelAnchor: 'center',
      labelArrow: 'none',
      grid: true,
      ...(isLogarithmic ? { type: 'log' as const, tickFormat: '~g', ticks: 5 } : { nice: true, ticks: 8 }),
      ...(!isLogarithmic && [...rows, ...dots].every(({ y }) => !y) && onlyZero),
    },
    marks: [
      ...marksIn(events, named),
      ...(isLogarithmic ? [] : [Plot.ruleY([0], { strokeOpacity: 0.5 })]),
      Plot.areaY(bands, {
        x: 'x',
        z: 'label',
        y1: ({ low }) => low ?? Number.NaN,
        y2: ({ high }) => high ?? Number.NaN,
        fill: 'label',
        fillOpacity: 0.18,
      }),
      Plot.dot(
        dots.filter(dot => !dot.isUnknown),
        { x: 'x', y: 'y', stroke: 'label', strokeOpacity: 0.6, r: 2.4 },
      ),
      ...(unknown.length > 0 ? [Plot.dot(unknown, { x: 'x', y: 'y', stroke: 'label', symbol: 'times', r: 5 })] : []),
      Plot.lineY(rows, { x: 'x', z: 'label', y: 'y', stroke: 'label', strokeWidth: 1.8 }),
      Plot.dot(series.flatMap(dotted), { x: 'x', y: 'y', fill: 'label', r: 2.8 }),
    ],
  })
  const head = `<text x="64" y="${panelTitleY}" text-anchor="start" font-weight="bold">${escapeText(title)}</text>`
  return head + marks
}

/** Moves a tick's name to a second row if it would run into its neighbour, and leaves it out if that row is full too. */
function namedTicks(ticks: NonNullable<Chart['xTicks']>, width: number): Plot.ScaleOptions {
  const sorted = ticks.toSorted((a, b) => a.x - b.x)
  const scale = width / (sorted.at(-1)!.x - sorted[0]!.x || 1)
  const freeFrom = [Number.NEGATIVE_INFINITY, Number.NEGATIVE_INFINITY]
  const names = new Map<number, string>()
  for (const { x, name } of sorted) {
    const half = (name.length * letterWidth) / 2 + 2
    const row = freeFrom.findIndex(from => from <= x * scale - half)
    if (row < 0) continue
    freeFrom[row] = x * scale + half
    names.set(x, '\n'.repeat(row) + name)
  }
  const xs = sorted.map(({ x }) => x)
  // The axis spans all ticks, also those at which nothing was measured.
  return { ticks: xs, domain: [xs[0], xs.at(-1)], tickFormat: (x: number) => names.get(x) ?? '' }
}

/** Points of a line that are drawn as dots too. */
function dotted({ label, points }: ChartSeries): (ChartPoint & { readonly label: string })[] {
  const isGap = (at: number): boolean => Number.isNaN(points[at]?.y ?? Number.NaN)
  return points
    .filter((_, at) => points.length <= dottedMax || (!isGap(at) && isGap(at - 1) && isGap(at + 1)))
    .map(point => ({ ...point, label }))
}

/**
 * Assigns each mark's label to the first row above the plot that has room for it. `scale` is in pixels per unit of x.
 */
function placed(events: readonly ChartMark[], scale: number): (ChartMark & { readonly row: number })[] {
  const freeFrom: number[] = []
  return events
    .filter(({ text }) => text !== '')
    .toSorted((a, b) => a.from - b.from)
    .map(event => {
      const free = freeFrom.findIndex(x => x <= event.from * scale)
      const row = free < 0 ? freeFrom.length : free
      freeFrom[row] = event.from * scale + event.text.length * letterWidth + 12
      return { ...event, row }
    })
}

/** Draws lasting events as shaded areas and momentary ones as lines, with their labels. */
const marksIn = (events: readonly ChartMark[], named: ReturnType<typeof placed>): Plot.Markish[] => [
  Plot.rectX(
    events.filter(({ from, to }) => to > from),
    { x1: 'from', x2: 'to', fill: markColour, fillOpacity: 0.12 },
  ),
  Plot.ruleX(
    events.filter(({ from, to }) => to <= from),
    { x: 'from', stroke: markColour, strokeDasharray: '4 3' },
  ),
  ...named.map(event =>
    Plot.text([event], {
      x: 'from',
      text: 'text',
      frameAnchor: 'top',
      textAnchor: 'start',
      lineAnchor: 'bottom',
      dy: -7 - markRowHeight * event.row,
      fill: markColour,
    }),
  ),
]

/** Entries that do not fit the width go into further rows, which take `extraHeight`. */
function legendOf(colours: ReadonlyMap<string, string>, width: number): { svg: string; extraHeight: number } {
  let [x, y] = [16, legendY]
  const svg = [...colours]
    .map(([label, colour]) => {
      if (x > 16 && x + 28 + label.length * 6.6 > width) [x, y] = [16, y + legendRowHeight]
      const entry =
        `<line x1="${x}" x2="${x + 22}" y1="${y}" y2="${y}" stroke="${colour}" stroke-width="2"/>` +
        `<circle cx="${x + 11}" cy="${y}" r="3" fill="${colour}"/>` +
        `<text x="${x + 28}" y="${y + 4}" text-anchor="start" font-size="13">${escapeText(label)}</text>`
      x += 50 + label.length * 7.2
      return entry
    })
    .join('')
  return { svg, extraHeight: y - legendY }
}
