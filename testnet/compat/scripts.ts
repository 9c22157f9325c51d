// Translates the npm scripts of release 4c72fac, with their arguments, into today's commands.
import { parseArgs } from 'node:util'
import { exitCodes } from '../../node/common/runtime/errors.ts'
import { MupibError } from '../../proto/errors.ts'
import { consensusBugs } from '../search/consensus/bugs.ts'
import { exhaustiveCases } from '../search/consensus/twins.ts'

export interface Translation {
  /** Arguments of `mupib`, for each command in turn. */
  readonly commands: readonly (readonly string[])[]
  /** True if the old script failed when it found a planted bug. Today's search succeeds in that case. */
  readonly failsOnFind?: boolean
}

type Given = Readonly<Record<string, string | boolean | undefined>>

const renamedBugs: Given = {
  'redeemed-twice': 'redeemed-again',
  'refund-before-verdict': 'refund-whatever-verdict',
  'session-overpaid': 'channel-overpaid',
}

const flags = (given: Given): string[] =>
  Object.entries(given).flatMap(([name, value]) =>
    value === undefined ? [] : [value === true ? `--${name}` : `--${name}=${value}`],
  )

/** Returns the range of so many seeds, moved by `offset`. Throws `usage`. */
function seedRange(from: Given[string], count: Given[string], offset = 0): string {
  for (const number of [from, count])
    if (!/^\d+$/.test(String(number))) throw new MupibError('usage', `'${number}' is no whole number`)
  const first = Number(from) + offset
  return `${first}-${first + Number(count) - 1}`
}

function sim(given: Given): Translation {
  const { seeds: count, from, seed, scenario, trace, validators, adversary, byzantine, bugs, ledger, jobs } = given
  const search = (of: string, options: Given): string[] => {
    const wishes = of === 'consensus' && !options.scenario ? { validators, adversary, byzantine } : {}
    return ['search', of, '--no-json', ...flags({ ...options, ...wishes, jobs })]
  }
  const bug = renamedBugs[String(given.bug)] ?? given.bug
  const of = ledger || (bug && !consensusBugs.some(({ name }) => name === bug)) ? 'system' : 'consensus'
  if (seed) return { commands: [search(of, { seeds: seed, trace, bug })], failsOnFind: bug !== undefined }
  if (scenario) return { commands: [search('consensus', { scenario, trace })] }
  const seeds = (count ?? from) && seedRange(from ?? '1', count ?? '1000')
  if (bugs) return { commands: ['consensus', 'system'].map(of => search(of, { seeds, bugs })) }
  return { commands: [search(of, { seeds, bug })] }
}

function campaign({ seeds: count, from = '1', minutes = count ? undefined : '1', ...given }: Given): Translation {
  const defaults = { validators: '4,4,4,5,6,7,7,10,13,31', out: 'campaign-failure.json', shrink: true }
  const seeds = seedRange(from, count ?? '1000000000000')
  const options = { ...defaults, ...given, seeds, minutes: minutes && String(Math.ceil(Number(minutes))) }
  return { commands: [['search', 'consensus', ...flags(options)]], failsOnFind: given.bug !== undefined }
}

function twins({ sampled, from = '1', twins, case: chosen, bug, jobs }: Given): Translation {
  if (twins && !sampled) throw new MupibError('usage', '--twins goes with --sampled')
  // Without `--twins`, the search's first seeds are the exhaustive cases, so sampled seeds start after them.
  const offset = sampled && !twins ? exhaustiveCases : 0
  const all = sampled ? seedRange(from, sampled, offset) : `0-${exhaustiveCases - 1}`
  const options = { twins: twins ?? true, seeds: chosen ? seedRange(chosen, '1', offset) : all, bug, jobs }
  return { commands: [['search', 'consensus', ...flags(options)]], failsOnFind: bug !== undefined }
}

const endure = (options: Given): Translation => ({ commands: [['experiment', 'endurance', ...flags(options)]] })

const crash = ({ kills = '200', ...given }: Given): Translation =>
  endure({ 'wallet-kills': kills, users: '3', ...given })

const endurance = (given: Given): Translation =>
  endure({ kills: '500', 'power-losses': '50', flips: '200', 'network-minutes': '60', out: 'endurance', ...given })

/** Each script with its options: those that take a value, and those that take none. */
const scripts = {
  sim: [sim, 'seeds from seed scenario validators adversary byzantine bug jobs', 'trace bugs ledger real-keys'],
  'sim:campaign': [campaign, 'minutes seeds from validators jobs bug out', ''],
  'sim:twins': [twins, 'sampled from twins case bug jobs', ''],
  crash: [crash, 'kills seed users validators', ''],
  endurance: [endurance, 'kills power-losses flips network-minutes validators seed out', ''],
} as const

export type ScriptName = keyof typeof scripts

/** Throws `usage`. */
export function translate(script: ScriptName, args: readonly string[]): Translation {
  const [toCommands, valued, plain] = scripts[script]
  if (args.includes('--help') || args.includes('-h'))
    return { commands: [[...toCommands({}).commands[0]!.slice(0, 2), '--help']] }
  const typed = (names: string, type: string) => (names.match(/\S+/g) ?? []).map(name => [name, { type }])
  const options = Object.fromEntries([...typed(valued, 'string'), ...typed(plain, 'boolean')])
  try {
    return toCommands(parseArgs({ args: [...args], options }).values as Given)
  } catch (cause) {
    throw cause instanceof MupibError ? cause : new MupibError('usage', (cause as Error).message, { cause })
  }
}

/** The exit code with which the old `sim` scripts reported an inconclusive run. */
const formerUnknown = 3

/** Converts the exit code of today's command to that of the old script. */
export function formerExitCode(script: ScriptName, { failsOnFind }: Translation, code: number): number {
  if (failsOnFind && code === exitCodes.done) return exitCodes.refused
  if (failsOnFind && code === exitCodes.refused) return exitCodes.done
  return code === exitCodes.unknown && script.startsWith('sim') ? formerUnknown : code
}
