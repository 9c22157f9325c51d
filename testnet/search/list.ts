// `mupib search … --list`: prints the planted bugs, or which seeds draw what, and runs nothing.
import { type Output, table } from '../../cli/terminal/output.ts'
import { consensusBugs } from './consensus/bugs.ts'
import { knownSeeds, plantedBugs } from './planted-bugs.ts'
import type { Search } from './seeds.ts'
import { type Themes, themes } from './themes.ts'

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

function themesText({ ranges, events }: Themes): string {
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
  output.result(themes[of], themesText)
}
