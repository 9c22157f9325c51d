// Derives a report's list of faults from the history: when each acted, and on whom.
import { groupBy } from '../../../node/common/runtime/lists.ts'
import { mendedOf } from '../checkers/healing.ts'
import { type EventOf, endOf, eventsOf, phaseAt } from '../checkers/inquiry.ts'
import type { Manifest } from '../file/manifest.ts'
import type { Run } from '../history.ts'
import type { ReportedFault } from '../report.ts'

type Life = EventOf<'life'>

/** The faults that do nothing to a process that stays down, and those that do nothing to one that stays paused either. */
const needLive = ['kill', 'killAtBoundary', 'isolate', 'delay', 'throttle', 'loss', 'halfOpen', 'flap']
const needRunning = ['pause', 'restart', 'slowCpu', 'slowDisk', 'clockSkew', 'clockDrift']

/** The faults that act on links, and so do nothing while all of their processes are down. */
const ofLinks = [
  'partition',
  'cut',
  'bridge',
  'followLeader',
  'isolate',
  'delay',
  'throttle',
  'loss',
  'halfOpen',
  'flap',
]

function misses(action: string, state: Life['state'] | undefined): boolean {
  const isDown = state === 'ends' || state === 'refuses'
  return needRunning.includes(action) ? isDown || state === 'paused' : isDown && needLive.includes(action)
}

/** The faults that begin when their first process is seen to stop, which may be long after they were ordered. */
const stopsWith: Readonly<Record<string, Life['state']>> = { kill: 'ends', killAtBoundary: 'ends', pause: 'paused' }

/** Takes the processes that were away all the time out of a fault. A fault that has none left is without effect. */
function asObserved(fault: ReportedFault, lives: ReadonlyMap<string, readonly Life[]>): ReportedFault {
  const { action, nodes, fromMs, toMs } = fault
  const during = (node: string): Life[] => (lives.get(node) ?? []).filter(({ at }) => at >= fromMs && at <= toMs)
  const stateBefore = (node: string): Life['state'] | undefined =>
    lives.get(node)?.findLast(({ at }) => at < fromMs)?.state
  // A kill may begin and end at the same moments as this fault, so only the time between them counts.
  const staysDown = (node: string): boolean =>
    misses('kill', lives.get(node)?.findLast(({ at }) => at <= fromMs)?.state) &&
    !during(node).some(({ at, state }) => state === 'ready' && at < toMs)
  if (ofLinks.includes(action) && nodes.length > 0 && nodes.every(staysDown))
    return { ...fault, toMs: fromMs, skipped: nodes.map(node => `${node} was down anyway`).join(', ') }
  const missed = nodes.filter(node => misses(action, stateBefore(node)) && during(node).length === 0)
  const hit = nodes.filter(node => !missed.includes(node))
  const why = missed.map(node => `${node} was ${stateBefore(node) === 'paused' ? 'paused' : 'down'} anyway`).join(', ')
  if (why !== '' && hit.length === 0) return { ...fault, toMs: fromMs, skipped: why }
  const stopOf = (node: string): number =>
    misses(action, stateBefore(node))
      ? fromMs
      : (during(node).find(({ state }) => state === stopsWith[action])?.at ?? fromMs)
  const text = why === '' ? fault.text : `${fault.text} (${why})`
  return { ...fault, nodes: hit, text, fromMs: hit.length > 0 ? Math.min(...hit.map(stopOf)) : fromMs }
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
  const lives = groupBy(eventsOf(run, 'life'), ({ node }) => node)
  return faults
    .map(fault => (fault.skipped === undefined ? untilChartered(asObserved(fault, lives), manifest, run) : fault))
    .sort((a, b) => a.fromMs - b.fromMs || a.fault - b.fault)
    .map(reported => {
      const recovery = mended.find(({ fault, at }) => fault === reported.fault && at === reported.toMs)?.recovery
      return recovery ? { ...reported, recovery } : reported
    })
}
