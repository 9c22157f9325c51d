// Submits channel records for the parties of channels, so that they need not reach the ledger themselves. Channel
// records have no number, so one that is refused or lost affects no other and can simply be submitted again.
import { randomInt } from 'node:crypto'
import { bytesEqual, toHex } from '../../../../proto/bytes.ts'
import { type ChannelClaim, encodeClaim } from '../../../../proto/channel/claims.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { MupibError } from '../../../../proto/errors.ts'
import {
  type ChannelClose,
  type ChannelOpen,
  type SignedRecord,
  signRecord,
  unnumbered,
} from '../../../../proto/records.ts'
import type { LedgerClient, VerifiedAnswer } from '../../../party/ledger-client/types.ts'
import type { LedgerQuotas } from '../../../party/ledger-shares.ts'
import type { ActorHome } from '../../../party/party-home.ts'
import { KeyedMutex } from '../../../platform/runtime/mutex.ts'
import type { SignedOpening } from './rules.ts'

/** Records of one caller in progress at once; others wait. */
const callerRecordsMax = 32

/** What to submit: the opening of a channel, or a claim on it. */
export interface ChannelRequest {
  readonly channel: Digest
  readonly content: SignedOpening | ChannelClaim
  /** The caller is the channel's vendor, and loses its money if the claim comes late. */
  readonly isVendors?: boolean
}

interface Submitted {
  readonly content: string
  readonly answered: Promise<VerifiedAnswer>
}

const claimUnderWay = (): MupibError =>
  new MupibError('rate_limited', 'another claim on this channel is under way', { hint: 'wait for its answer' })

export class ChannelRelay {
  readonly #home: Pick<ActorHome, 'network' | 'fingerprint' | 'key'>
  readonly #client: LedgerClient
  readonly #shares: LedgerQuotas
  readonly #turns = new KeyedMutex<string>(callerRecordsMax)
  /** By channel and form. */
  readonly #submitted = new Map<string, Submitted>()

  constructor(home: Pick<ActorHome, 'network' | 'fingerprint' | 'key'>, client: LedgerClient, shares: LedgerQuotas) {
    this.#home = home
    this.#client = client
    this.#shares = shares
  }

  /** Number of records in progress. */
  get size(): number {
    return this.#submitted.size
  }

  /**
   * Resolves with the ledger's answer, which may be a refusal. Identical requests share the answer while one is in
   * progress. Throws `rate_limited` if a different claim of the same form is in progress for the channel or the caller
   * has used up a fair share of the ledger, and `stopped`. Without a caller, the owner asks.
   */
  submit(request: ChannelRequest, caller: string): Promise<VerifiedAnswer> {
    // Settlements are never urgent. They have their own queue, so that no claim waits behind one.
    const queue = 'form' in request.content && request.content.form === 'settle' ? `${caller} settles` : caller
    // A request counts as in progress only once it leaves its caller's queue. Otherwise a caller could block somebody
    // else's claim by queueing one of the same form behind many others.
    return this.#turns.run(queue, () => this.#submit(request, caller))
  }

  async #submit(request: ChannelRequest, caller: string): Promise<VerifiedAnswer> {
    const { channel, content } = request
    const isClaim = 'form' in content
    const name = `${channel}/${isClaim ? content.form : 'open'}`
    const encoded = isClaim ? toHex(encodeClaim(content)) : ''
    const known = this.#submitted.get(name)
    if (known?.content === encoded) return known.answered
    if (known) throw claimUnderWay()
    const record = this.#sign(request)
    if (request.isVendors) this.#shares.takeClaim(caller, record.bytes.length)
    else if (caller !== '') this.#shares.take(caller, record.bytes.length)
    const answered = this.#client.submit(record)
    this.#submitted.set(name, { content: encoded, answered })
    const forget = (): void => void this.#submitted.delete(name)
    answered.then(forget, forget)
    return answered
  }

  #sign({ channel, content }: ChannelRequest): SignedRecord<ChannelOpen | ChannelClose> {
    const { network, fingerprint, key } = this.#home
    const heading = { network, signer: fingerprint, ...unnumbered, nonce: randomInt(2 ** 32) }
    return 'form' in content
      ? signRecord({ kind: 'channelClose', ...heading, channel, claim: content }, key)
      : signRecord({ kind: 'channelOpen', ...heading, terms: content.terms, signatures: content.signatures }, key)
  }
}

interface OpenClaim {
  readonly claim: ChannelClaim
  /** The callers who wait. A set rather than `then` callbacks, so that one who hangs up can be removed. */
  readonly waiting: Set<(answered: Promise<VerifiedAnswer>) => void>
}

/**
 * Claims that wait for the ledger's answer. During an outage, callers time out and repeat their claims for hours. A
 * repeat joins the open claim instead of becoming another record, and a request that hangs up is released.
 */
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
