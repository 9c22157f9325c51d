// What stands around a machine: adversaries and planted bugs, as wrappers of its step.
import { createMachine, type Machine } from '../machine.ts'
import type { Random } from '../random.ts'
import type { CoreConfig, Effect, Input, Restored } from '../types.ts'

export { createMachine, type Machine }

/**
 * What an adversary gets: its own keys, chance, and the means to run cores. Never the keys of others. `config.signer`
 * has its keys, `config.self` its index, and `config.validators` the number of validators.
 * @example
 * const isFirst = ({ config }: WrapContext) => config.self === 0
 */
export interface WrapContext {
  readonly config: CoreConfig
  readonly restored: Restored
  readonly random: Random
  /** Other validators that are faulty too. */
  readonly accomplices: ReadonlySet<number>
  /** What adversaries of a schedule tell each other: from which copy of a twin something signed came. */
  readonly conspiracy: WeakMap<object, 0 | 1>
  /** The half of the network that a peer belongs to: all adversaries of a schedule split it alike. */
  readonly side: (peer: number) => 0 | 1
  /** Makes another core of the same validator. */
  readonly create: (config: CoreConfig, restored: Restored) => Machine
}

/**
 * Makes a machine around the honest one.
 * @example
 * const moody: Wrap = (machine, { random }) => withDelays(machine, () => (random.chance(0.5) ? 200 : 0))
 */
export type Wrap = (machine: Machine, context: WrapContext) => Machine

/**
 * The default export of an adversary's file. It gets the settings that an experiment writes beside `file`, with times
 * in milliseconds. A search gives it none.
 *
 * Both engines bundle the file with its imports, and keep the bundle beside the report for `mupib experiment replay`.
 * Apart from `mupib/experiments`, a path that begins with `mupib/` means a source file of this project, in imports and
 * in `file`. `tsc` resolves such a path only in a checkout.
 * @example
 * const slow: Adversary<{ delay?: number }> = ({ delay = 300 }) => machine => withDelays(machine, () => delay)
 * export default slow
 */
export type Adversary<Settings = Readonly<Record<string, string | number | boolean>>> = (settings: Settings) => Wrap

/**
 * A machine whose effects pass through a function; all else stays as it is.
 * @example
 * const mute: Wrap = machine => withEffects(machine, effects => effects.filter(effect => !('message' in effect)))
 */
export function withEffects(
  machine: Machine,
  change: (effects: readonly Effect[], input: Input, now: number, origin: number | undefined) => readonly Effect[],
): Machine {
  return {
    ...machine,
    step: (input, now, origin) => change(machine.step(input, now, origin), input, now, origin),
  }
}

/**
 * A machine whose inputs pass through a function; undefined swallows one.
 * @example
 * const blind: Wrap = machine => withInputs(machine, input => (input.type === 'proposal' ? undefined : input))
 */
export function withInputs(
  machine: Machine,
  change: (input: Input, now: number, origin: number | undefined) => Input | undefined,
): Machine {
  return {
    ...machine,
    step: (input, now, origin) => {
      const changed = change(input, now, origin)
      return changed ? machine.step(changed, now, origin) : []
    },
  }
}
