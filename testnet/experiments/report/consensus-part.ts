// The section of a report's page with the figures of consensus.
import { escapeText } from '../../shared/drawing.ts'
import type { ExperimentReport } from '../report.ts'
import { tableOf, tile } from './parts.ts'
import { countText, probesNote, timeText } from './text.ts'

export function consensusPart({ consensus, verdictLatency, manifest, isByHand }: ExperimentReport): string {
  if (!consensus) return ''
  const { blocks, blockPeriodMs, finality, messagesPerBlock, bytesPerBlock = 0, kinds } = consensus
  const tiles = [
    blockPeriodMs !== undefined && tile('Block period', timeText(blockPeriodMs), `mean of ${countText(blocks)} blocks`),
    finality && tile('Proposal to finality', timeText(finality.p50), `99th percentile ${timeText(finality.p99)}`),
    verdictLatency &&
      tile('Verdict, median', timeText(verdictLatency.p50), `99th percentile ${timeText(verdictLatency.p99)}`),
    messagesPerBlock !== undefined &&
      tile('Messages for each block', countText(messagesPerBlock), `${countText(bytesPerBlock)} bytes`),
  ]
  const table = tableOf(kinds, [
    { head: 'Kind of message', cell: ({ kind }) => kind },
    { head: 'Messages for each block', cell: ({ messages }) => messages.toFixed(1), isNumber: true },
    { head: 'Bytes for each block', cell: ({ bytes }) => countText(bytes), isNumber: true },
  ])
  const note = manifest.load.probes > 0 && !isByHand ? `<p class="note">${escapeText(probesNote)}</p>` : ''
  return `<section><h2>Consensus</h2><dl class="tiles">${tiles.filter(Boolean).join('\n')}</dl>
${kinds.length > 0 ? table : ''}${note}</section>`
}
