// I9: once the faults end and a quorum is up, the next verdict comes within (consecutive dead leaders + 2) view
// timeouts, plus the longest pause between two dials. The view timeout is the one in force when the faults end. Each view
// that a penalty takes from a living leader adds one, up to f + 1. At the end of the run, every sound node has caught up.
//
// In a sparse graph, a quorum is up only if paths through honest, running validators join it. Such a quorum must also keep
// deciding within that bound while the graph is the only fault.

import { sum } from '../../../node/platform/runtime/lists.ts'
import { faultsTolerated, quorumOf } from '../../../proto/chain.ts'
import { counted } from '../../../proto/formatting.ts'
import type { ActionName } from '../file/manifest.ts'
import type { Checker, Place, Run } from '../history.ts'
import { endOf, epochAt, eventsOf, firstFinals, graphsAt, honestOf, Inquiry, phaseAt, soundOf } from './inquiry.ts'

/** How long the ledger took to decide again after one fault or all faults ended, and the bound, in milliseconds. */
export interface Recovery {
  /**
   * The time to the next verdict: from healing, or from the first submission if no record was waiting. Undefined if
   * none came.
   */
  readonly ms: number | undefined
  readonly boundMs: number
}

/**
 * Returns the validators that cannot lead at `at`: adversaries, and those that are lost, out of reach, down, paused, suspended or
 * starting.
 */
function deadLeaders(run: Run, at: number): Set<string> {
  const dead = new Set(run.validators).difference(new Set(soundOf(run, at)))
  const states = new Map<string, string>()
  for (const event of eventsOf(run, 'life')) if (event.at <= at) states.set(event.node, event.state)
  for (const [node, state] of states)
    if (['starts', 'ends', 'paused', 'suspended', 'refuses'].includes(state)) dead.add(node)
  return dead
}

/** Returns the most dead leaders in a row. Leaders rotate, so a row may wrap around the end of the list. */
function longestRow(validators: readonly string[], dead: ReadonlySet<string>): number {
  let longest = 0
  let row = 0
  for (const name of [...validators, ...validators]) {
    row = dead.has(name) ? row + 1 : 0
    longest = Math.max(longest, Math.min(row, validators.length))
  }
  return longest
}

/** Returns the longest view timeout of any honest node at `at`. Timeouts grow while no block becomes final. */
function timeoutAt(run: Run, at: number): number {
  const timeouts = new Map(honestOf(run).map(node => [node, run.timeoutMs]))
  for (const event of eventsOf(run, 'timeout'))
    if (event.at <= at && timeouts.has(event.node)) timeouts.set(event.node, event.timeoutMs)
  return Math.max(run.timeoutMs, ...timeouts.values())
}

/**
 * Returns the milliseconds within which the next verdict must come, given `deadInRow` consecutive dead leaders. If the
 * timeout is shorter than four message delays, f + 2 more views may fail before it grows (rule 10a).
 */
export function verdictBoundMs(run: Run, at: number, deadInRow: number): number {
  const timeoutMs = timeoutAt(run, at)
  const tooShort = timeoutMs < 4 * run.linkMs ? faultsTolerated(epochAt(run, at).validators.length) + 2 : 0
  return (deadInRow + 2 + tooShort) * timeoutMs + run.redialCapMs
}

/** Returns, for each block with records, the time when the first honest node made it final. */
export const decisionTimes = (run: Run): number[] =>
  firstFinals(run).flatMap(({ at, records }) => (records.length > 0 ? [at] : []))

/**
 * Returns the earliest time, at or after `from`, at which a record was waiting for its verdict, or undefined if none
 * was. Records that never get a verdict may be undecidable, so they count only if no other record waited.
 */
export function waitingSince(run: Run, from: number): number | undefined {
  const handedIn = new Map<string, number>()
  const records = new Map<number, string>()
  const decidedAt = new Map<string, number>()
  const closed = new Set<string>()
  const decide = (record: string, at: number): void => {
    decidedAt.set(record, Math.min(at, decidedAt.get(record) ?? at))
  }
  for (const event of run.history) {
    if (event.type === 'invoke') {
      records.set(event.call, event.record)
      // A client that submits a record again after a timeout is still waiting for it.
      closed.delete(event.record)
      if (!handedIn.has(event.record)) handedIn.set(event.record, event.at)
    } else if (event.type === 'return') {
      const record = records.get(event.call) ?? ''
      if (event.result === 'ok') decide(record, event.at)
      else if (event.result === 'refused' || event.at < from) closed.add(record)
    } else if (event.type === 'final') for (const record of event.records) decide(record, event.at)
  }
  const decided: number[] = []
  const open: number[] = []
  for (const [record, at] of handedIn) {
    const end = decidedAt.get(record)
    if (end === undefined ? closed.has(record) : end < from) continue
    ;(end === undefined ? open : decided).push(Math.max(at, from))
  }
  const starts = decided.length > 0 ? decided : open
  return starts.length === 0 ? undefined : starts.reduce((first, at) => Math.min(first, at))
}

/** Returns whether the sound validators form a quorum of the last epoch, on the links that exist at `at`. */
function hasQuorum(run: Run, at: number): boolean {
  const last = epochAt(run, Number.POSITIVE_INFINITY)
  const sound = soundOf(run, at, last).filter(name => last.validators.includes(name))
  // A pending charter needs a connected quorum of the epoch before it too.
  return sound.length >= quorumOf(last.validators.length) && soundOf(run, at).length > 0
}

/** Returns undefined if the run never healed, no quorum is left, or no record waited for a verdict afterwards. */
export function recoveryOf(run: Run): Recovery | undefined {
  const healedAt = phaseAt(run, 'healed')
  return healedAt === undefined ? undefined : recoveryFrom(run, healedAt)
}

function recoveryFrom(run: Run, healedAt: number): Recovery | undefined {
  if (!hasQuorum(run, healedAt)) return undefined
  const since = waitingSince(run, healedAt)
  if (since === undefined) return undefined
  const answers = [...eventsOf(run, 'return')].filter(({ result }) => result === 'ok').map(({ at }) => at)
  const next = [...answers, ...decisionTimes(run)].reduce(
    (first, at) => (at >= since && at < first ? at : first),
    Infinity,
  )
  // A pending charter may become final first. The new epoch restarts the leader rotation, so both epochs' dead leaders
  // count.
  const epochs = new Map([healedAt, next].map(at => epochAt(run, at)).map(one => [one.epoch, one.validators]))
  const dead = deadLeaders(run, healedAt)
  const rows = [...epochs.values()].map(validators => longestRow(validators, dead))
  // The faults may have made living leaders look slow (rules 5d and 5e). A view that was decided before the wait began has
  // cost the record nothing.
  const decidedView = firstFinals(run).findLast(({ at }) => at < since)?.view ?? 0
  const penalised = [...eventsOf(run, 'skipped')].filter(
    ({ at, view, leader, reason }) =>
      at >= healedAt && at < next && view > decidedView && reason !== 'silent' && !dead.has(leader),
  )
  const lost = Math.min(penalised.length, faultsTolerated(epochAt(run, healedAt).validators.length) + 1)
  const boundMs = verdictBoundMs(run, healedAt, sum(rows) + lost)
  return { ms: next === Infinity ? undefined : next - since, boundMs }
}

/** Faults that cut links between validators. When one ends, the validators must reconnect. */
const parting: ReadonlySet<string> = new Set<ActionName>([
  'cut',
  'partition',
  'isolate',
  'bridge',
  'topology',
  'followLeader',
  'halfOpen',
  'flap',
])

/** A `parting` fault that has ended, and the recovery that followed. */
export interface Mended {
  /** The fault's index in the experiment file. */
  readonly fault: number
  readonly at: number
  readonly recovery: Recovery
}

/**
 * Returns the `parting` faults that ended within the fault phase, unless a fault other than a topology was active, or any
 * fault began during the recovery.
 */
export function mendedOf(run: Run): Mended[] {
  const faults = [...eventsOf(run, 'fault')].filter(({ edge }) => edge !== 'skipped')
  const healedAt = phaseAt(run, 'healed') ?? Number.POSITIVE_INFINITY
  const open = new Set<number>()
  return faults.flatMap(({ edge, fault, action, at }): Mended[] => {
    if (edge === 'begins' && action !== 'topology') open.add(fault)
    else open.delete(fault)
    if (edge !== 'ends' || !parting.has(action) || open.size > 0 || at >= healedAt) return []
    const recovery = undisturbedRecovery(run, at)
    return recovery ? [{ fault, at, recovery }] : []
  })
}

/** Returns the recovery from a moment on, unless a fault began before it was over or overdue. */
function undisturbedRecovery(run: Run, at: number): Recovery | undefined {
  const recovery = recoveryFrom(run, at)
  const next = eventsOf(run, 'fault').find(event => event.edge === 'begins' && event.at >= at)?.at ?? Infinity
  return recovery && next - at >= Math.min(recovery.ms ?? Infinity, recovery.boundMs) ? recovery : undefined
}

/** How long validators get to find their paths after links were cut, in milliseconds. */
const reroutingMs = 5_000

/** Returns a moment for each view timeout in which the graph is sparse and settled, and no other fault has begun yet. */
function sparseMoments(run: Run, healedAt: number): number[] {
  // If paths take longer than a view may, timeouts must first grow, and no bound says for how long.
  if (run.timeoutMs < 4 * run.linkMs) return []
  const begun = [...eventsOf(run, 'fault')].filter(({ edge }) => edge === 'begins')
  const until = begun.find(({ action }) => action !== 'topology')?.at ?? healedAt
  return Array.from({ length: Math.ceil(until / run.timeoutMs) }, (_, nth) => nth * run.timeoutMs).filter(
    at => graphsAt(run, at).length > 0 && !begun.some(fault => fault.at <= at && at < fault.at + reroutingMs),
  )
}

/** Returns the height that each node had reached by `until`, according to its final blocks and its store. */
function heightsAt(run: Run, until: number): Map<string, number> {
  const heights = new Map<string, number>()
  for (const event of run.history) {
    if (event.at > until || (event.type !== 'final' && event.type !== 'store')) continue
    heights.set(event.node, Math.max(heights.get(event.node) ?? 0, event.height))
  }
  return heights
}

/** Returns the view that the foremost honest validator was last seen in, up to a moment. */
function placeAt(run: Run, until: number): Place {
  const honest = honestOf(run)
  const seen = [...eventsOf(run, 'sample')].filter(({ at, node }) => at <= until && honest.includes(node))
  return { nodes: [], views: [seen.reduce((highest, { view }) => Math.max(highest, view), 1)] }
}

/** Explains a halt after too many lost stores: a validator may rejoin only once the others have made a block final. */
function lostStoresText(run: Run): string {
  const { validators } = epochAt(run, Number.POSITIVE_INFINITY)
  const lives = [...eventsOf(run, 'life')].filter(({ state }) => state === 'suspended' || state === 'votes')
  const suspended = validators.filter(name => lives.findLast(({ node }) => node === name)?.state === 'suspended')
  const tolerated = validators.length - quorumOf(validators.length)
  if (suspended.length <= tolerated) return ''
  return `${suspended.join(', ')} lost their stores, and ${validators.length} validators bear only ${tolerated} at a time: the others are no quorum, so none can rejoin (docs/operating/membership.md); `
}

function judge(inquiry: Inquiry, run: Run, healedAt: number, { ms, boundMs }: Recovery): void {
  inquiry.checked += 1
  if (ms === undefined) {
    const text = `${lostStoresText(run)}no verdict came in the ${Math.round(endOf(run) - healedAt)} ms after healing, where ${boundMs} ms are allowed`
    // If the run ended before the bound had passed, a missing verdict is no violation.
    if (endOf(run) - healedAt > boundMs) inquiry.broken(text, placeAt(run, healedAt))
  } else if (ms > boundMs)
    inquiry.broken(
      `the next verdict took ${Math.round(ms)} ms, where ${boundMs} ms are allowed`,
      placeAt(run, healedAt),
    )
  else inquiry.restsOn(`next verdict after ${Math.round(ms)} ms, ${boundMs} ms allowed`)
}

export const recoversAfterHealing: Checker = run => {
  const inquiry = new Inquiry('I9')
  const healedAt = phaseAt(run, 'healed')
  if (healedAt === undefined) return inquiry.finding()
  if (!hasQuorum(run, healedAt))
    return { ...inquiry.finding(), evidence: ['too many validators lie or are lost: the others are no quorum'] }
  const recovery = recoveryOf(run)
  if (recovery) judge(inquiry, run, healedAt, recovery)
  for (const { at, recovery } of mendedOf(run)) judge(inquiry, run, at, recovery)
  for (const at of sparseMoments(run, healedAt)) {
    const steady = undisturbedRecovery(run, at)
    if (steady) judge(inquiry, run, at, steady)
  }
  const end = endOf(run)
  const settledAt = phaseAt(run, 'settled') ?? Math.max(healedAt, end - run.timeoutMs)
  const honest = honestOf(run)
  const before = heightsAt(run, settledAt)
  const wanted = Math.max(0, ...honest.map(node => before.get(node) ?? 0))
  const after = heightsAt(run, end)
  if (wanted === 0) return inquiry.finding()
  const sound = soundOf(run)
  for (const node of sound) {
    inquiry.checked += 1
    const height = after.get(node) ?? 0
    if (height >= wanted) continue
    const views = firstFinals(run).flatMap(missed => (missed.height === height + 1 ? missed.view : []))
    inquiry.broken(`${node} ends at height ${height}, where the network was at ${wanted} before`, {
      nodes: [node],
      views,
    })
  }
  inquiry.restsOn(`${counted(sound.length, 'node')} at height ${wanted} or above`)
  return inquiry.finding()
}
