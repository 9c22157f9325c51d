// Loads custom adversaries and variants from bundled code, and delays the start of an adversary's misbehaviour.
import { blaming, madeBy, type OwnFile, type OwnSettings } from '../../../cli/own-code/load.ts'
import type { Wrap } from '../../../consensus/adversaries/wrap.ts'
import type { Machine } from '../../../consensus/machine.ts'
import type { Effect } from '../../../consensus/types.ts'

/** Calls the default export of bundled code with `options` to get the adversary. Throws `bad_input`. */
export const customAdversary = (code: string, options: OwnSettings, file?: string): Wrap =>
  blaming('adversary', file, () => madeBy<Wrap>(code, options))

/** Does the same for a variant of the rules. */
export const customVariant = (code: string, { file, ...settings }: OwnFile): Wrap =>
  blaming('variant', file, () => madeBy<Wrap>(code, settings))

/** An adversary that sees everything from the start, but does what the honest core does until it begins. */
export const beginningLater =
  (wrap: Wrap, hasBegun: () => boolean): Wrap =>
  (honest, context) => {
    let told: Effect[] = []
    const step: Machine['step'] = (...input) => {
      const effects = honest.step(...input)
      told.push(...effects)
      return effects
    }
    const lying = wrap({ ...honest, step }, context)
    const { answer } = lying
    return {
      ...lying,
      step(...input) {
        told = []
        const effects = lying.step(...input)
        return hasBegun() ? effects : told
      },
      ...(answer && { answer: (ask, truth, from) => (hasBegun() ? answer(ask, truth, from) : truth) }),
    }
  }
