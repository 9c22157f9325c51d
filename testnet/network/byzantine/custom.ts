// Adversaries that are none of ours, and those that behave well at first.
import { createRequire } from 'node:module'
import { compileFunction } from 'node:vm'
import type { Wrap } from '../../../consensus/adversaries/wrap.ts'
import type { Machine } from '../../../consensus/machine.ts'
import type { Effect } from '../../../consensus/types.ts'
import { MupibError } from '../../../proto/errors.ts'

/** What an experiment sets of an adversary in a file; times are in milliseconds. */
export type AdversaryOptions = Readonly<Record<string, string | number | boolean>>

/** Name that the built code gives to the exports of its file. */
export const exportsName = 'adversary'
/** Name that it has for the URL of its modules, from which our sources find packages. */
export const urlName = 'mupibUrl'

/** The adversary that the default export of built code makes of these options. Throws `bad_input`. */
export function customAdversary(code: string, options: AdversaryOptions): Wrap {
  // at once, unlike an import: a simulated world waits for nothing outside of it
  const run = compileFunction(`${code}\nreturn ${exportsName}.default`, ['require', urlName])
  const make: unknown = run(createRequire(import.meta.url), import.meta.url)
  if (typeof make !== 'function')
    throw new MupibError('bad_input', 'the file of an adversary has no function as its default export', {
      hint: 'see docs/researching/adversaries.md',
    })
  return make(options) as Wrap
}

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
