// Which seeds a search runs, and in what order. An order is made only when a core is free, so it can go by what was found.
import type { HuntOrder } from './hunt.ts'
import type { SearchOptions } from './options.ts'
import { knownSeeds } from './planted-bugs.ts'
import type { Order, Search } from './seeds.ts'
import { retimed } from './timings.ts'

/** Yields the seeds that were named, or else enough for the given time or for the rarest planted bug. */
export function* ordersOf(search: Search, options: SearchOptions, goesOn: () => boolean): Generator<Order, undefined> {
  const { seeds, minutes, bug, bugs, timings = 1, keepGoing: keepsGoing = false } = options
  const isAfterRareBug = search.of === 'consensus' && (bug ?? bugs) !== undefined
  const { from, to } = seeds ?? { from: 1, to: minutes ? Number.POSITIVE_INFINITY : isAfterRareBug ? 10_000 : 1_000 }
  const chunk = search.of === 'system' ? 1 : 20
  for (let seed = from; seed <= to && goesOn(); seed += chunk)
    for (let timing = 0; timing < timings && goesOn(); timing++)
      yield { search, from: retimed(seed, timing), count: Math.min(chunk, to - seed + 1), keepsGoing }
}

/** Yields the seeds that were named. Without any, each bug gets its known seed, and those still `wanted` its next timings. */
export function* huntsOf({ seeds, tries }: SearchOptions, wanted: () => string[]): Generator<HuntOrder, undefined> {
  if (seeds) {
    for (let seed = seeds.from; seed <= seeds.to && wanted().length > 0; seed++) yield { seed, bugs: wanted() }
    return
  }
  for (let timing = 0; timing < tries!; timing++)
    for (const seed of new Set(wanted().map(name => knownSeeds[name]!))) {
      const bugs = wanted().filter(name => knownSeeds[name] === seed)
      if (bugs.length > 0) yield { seed: retimed(seed, timing), bugs, isKnown: true }
    }
}
