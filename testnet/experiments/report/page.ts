// The page of a report.
import { isConsensusAlone } from '../file/scope.ts'
import { drawDiagram } from '../messages/diagram.ts'
import type { ExperimentReport } from '../report.ts'
import { faultChart, latencyChart, purchasesChart, tokensChart, viewsChart } from './charts.ts'
import { consensusPart } from './consensus-part.ts'
import { laneColours, lanesChart } from './lanes.ts'
import { footPart, headPart, moneyPart, nodesTable, repeatPart, rulesPart, tilesPart, triedPart } from './parts.ts'
import { pageOf } from './style.ts'
import { timeText } from './text.ts'

const figure = (title: string, note: string, chart: string, legend = ''): string =>
  `<figure><h3>${title}</h3>${note === '' ? '' : `<figcaption>${note}</figcaption>`}${legend}${chart}</figure>`

const legendOf = (entries: readonly (readonly [string, string])[]): string =>
  `<ul class="legend">${entries.map(([swatch, text]) => `<li>${swatch}${text}</li>`).join('')}</ul>`

const line = (colour: string, isDashed = false): string =>
  `<span class="swatch line${isDashed ? ' dashed' : ''}" style="border-color:var(--${colour})"></span>`

const percentileLines = legendOf([
  [line('first'), 'median'],
  [line('second', true), '99th percentile'],
])

function timePart(report: ExperimentReport): string {
  const hasFaults = report.faults.length > 0
  const isAlone = isConsensusAlone(report.manifest)
  const latencies = [
    report.latency &&
      figure(
        'Latency of purchases',
        'From when it was due to its delivery; logarithmic',
        latencyChart(report, 'purchases'),
        percentileLines,
      ),
    report.verdictLatency &&
      figure(
        'Latency of verdicts',
        isAlone
          ? 'From the submission of a record until it is final at the first honest validator; logarithmic'
          : 'From an auditor’s handing in of a token block to its verified verdict; logarithmic',
        latencyChart(report, 'verdicts'),
        percentileLines,
      ),
  ]
  const shaded = legendOf([
    [
      '<span class="swatch" style="background:var(--shade);opacity:.3"></span>',
      'a fault is on; numbers as in the list',
    ],
    [line('muted', true), 'a phase begins'],
  ])
  return `<section><h2>Over time</h2>${hasFaults ? shaded : ''}
${hasFaults ? figure('Faults', '', faultChart(report)) : ''}
${report.load ? figure('Purchases', 'Delivered in a second', purchasesChart(report)) : ''}
${latencies.join('\n')}
${isAlone ? '' : figure('Tokens decided', `In each ${timeText(report.series.everyMs)}; auditors hand in tokens by the block`, tokensChart(report))}
${figure('Views for each block', 'One is as good as it gets; each further view is a leader that was dead, late or cut off', viewsChart(report))}</section>`
}

function lanesPart(report: ExperimentReport): string {
  const seen = new Set(report.nodes.flatMap(({ states }) => states.map(({ state }) => state)))
  if (report.nodes.some(({ role }) => role === 'adversary')) seen.add('adversary')
  const legend = Object.entries(laneColours)
    .filter(([state]) => seen.has(state))
    .map(([state, colour]) => [`<span class="swatch" style="background:${colour}"></span>`, state] as const)
  const lines = [
    [line('ink'), 'height, from the lane’s floor to its ceiling'],
    ...(report.faults.some(({ nodes }) => nodes.length > 0)
      ? [['<span class="swatch outline"></span>', 'a fault of this validator or its links'] as const]
      : []),
  ] as const
  return `<section><h2>Validators</h2>${legendOf([...legend, ...lines])}<figure>${lanesChart(report)}</figure>${nodesTable(report)}</section>`
}

function diagramPart({ diagram }: ExperimentReport): string {
  if (!diagram) return ''
  const note =
    'The views of the first violation, between their paler neighbours. Rows show order, not distance in time.'
  return `<section><h2>How the rule was broken</h2><p class="note">${note}</p><figure class="scroll">${drawDiagram(diagram)}</figure></section>`
}

/** The page as HTML text. */
export const reportPage = (report: ExperimentReport): string =>
  pageOf(
    `${report.manifest.title}: ${report.outcome} (mupib)`,
    [
      headPart(report),
      tilesPart(report),
      triedPart(report),
      diagramPart(report),
      consensusPart(report),
      timePart(report),
      lanesPart(report),
      rulesPart(report),
      moneyPart(report),
      repeatPart(report),
      footPart(report),
    ].join('\n'),
  )
