// Adds changes of validators to a scenario, and faults that meet them. No list has more faulty validators than it tolerates.
//
// Charters add, remove, reorder and re-key validators, or replace all of them with standbys. Some have a rival for the
// same epoch, or one that lacks its approval. Crashes, cuts and lost stores begin when a seal is first proposed.
//
// All charters must become final, each within the bound of I9. I15 requires one approved charter for each epoch, and
// each final block to be of its epoch and proved by that list or a later one. I3 requires that no discarded block holds
// a record. A schedule in which no seal was proposed during the faults counts as unknown.
import { Random } from '../../../consensus/random.ts'
import { faultsTolerated } from '../../../proto/chain.ts'
import { faultyLeaders } from './liveness.ts'
import { type CharterStep, drawFault, drawScenario, type Fault, type Scenario, type Wish } from './scenario.ts'

const upTo = (count: number): number[] => [...Array(count).keys()]

/** Draws the scenario of a seed with one to three charters. One in six has twins in place of its faulty validators. */
export function drawChanges(seed: number, wish: Wish = {}): Scenario {
  const random = new Random(seed).fork(10)
  const isFree =
    !wish.adversaries && wish.byzantine === undefined && !wish.fault && !wish.isWrong && !wish.hasClosingBlocks
  const hasTwins = random.chance(1 / 6) && isFree
  const drawn = drawScenario(seed, hasTwins ? { ...wish, byzantine: 0 } : wish)
  const { validators, timing } = drawn
  const of = random.shuffle(upTo(validators)).slice(0, faultsTolerated(validators))
  const base = hasTwins ? { ...drawn, twins: { of, sides: [] } } : drawn
  const newcomers = random.pick([0, 0, 0, 1, 1, 1, 2, validators === 4 ? 4 : 1])
  const steps = drawSteps(random, base, newcomers)
  const nodes = validators + newcomers
  const rates = {
    proposal: random.pick([0, 0, 0.25]),
    notarize: random.pick([0, 0, 0.25]),
    nullify: 0,
    finalize: random.pick(wish.hasClosingBlocks ? [1] : [0.5, 0.75, 1]),
    finalization: random.pick([0, 0.5, 0.9]),
    data: random.pick([0, 0, 0.3]),
  }
  const troubles = wish.hasClosingBlocks
    ? [{ sieve: rates }]
    : [{}, { isParted: true }, { sieve: rates }, { sieve: rates }]
  const trouble = hasTwins ? { isParted: true } : random.pick(troubles)
  const isBetrayed = random.chance(0.5) || wish.hasClosingBlocks === true
  return {
    ...base,
    // the authority has the same budget as the banks, and needs it for the charters
    ...(base.bankEnds?.bytesPerDay && { bankEnds: { ...base.bankEnds, bytesPerDay: 20_000 } }),
    healMs: base.healMs + 2 * steps.length * timing.timeoutMs,
    faults: [
      ...base.faults.map(drawn => {
        // a later list may tolerate no fault
        const fault = drawn.type === 'vanish' ? { ...drawn, next: undefined } : drawn
        const isLoss = fault.type === 'loseStore' || fault.type === 'vanish'
        return isLoss && random.chance(0.7) ? atSeal(random, base, fault, steps) : fault
      }),
      ...upTo(random.below(5)).map(() => {
        const type = random.pick(['crash', 'crashAtStep', 'crashAtStep', 'cut', 'breakLink'] as const)
        return atSeal(random, base, drawFault(random, type, 0, nodes), steps)
      }),
    ],
    submissions: base.submissions.map(one =>
      newcomers > 0 && random.chance(0.2)
        ? { ...one, nodes: [...one.nodes, random.between(validators, nodes - 1)] }
        : one,
    ),
    changes: { newcomers, steps, ...trouble, isBetrayed, isGoverned: random.chance(0.7) },
  }
}

/** Moves a fault to the few messages between a seal's proposal and the next epoch's first block. */
function atSeal(random: Random, { network }: Scenario, fault: Fault, steps: readonly CharterStep[]): Fault {
  const at = random.below(6 * (network.delayMs + network.jitterMs) + 10)
  // with newcomers, the first charter does little more than name them
  return { ...fault, at, seal: Math.max(random.below(steps.length), random.below(steps.length)) }
}

function drawSteps(random: Random, base: Scenario, newcomers: number): CharterStep[] {
  const faulty = faultyLeaders(base)
  const count = random.pick([1, 1, 2]) + Math.min(1, newcomers)
  const steps: CharterStep[] = []
  let before = { validators: upTo(base.validators), standbys: [] as number[] }
  let rekeyed: number[] = []
  for (let epoch = 0; epoch < count; epoch++) {
    const named = [...before.validators, ...before.standbys]
    const invited = epoch === 0 ? upTo(newcomers).map(at => base.validators + at) : []
    const validators = invited.length > 0 ? before.validators : drawList(random, before, faulty)
    const standbys = [...named.filter(node => !validators.includes(node) && random.chance(0.3)), ...invited]
    const rival = drawList(random, { validators, standbys: standbys.filter(node => named.includes(node)) }, faulty)
    if (random.chance(0.3)) rekeyed = [...new Set([...rekeyed, random.pick(validators)])]
    steps.push({
      at: random.below(base.healMs / 2),
      validators,
      standbys,
      rekeyed,
      ...(random.chance(0.3) && { rival }),
      ...(random.chance(0.3) && { usurper: random.pick(['self-approved', 'one-short'] as const) }),
    })
    before = { validators, standbys }
  }
  return steps
}

/** Draws the next validators: the standbys alone, or the present ones with some added, replaced or removed. */
function drawList(
  random: Random,
  { validators, standbys }: Pick<CharterStep, 'validators' | 'standbys'>,
  faulty: ReadonlySet<number>,
): number[] {
  if (standbys.length >= 4 && random.chance(0.7) && isTolerable(standbys, faulty)) return random.shuffle(standbys)
  for (;;) {
    const kept = random.shuffle(validators).slice(random.pick([0, 0, 1, 1, standbys.length, validators.length - 1]))
    const list = random.shuffle([...kept, ...standbys.filter(() => random.chance(0.8))])
    if (list.length > 0 && isTolerable(list, faulty)) return list
  }
}

const isTolerable = (list: readonly number[], faulty: ReadonlySet<number>): boolean =>
  list.filter(node => faulty.has(node)).length <= faultsTolerated(list.length)
