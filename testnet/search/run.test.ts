import { expect, test } from 'vitest'
import type { SearchOptions } from './options.ts'
import { knownSeeds } from './planted-bugs.ts'
import { huntsOf, ordersOf } from './run.ts'
import type { Search } from './seeds.ts'

/** Returns the seeds of a search that is ended after 20,000. */
function seedsOf(of: Search['of'], options: Partial<SearchOptions>): number[] {
  const seeds: number[] = []
  for (const { from, count } of ordersOf({ of }, { jobs: 1, ...options }).take(1_000))
    seeds.push(...Array.from({ length: count }, (_, nth) => from + nth))
  return seeds
}

test.for<[Partial<SearchOptions>, number]>([
  [{}, 1_000],
  [{ bugs: true }, 10_000],
  [{ minutes: 30 }, 20_000],
  [{ minutes: 30, seeds: { from: 1, to: 25 } }, 25],
])('%j goes up to seed %d', ([options, last]) => {
  const seeds = seedsOf('consensus', options)
  expect([seeds.length, seeds.at(-1)]).toEqual([last, last])
})

test('each seed runs in all its timings', () => {
  expect(seedsOf('system', { seeds: { from: 7, to: 8 }, timings: 2 })).toEqual([7, 100_000_007, 8, 100_000_008])
})

test('only bugs that their known seed has not found get further timings', () => {
  const [easy, hard] = ['duplicate-accepted', 'answers-stored-with-gap']
  let wanted = [easy, hard]
  const hunts = huntsOf({ jobs: 1, tries: 3 }, () => wanted)
  expect(hunts.next().value).toEqual({ seed: knownSeeds[easy], bugs: [easy], isKnown: true })
  wanted = [hard]
  expect([...hunts]).toEqual(
    [0, 1e8, 2e8].map(later => ({ seed: knownSeeds[hard]! + later, bugs: [hard], isKnown: true })),
  )
})
