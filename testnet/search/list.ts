// `mupib search … --list`: prints the planted bugs, or which seeds draw what, and runs nothing.
import { type Output, table } from '../../cli/terminal/output.ts'
import { consensusBugs } from './consensus/bugs.ts'
import { knownSeeds, plantedBugs } from './planted-bugs.ts'
import { type SeedList, seedList } from './profiles/table.ts'
import type { Search } from './seeds.ts'

/** Only bugs of the whole system have a known seed. A search of consensus alone is fast enough to need none. */
export function listBugs(of: Search['of'], output: Output): void {
  const hasSeeds = of === 'system'
  const bugs = (hasSeeds ? plantedBugs : consensusBugs).map(({ name, summary }) => ({
    bug: name,
    seed: hasSeeds ? knownSeeds[name] : undefined,
    summary,
  }))
  type Row = (typeof bugs)[number]
  output.result({ bugs }, () =>
    table<Row>(bugs, [
      { head: 'bug', cell: ({ bug }) => bug },
      ...(hasSeeds ? [{ head: 'seed', cell: ({ seed }: Row) => seed ?? '', right: true }] : []),
      { head: 'what is wrong', cell: ({ summary }) => summary },
    ]),
  )
}

const consensusSeeds: SeedList = {
  ranges: [
    {
      from: 0,
      draws: 'plain: crashes, cuts, bad links and clocks, adversaries, and tangled records',
      hasEvents: false,
    },
    {
      from: 1_000_000,
      draws: 'sieved: single kinds of messages are held back, and validators restart quickly',
      hasEvents: false,
    },
    { from: 2_000_000, draws: 'long: the chain has to be fetched in several runs', hasEvents: false },
    { from: 3_000_000, draws: 'quiet: up to three records, with a sieve and without idle blocks', hasEvents: false },
    { from: 4_000_000, draws: 'the four kinds again, in rings, lines, stars and trees of links', hasEvents: false },
    { from: 8_000_000, draws: 'all of the above again, and so on', hasEvents: false },
  ],
  events: [],
}

export const seedLists: Readonly<Record<Search['of'], SeedList>> = { system: seedList, consensus: consensusSeeds }

function seedsText({ ranges, events }: SeedList): string {
  const byRange = table(ranges, [
    { head: 'from seed', cell: ({ from }) => from.toLocaleString('en-US'), right: true },
    { head: 'schedules', cell: ({ draws, hasEvents }) => (hasEvents ? `${draws} *` : draws) },
  ])
  if (events.length === 0) return byRange
  const byEnding = table(events, [
    { head: 'seed ends in', cell: ({ endings }) => endings.join(', ') },
    { head: 'rare event', cell: ({ draws }) => draws },
  ])
  return `${byRange}\n\n* In these ranges, the last digits of most seeds add a rare event:\n\n${byEnding}`
}

export function listSeeds(of: Search['of'], output: Output): void {
  output.result(seedLists[of], seedsText)
}
