// What the parts of the real engine share during one run.

import type { RunningNetwork } from '../../network/network.ts'
import type { Probes } from '../load/probes.ts'
import type { FaultContext } from './faults/fault.ts'
import type { Observer } from './observer.ts'

/** All parts of a run, once its network is up. */
export interface RealRun extends FaultContext {
  readonly network: RunningNetwork
  readonly observer: Observer
  readonly probes: Probes
  readonly adversaries: readonly string[]
}
