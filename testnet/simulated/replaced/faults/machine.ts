// testnet/experiments/runner/faults/machine.ts of the simulated build.
import { Skipped } from '../../../experiments/runner/faults/fault.ts'
import { processTable } from '../../machine.ts'
import { currentRandom } from '../../scheduler.ts'

export { disturbPackets } from '../net.ts'

/** Packets that may overtake writes before one is the last: a process that keeps the order of both has few of them. */
const overtakingMax = 3

/** Every other time it ends where somebody was told something that may not be on the disk. */
export function endBetweenSteps(pid: number, steps: number): void {
  const victim = processTable().get(pid)
  victim?.life.onEnd(() => victim.end(null, 'SIGKILL'))
  const random = currentRandom()!
  if (random.chance(0.5)) victim?.life.endAfter(steps)
  else victim?.life.endAfterOvertaking(random.below(overtakingMax))
}

export function needLimits(): void {
  throw new Skipped('a simulated process has no memory and no descriptors of its own')
}
