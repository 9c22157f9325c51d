// Claims that wait for the ledger. While it stands still, their callers give up and repeat them for hours. That must
// neither hold their requests open nor make a record of each repeat.

import { bytesEqual } from '../../../../proto/bytes.ts'
import { type ChannelClaim, encodeClaim } from '../../../../proto/channel/claims.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import type { VerifiedAnswer } from '../../ledger-client/types.ts'
import { claimUnderWay } from './relay.ts'

interface OpenClaim {
  readonly claim: ChannelClaim
  /** Unlike the reactions of a promise, these can be removed. */
  readonly waiting: Set<(answered: Promise<VerifiedAnswer>) => void>
}

export class OpenClaims {
  /** By caller, channel and form, which limits what somebody who hangs up leaves behind. */
  readonly #open = new Map<string, OpenClaim>()

  /**
   * Calls `submit` unless the caller has this claim open, and returns the answer. Throws `rate_limited` if it has
   * another of the same form, and the reason of `hungUp`; the claim goes on then.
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
