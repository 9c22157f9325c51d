// The fault `takeover` of experiments: a bank or an auditor is killed or paused, and a standby serves in its place.

import { stopActor } from '../../../network/control.ts'
import { startProcess } from '../../../network/start-process.ts'
import { addSecondMachine, asStandby, untilOwner } from '../../../postgres/standbys.ts'
import type { FaultContext } from './fault.ts'

/** A bound for failure only, in milliseconds. */
const limitMs = 60_000

/**
 * Resolves when the standby serves. The function that it returns brings the first machine back as a standby, and then
 * stops the second, so that the run's checks find the store where it was.
 */
export async function beginTakeover(
  context: FaultContext,
  name: string,
  by: 'kill' | 'pause',
): Promise<() => Promise<void>> {
  const { supervisor } = context
  const second = await addSecondMachine(supervisor.files, supervisor.actor(name))
  await startProcess(second, limitMs, undefined, asStandby)
  const state = by === 'kill' ? { isDown: true } : { isPaused: true }
  const end = await supervisor.faults.add(context, { nodes: [name], state })
  await untilOwner(second, limitMs)
  return async () => {
    try {
      supervisor.launchAs(name, asStandby)
      await end()
      // A paused owner is continued, and finds that it is fenced. If another fault holds it, its start waits for that.
      await supervisor[by === 'kill' ? 'start' : 'restart'](name)
    } finally {
      supervisor.launchAs(name, undefined)
      await stopActor(second)
    }
    await untilOwner(supervisor.actor(name), limitMs)
  }
}
