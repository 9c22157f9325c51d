// Rule 10: how long a view may take, and how old a proposed block may be, learnt from earlier views.
//
// Timeouts adapt. Genesis sets the shortest view timeout, T. Each validator doubles its own timeout whenever f + 2
// views pass without a final block, up to 32 T. When views are fast again, it lowers the timeout to four times their
// duration (rule 10).
//
// Why: If a fixed timeout is too short, validators give up on every view before it is final. If it is long enough for
// the worst day, every crashed leader costs that much. Validators need not agree on the value: once f + 1 give up on a
// view, the others follow. A partition raises no timeout, because no view ends without a quorum.
//
// Validators also refuse a proposed block that is too old, so that a leader cannot revive expired tokens by backdating
// it. This age limit adapts in the same way, and has no upper bound. A fixed limit would halt a network whose clocks
// differ by more.
//
// Cost: After a slow period, a crashed leader costs up to 32 T until n − f views have been fast. A network that needs
// more than 32 T needs a new genesis.
//
// Limit: A client whose quota is full can get one more record accepted by only some validators. These validators wait
// for a proposal with that record, which the other leaders lack. So their timeouts grow until one of them leads. If a
// leader fails meanwhile, they wait longer for it than usual. Any other record that only one validator has waits up to
// four seconds.
import { skipReason } from './penalty.ts'
import { appendToWal, bounds, type Core, report, type Turn } from './state.ts'
import { viewStart, viewTimeoutMs } from './work.ts'

/** Timeouts and age limits are this multiple of what recent views needed. */
const margin = 4

/** Returns how old a block may be on arrival: the drift between clocks, plus a timeout for its way here. */
export const ageLimitMs = ({ config: { timing }, pace }: Core): number =>
  (timing.driftMs + timing.timeoutMs) * 2 ** pace.ageDoublings

/**
 * Estimates how far this clock is ahead of the leaders' clocks, as the median over recent blocks; undefined before
 * there are any. Time that a block may have spent on its way, at most the length of its view, does not count against
 * the clock.
 */
export function clockOffsetMs({ pace: { recent } }: Core): number | undefined {
  const offsets = recent.map(({ ageMs, tookMs }) => (ageMs > 0 ? Math.max(0, ageMs - tookMs) : ageMs))
  return offsets.sort((a, b) => a - b)[recent.length >> 1]
}

/** Learns from the current view, which is about to end. */
export function learnFromView(turn: Turn, isFinal: boolean): void {
  const { core } = turn
  const { pace, config, faults } = core
  const { timeoutDoublings, ageDoublings } = pace
  measure(core)
  // The view of a silent or penalised leader ends at once and says nothing about the network.
  if (!isFinal && !skipReason(core)) pace.unfinished++
  if (pace.unfinished >= faults + 2) slowDown(core)
  else if (pace.recent.length >= config.validators - faults) follow(core)
  if (timeoutDoublings === pace.timeoutDoublings && ageDoublings === pace.ageDoublings) return
  if (timeoutDoublings !== pace.timeoutDoublings)
    report(turn, { type: 'timeoutChanged', timeoutMs: viewTimeoutMs(core) })
  appendToWal(turn, { type: 'pace', timeoutDoublings: pace.timeoutDoublings, ageDoublings: pace.ageDoublings }, false)
}

/** Measures a view that ends with its proposal notarized. */
function measure(core: Core): void {
  const { elapsed, pace, config } = core
  const { proposal, proposedAt, notarization, finalization } = core.rounds.get(core.view) ?? {}
  const certificate = notarization ?? finalization
  if (!proposal || proposedAt === undefined || proposal.block.digest !== certificate?.digest) return
  pace.recent.push({ tookMs: Math.max(0, elapsed - viewStart(core)), ageMs: proposedAt - proposal.block.header.time })
  if (pace.recent.length > config.validators) pace.recent.shift()
}

/** Rule 10a. Earlier measurements say nothing about a network that has become slower. */
function slowDown(core: Core): void {
  const { pace } = core
  const needed = neededBy(core)
  pace.timeoutDoublings = Math.min(
    Math.max(pace.timeoutDoublings + 1, needed.timeoutDoublings),
    bounds.timeoutDoublings,
  )
  pace.ageDoublings = Math.min(Math.max(pace.ageDoublings + 1, needed.ageDoublings), bounds.ageDoublings)
  pace.unfinished = 0
  pace.recent.length = 0
}

/** Rule 10b. */
function follow(core: Core): void {
  const { pace } = core
  const { tookMs, timeoutDoublings, ageDoublings } = neededBy(core)
  if (timeoutDoublings < pace.timeoutDoublings || tookMs > viewTimeoutMs(core))
    pace.timeoutDoublings = Math.min(timeoutDoublings, bounds.timeoutDoublings)
  pace.ageDoublings = ageDoublings
}

/**
 * Returns what recent views took, and the doublings that allow for it. Ignores the f highest values, because that
 * many leaders may be slow on purpose or lie about the time.
 */
function neededBy({ pace, config: { timing }, faults }: Core) {
  const highest = (values: number[]): number => values.sort((a, b) => b - a)[faults] ?? 0
  const tookMs = highest(pace.recent.map(view => view.tookMs))
  const ageMs = highest(pace.recent.map(view => view.ageMs))
  return {
    tookMs,
    timeoutDoublings: doublingsUpTo(margin * tookMs, timing.timeoutMs),
    ageDoublings: doublingsUpTo(margin * ageMs, timing.driftMs + timing.timeoutMs),
  }
}

/** Returns how many times `unitMs` must be doubled to reach `wantedMs`. */
function doublingsUpTo(wantedMs: number, unitMs: number): number {
  let doublings = 0
  while (unitMs * 2 ** doublings < wantedMs) doublings++
  return doublings
}
