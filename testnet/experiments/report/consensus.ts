// The figures of consensus: how often blocks come, how soon they are final, and what validators send for each.
//
// With the same delay δ on all links and a load that keeps it busy, Simplex makes a block every 2δ, which is final
// after 3δ. `mupib experiment run calm --set delay=50ms --set rate=20 --set blockSize=1` shows that.
import { rounded } from '../../../cli/terminal/statistics.ts'
import { sum } from '../../../node/platform/runtime/lists.ts'
import { leaderOf } from '../../../proto/chain.ts'
import { epochOfView, firstViewOf } from '../../../proto/views.ts'
import { waitingSince } from '../checkers/healing.ts'
import { type EventOf, endOf, eventsOf, firstFinals, honestFinals, phaseAt } from '../checkers/inquiry.ts'
import type { Run } from '../history.ts'
import type { ConsensusFigures, LeaderFigures } from '../report.ts'
import { finalities, percentilesOf } from './series.ts'

// Where the ledger lost time: the views of each leader that failed or were slow, and the longest stall. All of it follows
// from the final chain and from when its records were submitted.

/** A final block, with the view of the block before and the time in which its records waited and nothing became final. */
interface Step {
  readonly view: number
  readonly viewBefore: number
  readonly waitedMs: number
}

/** Returns the blocks from the first payment up to the first one after `until`, which ends a stall of the faults. */
function stepsOf(run: Run, until: number): Step[] {
  const finals = firstFinals(run)
  const submittedAt = new Map([...eventsOf(run, 'invoke')].toReversed().map(({ record, at }) => [record, at]))
  const latencies = new Map([...eventsOf(run, 'verdict')].map(({ record, latencyMs }) => [record, latencyMs]))
  const waitOf = ({ at, records }: EventOf<'final'>): number =>
    records.reduce((most, record) => Math.max(most, latencies.get(record) ?? at - (submittedAt.get(record) ?? at)), 0)
  return finals.flatMap((final, index) => {
    const before = finals[index - 1]
    if (final.at < 0 || (before && (before.at > until || before.height !== final.height - 1))) return []
    if (!before && final.height > 1) return []
    const viewBefore = Math.max(before?.view ?? 0, firstViewOf(epochOfView(final.view)) - 1)
    return { view: final.view, viewBefore, waitedMs: Math.min(final.at - (before?.at ?? 0), waitOf(final)) }
  })
}

/**
 * Returns how long records waited for a block after the chain's last one. The run knows of them from its own clients, or from
 * the mempool of a validator that has that last block.
 */
function openStallMs(run: Run, last: EventOf<'final'>): number {
  const seen = eventsOf(run, 'sample').find(
    ({ at, height, pending }) => at > last.at && height >= last.height && pending,
  )
  const end = phaseAt(run, 'settled') ?? endOf(run)
  return end - Math.min(end, waitingSince(run, last.at + 1) ?? end, seen?.at ?? end)
}

/** Returns the leaders that have a failed or slow view. A wait after failed views is shared among their leaders. */
function leadersOf(run: Run, steps: readonly Step[]): LeaderFigures[] {
  const epochs = [...eventsOf(run, 'epoch')]
  const skipped = new Set([...eventsOf(run, 'skipped')].map(({ view }) => view))
  const names = [...run.validators, ...epochs.flatMap(({ validators }) => validators)]
  const figures = new Map(
    names.map(leader => [leader, { leader, views: 0, failed: 0, skipped: 0, slow: 0, lostMs: 0 }]),
  )
  const figuresAt = (view: number) => {
    const { validators } = epochs.find(({ epoch }) => epoch === epochOfView(view)) ?? run
    return figures.get(validators[leaderOf(view, validators.length)]!)!
  }
  for (const { view, viewBefore, waitedMs } of steps) {
    const failed = Array.from({ length: view - viewBefore - 1 }, (_, at) => viewBefore + 1 + at)
    for (const one of [...failed, view]) figuresAt(one).views += 1
    for (const one of failed) figuresAt(one)[skipped.has(one) ? 'skipped' : 'failed'] += 1
    if (waitedMs < run.timeoutMs / 2) continue
    const waitedFor = failed.filter(one => !skipped.has(one))
    if (waitedFor.length === 0) figuresAt(view).slow += 1
    const blamed = waitedFor.length > 0 ? waitedFor : [view]
    for (const one of blamed) figuresAt(one).lostMs += Math.round(waitedMs / blamed.length)
  }
  return [...figures.values()].filter(({ failed, skipped: passed, slow }) => failed + passed + slow > 0)
}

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
  const openMs = blocks === finals.length ? openStallMs(run, finals.at(-1)!) : 0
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
    longestStallMs: Math.round(steps.reduce((longest, { waitedMs }) => Math.max(longest, waitedMs), openMs)),
  }
}
