// Looks for planted bugs in one schedule. It runs without any of them first, which shows where each would make a
// difference: bugs that would make none need not be tried with this seed.
import type { HistoryEvent } from '../experiments/history.ts'
import type { PlantedBug } from './bugs/change.ts'
import { noBug, plantedBugNamed } from './planted-bugs.ts'
import { runWholeSchedule } from './whole-system.ts'

export interface HuntOrder {
  readonly seed: number
  /** Names of the bugs that are still to be found. */
  readonly bugs: readonly string[]
}

export interface Found {
  readonly bug: string
  readonly seed: number
  /** The first rule that was broken, and how. */
  readonly by: string
  /** Processor time of this run. */
  readonly ms: number
}

export interface Hunted {
  readonly seed: number
  /** What broke without any bug: then nothing was tried. */
  readonly failure: string | undefined
  readonly tried: readonly string[]
  readonly found: readonly Found[]
}

interface Ran {
  readonly by: string | undefined
  readonly reached: ReadonlySet<string>
  readonly history: readonly HistoryEvent[]
}

/** Runs a schedule with one bug or `none`. Returns what broke, a run that broke off included. */
async function run(seed: number, bug: PlantedBug): Promise<Ran> {
  const { violations, reached, history } = await runWholeSchedule(seed, { bug })
  const [first] = violations
  return { by: first && `${first.invariant} ${first.text}`, reached, history }
}

const faultsOf: Readonly<Record<'death' | 'loss', readonly string[]>> = {
  death: ['kill', 'killAtBoundary', 'powerLoss', 'tornTail'],
  loss: ['oldSnapshot', 'wipe'],
}

/** Returns whether a bug could make a difference, by a run without it. */
function canShow({ name, needs }: PlantedBug, { reached, history }: Pick<Ran, 'reached' | 'history'>): boolean {
  if (!reached.has(name)) return false
  return (
    needs === undefined ||
    history.some(
      event =>
        event.type === 'fault' &&
        faultsOf[needs.fault].includes(event.action) &&
        event.nodes.some(node => needs.of.test(node)),
    )
  )
}

export async function hunt({ seed, bugs }: HuntOrder): Promise<Hunted> {
  const { by: failure, ...clean } = await run(seed, noBug)
  if (failure !== undefined) return { seed, failure, tried: [], found: [] }
  const tried = bugs.filter(bug => canShow(plantedBugNamed(bug)!, clean))
  const found: Found[] = []
  for (const bug of tried) {
    const before = process.cpuUsage()
    const { by } = await run(seed, plantedBugNamed(bug)!)
    const { user, system } = process.cpuUsage(before)
    if (by !== undefined) found.push({ bug, seed, by, ms: Math.round((user + system) / 1_000) })
  }
  return { seed, failure, tried, found }
}
