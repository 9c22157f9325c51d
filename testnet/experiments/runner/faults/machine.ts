// What only one kind of machine gives. These are the answers of a real one; those of a simulated one are in testnet/simulated/replaced/.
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
  /** Only if one of these folders has the process at the other end. */
  readonly peers?: readonly string[] | undefined
}

/** Gives a fault to the processes whose folders these are, relative to the network's. Returns what ends it. Throws `Skipped`. */
export function disturbPackets(_folders: readonly string[], _fault: PacketFault): () => void {
  throw new Skipped('only a simulation stands between all processes')
}
