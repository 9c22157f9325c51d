// Derives a report's list of faults from the history: when each acted, and on whom.
import { groupBy } from '../../../node/platform/runtime/lists.ts'
import { mendedOf } from '../checkers/healing.ts'
import { type EventOf, endOf, eventsOf, phaseAt } from '../checkers/inquiry.ts'
import type { Manifest } from '../file/manifest.ts'
import type { Run } from '../history.ts'
import type { ReportedFault } from '../report.ts'
import { timeText } from './text.ts'

type Life = readonly EventOf<'life'>[]

/** The faults that do nothing to a process that is down all the time, and those that do nothing to a paused one either. */
const needLive = ['isolate', 'delay', 'throttle', 'loss', 'halfOpen', 'flap']
const needRunning = ['slowCpu', 'slowDisk', 'clockSkew', 'clockDrift']

/** The faults that act on links, and so do nothing while all of their processes are down. */
const ofLinks = [...needLive, 'partition', 'cut', 'bridge', 'topology', 'followLeader']

const killing = ['kill', 'killAtBoundary', 'powerLoss']
const holding = [...killing, 'pause', 'takeover']

/** A report tells apart a process on which a fault acted for so many milliseconds less than on all together. */
const togetherMs = 250

type Away = 'down' | 'paused'

const awayAfter = (event: Life[number] | undefined): Away | undefined =>
  event?.state === 'paused' ? 'paused' : event?.state === 'ends' || event?.state === 'refuses' ? 'down' : undefined

/** Returns how a process was away, if it was for the whole of a fault. Other faults may begin and end at the same moments. */
function awayAllAlong({ fromMs, toMs }: ReportedFault, life: Life): Away | undefined {
  const comesBack = life.some(({ at, state }) => at > fromMs && at < toMs && ['ready', 'resumed'].includes(state))
  return comesBack ? undefined : awayAfter(life.findLast(({ at }) => at <= fromMs))
}

/**
 * Returns when a fault was seen to act on one process, or why it did not. A stop may come long after it was ordered.
 * If another fault `isKeeping` the process when this one ends, the stop lasts until the process is seen to come back.
 */
function seenAt(fault: ReportedFault, life: Life, isKeeping: boolean): Away | Pick<ReportedFault, 'fromMs' | 'toMs'> {
  const { action, fromMs, toMs } = fault
  const before = awayAfter(life.findLast(({ at }) => at < fromMs))
  const during = life.filter(({ at }) => at >= fromMs && at <= toMs)
  const has = (...states: string[]): boolean => during.some(({ state }) => states.includes(state))
  const next = (stop: Life[number], ...states: string[]) =>
    life.slice(life.indexOf(stop)).find(({ state }) => states.includes(state))
  if (killing.includes(action)) {
    const stop = during.findLast(({ at, state }) => state === 'ends' && (at < toMs || at === fromMs))
    if (!stop) return before === 'down' && during.length === 0 && action !== 'powerLoss' ? before : fault
    return { fromMs: stop.at, toMs: Math.max(toMs, (isKeeping && next(stop, 'starts')?.at) || toMs) }
  }
  if (action === 'pause') {
    const stop = during.find(({ state }) => state === 'paused')
    if (stop) return { fromMs: stop.at, toMs: next(stop, 'resumed', 'ends')?.at ?? toMs }
    return before === 'paused' && has('resumed') ? fault : (before ?? (has('ends') ? 'down' : fault))
  }
  if (action === 'restart') return has('ends', 'starts') ? fault : (before ?? fault)
  const away = awayAllAlong(fault, life)
  return away && (needRunning.includes(action) || (away === 'down' && needLive.includes(action))) ? away : fault
}

/** Returns whether a process would have come back during a fault, because the kills that it meets there all end sooner. */
function outlastsKills({ fromMs, toMs }: ReportedFault, node: string, all: readonly ReportedFault[]): boolean {
  const kills = all.filter(
    one => killing.includes(one.action) && one.nodes.includes(node) && one.fromMs < toMs && one.toMs >= fromMs,
  )
  return kills.length > 0 && kills.every(one => one.toMs < toMs)
}

/** Narrows a fault to the processes and the times at which it was seen to act. If none is left, it is without effect. */
function asObserved(
  fault: ReportedFault,
  all: readonly ReportedFault[],
  lives: ReadonlyMap<string, Life>,
): ReportedFault {
  const lifeOf = (node: string): Life => lives.get(node) ?? []
  const keepers = all.filter(
    ({ action, fromMs, toMs }) => holding.includes(action) && fromMs <= fault.toMs && toMs > fault.toMs,
  )
  const isIdle =
    ofLinks.includes(fault.action) && fault.nodes.every(node => awayAllAlong(fault, lifeOf(node)) === 'down')
  const seen = fault.nodes.map(node => {
    const isKeeping = keepers.some(({ nodes }) => nodes.includes(node))
    return { node, span: isIdle ? 'down' : seenAt(fault, lifeOf(node), isKeeping) }
  })
  const hit = seen.flatMap(({ node, span }) => (typeof span === 'string' ? [] : { ...span, node }))
  const missed = seen.flatMap(({ node, span }) => (typeof span === 'string' ? `${node} was ${span} anyway` : []))
  const kept =
    hit.length === 0 && fault.action === 'pause' ? fault.nodes.filter(node => outlastsKills(fault, node, all)) : []
  if (kept.length > 0) {
    const text = `${kept.join(', ')} not paused, but kept down until ${timeText(fault.toMs)}`
    return { ...fault, nodes: kept, text, toMs: fault.fromMs }
  }
  if (hit.length === 0) return missed.length > 0 ? { ...fault, toMs: fault.fromMs, skipped: missed.join(', ') } : fault
  const [fromMs, toMs] = [Math.min(...hit.map(one => one.fromMs)), Math.max(...hit.map(one => one.toMs))]
  const short = hit.filter(one => one.toMs - one.fromMs < toMs - fromMs - togetherMs)
  const notes = [
    ...missed,
    ...short.map(one => `${one.node} only from ${timeText(one.fromMs)} to ${timeText(one.toMs)}`),
  ].join(', ')
  const text = notes === '' ? fault.text : `${fault.text} (${notes})`
  return { ...fault, nodes: hit.map(({ node }) => node), text, fromMs, toMs, ...(short.length > 0 && { short }) }
}

/** A change of validators lasts until its charter is final, which it cannot be while there is no quorum. */
function untilChartered(fault: ReportedFault, { faults }: Manifest, run: Run): ReportedFault {
  const change = faults[fault.fault]
  if (change?.action !== 'changeValidators') return fault
  const epoch = [...eventsOf(run, 'epoch')].find(
    ({ at, validators }) =>
      at >= fault.fromMs &&
      change.add.every(name => validators.includes(name)) &&
      !change.remove.some(name => validators.includes(name)),
  )
  return epoch ? { ...fault, toMs: epoch.at } : { ...fault, skipped: 'its charter was not seen to become final' }
}

/** Returns the interval of each fault. A repeated fault has one interval for each repetition. */
export function faultsOf(manifest: Manifest, run: Run): ReportedFault[] {
  const until = phaseAt(run, 'healed') ?? endOf(run)
  const open = new Map<number, EventOf<'fault'>>()
  const faults: ReportedFault[] = []
  const close = ({ fault, action, nodes, text, at }: EventOf<'fault'>, toMs: number, skipped?: string): void =>
    void faults.push({ fault, action, text, nodes, fromMs: at, toMs, skipped })
  for (const event of eventsOf(run, 'fault')) {
    const began = open.get(event.fault)
    if (event.edge === 'skipped') close(event, event.at, event.text)
    else if (event.edge === 'begins') {
      if (began) close(began, event.at)
      open.set(event.fault, event)
    } else if (began) {
      close(began, event.at)
      open.delete(event.fault)
    }
  }
  for (const event of open.values()) {
    // The history has no end for this fault, so use its planned duration, or else the end of the phase.
    const lasts = manifest.faults[event.fault]?.lasts
    close(
      event,
      lasts === undefined ? Math.max(event.at, until) : Math.min(event.at + lasts, Math.max(event.at, until)),
    )
  }
  const mended = mendedOf(run)
  const lives = groupBy(
    eventsOf(run, 'life').filter(({ state }) => state !== 'votes' && state !== 'suspended'),
    ({ node }) => node,
  )
  return faults
    .map(fault =>
      fault.skipped === undefined ? untilChartered(asObserved(fault, faults, lives), manifest, run) : fault,
    )
    .sort((a, b) => a.fromMs - b.fromMs || a.fault - b.fault)
    .map(reported => {
      const recovery = mended.find(({ fault, at }) => fault === reported.fault && at === reported.toMs)?.recovery
      return recovery ? { ...reported, recovery } : reported
    })
}
