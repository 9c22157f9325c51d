// The context in which faults run, and the interface of a fault: it begins, and can be ended.

import type { Market } from '../../../load/market.ts'
import type { SeededRandom } from '../../../shared/random.ts'
import type { Action, ActionName, Manifest } from '../../file/manifest.ts'
import type { PurchaseLoad } from '../../load/purchase-load.ts'
import type { Disks } from '../disks.ts'
import type { Field } from '../field.ts'
import type { Recorder } from '../recorder.ts'
import type { LinkBook } from './link-book.ts'

export type Processes = Pick<
  Field,
  | 'holds'
  | 'validators'
  | 'resolve'
  | 'leader'
  | 'start'
  | 'kill'
  | 'restart'
  | 'pause'
  | 'resume'
  | 'setClock'
  | 'untilState'
>

/** What a run of consensus alone has too. A fault that needs no more works in both scopes. */
export interface SharedContext {
  readonly field: Processes
  readonly links: LinkBook
  readonly recorder: Recorder
  readonly random: SeededRandom
  readonly progress: (line: string) => void
  readonly signal: AbortSignal
}

export interface FaultContext extends SharedContext {
  readonly manifest: Manifest
  readonly field: Field
  readonly disks: Disks
  readonly market: Market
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
  /** Set if the fault found nothing to act on. `text` then says why. */
  readonly isIdle?: true
  /** Undoes the fault as far as possible. Remaining damage is repaired when the run heals. */
  end(): Promise<void>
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

/** Repeats a step until the run ends or the returned function is called, which throws what a step has thrown. */
export function repeating(signal: AbortSignal, step: (ended: AbortSignal) => Promise<void>): () => Promise<void> {
  const stop = new AbortController()
  const ended = AbortSignal.any([stop.signal, signal])
  const steps = (async () => {
    while (!ended.aborted) await step(ended)
  })()
  steps.catch(() => {})
  return () => {
    stop.abort()
    return steps
  }
}

export const named = (nodes: readonly string[]): string => nodes.join(', ')

/** An old copy of a store. */
export interface Snapshot {
  /** Its folder. */
  readonly copy: string
  /** For a validator: the copy holds no vote of a later view. */
  readonly view: number | undefined
}
