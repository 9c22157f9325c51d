// Submits channel records for the parties of channels, so that they need not reach the ledger themselves. Channel
// records have no number, so one that is refused or lost affects no other and can simply be submitted again.
import { randomInt } from 'node:crypto'
import { toHex } from '../../../../proto/bytes.ts'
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
import type { LedgerClient, VerifiedAnswer } from '../../ledger-client/types.ts'
import type { LedgerShares } from '../../party/ledger-shares.ts'
import type { ActorHome } from '../../party/party-home.ts'
import { KeyedMutex } from '../../runtime/mutex.ts'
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

export const claimUnderWay = (): MupibError =>
  new MupibError('rate_limited', 'another claim on this channel is under way', { hint: 'wait for its answer' })

export class ChannelRelay {
  readonly #home: Pick<ActorHome, 'network' | 'fingerprint' | 'key'>
  readonly #client: LedgerClient
  readonly #shares: LedgerShares
  readonly #turns = new KeyedMutex<string>(callerRecordsMax)
  /** By channel and form. */
  readonly #submitted = new Map<string, Submitted>()

  constructor(home: Pick<ActorHome, 'network' | 'fingerprint' | 'key'>, client: LedgerClient, shares: LedgerShares) {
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
