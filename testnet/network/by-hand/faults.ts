// What commands and the console do to a process. Each fault is noted in the journal.
import { setClock } from '../clock/clock.ts'
import { killActor, pauseActor, restartActor, resumeActor } from '../control.ts'
import type { Actor } from '../folders.ts'
import { intendedAt, type NodeState } from '../intended.ts'
import { processesOf } from '../process-table.ts'
import type { Launch } from '../start-process.ts'
import { type NotedFault, note } from './journal.ts'

const faultOf = ({ name }: Actor, action: NotedFault['action'], what: string, state: NodeState = {}): NotedFault => ({
  action,
  nodes: [name],
  text: `${name} ${what}`,
  state,
  sinceMs: Date.now(),
})

const stateOf = ({ name }: Actor, faults: readonly NotedFault[]): NodeState =>
  intendedAt(Date.now(), faults).nodes.get(name) ?? {}

/** Gives a running process these faults in place of those that it had. Throws `stopped` if it does not run. */
async function hold(actor: Actor, ...faults: NotedFault[]): Promise<void> {
  const { isDown, isPaused } = stateOf(actor, faults)
  if (isDown) await killActor(actor)
  else await (isPaused ? pauseActor(actor) : resumeActor(actor))
  note(actor.dir, `process ${actor.name}`, faults)
}

export const byHand = {
  kill: (actor: Actor): Promise<void> => hold(actor, faultOf(actor, 'kill', 'killed', { isDown: true })),

  pause: (actor: Actor): Promise<void> => hold(actor, faultOf(actor, 'pause', 'paused', { isPaused: true })),

  resume: (actor: Actor): Promise<void> => hold(actor),

  /** A kill ends when the start is ordered, as in an experiment. A restart ends when the process is ready. */
  async restart(actor: Actor, launch?: Launch): Promise<void> {
    const faults = processesOf(actor).length > 0 ? [faultOf(actor, 'restart', 'restarted')] : []
    note(actor.dir, `process ${actor.name}`, faults)
    await restartActor(actor, launch)
  },

  /** Returns in words what the clock shows. */
  clock(actor: Actor, offsetMs: number): string {
    const what = `is ${Math.abs(offsetMs) / 1_000} s ${offsetMs > 0 ? 'ahead' : 'behind'}`
    const faults = offsetMs === 0 ? [] : [faultOf(actor, 'clockSkew', what, { offsetMs })]
    setClock(actor, stateOf(actor, faults))
    note(actor.dir, `clock ${actor.name}`, faults)
    return faults[0]?.text ?? `${actor.name} has the right time`
  },
}
