// Draws a violation as a sequence diagram: a lane for each validator, and a row for each step, with its words beside it.
// Rows have equal heights, so the picture shows the order of events and not their distance in time.
import { palette } from '../../../cli/terminal/palette.ts'
import { counted } from '../../../proto/formatting.ts'
import { escapeText, shortNumbers } from '../../shared/drawing.ts'
import type { DiagramStep, ViolationDiagram } from '../report.ts'
import { viewText } from './violation.ts'

const [width, lanesLeft, lanesWidth, wordsLeft] = [1_000, 64, 500, 580]
const [headHeight, top, rowHeight] = [50, 122, 16]
/** So many characters of the title fit into the picture. */
const titleMax = 105

/** The blocks of the violation's views get these, in the order in which they appear. */
const blockColours = ['first', 'second', 'third']

const strokes = { proposal: 'stroke-width="2.4"', vote: 'stroke-width="1"', certificate: 'stroke-dasharray="4 3"' }

const label = (x: number, y: number, colour: string, words: string, more = ''): string =>
  `<text x="${x}" y="${y + 4}" fill="var(--${colour})" ${more}>${escapeText(words)}</text>`

const diamond = (x: number, y: number, colour: string): string =>
  `<path d="M${x} ${y - 7}l7 7l-7 7l-7 -7z" fill="var(--${colour})"/>`

const ring = (x: number, y: number): string =>
  `<circle cx="${x}" cy="${y}" r="6" fill="none" stroke="var(--fail)" stroke-width="2"/>`

/** An arrow that ends in a cross if the message was lost. */
function arrow(from: readonly [number, number], to: readonly [number, number], style: string, isLost = false): string {
  const degrees = (Math.atan2(to[1] - from[1], to[0] - from[0]) * 180) / Math.PI
  const head = isLost ? 'M-4 -4l8 8m0 -8l-8 8' : 'M-7 -3L0 0L-7 3'
  return `<g fill="none" ${style}><path d="M${from}L${to}"/><path d="${head}" stroke-dasharray="none" transform="translate(${to}) rotate(${degrees})"/></g>`
}

function legend(y: number): string {
  const kinds = Object.entries(strokes).map(([kind, stroke], at) => {
    const x = 8 + at * 112
    return arrow([x, y], [x + 28, y], `stroke="var(--ink)" ${stroke}`) + label(x + 34, y, 'muted', kind)
  })
  return [
    ...kinds,
    arrow([354, y], [378, y], 'stroke="var(--ink)"', true) + label(390, y, 'muted', 'lost'),
    diamond(442, y, 'ink') + label(455, y, 'muted', 'final'),
    ring(512, y) + label(524, y, 'muted', 'evidence: the sender signed two that conflict'),
    label(width - 8, y, 'muted', 'a colour for each block', 'text-anchor="end"'),
  ].join('')
}

const laneX = ({ lanes }: ViolationDiagram, node: string): number =>
  lanesLeft + ((lanes.findIndex(({ name }) => name === node) + 0.5) * lanesWidth) / lanes.length

function lanesOf(diagram: ViolationDiagram, bottom: number): string[] {
  const centred = 'text-anchor="middle"'
  const half = Math.min(56, lanesWidth / diagram.lanes.length / 2 - 1)
  return diagram.lanes.map(({ name, isAdversary, accusedBy }) => {
    const x = laneX(diagram, name)
    const accused = half > 50 && accusedBy.length < 3 ? `accused by ${accusedBy.join(', ')}` : 'accused'
    return [
      `<path d="M${x} ${headHeight + 36}V${bottom}" stroke="var(--${isAdversary ? 'adversary' : 'line'})" stroke-width="5"/>`,
      `<rect x="${x - half}" y="${headHeight + 8}" width="${2 * half}" height="38" rx="5" fill="var(--${isAdversary ? 'adversary' : 'voting'})"/>`,
      label(x, headHeight + 19, 'ink', isAdversary ? `${name} lies` : name, `${centred} font-weight="bold"`),
      accusedBy.length > 0 ? label(x, headHeight + 35, 'ink', accused, `${centred} font-size="11"`) : '',
    ].join('')
  })
}

function rowsOf(diagram: ViolationDiagram): string[] {
  const { steps, views } = diagram
  const blocks = [...new Set(steps.flatMap(({ view, block }) => (views.includes(view) && block) || []))]
  /** An arrival lies just above the first step that came after it. */
  const arrivalY = (atMs: number, sentIn: number): number => {
    const next = steps.findIndex((step, row) => row > sentIn && step.atMs >= atMs)
    return top + ((next < 0 ? steps.length : next) - 0.4) * rowHeight
  }
  const rowOf = ({ atMs, node, kind, view, block, text, isEvidence, to }: DiagramStep, row: number): string => {
    const [x, y, isCentral] = [laneX(diagram, node), top + row * rowHeight, views.includes(view)]
    const colour = blockColours[blocks.indexOf(block)] ?? (isCentral ? 'ink' : 'muted')
    const arrows = to.map(({ node: receiver, atMs: arrivedAt }) => {
      const style = `stroke="var(--${colour})" ${kind === 'final' ? '' : strokes[kind]} opacity="${isCentral ? 0.9 : 0.22}"`
      const end = laneX(diagram, receiver)
      if (arrivedAt === undefined) return arrow([x, y], [end + Math.sign(x - end) * 20, y + 6], style, true)
      return arrow([x, y], [end, arrivalY(arrivedAt, row)], style)
    })
    const receivers =
      to.length > 3
        ? `${to.length} others`
        : diagram.lanes.flatMap(({ name }) => (to.some(({ node }) => node === name) ? name : [])).join(' ')
    const words = kind === 'final' ? `${node} ${text}` : `${node} → ${receivers || 'nobody'}: ${text}`
    return [
      ...arrows,
      kind === 'final' ? diamond(x, y, colour) : `<circle cx="${x}" cy="${y}" r="2.5" fill="var(--${colour})"/>`,
      isEvidence ? ring(x, y) + label(width - 8, y, 'fail', 'evidence', 'text-anchor="end" font-weight="bold"') : '',
      label(lanesLeft - 8, y, 'muted', atMs.toFixed(0), 'text-anchor="end"'),
      label(wordsLeft + 14, y, colour, viewText(view), 'text-anchor="end"'),
      label(
        wordsLeft + 26,
        y,
        colour,
        words,
        isCentral && kind !== 'vote' && kind !== 'certificate' ? 'font-weight="bold"' : '',
      ),
    ].join('')
  }
  return steps.map(rowOf)
}

/** Returns an SVG that stands alone, and also fits into a page. */
export function drawDiagram(diagram: ViolationDiagram): string {
  const { invariant, text, steps, leftOut } = diagram
  const title = `${invariant} is broken: ${text}`
  const bottom = top + steps.length * rowHeight
  const omitted = [counted(leftOut.validators, 'validator'), counted(leftOut.steps, 'step')].filter(
    count => !count.startsWith('0 '),
  )
  const parts = [
    `<title>${escapeText(title)}</title><style>${palette}</style><rect width="100%" height="100%" fill="var(--paper)"/>`,
    label(
      8,
      14,
      'ink',
      title.length > titleMax ? `${title.slice(0, titleMax)}…` : title,
      'font-size="15" font-weight="bold"',
    ),
    legend(38),
    label(lanesLeft - 8, top - 20, 'muted', 'ms', 'text-anchor="end"'),
    label(wordsLeft + 14, top - 20, 'muted', 'view', 'text-anchor="end"'),
    ...lanesOf(diagram, bottom),
    ...rowsOf(diagram),
    omitted.length > 0 ? label(8, bottom + 12, 'muted', `Not shown: ${omitted.join(' and ')}.`) : '',
  ]
  const size = `width="${width}" height="${bottom + 26}" viewBox="0 0 ${width} ${bottom + 26}"`
  return `<svg xmlns="http://www.w3.org/2000/svg" role="img" ${size} font-family="system-ui, sans-serif" font-size="12">\n${shortNumbers(parts.join('\n'))}\n</svg>\n`
}
