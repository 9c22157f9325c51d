// Misbehaviour of each peer, as points that halve over time. Above the threshold, a peer is disconnected and refused
// for a while, never forever.

import { createLru } from '../runtime/lru.ts'
import { networkLimits } from './limits.ts'

export interface PeerScore {
  /** Adds points and returns whether to disconnect the peer. */
  penalize(peerId: string, points: number): 'tolerated' | 'disconnect'
  /** Returns whether the peer is refused after a disconnect. */
  isRefused(peerId: string): boolean
  /** Returns a peer's current points. */
  points(peerId: string): number
}

interface Entry {
  points: number
  at: number
  refusedUntil: number
}

/** Creates the scores for one host; uses no timer. `now` returns monotonic milliseconds. */
export function createPeerScore(now: () => number): PeerScore {
  const { penaltyThreshold, penaltyHalfLifeMs, penaltyCooldownMs, penaltyPeers } = networkLimits
  // read with `peek`, so that the peer whose last penalty is oldest is dropped first
  const entries = createLru<string, Entry>(penaltyPeers)

  const decayed = (entry: Entry): number => entry.points * 0.5 ** ((now() - entry.at) / penaltyHalfLifeMs)

  return {
    penalize(peerId, points) {
      const known = entries.peek(peerId)
      const entry: Entry = {
        points: (known === undefined ? 0 : decayed(known)) + points,
        at: now(),
        refusedUntil: known?.refusedUntil ?? 0,
      }
      entries.set(peerId, entry)
      if (entry.points < penaltyThreshold) return 'tolerated'
      entry.refusedUntil = now() + penaltyCooldownMs
      // keeps half of the threshold, so that a peer that continues is disconnected sooner
      entry.points = penaltyThreshold / 2
      return 'disconnect'
    },
    isRefused(peerId) {
      const entry = entries.peek(peerId)
      return entry !== undefined && now() < entry.refusedUntil
    },
    points(peerId) {
      const entry = entries.peek(peerId)
      return entry === undefined ? 0 : decayed(entry)
    },
  }
}
