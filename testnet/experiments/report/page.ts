// The page of a report.

import { counted } from '../../../proto/formatting.ts'
import { escapeText } from '../../shared/drawing.ts'
import { hasProbes, isConsensusAlone } from '../file/scope.ts'
import { drawDiagram } from '../messages/diagram.ts'
import type { ExperimentReport, Percentiles } from '../report.ts'
import { faultChart, latencyChart, purchasesChart, tokensChart, viewsChart } from './charts.ts'
import { laneColours, lanesChart } from './lanes.ts'
import {
  footPart,
  headPart,
  moneyPart,
  nodesTable,
  repeatPart,
  rulesPart,
  tableOf,
  tile,
  tilesPart,
  triedPart,
} from './parts.ts'
import { pageOf } from './style.ts'
import { countText, probesNote, shortRunNote, timeText } from './text.ts'

const spreadText = ({ mean, p99 }: Percentiles): string =>
  `${mean === undefined ? '' : `mean ${timeText(mean)}, `}99th percentile ${timeText(p99)}`

/** Says why the page has no table of leaders, because a leader just below the threshold still delays verdicts. */
function noLeadersNote({ consensus, manifest }: ExperimentReport): string | undefined {
  if (consensus?.leaders?.length !== 0 || !consensus.longestStallMs) return undefined
  const [longestMs, slowMs] = [consensus.longestStallMs, manifest.network.timeout / 2]
  // Leaders are read from the final chain, which has no trace of the views after its last block.
  if (longestMs > slowMs) return `The chain stopped: records waited ${timeText(longestMs)} for a block that never came.`
  return `Until the end of all faults, no view failed or was skipped, and none was slow, which takes a wait of half a timeout (${timeText(slowMs)}). The longest wait in that time was ${timeText(longestMs)}.`
}

/** The section of a report's page with the figures of consensus. */
export function consensusPart(report: ExperimentReport): string {
  const { consensus, verdictLatency, manifest, isByHand } = report
  if (!consensus) return ''
  const { blocks, blockPeriodMs, finality, messagesPerBlock, bytesPerBlock = 0, kinds, leaders = [] } = consensus
  const tiles = [
    blockPeriodMs !== undefined &&
      tile('Block period', timeText(blockPeriodMs), `mean of ${counted(countText(blocks), 'block')}`),
    finality && tile('Proposal to finality', timeText(finality.p50), spreadText(finality)),
    verdictLatency &&
      tile('Verdict, median of the whole run', timeText(verdictLatency.p50), spreadText(verdictLatency)),
    messagesPerBlock !== undefined &&
      tile('Messages for each block', countText(messagesPerBlock), `${countText(bytesPerBlock)} bytes`),
  ]
  const table = tableOf(kinds, [
    { head: 'Kind of message', cell: ({ kind }) => kind },
    { head: 'Messages for each block', cell: ({ messages }) => messages.toFixed(1), isNumber: true },
    { head: 'Bytes for each block', cell: ({ bytes }) => countText(bytes), isNumber: true },
  ])
  const byLeader = tableOf(leaders, [
    { head: 'Leader that lost views', cell: ({ leader }) => leader },
    { head: 'Views', cell: ({ views }) => countText(views), isNumber: true },
    { head: 'Failed', cell: ({ failed }) => countText(failed), isNumber: true },
    { head: 'Skipped', cell: ({ skipped }) => countText(skipped), isNumber: true },
    { head: 'Slow', cell: ({ slow }) => countText(slow), isNumber: true },
    { head: 'Records waited', cell: ({ lostMs }) => timeText(lostMs), isNumber: true },
  ])
  const notes = [noLeadersNote(report), shortRunNote(report), hasProbes(manifest) && !isByHand && probesNote]
  const note = notes.map(text => (text ? `<p class="note">${escapeText(text)}</p>` : '')).join('')
  return `<section><h2>Consensus</h2><dl class="tiles">${tiles.filter(Boolean).join('\n')}</dl>
${leaders.length > 0 ? byLeader : ''}${kinds.length > 0 ? table : ''}${note}</section>`
}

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
