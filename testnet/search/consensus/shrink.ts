// Greedy minimisation of a failing schedule (delta debugging, Zeller and Hildebrandt 2002). It keeps every removal or
// simplification after which the same rule still breaks.
//
// It removes faults, records, adversaries and validators, first in halves and finally one by one. It also shortens the
// fault phase, and removes jitter, skews and loss rates. A smaller schedule counts if the same rule breaks first, under
// the same seed or the next, and no more validators are faulty than the network tolerates.
import { faultsTolerated } from '../../../proto/chain.ts'
import { faultyLeaders } from './liveness.ts'
import type { OwnAdversaries } from './own-adversaries.ts'
import type { Fault, Scenario } from './scenario.ts'
import { runSchedule } from './schedule.ts'

/** A schedule, and the rule that it breaks. */
export interface Failure {
  readonly seed: number
  readonly scenario: Scenario
  readonly invariant: string
  readonly text: string
}

/** Whether a smaller schedule still fails depends on chance, so it is tried with this many seeds. */
const seedsTried = 2
const runsMax = 600

/** A network with fewer validators than this tolerates no fault. */
const validatorsMin = 4

/** More faulty validators than the protocol tolerates would fail for another reason. */
const isTolerable = (scenario: Scenario): boolean =>
  faultyLeaders(scenario).size <= faultsTolerated(scenario.validators)

/** Returns the smallest schedule found that breaks the same rule, and how many it took. */
export async function shrink(
  failure: Failure,
  own?: OwnAdversaries,
): Promise<{ readonly failure: Failure; readonly runs: number }> {
  const mustBeTolerable = isTolerable(failure.scenario)
  let smallest = failure
  let runs = 0
  const stillFails = async (scenario: Scenario): Promise<boolean> => {
    if (mustBeTolerable && !isTolerable(scenario)) return false
    for (let seed = smallest.seed; seed < smallest.seed + seedsTried && runs < runsMax; seed++) {
      runs++
      const [violation] = (await runSchedule(seed, scenario, undefined, own)).violations
      if (violation?.invariant !== failure.invariant) continue
      smallest = { ...smallest, seed, scenario, text: violation.text }
      return true
    }
    return false
  }
  for (let hasShrunk = true; hasShrunk;) {
    hasShrunk = false
    let variants = smallerThan(smallest.scenario)
    for (let index = 0; index < variants.length && runs < runsMax;) {
      if (await stillFails(variants[index]!)) {
        hasShrunk = true
        variants = smallerThan(smallest.scenario)
      } else index++
    }
  }
  return { failure: smallest, runs }
}

/** The list without its first half, without its second, without quarters, and so on down to single entries. */
function parts<T>(list: readonly T[]): T[][] {
  const shorter: T[][] = []
  for (let size = Math.ceil(list.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2))
    for (let start = 0; start < list.length; start += size)
      shorter.push([...list.slice(0, start), ...list.slice(start + size)])
  return shorter
}

const without = <T>(record: Readonly<Record<number, T>>): Record<number, T>[] =>
  parts(Object.entries(record)).map(entries => Object.fromEntries(entries))

/** Smaller scenarios, the smallest first. */
function smallerThan(scenario: Scenario): Scenario[] {
  const { validators, faults, submissions, byzantine, deadAtEnd, wrongFrom, healMs, linkFaults, network } = scenario
  const fewer: Partial<Scenario>[] = [
    ...parts(faults).map(kept => ({ faults: kept })),
    ...parts(submissions).map(kept => ({ submissions: kept })),
    ...without(byzantine).map(kept => ({ byzantine: kept })),
    ...without(wrongFrom).map(kept => ({ wrongFrom: kept })),
    ...parts(deadAtEnd).map(kept => ({ deadAtEnd: kept })),
    ...Object.entries(linkFaults).flatMap(([name, rate]) =>
      rate > 0 ? [{ linkFaults: { ...linkFaults, [name]: 0 } }] : [],
    ),
    ...(scenario.graph ? [{ graph: undefined }] : []),
    ...(scenario.sieve ? [{ sieve: undefined }] : []),
    ...(network.jitterMs > 0 ? [{ network: { ...network, jitterMs: 0 } }] : []),
    ...(scenario.skewMs.some(skew => skew !== 0) ? [{ skewMs: [] }] : []),
    ...(healMs > 200 ? [0.5, 0.8].map(share => ({ healMs: Math.ceil(healMs * share) })) : []),
  ]
  const smaller = fewer.map(change => ({ ...scenario, ...change }))
  return validators > validatorsMin && !scenario.twins && !scenario.changes && !scenario.graph
    ? [among(scenario, validators - 1), ...smaller]
    : smaller
}

/** The scenario among the first of its validators only. */
function among(scenario: Scenario, validators: number): Scenario {
  const isLeft = (node: number): boolean => node < validators
  const kept = <T>(record: Readonly<Record<number, T>>): Record<number, T> =>
    Object.fromEntries(Object.entries(record).filter(([node]) => isLeft(Number(node))))
  const concerns = (fault: Fault): number[] =>
    Object.entries(fault).flatMap(([name, value]) => (/^(node|nodes|next|from|to)$/.test(name) ? (value ?? []) : []))
  return {
    ...scenario,
    validators,
    byzantine: kept(scenario.byzantine),
    wrongFrom: kept(scenario.wrongFrom),
    deadAtEnd: scenario.deadAtEnd.filter(isLeft),
    faults: scenario.faults.filter(fault => concerns(fault).every(isLeft)),
    submissions: scenario.submissions.map(one => ({ ...one, nodes: one.nodes.filter(isLeft) })),
  }
}
