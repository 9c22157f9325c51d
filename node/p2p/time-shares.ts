// Keeps each peer to a share of this thread's time. A validator can sign any number of votes that all look like news,
// so counting its mistakes is not enough.
import { setTimeout as pause } from 'node:timers/promises'
import { networkLimits } from './limits.ts'

const { peerTimeShare, peerBurstMs } = networkLimits

/** The generic cell rate algorithm (ITU-T I.371), in milliseconds of work. */
export class TimeShares {
  /** When each peer's work so far would be done at its share, by the monotonic clock. */
  readonly #dueAt = new Map<string, number>()

  /** Runs a task at once. Returns a promise only if the peer has to wait before its next one. */
  run(peerId: string, task: () => void): Promise<void> | undefined {
    const begun = performance.now()
    task()
    const now = performance.now()
    // the process may have been suspended meanwhile
    const tookMs = Math.min(now - begun, peerBurstMs)
    const dueAt = Math.max(this.#dueAt.get(peerId) ?? 0, begun) + tookMs / peerTimeShare
    this.#dueAt.set(peerId, dueAt)
    const waitMs = dueAt - now - peerBurstMs / peerTimeShare
    return waitMs > 0 ? pause(waitMs, undefined, { ref: false }) : undefined
  }
}
