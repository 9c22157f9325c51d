// The time series of a run, in intervals of equal length: tokens, blocks, views per block and latencies.

import { percentile, rounded } from '../../../cli/terminal/statistics.ts'
import { groupBy, sum } from '../../../node/platform/runtime/lists.ts'
import { epochOfView, firstViewOf } from '../../../proto/views.ts'
import { floodClient } from '../../load/flood-records.ts'
import { sinceDueMs } from '../../load/shopper.ts'
import { type EventOf, endOf, eventsOf, firstFinals, honestFinals } from '../checkers/inquiry.ts'
import type { Run } from '../history.ts'
import type { ExperimentReport, Percentiles } from '../report.ts'

/** A series has about this many intervals at most. */
const stretchesMax = 64
const stretchLengthsMs = [50, 100, 200, 250, 500, 1_000, 2_000, 5_000, 10_000, 30_000, 60_000]

/** Returns undefined if there are no values. */
export function percentilesOf(values: readonly number[]): Percentiles | undefined {
  if (values.length === 0) return undefined
  const of = (share: number): number => Math.round(percentile(values, share)!)
  return {
    count: values.length,
    mean: rounded(sum(values) / values.length),
    p50: of(0.5),
    p90: of(0.9),
    p99: of(0.99),
    max: of(1),
  }
}

/** Verdicts on the tokens of probes, floods and returns, by the height of their blocks. */
function otherVerdicts(run: Run): Map<number, Record<string, number>> {
  const records = new Map<number, string>()
  for (const { call, client, record } of eventsOf(run, 'invoke'))
    if (client.startsWith('probe-')) records.set(call, record)
  const byHeight = new Map<number, Record<string, number>>()
  const seen = new Set<string>()
  for (const { call, height, tokens } of eventsOf(run, 'return')) {
    const record = records.get(call)
    if (record === undefined || height === undefined || seen.has(record)) continue
    seen.add(record)
    const counts = byHeight.get(height) ?? {}
    for (const { verdict } of tokens) if (verdict !== undefined) counts[verdict] = (counts[verdict] ?? 0) + 1
    byHeight.set(height, counts)
  }
  for (const { digest, kind, signer, height, verdicts = {} } of eventsOf(run, 'record')) {
    if (seen.has(digest) || (kind !== 'return' && signer !== floodClient)) continue
    const counts = byHeight.get(height) ?? {}
    for (const [verdict, count] of Object.entries<number>(verdicts)) counts[verdict] = (counts[verdict] ?? 0) + count
    byHeight.set(height, counts)
  }
  return byHeight
}

/** Final blocks at the moment when the first honest node had them, with verdicts on what purchases spent. */
export function loadFinals(run: Run): EventOf<'final'>[] {
  const others = otherVerdicts(run)
  return firstFinals(run).map(final => {
    const ofOthers = others.get(final.height) ?? {}
    const verdicts = Object.entries(final.verdicts).map(([verdict, count]) => [
      verdict,
      count - (ofOthers[verdict] ?? 0),
    ])
    return { ...final, verdicts: Object.fromEntries(verdicts) as EventOf<'final'>['verdicts'] }
  })
}

/** Returns the purchases that were delivered. */
export const deliveries = (run: Run): EventOf<'payment'>[] =>
  [...eventsOf(run, 'payment')].filter(({ outcome }) => outcome === 'delivered')

/** Returns whether a node was down, paused or starting at any moment between two times. */
function absencesIn(run: Run): (node: string, from: number, to: number) => boolean {
  const lives = groupBy(eventsOf(run, 'life'), ({ node }) => node)
  const isAway = (life: EventOf<'life'> | undefined): boolean =>
    life !== undefined && ['ends', 'starts', 'refuses', 'paused'].includes(life.state)
  return (node, from, to) => {
    const own: readonly EventOf<'life'>[] = lives.get(node) ?? []
    return isAway(own.findLast(({ at }) => at <= from)) || own.some(one => one.at > from && one.at < to && isAway(one))
  }
}

/**
 * Returns the time from each block's proposal to these observations of its finality. A block's time is its leader's
 * clock at the proposal, so blocks count only until a fault first sets a clock wrong. If a node did not log
 * when it got a block, the observation has the block's own time, and is left out. So are blocks that were proposed
 * before the load, and those that a node had to catch up on because it was away.
 */
export function finalities(run: Run, finals: readonly EventOf<'final'>[]): { at: number; ms: number }[] {
  const { zeroTime } = run
  if (zeroTime === undefined) return []
  const skew = [...eventsOf(run, 'fault')].find(({ action, edge }) => action.startsWith('clock') && edge === 'begins')
  const wasAway = absencesIn(run)
  return finals
    .filter(({ at, time }) => time >= zeroTime && (!skew || at < skew.at))
    .filter(({ node, at, time }) => !wasAway(node, time - zeroTime, at))
    .map(({ at, time }) => ({ at, ms: zeroTime + at - time }))
    .filter(({ ms }) => ms > 0)
}

/** The series of a report. Runs of the same planned length have the same stretches, and can be compared. */
export function seriesOf(run: Run, plannedMs: number): ExperimentReport['series'] {
  const end = endOf(run)
  const everyMs = stretchLengthsMs.find(ms => plannedMs / ms <= stretchesMax) ?? Math.ceil(plannedMs / stretchesMax)
  const count = Math.max(1, Math.ceil((end + 1) / everyMs))
  const stretches = Array.from({ length: count }, () => ({
    tokens: 0,
    blocks: 0,
    views: [] as number[],
    latencies: [] as number[],
    verdictLatencies: [] as number[],
    finalities: [] as number[],
  }))
  const stretchAt = (at: number): (typeof stretches)[number] =>
    stretches[Math.min(count - 1, Math.floor(at / everyMs))]!
  let before: EventOf<'final'> | undefined
  for (const block of loadFinals(run)) {
    // Skip blocks from before the load began.
    if (block.at < 0) continue
    const stretch = stretchAt(block.at)
    stretch.blocks += 1
    stretch.tokens += sum(Object.values(block.verdicts))
    // View numbers jump at the start of an epoch, so count from the epoch's first view.
    if (before?.height === block.height - 1)
      stretch.views.push(block.view - Math.max(before.view, firstViewOf(epochOfView(block.view)) - 1))
    before = block
  }
  for (const delivery of deliveries(run)) stretchAt(delivery.at).latencies.push(sinceDueMs(delivery))
  // A verdict event carries its block's time, which is the proposal's time on the leader's clock. Prefer the observed
  // time of finality.
  const finalAt = new Map(firstFinals(run).flatMap(({ at, records }) => records.map(record => [record, at] as const)))
  for (const { at, record, latencyMs } of eventsOf(run, 'verdict'))
    stretchAt(Math.max(0, finalAt.get(record) ?? at)).verdictLatencies.push(latencyMs)
  for (const { at, ms } of finalities(run, honestFinals(run))) stretchAt(at).finalities.push(rounded(ms))
  const percentiles = (of: 'latencies' | 'verdictLatencies' | 'finalities', share: number): (number | undefined)[] =>
    stretches.map(stretch => percentile(stretch[of], share))
  return {
    everyMs,
    delivered: stretches.map(({ latencies }) => latencies.length),
    tokens: stretches.map(({ tokens }) => tokens),
    blocks: stretches.map(({ blocks }) => blocks),
    viewsPerBlock: stretches.map(({ views }) => (views.length === 0 ? undefined : sum(views) / views.length)),
    finalityP50: percentiles('finalities', 0.5),
    latencyP50: percentiles('latencies', 0.5),
    latencyP99: percentiles('latencies', 0.99),
    verdictP50: percentiles('verdictLatencies', 0.5),
    verdictP99: percentiles('verdictLatencies', 0.99),
  }
}
