// The context in which faults run, and the interface of a fault: it begins, and can be ended.

import type { NetworkClient } from '../../../load/network-client.ts'
import type { Graph } from '../../../network/fault-proxy/topology.ts'
import type { NodeState } from '../../../network/intended.ts'
import type { Action, ActionName, Manifest } from '../../file/manifest.ts'
import type { PurchaseLoad } from '../../load/purchase-load.ts'
import type { Recorder } from '../recorder.ts'
import type { Supervisor } from '../supervisor.ts'
import type { Machine } from './active.ts'

type Questions = 'faults' | 'validators' | 'resolve' | 'leader' | 'isRunning' | 'whenIdle' | 'untilState'

export type Processes = Machine['supervisor'] & Pick<Supervisor, Questions | 'restart'>

/** What a run of consensus alone has too. A fault that needs no more works in both scopes. */
export interface SharedContext extends Machine {
  readonly supervisor: Processes
  readonly disks: Machine['disks'] & { has(name: string): boolean }
  readonly recorder: Recorder
  readonly progress: (line: string) => void
  /** Has a process die after so many more writes and sends. Throws `Skipped` on a real machine. */
  endAfterSteps(name: string, steps: number): void
}

export interface FaultContext extends SharedContext {
  readonly manifest: Manifest
  readonly supervisor: Supervisor
  readonly networkClient: NetworkClient
  readonly purchases: PurchaseLoad
  /** Copies of stores, by validator, that `oldSnapshot` puts back. */
  readonly snapshots: Map<string, Snapshot>
  /** Validators that an experiment leaves without their votes. */
  readonly lost: Set<string>
}

/** A fault that has begun. */
export interface Begun {
  readonly nodes: readonly string[]
  readonly text: string
  /** For `topology`: the links that remain. */
  readonly graph?: Graph
  /** Set if the fault found nothing to act on. `text` then says why. */
  readonly isIdle?: true
  /** Ends the fault. Remaining damage is repaired when the run heals. */
  end(): Promise<void>
  /** Ends a state that outlasts the fault, once the fault phase is over. */
  endWithPhase?(): Promise<void>
}

/** Thrown if this machine or this engine cannot inject a fault. */
export class Skipped extends Error {}

export type ActionOf<Name extends ActionName> = Extract<Action, { action: Name }>

export type Begin<Name extends ActionName, Context = FaultContext> = (
  context: Context,
  action: ActionOf<Name>,
) => Promise<Begun>

/** The `end` of a momentary fault. */
export const nothingToEnd = async (): Promise<void> => {}

export const withoutEffect = (why: string): Begun => ({ nodes: [], text: why, isIdle: true, end: nothingToEnd })

/** Begins a fault that holds these processes, their clocks or their disks in a state. */
export async function held(
  context: SharedContext,
  nodes: readonly string[],
  state: NodeState,
  text: string,
): Promise<Begun> {
  return { nodes, text, end: await context.supervisor.faults.add(context, { nodes, state }) }
}

export const named = (nodes: readonly string[]): string => nodes.join(', ')

/** An old copy of a store. */
export interface Snapshot {
  /** Its folder. */
  readonly copy: string
  /** For a validator: the copy holds no vote of a later view. */
  readonly view: number | undefined
}
