// Renews the seeds of the whole system's bugs. Each gets its known seed, and after a miss the next timing of that schedule.
import { fileURLToPath } from 'node:url'
import { streamOnCores } from '../../shared/worker-pool.ts'
import { writtenSeeds } from '../bugs/schedules.ts'
import seeds from '../bugs/seeds.json' with { type: 'json' }
import type { Hunted, HuntOrder } from '../hunt.ts'
import { knownSeeds } from '../planted-bugs.ts'
import { retimed } from '../timings.ts'
import { type Progress, writeJson } from './progress.ts'

export interface Renewal {
  readonly progress: Progress
  /** Timings after which a bug of the whole system is given up. */
  readonly tries: number
  readonly jobs: number
  readonly signal: AbortSignal
  readonly report: (text: string) => void
}

const seedsFile = fileURLToPath(new URL('../bugs/seeds.json', import.meta.url))

/**
 * Returns the next run for these bugs. The bug with the fewest misses goes first, so that a hard one delays no other.
 * Bugs with the same seed go together, because they share the run without a bug.
 */
export function nextHunt(bugs: readonly string[], progress: Progress, tries: number): HuntOrder | undefined {
  const wanted = bugs.filter(bug => !progress.isFound(bug) && progress.missesOf(bug) < tries)
  const [first] = wanted.toSorted((a, b) => progress.missesOf(a) - progress.missesOf(b))
  if (first === undefined) return undefined
  const seedOf = (bug: string): number => retimed(knownSeeds[bug]!, progress.missesOf(bug))
  return { seed: seedOf(first), bugs: wanted.filter(bug => seedOf(bug) === seedOf(first)), isKnown: true }
}

export async function renewSystem(bugs: readonly string[], renewal: Renewal): Promise<void> {
  const { progress, tries, jobs, signal, report } = renewal
  const stored: Record<string, number> = { ...seeds }
  const idle = new Set(bugs)
  const next = (): HuntOrder | undefined => {
    const order = nextHunt([...idle], progress, tries)
    for (const bug of order?.bugs ?? []) idle.delete(bug)
    return order
  }
  const onAnswer = ({ seed, failure, tried, found }: Hunted): void => {
    if (failure !== undefined) progress.noteFailure(`system, seed ${seed}: ${failure}`)
    for (const bug of tried) {
      const by = found.find(one => one.bug === bug)?.by
      // A written schedule keeps its seed, whichever timing has found the bug.
      if (by !== undefined && !(bug in writtenSeeds)) writeJson(seedsFile, Object.assign(stored, { [bug]: seed }))
      if (by === undefined) progress.noteMiss(bug)
      else progress.noteFound(bug, writtenSeeds[bug] ?? seed)
      idle.add(bug)
      const miss = failure === undefined ? 'misses it' : `fails without it: ${failure}`
      report(`${bug}: seed ${seed} ${by === undefined ? miss : `breaks ${by.split(' ')[0]}`}`)
    }
  }
  await streamOnCores(new URL('../worker.ts', import.meta.url), { jobs, signal, next, onAnswer })
}
