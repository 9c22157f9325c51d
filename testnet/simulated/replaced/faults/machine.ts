// testnet/experiments/runner/faults/machine.ts of the simulated build.
import { Skipped } from '../../../experiments/runner/faults/fault.ts'
import { processTable } from '../../machine.ts'
import { currentRandom } from '../../scheduler.ts'

export { disturbPackets } from '../net.ts'

/**
 * The bound on how many packets may overtake a write before the kill. It is low, because a process that writes before
 * it sends has few such packets.
 */
const overtakingMax = 3

/**
 * Kills a process after `steps` more writes and sends. Half of the time it is killed instead right after a packet that
 * overtook a write, when a peer may know something that is not on disk.
 */
export function endBetweenSteps(pid: number, steps: number): void {
  const victim = processTable().get(pid)
  victim?.incarnation.onEnd(() => victim.end(null, 'SIGKILL'))
  const random = currentRandom()!
  if (random.chance(0.5)) victim?.incarnation.endAfter(steps)
  else victim?.incarnation.endAfterOvertaking(random.below(overtakingMax))
}

export function needLimits(): void {
  throw new Skipped('a simulated process has no memory and no descriptors of its own')
}
