// What commands and the console do to a process. Each fault is noted in the journal.
import { setClock } from '../clock/clock.ts'
import { killActor, pauseActor, restartActor, resumeActor } from '../control.ts'
import type { Actor } from '../folders.ts'
import { processesOf } from '../process-table.ts'
import { type NotedFault, note, noteEnd } from './journal.ts'

function noteOf({ dir, name }: Actor, action: NotedFault['action'], what: string): void {
  note(dir, `process ${name}`, [{ action, nodes: [name], text: `${name} ${what}` }])
}

export const byHand = {
  kill: (actor: Actor): Promise<void> => killActor(actor).then(() => noteOf(actor, 'kill', 'killed')),

  pause: (actor: Actor): Promise<void> => pauseActor(actor).then(() => noteOf(actor, 'pause', 'paused')),

  resume: (actor: Actor): Promise<void> => resumeActor(actor).then(() => noteEnd(actor.dir, `process ${actor.name}`)),

  /** Every start of a process ends its fault in the journal, and so does this one. */
  async restart(actor: Actor): Promise<void> {
    if (processesOf(actor).length > 0) noteOf(actor, 'restart', 'restarted')
    await restartActor(actor)
  },

  /** Returns in words what the clock shows. */
  clock(actor: Actor, offsetMs: number): string {
    const { dir, name } = actor
    setClock(actor, { offsetMs })
    const text = `${name} is ${Math.abs(offsetMs) / 1_000} s ${offsetMs > 0 ? 'ahead' : 'behind'}`
    note(dir, `clock ${name}`, offsetMs === 0 ? [] : [{ action: 'clockSkew', nodes: [name], text }])
    return offsetMs === 0 ? `${name} has the right time` : text
  },
}
