// The fault `takeover` of experiments: a bank or an auditor is killed or paused, and a standby serves in its place.

import { stopActor } from '../../../network/control.ts'
import { startProcess } from '../../../network/start-process.ts'
import { addSecondMachine, asStandby, untilOwner } from '../../../postgres/standbys.ts'
import type { Field } from '../field.ts'

/** A bound for failure only, in milliseconds. */
const limitMs = 60_000

/**
 * Resolves when the standby serves. The function that it returns brings the first machine back as a standby, and then
 * stops the second, so that the run's checks find the store where it was.
 */
export async function beginTakeover(field: Field, name: string, by: 'kill' | 'pause'): Promise<() => Promise<void>> {
  field.holds.take(name, by)
  const second = await addSecondMachine(field.files, field.actor(name))
  await startProcess(second, limitMs, undefined, asStandby)
  await field[by](name)
  await untilOwner(second, limitMs)
  return async () => {
    try {
      field.launchAs(name, asStandby)
      field.holds.release(name)
      // A paused owner is continued, and finds that it is fenced. If another fault holds it, the restart waits for that.
      await field.resume(name)
      await field.restart(name)
    } finally {
      field.launchAs(name, undefined)
      await stopActor(second)
    }
    await untilOwner(field.actor(name), limitMs)
  }
}
