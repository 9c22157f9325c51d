// Where the ledger lost time: the views of each leader that failed or were slow, and the longest stall. All of it follows
// from the final chain and from when its records were submitted.
import { leaderOf } from '../../../proto/chain.ts'
import { epochOfView, firstViewOf } from '../../../proto/views.ts'
import { type EventOf, eventsOf, firstFinals } from '../checkers/inquiry.ts'
import type { Run } from '../history.ts'
import type { LeaderFigures } from '../report.ts'

/** A final block, with the view of the block before and the time in which its records waited and nothing became final. */
export interface Step {
  readonly view: number
  readonly viewBefore: number
  readonly waitedMs: number
}

/** Returns the blocks from the first payment up to the first one after `until`, which ends a stall of the faults. */
export function stepsOf(run: Run, until: number): Step[] {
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

/** Returns the leaders that have a failed or slow view. A wait after failed views is shared among their leaders. */
export function leadersOf(run: Run, steps: readonly Step[]): LeaderFigures[] {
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
