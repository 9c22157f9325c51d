// Which options of a search go together. If one were silently ignored, a pass would suggest more than was tried.
import { faultsTolerated } from '../../proto/chain.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Search } from './seeds.ts'

export interface SeedRange {
  readonly from: number
  readonly to: number
}

export interface SearchOptions extends Omit<Search, 'of'> {
  readonly seeds?: SeedRange
  readonly timings?: number
  readonly minutes?: number
  readonly keepGoing?: boolean
  readonly trace?: boolean
  /** True for all. */
  readonly bugs?: true | readonly string[]
  readonly tries?: number
  readonly jobs: number
  readonly shrink?: boolean
  readonly out?: string
  readonly scenario?: string
  readonly list?: 'bugs' | 'seeds'
}

type Name = keyof SearchOptions

/** What shapes the schedule that a seed draws. */
const wishes: readonly Name[] = ['validators', 'adversary', 'byzantine', 'changes']

/** Modes of a search, each with the options that it has no use for. */
const modes: readonly (readonly [Name, readonly Name[]])[] = [
  [
    'list',
    [...wishes, 'twins', 'seeds', 'minutes', 'keepGoing', 'trace', 'bug', 'bugs', 'shrink', 'scenario', 'timings'],
  ],
  ['scenario', [...wishes, 'twins', 'seeds', 'minutes', 'keepGoing', 'bug', 'bugs', 'shrink']],
  ['bugs', ['bug', 'keepGoing', 'shrink', 'trace', 'timings']],
  ['twins', wishes],
  ['shrink', ['trace']],
  ['timings', ['trace']],
]

/** Options that have a use in one mode only. */
const needs: readonly (readonly [Name, Name])[] = [
  ['out', 'shrink'],
  ['tries', 'bugs'],
]

/** The smallest network that a seed draws, and the one that a number of twins refers to. */
const validatorsDrawnMin = 4

const flagOf = (name: Name): string => `--${name.replace(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)}`

function refuse(message: string, hint: string): never {
  throw new MupibError('usage', message, { hint })
}

/** Returns whether the options name one run, and not a search through many. */
export const isSingle = ({ scenario, seeds, timings = 1, shrink }: SearchOptions): boolean =>
  scenario !== undefined || (seeds !== undefined && seeds.from === seeds.to && timings === 1 && !shrink)

/** Throws `usage` unless the options go together. `isGiven` tells an option of the command line from a default. */
export function checkOptions(options: SearchOptions, isGiven: (name: Name) => boolean): void {
  for (const [mode, useless] of modes) {
    const name = isGiven(mode) && useless.find(isGiven)
    if (name) refuse(`${flagOf(name)} does not apply with ${flagOf(mode)}`, 'leave one of them out')
  }
  for (const [name, mode] of needs)
    if (isGiven(name) && !isGiven(mode))
      refuse(`${flagOf(name)} applies only with ${flagOf(mode)}`, `add ${flagOf(mode)}, or leave it out`)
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
