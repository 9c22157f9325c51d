// I9: once all faults are over, with a quorum up, a new record is final everywhere within the time of (faulty leaders in a row + 2) views. A view
// may take the longest timeout that the faults have left a validator with (rule 10). The allowance on top is for what takes time without being anybody's fault.
// Each view that a penalty takes from a sound leader adds one, up to f + 1 (rule 5e).
import { faultsTolerated } from '../../../proto/chain.ts'
import { hasBrokenSequences, losersOf, nodesOf, type Scenario } from './scenario.ts'

/**
 * Allows for announcements and fetches, which pause for up to this long without progress and then give up on a silent
 * peer.
 */
const allowanceMs = 3_000
/**
 * Records that are never decided keep the timer of announcements running, so a new record first waits for the current
 * pause.
 */
const begunPauseMs = 2_000

/** Validators that may cost a timeout each time they lead. */
export function faultyLeaders({
  byzantine,
  deadAtEnd,
  wrongFrom,
  skewMs,
  timing,
  faults,
  twins,
}: Scenario): Set<number> {
  const faulty = new Set([...Object.keys(byzantine), ...Object.keys(wrongFrom)].map(Number))
  for (const node of [...deadAtEnd, ...losersOf({ faults }), ...(twins?.of ?? [])]) faulty.add(node)
  for (const [node, skew] of skewMs.entries()) if (Math.abs(skew) > timing.driftMs) faulty.add(node)
  return faulty
}

/** The most faulty leaders in a row. */
function faultyInRow(faulty: ReadonlySet<number>, validators: number): number {
  let most = 0
  for (let first = 0; first < validators; first++) {
    let row = 0
    while (row < validators && faulty.has((first + row) % validators)) row++
    most = Math.max(most, row)
  }
  return most
}

/** Milliseconds after the end of all faults within which the new record must be final on every sound validator. */
export function boundOf(scenario: Scenario, timeoutsMs: readonly number[], penalisedViews = 0): number {
  const { network, validators, timing } = scenario
  // in a sparse graph, a message may pass all other nodes
  const hopMs = (network.delayMs + network.jitterMs) * (scenario.graph?.lasts ? Math.max(1, nodesOf(scenario) - 1) : 1)
  // on links slower than the timeout nothing becomes final until that has grown
  let learningMs = 0
  let grownMs = Math.max(timing.timeoutMs, Math.min(...timeoutsMs))
  for (; grownMs < 3 * hopMs; grownMs *= 2) learningMs += (faultsTolerated(validators) + 2) * (grownMs + 3 * hopMs)
  const faulty = faultyLeaders(scenario)
  const lost = Math.min(penalisedViews, faultsTolerated(validators) + 1)
  // each charter orders the validators anew, and their round begins again
  const views = (scenario.changes ? 2 * faulty.size : faultyInRow(faulty, validators)) + 2 + lost
  const pausesMs = allowanceMs + (hasBrokenSequences(scenario) ? begunPauseMs : 0)
  return Math.ceil(learningMs + views * Math.max(grownMs, ...timeoutsMs) + network.redialMs + 12 * hopMs + pausesMs)
}

interface Paced {
  /** 0 while it is down. */
  readonly view: number
  readonly viewTimeoutMs: number
}

/**
 * Tracks the view timeouts that faults leave behind. A validator sets its timeout by its last n views (rule 10b), so a
 * stalled view counts for that long.
 */
export class HealingTimeouts {
  /** Of each validator, in milliseconds. */
  readonly ms: number[]
  readonly #validators: readonly Paced[]
  readonly #n: number
  /** Those that have not run since the faults ended. Only their stores know how far they have come. */
  readonly #down: Set<Paced>
  /** The last view whose timeout can be due to the faults. */
  #lastView = 0

  constructor(validators: readonly Paced[], n: number) {
    this.#validators = validators
    this.#n = n
    this.#down = new Set(validators)
    this.ms = validators.map(() => 0)
    this.follow()
  }

  /** Call this after each event. */
  follow(): void {
    for (const one of this.#down)
      if (one.view > 0 && this.#down.delete(one)) this.#lastView = Math.max(this.#lastView, one.view + this.#n)
    this.#validators.forEach(({ view, viewTimeoutMs }, at) => {
      if (view <= this.#lastView) this.ms[at] = Math.max(this.ms[at]!, viewTimeoutMs)
    })
  }
}
