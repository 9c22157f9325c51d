// Puts an adversary, a variant of the rules or both in the place of a validator's consensus core.
import { type AdversaryName, adversaries } from '../../../consensus/adversaries/index.ts'
import { evenSides } from '../../../consensus/adversaries/sides.ts'
import { type Wrap, type WrapContext, withEffects, withInputs } from '../../../consensus/adversaries/wrap.ts'
import { createMachine, type Machine } from '../../../consensus/machine.ts'
import { Random } from '../../../consensus/random.ts'
import type { Effect } from '../../../consensus/types.ts'
import type { InjectedMachineFor } from '../../../node/validator/replica/fault-injection.ts'
import { answersOf } from './answers.ts'

/**
 * Adversaries with the same seed and accomplices divide the honest validators into the same sides. With a variant, the
 * adversary gets the variant's machine as the honest one. Without an adversary, nothing filters what that machine does.
 */
export function injectedOf(
  adversary: AdversaryName | Wrap | undefined,
  seed: number,
  accomplices: ReadonlySet<number>,
  variant: Wrap = machine => machine,
  conspiracy: WrapContext['conspiracy'] = new WeakMap(),
): InjectedMachineFor {
  const wrap = typeof adversary === 'string' ? adversaries[adversary] : adversary
  return (core, config, restored) => {
    const context: WrapContext = {
      config,
      restored,
      random: new Random(seed).fork(config.self),
      accomplices: new Set(),
      conspiracy,
      side: evenSides(config.validators, new Set([...accomplices, config.self]), new Random(seed)),
      create: createMachine,
    }
    const honest = variant(core, context)
    if (!wrap) return { machine: honest, answer: answersOf(honest) }
    const create: WrapContext['create'] = (config, restored) =>
      variant(createMachine(config, restored), { ...context, config, restored })
    const lying = wrap(honest, { ...context, accomplices, create })
    return {
      machine: committingOnce(neverSuspended(lying), restored.tip.block.header.height),
      answer: answersOf(lying),
    }
  }
}

/**
 * Hides held votes from the core. Peers hold the adversary's lies, which the core never signed. If it saw them, it
 * would suspend itself and stop lying (rule 8c).
 */
const neverSuspended = (machine: Machine): Machine =>
  withInputs(machine, input => (input.type === 'heldVotes' ? { ...input, held: undefined } : input))

/**
 * Filters the effects of an adversary that runs two cores under one key. Both may commit at the same height, but the
 * node has one ledger, so only the first commit counts. `abandon` is dropped, because the other core may still need the
 * block.
 */
function committingOnce(machine: Machine, height: number): Machine {
  let done = height
  let isSealed = false
  const kept = (effect: Effect): readonly Effect[] => {
    if (effect.type === 'abandon') return []
    if (effect.type !== 'commit') return [effect]
    const blocks = effect.blocks.filter(({ block }) => block.header.height > done && !isSealed)
    isSealed ||= blocks.length > 0 && effect.closing !== undefined
    done = Math.max(done, ...blocks.map(({ block }) => block.header.height))
    return blocks.length > 0 ? [{ ...effect, blocks }] : []
  }
  return withEffects(machine, (effects, input) => {
    if (input.type === 'advanced') done = Math.max(done, input.tip.block.header.height)
    return effects.flatMap(kept)
  })
}
