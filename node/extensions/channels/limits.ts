// Sizes, counts and times of the stream between a client and a vendor. Local settings on which the two may differ.
import type { ChannelTerms } from '../../../proto/channel/terms.ts'
import type { Genesis } from '../../../proto/genesis.ts'

const KiB = 1024

export const channelLimits = {
  /** Most bytes that a vendor delivers for one unit. */
  contentBytes: 64 * KiB,
  /** Bytes of one frame. */
  frameBytes: 64 * KiB + 512,
  /** Bytes that may wait for the peer; above that, the stream is cut. All units that may be `ahead` have to fit. */
  queueBytes: 5 * KiB * KiB,
  /**
   * Most payments that a client may make before they are served. This many units are at risk, and this many are
   * delivered again to a client that reconnects without them.
   */
  ahead: 64,
  /**
   * Most payments in flight to a vendor that has lost them. It must exceed twice `ahead`, because the client sees
   * progress only when the vendor delivers units again.
   */
  resentPayments: 256,
  /** Most payments whose locks may wait to be checked together, and how long the first of them waits. */
  lockBatch: 256,
  lockWaitMs: 250,
  /** Payments handled together, with one check of their locks and one write. */
  turnPayments: 256,
  /**
   * Events in one turn of a client. Fewer than `ahead`, so that it signs the next payments while the vendor checks the
   * last.
   */
  clientTurnEvents: 16,
  /**
   * Most locks that a vendor checks in one turn. The check blocks the event loop, and a BLS lock takes up to a tenth of
   * a second.
   */
  turnLocks: { xor: 256, schnorr: 64, bls: 4 },
  /**
   * Caps `lockBatch`. When a channel ends, its waiting locks are checked without waiting for the scheduler, and all
   * channels may end together.
   */
  waitingLocks: { xor: 256, schnorr: 64, bls: 1 },
  /** Channels in one page of a relay's news, not counting the rest of the last block. */
  newsChannels: 256,
  /**
   * Proofs of a page of news that are checked before yielding to the event loop. Not 1, because a flooded till takes
   * long to come back after each yield.
   */
  turnProofs: 32,
  /** How long before a channel's expiry both sides end it, so that their claims reach the ledger in time. */
  expiryMarginMs: 10_000,
  /** Addresses of a vendor that a client tries; libp2p dials no more. */
  addresses: 25,
  /** How long a wallet allows for the opening to be decided; half its life, for a short channel. */
  openWithinMs: 300_000,
} as const

/**
 * What requests cost a service, in signature checks. An offer needs a BLS key read, an opening a quorum checked, and a
 * claim the hashes down to its anchor.
 */
export const channelCost = { offer: 50, opening: 10, claim: 40, consent: 1 } as const

interface Ending {
  readonly terms: { readonly expiry: number }
  readonly expiryMarginMs: number
}

/** Returns whether it is time for both sides to end a channel. */
export const isExpired = ({ terms, expiryMarginMs }: Ending, now: number): boolean =>
  now >= terms.expiry - expiryMarginMs

/** Returns whether it is too late for the ledger to open a channel, even if its clock is behind. */
export const hasLapsed = ({ openBy }: ChannelTerms, { timing }: Genesis): boolean =>
  Date.now() > openBy + timing.driftMs

/** Returns how much of a dispute window one step of an answer may take, in milliseconds: a tenth, within limits. */
export const windowPartMs = (windowMs: number, { min, max }: { readonly min: number; readonly max: number }): number =>
  Math.min(max, Math.max(min, windowMs / 10))
