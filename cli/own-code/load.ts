// Loads the user's own code from its bundle. Only simulations, test networks and `trust table` do; no participant can.
import { createRequire } from 'node:module'
import { basename } from 'node:path'
import { compileFunction } from 'node:vm'
import { MupibError } from '../../proto/errors.ts'

/** What a file may hold, each with its page in docs/research. */
const pages = {
  adversary: 'experiments.md#an-adversary-of-your-own',
  variant: 'experiments.md#a-variant-of-the-rules',
  check: 'experiments.md#checks-of-your-own',
  'trust function': 'papers.md#a-trust-function-of-your-own',
  cheat: 'papers.md#a-cheat-of-your-own',
} as const
export type OwnKind = keyof typeof pages

export const hintFor = (kind: OwnKind): string => `see docs/research/${pages[kind]}`

/** Bundles, by the file name that an experiment or a command uses. */
export type OwnCode = Readonly<Record<string, string>>

/** The settings that a file's default export gets. Times are in milliseconds. */
export type OwnSettings = Readonly<Record<string, string | number | boolean>>

/** A file with its settings. */
export type OwnFile = OwnSettings & { readonly file: string }

/**
 * The default export of a trust function's file. It gets the file's settings, and returns T: the trust in a user with
 * γ charged tokens, for γ from 0 to W0. T lies in [0, 1], begins above 0, and never rises.
 * @example
 * const neutral: TrustFunction = () => (gamma, w0) => (w0 + 1 - gamma) / (w0 + 2)
 */
export type TrustFunction<Settings = object> = (settings: Settings) => (gamma: number, w0: number) => number

/** Reads a setting's value from the command line. */
export function scalarOf(text: string): OwnSettings[string] {
  if (text === 'true' || text === 'false') return text === 'true'
  return /^-?\d+(\.\d+)?$/.test(text) ? Number(text) : text
}

/** Reads an option's `FILE,KEY=VALUE,…`. */
export function ownFileOf(text: string): OwnFile {
  const [file = '', ...settings] = text.split(/,(?=\w+=)/)
  const pairs = settings.map(setting => setting.split(/=(.*)/s) as [string, string])
  return { ...Object.fromEntries(pairs.map(([key, value]) => [key, scalarOf(value)])), file }
}

/** Returns a model's name, or a file without its folder and with its settings: "logistic.ts, middle 0.2". */
export function ownText(value: OwnFile | string): string {
  if (typeof value === 'string') return value
  const { file, ...settings } = value
  return [basename(file), ...Object.entries(settings).map(setting => setting.join(' '))].join(', ')
}

/** Name that the built code gives to the exports of its file. Only the bundle of a check is a module instead. */
export const exportsName = 'adversary'
/** The variable that replaces the module URL in the bundle. Our sources use that URL to find packages. */
export const urlName = 'mupibUrl'

/** Our sources in a bundle share this URL. It is that of version.ts, which finds package.json by a relative path. */
const bundleUrl = new URL('../../node/platform/runtime/version.ts', import.meta.url).href

/** Returns what `work` does. If the user's code throws in it, throws `bad_input` with the file's name. */
export function blaming<T>(kind: OwnKind, file: string | undefined, work: () => T): T {
  try {
    return work()
  } catch (error) {
    const why = (error as Error | undefined)?.message ?? String(error)
    throw new MupibError('bad_input', `the ${kind}${file ? ` in ${file}` : ''} fails: ${why}`, { hint: hintFor(kind) })
  }
}

/** Runs a bundle, and returns the function that its default export makes from `settings`. Call it within `blaming`. */
export function madeBy<Made>(code: string, settings: OwnSettings): Made {
  // Compile synchronously instead of importing, because a simulation cannot wait for real I/O.
  const run = compileFunction(`${code}\nreturn ${exportsName}?.default`, ['require', urlName])
  const make: unknown = run(createRequire(import.meta.url), bundleUrl)
  if (typeof make !== 'function') throw new Error('it has no function as its default export')
  const made: unknown = make(settings)
  if (typeof made !== 'function') throw new Error('its default export gets the settings, and returns no function')
  return made as Made
}
