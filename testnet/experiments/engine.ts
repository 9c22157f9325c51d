// The interface of both engines: an engine takes an experiment and a seed, and returns the observed history.

import type { Manifest } from './file/manifest.ts'
import type { Run } from './history.ts'
import type { Delivery } from './messages/messages.ts'

export interface EngineOptions {
  readonly seed: number
  /** Where a real run leaves its logs when it ends. The folder need not exist. */
  readonly folder: string
  /** Receives progress messages, one line at a time. */
  readonly progress: (line: string) => void
  readonly signal: AbortSignal
  /** A real run uses the ports from this one on. By default it takes free ones. */
  readonly basePort?: number | undefined
  /** The bundled code of the user's own files, by the file name that the experiment uses. */
  readonly ownCode?: Readonly<Record<string, string>>
  /** A simulation also returns the messages between validators. That costs memory, and does not change the run. */
  readonly keepsMessages?: boolean
}

export interface EngineRun extends Run {
  readonly seed: number
  /** Undefined for a run on real processes. */
  readonly traceHash: string | undefined
  /** The trace hash of a second run with the same seed, if there was one (I13). */
  readonly repeatedTraceHash?: string | undefined
  /** The wall-clock time of the start; undefined in a simulation. */
  readonly startedAt: string | undefined
  readonly durationMs: number
  /** Time 0 of the history, by the engine's `performance.now`. */
  readonly loadBeganAt?: number
  /** T(0) to T(W0), if the auditors followed a trust function of the user's own. */
  readonly trustCurve?: readonly number[] | undefined
  /** With `keepsMessages`. */
  readonly messages?: readonly Delivery[] | undefined
}

/**
 * Runs an experiment to its end and leaves no process running. Throws `usage` if this engine cannot run the experiment,
 * and `stopped` if the signal aborts. If the engine cannot inject a single fault, it skips it and notes that in the
 * history.
 */
export type Engine = (manifest: Manifest, options: EngineOptions) => Promise<EngineRun>

interface SimulatedOptions extends EngineOptions {
  /**
   * A separate seed for the randomness of the machine and its processes. Defaults to the seed of the load and the
   * faults.
   */
  readonly worldSeed?: number
  /** The run is aborted after this many events, which catches endless loops. */
  readonly eventsMax?: number
  /** Gets the engine's progress and the logs of all processes as they happen, each line with its virtual time. */
  readonly trace?: ((line: string) => void) | undefined
}

/** What the simulated build exports. Callers load that build by the path of its entry point, and never import it. */
export interface SimulatedBuild {
  runSimulated(manifest: Manifest, options: SimulatedOptions): Promise<EngineRun>
}
