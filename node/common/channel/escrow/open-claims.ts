// Claims that wait for the ledger's answer. During an outage, callers time out and repeat their claims for hours. A
// repeat joins the open claim instead of becoming another record, and a request that hangs up is released.

import { bytesEqual } from '../../../../proto/bytes.ts'
import { type ChannelClaim, encodeClaim } from '../../../../proto/channel/claims.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import type { VerifiedAnswer } from '../../ledger-client/types.ts'
import { claimUnderWay } from './relay.ts'

interface OpenClaim {
  readonly claim: ChannelClaim
  /** The callers who wait. A set rather than `then` callbacks, so that one who hangs up can be removed. */
  readonly waiting: Set<(answered: Promise<VerifiedAnswer>) => void>
}

export class OpenClaims {
  /** By caller, channel and form. So a caller who keeps hanging up leaves at most one entry for each. */
  readonly #open = new Map<string, OpenClaim>()

  /**
   * Calls `submit` unless the caller already has this claim open, and returns the answer. Throws `rate_limited` if the
   * caller has a different claim of the same form open. If `hungUp` aborts, throws its reason, and the claim continues.
   */
  answer(
    { caller, channel, claim }: { readonly caller: string; readonly channel: Digest; readonly claim: ChannelClaim },
    submit: () => Promise<VerifiedAnswer>,
    hungUp?: AbortSignal,
  ): Promise<VerifiedAnswer> {
    return new Promise((resolve, reject) => {
      const name = `${caller}/${channel}/${claim.form}`
      const known = this.#open.get(name)
      if (known && !bytesEqual(encodeClaim(known.claim), encodeClaim(claim))) throw claimUnderWay()
      const open = known ?? this.#add(name, claim, submit())
      hungUp?.throwIfAborted()
      open.waiting.add(resolve)
      hungUp?.addEventListener('abort', () => {
        open.waiting.delete(resolve)
        reject(hungUp.reason)
      })
    })
  }

  #add(name: string, claim: ChannelClaim, answered: Promise<VerifiedAnswer>): OpenClaim {
    const open: OpenClaim = { claim, waiting: new Set() }
    this.#open.set(name, open)
    const end = (): void => {
      this.#open.delete(name)
      for (const resolve of open.waiting) resolve(answered)
    }
    answered.then(end, end)
    return open
  }
}
