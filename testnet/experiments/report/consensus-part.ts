// The section of a report's page with the figures of consensus.
import { escapeText } from '../../shared/drawing.ts'
import { hasProbes } from '../file/scope.ts'
import type { ExperimentReport, Percentiles } from '../report.ts'
import { tableOf, tile } from './parts.ts'
import { countText, probesNote, shortRunNote, timeText } from './text.ts'

const spreadText = ({ mean, p99 }: Percentiles): string =>
  `${mean === undefined ? '' : `mean ${timeText(mean)}, `}99th percentile ${timeText(p99)}`

/** Says why the page has no table of leaders, because a leader just below the threshold still delays verdicts. */
function noLeadersNote({ consensus, manifest }: ExperimentReport): string | undefined {
  if (consensus?.leaders?.length !== 0 || !consensus.longestStallMs) return undefined
  return `No view failed or was skipped, and none was slow, which takes a wait of half a timeout (${timeText(manifest.network.timeout / 2)}). The longest wait was ${timeText(consensus.longestStallMs)}.`
}

export function consensusPart(report: ExperimentReport): string {
  const { consensus, verdictLatency, manifest, isByHand } = report
  if (!consensus) return ''
  const { blocks, blockPeriodMs, finality, messagesPerBlock, bytesPerBlock = 0, kinds, leaders = [] } = consensus
  const tiles = [
    blockPeriodMs !== undefined && tile('Block period', timeText(blockPeriodMs), `mean of ${countText(blocks)} blocks`),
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
