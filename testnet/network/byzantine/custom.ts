// Loads custom adversaries from bundled code, and delays the start of an adversary's misbehaviour.
import { createRequire } from 'node:module'
import { compileFunction } from 'node:vm'
import type { Wrap } from '../../../consensus/adversaries/wrap.ts'
import type { Machine } from '../../../consensus/machine.ts'
import type { Effect } from '../../../consensus/types.ts'
import { MupibError } from '../../../proto/errors.ts'

/** The options that an experiment passes to a custom adversary. Times are in milliseconds. */
export type AdversaryOptions = Readonly<Record<string, string | number | boolean>>

/** Name that the built code gives to the exports of its file. */
export const exportsName = 'adversary'
/** The variable that replaces the module URL in the bundle. Our sources use that URL to find packages. */
export const urlName = 'mupibUrl'

/** Runs bundled code, and returns its default export. */
function defaultExportOf(code: string): unknown {
  // Compile synchronously instead of importing, because a simulation cannot wait for real I/O.
  const run = compileFunction(`${code}\nreturn ${exportsName}?.default`, ['require', urlName])
  return run(createRequire(import.meta.url), import.meta.url)
}

/** Calls the default export of bundled code with `options` to get the adversary. Throws `bad_input`. */
export function customAdversary(code: string, options: AdversaryOptions): Wrap {
  const make = defaultExportOf(code)
  if (typeof make !== 'function')
    throw new MupibError('bad_input', 'the file of an adversary has no function as its default export', {
      hint: 'see docs/researching/adversaries.md',
    })
  const wrap: unknown = make(options)
  if (typeof wrap !== 'function')
    throw new MupibError('bad_input', 'the default export of an adversary returns no function', {
      hint: 'it takes settings, and returns a Wrap; see docs/researching/adversaries.md',
    })
  return wrap as Wrap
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
