// Which options of a search go together. If one were silently ignored, a pass would suggest more than was tried.
import { faultsTolerated } from '../../proto/chain.ts'
import { MupibError } from '../../proto/errors.ts'
import type { BatchOptions, SeedRange } from '../experiments/batch-options.ts'
import type { Search } from './seeds.ts'

export interface SearchOptions extends Omit<Search, 'of'>, BatchOptions {
  readonly seeds?: SeedRange
  readonly timings?: number
  readonly minutes?: number
  readonly trace?: boolean
  /** True for all. */
  readonly bugs?: true | readonly string[]
  readonly tries?: number
  readonly shrink?: boolean
  readonly scenario?: string
  readonly list?: 'bugs' | 'seeds'
}

type Name = keyof SearchOptions

/** What shapes the schedule that a seed draws. */
const wishes: readonly Name[] = ['validators', 'adversary', 'byzantine', 'changes']

/** What only a search that stores its runs has a use for. */
const storing: readonly Name[] = ['out', 'shard', 'merge']

/** Modes of a search, each with the options that it has no use for. */
const modes: readonly (readonly [Name, readonly Name[]])[] = [
  [
    'list',
    [
      ...wishes,
      'variant',
      'twins',
      'seeds',
      'minutes',
      'keepGoing',
      'trace',
      'bug',
      'bugs',
      'shrink',
      'scenario',
      'timings',
      ...storing,
    ],
  ],
  ['scenario', [...wishes, 'variant', 'twins', 'seeds', 'minutes', 'keepGoing', 'bug', 'bugs', 'shrink', ...storing]],
  ['bugs', ['bug', 'keepGoing', 'shrink', 'trace', 'timings', ...storing]],
  ['twins', wishes],
  ['shrink', ['trace', 'shard']],
  ['merge', ['minutes']],
  ['timings', ['trace']],
]

/** The smallest network that a seed draws, and the one that a number of twins refers to. */
const validatorsDrawnMin = 4

const flagOf = (name: Name): string => `--${name.replace(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)}`

function refuse(message: string, hint: string): never {
  throw new MupibError('usage', message, { hint })
}

/** Returns whether the options name one run, and not a search through many. */
export const isSingle = ({ scenario, seeds, timings = 1, shrink, out, shard, merge }: SearchOptions): boolean =>
  scenario !== undefined ||
  (seeds !== undefined && seeds.from === seeds.to && timings === 1 && !(shrink || out || shard || merge))

/** Throws `usage` unless the options go together. `isGiven` tells an option of the command line from a default. */
export function checkOptions(options: SearchOptions, isGiven: (name: Name) => boolean): void {
  for (const [mode, useless] of modes) {
    const name = isGiven(mode) && useless.find(isGiven)
    if (name) refuse(`${flagOf(name)} does not apply with ${flagOf(mode)}`, 'leave one of them out')
  }
  if (isGiven('tries') && !isGiven('bugs')) refuse('--tries applies only with --bugs', 'add --bugs, or leave it out')
  if (options.trace && !isSingle(options))
    refuse('--trace applies only to a single schedule', 'name one seed, such as --seeds 17')
  checkAdversaries(options)
}

function checkAdversaries({ validators = [validatorsDrawnMin], adversary, byzantine, twins }: SearchOptions): void {
  const fewest = Math.min(...validators)
  const faulty = typeof twins === 'number' ? twins : (byzantine ?? 0)
  // every rule is about honest validators, so without one all of them hold
  if (faulty >= fewest)
    refuse(
      `none of ${fewest} validators would be honest`,
      `set ${twins ? '--twins' : '--byzantine'} to ${fewest - 1} or less`,
    )
  if (adversary !== undefined && (byzantine ?? faultsTolerated(fewest)) === 0)
    refuse(`none of ${fewest} validators would be ${adversary}`, 'set --byzantine to 1 or more')
}
