// Puts an adversary in the place of a validator's consensus core.
import { type AdversaryName, adversaries } from '../../../consensus/adversaries/index.ts'
import { evenSides } from '../../../consensus/adversaries/sides.ts'
import { type Wrap, type WrapContext, withEffects, withInputs } from '../../../consensus/adversaries/wrap.ts'
import { createMachine, type Machine } from '../../../consensus/machine.ts'
import { Random } from '../../../consensus/random.ts'
import type { Effect } from '../../../consensus/types.ts'
import type { InjectedMachineFor } from '../../../node/validator/replica/fault-injection.ts'
import { answersOf } from './answers.ts'

/** With the same seed and accomplices, all adversaries of a network split the others alike. */
export function injectedOf(
  adversary: AdversaryName | Wrap,
  seed: number,
  accomplices: ReadonlySet<number>,
  conspiracy: WrapContext['conspiracy'] = new WeakMap(),
): InjectedMachineFor {
  const wrap = typeof adversary === 'string' ? adversaries[adversary] : adversary
  return (honest, config, restored) => {
    const lying = wrap(honest, {
      config,
      restored,
      random: new Random(seed).fork(config.self),
      accomplices,
      conspiracy,
      side: evenSides(config.validators, new Set([...accomplices, config.self]), new Random(seed)),
      create: createMachine,
    })
    return {
      machine: committingOnce(neverSuspended(lying), restored.tip.block.header.height),
      answer: answersOf(lying),
    }
  }
}

/** Peers hold its lies, which its core never signed. Hearing of them, the core would suspend itself and lie no more (rule 8c). */
const neverSuspended = (machine: Machine): Machine =>
  withInputs(machine, input => (input.type === 'heldVotes' ? { ...input, held: undefined } : input))

/**
 * Two cores under one key may both have the same block final, or two different ones at a height; the node below has one ledger. What
 * one core has abandoned the other may still need.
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
