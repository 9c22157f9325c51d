// The figures of consensus: how often blocks come, how soon they are final, and what validators send for each.
//
// With the same delay δ on all links and a load that keeps it busy, Simplex makes a block every 2δ, which is final
// after 3δ. `mupib experiment run calm --set delay=50ms --set rate=20 --set blockSize=1` gives a period of 104 ms and
// finality after 160 ms. The probes add a seventh to the messages and almost half to the bytes; `--set probes=0` leaves
// them out.
import { rounded } from '../../../cli/terminal/statistics.ts'
import { sum } from '../../../node/common/runtime/lists.ts'
import { type EventOf, eventsOf, firstFinals, honestFinals, phaseAt } from '../checkers/inquiry.ts'
import type { Run } from '../history.ts'
import type { ConsensusFigures } from '../report.ts'
import { leadersOf, stepsOf } from './leaders.ts'
import { finalities, percentilesOf } from './series.ts'

/**
 * Returns the mean time between two blocks. It includes the wait for the first block after `until`, so that a stall at
 * the end of the faults counts too. `stalledMs` is a stall before the first block, and 0 if there was none.
 */
function blockPeriodOf(blocks: readonly EventOf<'final'>[], until: number, stalledMs: number): number | undefined {
  const [first, last] = [blocks[0], blocks.find(({ at }) => at > until) ?? blocks.at(-1)]
  if (!first || !last) return undefined
  const periods = last.height - first.height + (stalledMs > 0 ? 1 : 0)
  return periods > 0 ? rounded((last.at - first.at + stalledMs) / periods) : undefined
}

/** Covers the time from the first payment to the end of all faults. Returns undefined if no block became final in it. */
export function consensusOf(run: Run): ConsensusFigures | undefined {
  const until = phaseAt(run, 'healed') ?? Number.POSITIVE_INFINITY
  const isWithin = ({ at }: { readonly at: number }): boolean => at >= 0 && at <= until
  const finals = firstFinals(run).filter(({ at }) => at >= 0)
  const blocks = finals.filter(isWithin).length
  if (blocks === 0) return undefined
  const [counted] = eventsOf(run, 'traffic')
  const kinds = Object.entries(counted?.sent ?? {}).filter(([, { messages }]) => messages > 0)
  const perBlock = (unit: 'messages' | 'bytes'): number | undefined =>
    counted && rounded(sum(kinds.map(([, total]) => total[unit])) / blocks)
  const steps = stepsOf(run, until)
  // A first block that comes within a timeout has only taken its time to finality, which is no period.
  const firstWaitMs = Math.min(steps[0]?.waitedMs ?? 0, finals[0]!.at)
  return {
    blocks,
    blockPeriodMs: blockPeriodOf(finals, until, firstWaitMs >= run.timeoutMs ? firstWaitMs : 0),
    finality: percentilesOf(finalities(run, honestFinals(run).filter(isWithin)).map(({ ms }) => ms)),
    messagesPerBlock: perBlock('messages'),
    bytesPerBlock: perBlock('bytes'),
    kinds: kinds
      .map(([kind, { messages, bytes }]) => ({
        kind,
        messages: rounded(messages / blocks),
        bytes: rounded(bytes / blocks),
      }))
      .sort((a, b) => b.bytes - a.bytes),
    leaders: leadersOf(run, steps),
    longestStallMs: Math.round(steps.reduce((longest, { waitedMs }) => Math.max(longest, waitedMs), 0)),
  }
}
