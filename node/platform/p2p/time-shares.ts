// Keeps each peer to a share of this thread's time. A peer can send any number of valid messages that cost more here
// than there, so counting its mistakes is not enough.
//
// What happens beyond a share depends on the protocol:
//
//   votes and proposals             the link is not read for a while
//   fetches, a client's requests    the next one waits
//   HTTP pages                      the next one waits; all readers together have one share
//   announced records               announcements are not followed for a while
//   useless records for a block     that block's fetch pauses
//   gossip                          the stream is cut
//   useless records in gossip       the peer's gossip is ignored for a while
//   yamux frames, at fixed prices   reading pauses, and new streams cut the connection
//
// Shares add up, so `Rounds` in guarded-muxer.ts limits all peers but validators together. negotiation.ts and
// guarded-sockets.ts limit a stranger before its handshake ends.
//
// Each peer gets a share of the time. With each protocol, a peer may take a quarter of a node's time, after a burst of
// 50 ms. A client's requests may take half. Valid messages count too. A peer that exceeds its share has to wait, or is
// cut off where it cannot be made to wait.
//
// Why: Penalties catch only what is provably wrong. A peer can block a node's single thread with messages that each
// look honest, such as repeated requests for large records. One share for the whole connection would be too small for a
// busy auditor, or for a peer that serves a catch-up.
//
// Cost: A peer's bytes also count against its share, at a rate that limits even an honest peer to 50 MB/s. During a
// flood, an honest client gets about 64 KiB in each turn.
//
// Limit: A validator's shares of time do not interrupt work. One expensive answer delays others by up to half a second,
// and a block of widely scattered tokens by a second. A peer that floods every protocol has a share of each.
//
// Limit: A validator estimates a peer's work as if it checked 10,000 signatures a second. A much slower machine is
// protected less, and can lose half a core to one peer.
import { setTimeout as pause } from 'node:timers/promises'
import { Gcra } from '../runtime/gcra.ts'
import { networkLimits } from './limits.ts'

/** What a frame can cost, with room for a slow machine: a signature takes 66 bytes, and 0.1 ms to check. */
const msPerByteMost = 1 / 200

/** Limits the milliseconds of work that each peer may cause. */
export class PeerTimeLimiter {
  readonly #limiter: Gcra
  readonly #share: number
  readonly #burstMs: number

  /** Each peer may take this part of the time, and `burstMs` of work without a pause. */
  constructor(share: number = networkLimits.peerTimeShare, burstMs: number = networkLimits.peerBurstMs) {
    this.#limiter = new Gcra(burstMs / share, networkLimits.penaltyPeers)
    this.#share = share
    this.#burstMs = burstMs
  }

  /** Counts work that was done for a peer. It began at `begun`, if it was timed. */
  charge(peerId: string, workMs: number, begun = performance.now()): void {
    this.#limiter.charge(peerId, workMs / this.#share, begun)
  }

  /** Counts the time since `begun`, but at most `mostMs`: the process may have been suspended. Returns the time now. */
  chargeSince(peerId: string, begun: number, mostMs: number): number {
    const now = performance.now()
    const workMs = Math.min(now - begun, mostMs)
    // dated back from the end, or the time that is not counted would pass for a rest
    this.charge(peerId, workMs, now - workMs)
    return now
  }

  /** Handles a peer's frame at its cost. Returns a promise only if the next one has to wait. */
  handle(peerId: string, frame: Uint8Array, work: () => void): Promise<void> | undefined {
    const begun = performance.now()
    work()
    this.chargeSince(peerId, begun, this.#burstMs + frame.length * msPerByteMost)
    return this.rest(peerId)
  }

  /** Returns the milliseconds until the peer is within its share again; at most 0 if it is. */
  waitMs(peerId: string): number {
    return this.#limiter.waitMs(peerId)
  }

  /** Returns a promise only if the peer has to wait. It rejects at the signal. */
  rest(peerId: string, signal?: AbortSignal): Promise<void> | undefined {
    const waitMs = this.waitMs(peerId)
    return waitMs > 0
      ? pause(waitMs, undefined, { ref: false, signal }).then(() => this.rest(peerId, signal))
      : undefined
  }
}
