// Twins (Bano et al., arXiv 2004.10617): some validators run twice under one key, and in each view the processes are parted into sides. A message
// of a view passes within a side only, until that view's parting ends. The copies are honest: whatever they sign between them, no two honest
// validators may finalize different blocks while at most f are twins.
import { Random } from '../../../consensus/random.ts'
import { faultsTolerated } from '../../../proto/chain.ts'
import { banks } from './network.ts'
import type { Scenario } from './scenario.ts'

const timing = { timeoutMs: 1_000, idleMs: 1_000_000, driftMs: 500 }
/** Ways to part five processes into two sides, one of which may be empty, in each of four views. */
export const exhaustiveCases = 16 ** 4

/** Seeds below `exhaustiveCases` are all cases of four validators, of which the last runs twice, in four views; the others are deeper ones. */
export function twinsScenario(seed: number, twinCount?: number): Scenario {
  return seed < exhaustiveCases && twinCount === undefined ? exhaustiveCase(seed) : sampledCase(seed, twinCount)
}

/** Four bits for each view: the first process stands on side 0. */
function exhaustiveCase(number: number): Scenario {
  const sidesOf = (view: number): number[] => [0, ...[0, 1, 2, 3].map(bit => (number >> (4 * view + bit)) & 1)]
  return scenarioOf(4, [3], [0, 1, 2, 3].map(sidesOf))
}

/** 8 to 12 views, 4 or 7 validators, f of them twice or as many as asked for. A parting may last for several views. */
function sampledCase(seed: number, twinCount: number | undefined): Scenario {
  const random = new Random(seed).fork(200)
  const validators = twinCount === undefined ? random.pick([4, 4, 7]) : 4
  const of = random.shuffle([...Array(validators).keys()]).slice(0, twinCount ?? faultsTolerated(validators))
  const sides: number[][] = []
  for (let view = random.between(8, 12); view > 0; view--) {
    const before = sides.at(-1)
    sides.push(before && random.chance(0.25) ? before : drawSides(random, validators + of.length))
  }
  return scenarioOf(validators, of, sides)
}

/** Mostly two sides of any sizes, now and then three, or one. */
export function drawSides(random: Random, processes: number): number[] {
  if (random.chance(0.15)) return Array(processes).fill(0)
  const order = random.shuffle([...Array(processes).keys()])
  const cuts = [random.between(1, processes - 1), random.chance(0.25) ? random.between(1, processes - 1) : processes]
  return order.map(rank => cuts.filter(cut => rank >= cut).length)
}

function scenarioOf(validators: number, of: readonly number[], sides: readonly (readonly number[])[]): Scenario {
  const nodes = [...Array(validators + of.length).keys()]
  return {
    validators,
    timing,
    network: { delayMs: 10, jitterMs: 0, redialMs: 20 },
    linkFaults: { breaks: 0, loses: 0, repeats: 0, reorders: 0 },
    byzantine: {},
    deadAtEnd: [],
    wrongFrom: {},
    skewMs: [],
    // a timeout to give up on a view that is parted, and one to go on
    healMs: sides.length * 2 * timing.timeoutMs,
    faults: [],
    // one record for each view and two more, so that there is work throughout
    submissions: Array.from({ length: sides.length + 2 }, (_, at) => ({
      at: 50,
      bank: at % banks,
      nodes,
      gossips: false,
    })),
    banksRepeat: false,
    twins: { of, sides },
  }
}
