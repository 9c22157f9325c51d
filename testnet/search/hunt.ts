// Looks for planted bugs in one schedule. A bug counts as found only if the schedule breaks a rule with it, and none
// without it.
import type { HistoryEvent } from '../experiments/history.ts'
import type { PlantedBug } from './bugs/change.ts'
import { noBug, plantedBugNamed } from './planted-bugs.ts'
import { runWholeSchedule } from './whole-system.ts'

export interface HuntOrder {
  readonly seed: number
  /** Names of the bugs that are still to be found. */
  readonly bugs: readonly string[]
  /** Whether the schedule has found these bugs before. */
  readonly isKnown?: boolean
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
  /** The rule that broke without any bug. If there is one, no bug counts as found. */
  readonly failure: string | undefined
  readonly tried: readonly string[]
  readonly found: readonly Found[]
}

interface Ran {
  readonly by: string | undefined
  readonly reached: ReadonlySet<string>
  readonly history: readonly HistoryEvent[]
}

/** Runs a schedule with one bug or `noBug`. A run that does not end counts as a broken rule. */
async function run(seed: number, bug: PlantedBug): Promise<Ran> {
  const { violations, reached, history } = await runWholeSchedule(seed, { bug })
  const [first] = violations
  return { by: first && `${first.invariant} ${first.text}`, reached, history }
}

const faultsOf: Readonly<Record<'death' | 'loss', readonly string[]>> = {
  death: ['kill', 'killAtBoundary', 'powerLoss', 'tornTail'],
  loss: ['oldSnapshot', 'wipe'],
}

/** Returns whether a bug could make a difference, judging by a run without it. */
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

async function findEach(seed: number, bugs: readonly string[]): Promise<Found[]> {
  const found: Found[] = []
  for (const bug of bugs) {
    const before = process.cpuUsage()
    const { by } = await run(seed, plantedBugNamed(bug)!)
    const { user, system } = process.cpuUsage(before)
    if (by !== undefined) found.push({ bug, seed, by, ms: Math.round((user + system) / 1_000) })
  }
  return found
}

/** Runs the bugs first. If all of them pass, there is no finding to confirm, and the run without a bug is saved. */
async function huntKnown(seed: number, bugs: readonly string[]): Promise<Hunted> {
  const found = await findEach(seed, bugs)
  const failure = found.length > 0 ? (await run(seed, noBug)).by : undefined
  return { seed, failure, tried: bugs, found: failure === undefined ? found : [] }
}

/** Runs without a bug first, which shows the few bugs that are worth a run of their own. */
async function huntBlindly(seed: number, bugs: readonly string[]): Promise<Hunted> {
  const { by: failure, ...clean } = await run(seed, noBug)
  if (failure !== undefined) return { seed, failure, tried: [], found: [] }
  const tried = bugs.filter(bug => canShow(plantedBugNamed(bug)!, clean))
  return { seed, failure, tried, found: await findEach(seed, tried) }
}

export const hunt = ({ seed, bugs, isKnown }: HuntOrder): Promise<Hunted> =>
  isKnown ? huntKnown(seed, bugs) : huntBlindly(seed, bugs)
