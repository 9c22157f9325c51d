// Misbehaviour of each peer, as points that halve over time. Above the threshold, a peer is disconnected and refused
// for a while, never forever.

import { networkLimits } from './limits.ts'

export interface PeerScoreOptions {
  /** Monotonic milliseconds. */
  now: () => number
  threshold?: number
  halfLifeMs?: number
  cooldownMs?: number
  /** Peers to remember; beyond that, the one whose last penalty is oldest is dropped. */
  peersMax?: number
}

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

/** Creates the scores for one host; uses no timer. */
export function createPeerScore(options: PeerScoreOptions): PeerScore {
  const { now, threshold = networkLimits.penaltyThreshold, halfLifeMs = networkLimits.penaltyHalfLifeMs } = options
  const { cooldownMs = networkLimits.penaltyCooldownMs, peersMax = networkLimits.penaltyPeers } = options
  const entries = new Map<string, Entry>()

  const decayed = (entry: Entry): number => entry.points * 0.5 ** ((now() - entry.at) / halfLifeMs)

  return {
    penalize(peerId, points) {
      const known = entries.get(peerId)
      const entry: Entry = {
        points: (known === undefined ? 0 : decayed(known)) + points,
        at: now(),
        refusedUntil: known?.refusedUntil ?? 0,
      }
      // deleting first keeps the map in order of the last penalty
      entries.delete(peerId)
      entries.set(peerId, entry)
      if (entries.size > peersMax) {
        const oldest = entries.keys().next()
        if (oldest.done !== true) entries.delete(oldest.value)
      }
      if (entry.points < threshold) return 'tolerated'
      entry.refusedUntil = now() + cooldownMs
      // keeps half of the threshold, so that a peer that continues is disconnected sooner
      entry.points = threshold / 2
      return 'disconnect'
    },
    isRefused(peerId) {
      const entry = entries.get(peerId)
      return entry !== undefined && now() < entry.refusedUntil
    },
    points(peerId) {
      const entry = entries.get(peerId)
      return entry === undefined ? 0 : decayed(entry)
    },
  }
}
