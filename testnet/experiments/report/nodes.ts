// Derives from the history a report's timelines of validators.
import { type EventOf, eventsOf } from '../checkers/inquiry.ts'
import type { Run } from '../history.ts'
import type { ReportedNode } from '../report.ts'

/** So many points of a node's heights are kept. */
const heightsMax = 160

/** What a validator's process does, and what the validator last said of itself. */
interface Condition {
  readonly process: 'absent' | 'starting' | 'running' | 'paused' | 'down'
  readonly said: string
}

function afterLife(before: Condition, state: EventOf<'life'>['state']): Condition {
  const { process, said } = before
  switch (state) {
    case 'starts':
      return { process: 'starting', said: 'following' }
    case 'ready':
    case 'resumed':
      return { process: 'running', said }
    case 'paused':
      return { process: 'paused', said }
    case 'ends':
      return { process: 'down', said: 'following' }
    case 'refuses':
      return { process: 'running', said: state }
    default:
      // A validator's word may arrive just after its process was stopped, and must not bring it back.
      if (process === 'down') return before
      return { process: process === 'paused' ? process : 'running', said: state === 'votes' ? 'voting' : state }
  }
}

/** Samples count only while the process runs. The history has a start or a stop at its exact time, and a sample later. */
const afterSample = (before: Condition, state: string): Condition =>
  before.process === 'running' && state !== 'dead' ? { ...before, said: state } : before

function statesOf(run: Run, name: string): ReportedNode['states'] {
  const states = [{ fromMs: 0, state: 'absent' }]
  let condition: Condition = { process: 'absent', said: 'following' }
  for (const event of run.history) {
    if ((event.type !== 'life' && event.type !== 'sample') || event.node !== name) continue
    condition = event.type === 'life' ? afterLife(condition, event.state) : afterSample(condition, event.state)
    const state = condition.process === 'running' ? condition.said : condition.process
    // The report omits the time before the load, so the last state of that time is its first.
    const fromMs = Math.max(0, event.at)
    if (states.at(-1)!.state === state) continue
    if (states.at(-1)!.fromMs === fromMs) states.pop()
    if (states.at(-1)?.state !== state) states.push({ fromMs, state })
  }
  return states
}

const thinned = <T>(points: readonly T[]): T[] => {
  const step = Math.ceil(points.length / heightsMax)
  return points.filter((_, at) => at % step === 0 || at === points.length - 1)
}

/** Validators in their order. */
export function nodesOf(run: Run): ReportedNode[] {
  const adversaries = new Set(run.adversaries)
  return run.validators.map(name => {
    const finals = [...eventsOf(run, 'final')].filter(({ node }) => node === name)
    const store = [...eventsOf(run, 'store')].find(({ node }) => node === name)
    const top = finals.reduce<EventOf<'final'> | undefined>(
      (best, one) => (!best || one.height >= best.height ? one : best),
      undefined,
    )
    let height = 0
    const heights = finals.flatMap(final => {
      if (final.height <= height) return []
      height = final.height
      return final.at < 0 ? [] : [{ atMs: final.at, height }]
    })
    return {
      name,
      role: adversaries.has(name) ? 'adversary' : 'honest',
      height: Math.max(top?.height ?? 0, store?.height ?? 0),
      stateRoot: store?.stateRoot ?? top?.stateRoot ?? '',
      states: statesOf(run, name),
      heights: thinned(heights),
    }
  })
}
