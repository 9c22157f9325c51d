// Tells a simulated service how fast its modelled processor is. It cannot measure that, because its signature checks take
// no virtual time, and it would admit more of a flood than the processor can answer.
import { machineSpeed as measured } from '../../../node/platform/http/machine-speed.ts'
import { currentScheduler } from '../scheduler.ts'

/** A service counts six checks for a small request, and costs.ts about 0.3 ms for its two packets. */
const modelledChecksPerSecond = 20_000

export const machineSpeed: typeof measured = {
  checksPerSecond: () => (currentScheduler()?.hasProcessors ? modelledChecksPerSecond : measured.checksPerSecond()),
}
