// Adds a sparse graph to the scenarios of every second run of four million seeds. Most graphs hold from the validators' start
// to the end of the schedule, so restarts, charters and adversaries all meet them.
import { Random } from '../../../consensus/random.ts'
import { drawGraph } from '../graphs.ts'
import { faultyLeaders } from './liveness.ts'
import type { Scenario } from './scenario.ts'

const sparseFrom = 4_000_000

export function withGraph(seed: number, scenario: Scenario): Scenario {
  const { validators, changes, network, timing, healMs } = scenario
  // On slow links, a path would take longer than the longest view timeout.
  if (Math.floor(seed / sparseFrom) % 2 === 0 || network.jitterMs > timing.timeoutMs) return scenario
  const random = new Random(seed).fork(12)
  const steps = (changes?.steps ?? []).flatMap(step =>
    step.rival ? [step, { validators: step.rival, standbys: [...step.validators, ...step.standbys] }] : [step],
  )
  const genesis = { validators: [...Array(validators).keys()], standbys: [] }
  const links = drawGraph(random, [genesis, ...steps], faultyLeaders(scenario))
  return { ...scenario, graph: { links, at: random.pick([0, 0, random.below(healMs)]), lasts: random.chance(0.8) } }
}
