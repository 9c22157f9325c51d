// Faults that depend on the kind of machine. This is the version for real processes; testnet/simulated/replaced/ has
// the simulated one.
import { Skipped } from './fault.ts'

/** Has a process end after so many more writes and sends. Throws `Skipped` if nobody can choose that moment. */
export function endBetweenSteps(_pid: number, _steps: number): void {
  throw new Skipped('only a simulation can stop a process between a write and a send')
}

/** Throws `Skipped` unless a process can be given less memory or fewer descriptors. */
export function needLimits(): void {}

/** What happens to each packet of a process. */
export interface PacketFault {
  /** Probability that it is lost, and its connection with it. */
  readonly lostShare: number
  /** It is late by up to so many milliseconds. */
  readonly lateMs: number
  /** If set, only packets to or from the processes in these folders are affected. */
  readonly peers?: readonly string[] | undefined
}

/**
 * Disturbs the packets of the processes in these folders, which are relative to the network's. Returns a function that
 * ends the fault. Throws `Skipped`.
 */
export function disturbPackets(_folders: readonly string[], _fault: PacketFault): () => void {
  throw new Skipped('only a simulation stands between all processes')
}
