// The section of a report's page with the figures of consensus.
import { escapeText } from '../../shared/drawing.ts'
import { hasProbes } from '../file/scope.ts'
import type { ExperimentReport, Percentiles } from '../report.ts'
import { tableOf, tile } from './parts.ts'
import { countText, probesNote, timeText } from './text.ts'

const spreadText = ({ mean, p99 }: Percentiles): string =>
  `${mean === undefined ? '' : `mean ${timeText(mean)}, `}99th percentile ${timeText(p99)}`

export function consensusPart({ consensus, verdictLatency, manifest, isByHand }: ExperimentReport): string {
  if (!consensus) return ''
  const { blocks, blockPeriodMs, finality, messagesPerBlock, bytesPerBlock = 0, kinds, leaders = [] } = consensus
  const tiles = [
    blockPeriodMs !== undefined && tile('Block period', timeText(blockPeriodMs), `mean of ${countText(blocks)} blocks`),
    finality && tile('Proposal to finality', timeText(finality.p50), spreadText(finality)),
    verdictLatency && tile('Verdict, median', timeText(verdictLatency.p50), spreadText(verdictLatency)),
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
  const note = hasProbes(manifest) && !isByHand ? `<p class="note">${escapeText(probesNote)}</p>` : ''
  return `<section><h2>Consensus</h2><dl class="tiles">${tiles.filter(Boolean).join('\n')}</dl>
${leaders.length > 0 ? byLeader : ''}${kinds.length > 0 ? table : ''}${note}</section>`
}
