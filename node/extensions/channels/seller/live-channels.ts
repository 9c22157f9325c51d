// The unsettled channels of a till, of every kind: accepts offers, acts on what the ledger certifies, and ends each
// channel in time for its claim. A `ChannelKind` takes the payments and makes the claim.
//
// Only the key in a channel's terms can sign its claim. So the till stores a signed spare claim with each write of a
// channel's earnings, and submits that if it starts with a new key.
//
// The bank pays such a claim to the old key's account, and `mupib bank open CERTIFICATE` moves the money to the new
// one. If a channel of the old key has earned nothing, its deposit waits for the window.
//
// Otherwise a running till has a channel settled at once. With payments, the till claims. Without any, it signs a joint
// close at 0, which the client has signed before the opening. If the client has closed above what the till holds, as
// after a crash during a payment, the till closes jointly once `channel close` has brought it the client's signature.
//
// Limit: Whoever has a copy of a till's store can settle its running channels at what they had earned by then.

import { setMaxListeners } from 'node:events'
import { bytesEqual } from '../../../../proto/bytes.ts'
import type { Certificate } from '../../../../proto/certificates.ts'
import { decodeHeader } from '../../../../proto/chain.ts'
import { type ChannelClaim, signClose, verifyClose } from '../../../../proto/channel/claims.ts'
import { type ChannelTerms, channelDigest } from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { type ChannelStatus, channelStage } from '../../../../proto/verdict.ts'
import { FailStop } from '../../../party/fail-stop.ts'
import type { PartyLog } from '../../../party/party-log.ts'
import { KeyedMutex } from '../../../platform/runtime/mutex.ts'
import { timerMsUntil } from '../../../platform/runtime/timers.ts'
import type { VendorHome } from '../../../till/home.ts'
import { channelLimits, hasLapsed } from '../limits.ts'
import { ChannelLedger } from '../relays.ts'
import type { CertifiedStatus, ChannelStore, Consent, StoredChannel, VendorClaim } from '../store.ts'
import {
  type Accepted,
  type ChannelOffer,
  checkRoom,
  checkWanted,
  servedUntil,
  shortestWindowMs,
} from './channel-offers.ts'
import { ChannelWatcher } from './channel-watch.ts'

/** A channel that the till has accepted, and that is not settled. */
export interface Live extends Accepted {
  readonly kind: ChannelKind
  /** The till has ended it, because it is about to expire, its goods have changed, or a party was revoked. */
  isEnded?: boolean
  /** It was accepted for goods that are no longer on sale. */
  readonly isOfOtherGoods?: boolean
  /** The index of the till's own claim, or 0 if it has none. Undefined while the till still takes payments. */
  claimed?: number
  /** Its client's certificate, once that has been read. */
  certificate?: Digest | undefined
}

/** The index that a vendor can claim, with its word. */
export type Earned = Pick<VendorClaim, 'index' | 'value'>

/** A way to pay through a channel: over a stream (streams.ts), or with the vouchers of a tab (../../tabs/seller/tab-channels.ts). */
export interface ChannelKind {
  /** What the till asks of a channel of this kind. */
  readonly offer: ChannelOffer
  /** Checks what the offer leaves open about the terms of a new channel. Throws `channel_terms`. */
  checkTerms?(terms: ChannelTerms, now: number): void
  /** Returns whether a channel is stored, and is of this kind. */
  holds(channel: Digest): boolean
  /** Returns whether a channel was accepted for goods that are no longer on sale. */
  isOfOtherGoods?(stored: StoredChannel): boolean
  /** Returns what a channel has earned according to the store, or undefined if it has earned nothing. */
  earned(channel: Digest): Promise<Earned | undefined>
  /** Continues what the till was doing with the live channels of this kind when it stopped. */
  resume(): Promise<void>
  /** Resolves once the till can serve channels of this kind. */
  ready(): Promise<ChannelServer>
  /** Ends an open channel without its client, and claims what was paid. */
  endNow(channel: Digest, live: Live): Promise<void>
}

/** What a kind can do once it is ready. */
export interface ChannelServer {
  /** Checks the client's signature, stores the channel unless it is stored, and returns the till's signature. */
  sign(channel: Digest, terms: ChannelTerms, signature: Uint8Array): Promise<Uint8Array>
  /** Acts on a channel's new state on the ledger, which is already stored. */
  learn(status: ChannelStatus): Promise<void> | undefined
}

export class LiveChannels {
  readonly failStop = new FailStop()
  readonly home: VendorHome
  readonly store: ChannelStore
  readonly log: PartyLog
  readonly watcher: ChannelWatcher
  readonly #ledger: ChannelLedger
  readonly #ending = new AbortController()
  readonly #live = new Map<Digest, Live>()
  readonly #offers = new KeyedMutex<Digest>()
  readonly #startedAt = Date.now()
  #watching: NodeJS.Timeout | undefined

  /** `windowMs` is the dispute window that the till asks for. */
  constructor(home: VendorHome, store: ChannelStore, windowMs: number, log: PartyLog) {
    this.home = home
    this.store = store
    this.log = log
    this.failStop.failed.catch(() => {})
    const ending = this.#ending.signal
    // Each claim and each report of evidence adds a listener while it pauses, so many listeners are no leak.
    setMaxListeners(0, ending)
    this.#ledger = new ChannelLedger(home, home.own.bank, home.own.auditors, ending)
    this.watcher = new ChannelWatcher({
      ledger: this.#ledger,
      store,
      key: home.key.publicKey,
      ending,
      windowMs: () => shortestWindowMs([...this.#live.values()], windowMs),
      learn: certified => this.#learn(certified),
      isSettled: channel => !this.#live.has(channel),
      openAt: bank =>
        [...this.#live]
          .filter(([, { terms, state }]) => state && this.#ledger.bankOf(terms).name === bank)
          .map(([channel, { terms }]) => [channel, terms]),
      fail: this.failStop.stop,
      log,
    })
  }

  get isStopped(): boolean {
    return this.#ending.signal.aborted
  }

  get(channel: Digest): Live | undefined {
    return this.#live.get(channel)
  }

  *of(kind: ChannelKind): Generator<[Digest, Live]> {
    for (const entry of this.#live) if (entry[1].kind === kind) yield entry
  }

  /** Resumes the stored channels of these kinds that are not settled. Channels of another kind are left alone. */
  async resume(kinds: readonly ChannelKind[]): Promise<void> {
    for (const channel of await this.store.unsettled()) {
      const kind = kinds.find(each => each.holds(channel))
      if (!kind) continue
      const state = this.store.certified(channel)?.status.state
      const stored = this.store.channel(channel)!
      const { terms } = stored
      const isOfOtherGoods = kind.isOfOtherGoods?.(stored) ?? false
      // The goods have changed before this channel opened. Nothing was paid, so the till forgets it. If the client
      // offers it again, it is checked against the present goods.
      if (isOfOtherGoods && !state) {
        await this.store.drop(channel)
        continue
      }
      const isClaimable = bytesEqual(terms.vendor, this.home.key.publicKey) || (await this.#endWithSpareClaim(channel))
      if (isClaimable && state !== 'settled') this.#live.set(channel, { terms, state, isOfOtherGoods, kind })
    }
    this.watcher.reportAgain(
      (await this.store.withMisconduct()).map(channel => ({
        channel,
        terms: this.store.channel(channel)!.terms,
        misconduct: this.store.misconduct(channel)!,
      })),
    )
    await Promise.all([...this.#live].map(([channel, live]) => this.#addSpareClaim(channel, live)))
    for (const kind of kinds) await kind.resume()
    this.#watchEnds()
    for (const { terms } of this.#live.values()) this.watcher.follow(terms)
  }

  /** Ends a channel of a former key with its spare claim, unless it has ended. Returns whether it has a claim now. */
  async #endWithSpareClaim(channel: Digest): Promise<boolean> {
    const { phase = 'open', count = 0, claim: final } = this.store.progress(channel) ?? {}
    if (phase !== 'open') return final !== undefined
    const claim = this.store.spareClaim(channel)
    if (claim) await this.store.write(channel, { progress: { phase: 'closed', count, claim } })
    return claim !== undefined
  }

  /** Gives a running channel a spare claim if it has earned something and has none, as in a store of 0.5.0. */
  async #addSpareClaim(channel: Digest, { kind }: Live): Promise<void> {
    const earned =
      !this.store.progress(channel)?.claim && !this.store.spareClaim(channel) && (await kind.earned(channel))
    if (!earned) return
    const vendor = signClose(channel, 'vendor', earned.index, this.home.key)
    await this.store.write(channel, { spareClaim: { form: 'vendor', ...earned, vendor } })
  }

  /**
   * Accepts the terms offered by a client whose certificate was checked: signs and stores them. The same terms get
   * the same signature. Throws `wrong_role`, `wrong_network`, `channel_terms`, `bad_signature`, `rate_limited`,
   * `already_settled`.
   */
  async accept(
    kind: ChannelKind,
    client: Certificate,
    terms: ChannelTerms,
    signature: Uint8Array,
  ): Promise<Uint8Array> {
    if (!bytesEqual(terms.client, client.facts.publicKey))
      throw new MupibError('wrong_role', 'a client offers its own channels only', { field: 'terms' })
    const channel = channelDigest(terms)
    // One offer of a channel at a time. Otherwise a copy with a bad signature could remove the channel from `#live`
    // while the good offer is being written.
    return this.#offers.run(channel, () => this.#accept(kind, channel, client, terms, signature))
  }

  async #accept(kind: ChannelKind, channel: Digest, client: Certificate, terms: ChannelTerms, signature: Uint8Array) {
    // This wait comes before the channel enters `#live`. From then on, news of it may be handled, and must find the
    // channel stored.
    const server = await kind.ready()
    const { offer } = kind
    // Otherwise each word of the chain would pay twice: once over the stream, and once in a voucher.
    if (this.store.channel(channel) && !kind.holds(channel))
      throw new MupibError('channel_terms', 'a channel is either a tab or not, and this one was accepted as the other')
    // A stored channel is not checked again: an interrupted client needs the signature even if the till would no longer
    // accept the terms.
    if (!this.store.channel(channel)) {
      checkWanted(this.home, offer, terms, Date.now())
      kind.checkTerms?.(terms, Date.now())
      await this.#forgetUnopened()
      if (this.store.certified(channel)) throw new MupibError('already_settled', 'this channel has been closed')
      // The till never serves a revoked client, so that client's offers do not count against the limits.
      const served = [...this.#live.values()].filter(live => live.state || !this.isOfRevokedClient(live))
      checkRoom(served, terms.client, offer.windowMs)
      // The channel enters `#live` before it is written, so that concurrent offers count it against the limits.
      if (!this.#live.has(channel)) this.#live.set(channel, { terms, state: undefined, kind })
    }
    try {
      const own = await server.sign(channel, terms, signature)
      await this.failStop.guard(this.store.putCertificate(client.facts, this.home.roots.epochOf(client)))
      // The till follows the ledger itself, because a client that shows the opening may have closed the channel since.
      this.watcher.follow(terms)
      return own
    } finally {
      if (!this.store.channel(channel)) this.#live.delete(channel)
      else if (!this.#live.has(channel) && !this.store.certified(channel))
        this.#live.set(channel, { terms, state: undefined, kind })
    }
  }

  /** Has the claim of a channel that has ended submitted, or notes that it needs none. */
  readonly onClosed = (channel: Digest, claim?: ChannelClaim): void => {
    const live = this.#live.get(channel)
    if (!live) return
    live.claimed = claim && claim.form !== 'settle' ? claim.index : 0
    if (claim) this.watcher.submitClaim(channel, live.terms, claim)
    else live.needsNoClaim = true
    this.#closeJointly(channel, live)
  }

  /** Stores a client's consent to a joint close, and uses it once that is due. Throws `bad_signature`. */
  async takeConsent(channel: Digest, consent: Consent): Promise<void> {
    const live = this.#live.get(channel)
    if (!live || consent.index <= (this.store.consent(channel)?.index ?? -1)) return
    if (!verifyClose(channel, 'joint', consent.index, live.terms.client, consent.signature))
      throw new MupibError('bad_signature', "the client's signature on a joint close does not hold")
    await this.failStop.guard(this.store.putConsent(channel, consent))
    this.#closeJointly(channel, live)
  }

  /**
   * Settles an ended channel that no claim of the till can settle: nothing was paid, or the client has closed above what
   * the till holds. The till signs the index that the ledger would settle at after the window, so nobody has to wait.
   */
  #closeJointly(channel: Digest, { terms, claimed }: Live): void {
    if (claimed === undefined) return
    const { key } = this.home
    const [consent, index] = [this.store.consent(channel), this.store.certified(channel)?.status.index]
    if (!consent || consent.index !== index || !bytesEqual(terms.vendor, key.publicKey)) return
    if (claimed > 0 && claimed >= index) return
    const vendor = signClose(channel, 'joint', index, key)
    this.watcher.submitClaim(channel, terms, { form: 'joint', index, client: consent.signature, vendor })
  }

  isOfRevokedClient(live: Live): boolean {
    live.certificate ??= this.store.certificateOf(live.terms.client)
    return (
      (live.certificate !== undefined && this.home.members.isDead(live.certificate)) || this.#hasRootEnded(live.terms)
    )
  }

  /** Returns whether the root of the client's certificate has ended. A thief of that root may have made the client up. */
  #hasRootEnded({ client }: ChannelTerms): boolean {
    const { roots } = this.home
    return roots.present.epoch > 0 && Date.now() >= roots.endOf(this.store.rootEpochOf(client))
  }

  /** Returns whether an offer was never opened and no longer can be. */
  hasLapsed({ terms, state }: Live): boolean {
    return !state && hasLapsed(terms, this.home.genesis)
  }

  /**
   * An offer from before the till's start may have opened while the till was down, so the till first waits for the news.
   * If it forgot an open channel, nobody could return the deposit before the end of the window.
   */
  async #forgetUnopened(): Promise<void> {
    const awaitsNews = Date.now() < this.#startedAt + channelLimits.openWithinMs
    for (const [channel, live] of this.#live) {
      if (!this.hasLapsed(live) || (awaitsNews && live.terms.openBy < this.#startedAt)) continue
      // Under the offer's mutex. Otherwise a repeated offer could find the row that is being deleted, and the till
      // would serve a channel that it has forgotten.
      await this.#offers.run(channel, async () => {
        if (this.#live.get(channel) !== live || !this.hasLapsed(live)) return
        this.#live.delete(channel)
        await this.failStop.guard(this.store.drop(channel))
      })
    }
  }

  /** Takes the ledger's answer that a stored channel is open. Throws `not_found`, `bad_proof`, and what asking the bank throws. */
  async learnOpening(channel: Digest, answer: unknown): Promise<void> {
    const { terms } = this.store.channel(channel)!
    const shown = await this.#ledger.readFromClient(channel, terms, answer)
    if (shown.status.channel !== channel) throw unknownChannel(channel)
    // If the channel opened before the till started, a lost store may have seen it end, and the news need time to catch
    // up. So the till asks the bank instead of believing the client's opening.
    const mayBeOver = decodeHeader(shown.answer.header).time < this.#startedAt && !this.store.certified(channel)
    await this.#learn(mayBeOver ? await this.#ledger.status(channel, this.#ledger.bankOf(terms)) : shown)
  }

  /** Handles what the ledger certified about a channel, unless something newer is known. */
  async #learn(certified: CertifiedStatus): Promise<void> {
    const { status } = certified
    const { channel, state, index, paid, by, contestedAt } = status
    // The till stores the close even of a channel that it has forgotten. Otherwise the client could offer it again,
    // show the old opening, and be served for nothing. The same goes for channels that a till with only tabs leaves alone.
    const isNews = (): boolean => channelStage(state) > channelStage(this.store.certified(channel)?.status.state)
    if (!this.#live.has(channel) && state !== 'open' && isNews())
      await this.failStop.guard(this.store.putCertified(channel, certified.answer))
    const live = this.#live.get(channel)
    if (!live || channelStage(state) <= channelStage(live.state)) return
    live.state = state
    await this.failStop.guard(this.store.putCertified(channel, certified.answer))
    const server = await live.kind.ready()
    // not awaited, so that a channel busy with payments does not delay the others
    server.learn(status)?.catch(this.failStop.stop)
    if (state !== 'settled') this.#closeJointly(channel, live)
    this.watcher.follow(live.terms)
    // If the timer is set, it checks this channel within seconds. Scanning all channels here each time would slow down
    // a burst of claims.
    if (!this.#watching) this.#watchEnds()
    this.log({ kind: `channel_${state}`, channel, ...(state === 'open' ? {} : { index, by, paid }), contestedAt })
    if (state === 'settled') this.#live.delete(channel)
  }

  /**
   * Returns whether the client, the bank or the till was revoked. The channel must end then: a thief may be paying with
   * the client's key, or may have signed for the bank without any escrow, and a revoked till cannot claim.
   */
  isRevoked(terms: ChannelTerms): boolean {
    const { client, bank } = terms
    const { members, fingerprint, roots, certificate } = this.home
    return (
      roots.hasEnded(certificate, Date.now()) ||
      this.#hasRootEnded(terms) ||
      this.watcher.shutOutBy.has(this.#ledger.bankOf(terms).name) ||
      [bank, fingerprint, this.store.certificateOf(client)].some(party => party !== undefined && members.isDead(party))
    )
  }

  /**
   * Ends channels that are about to expire, so that the claim reaches the ledger in time even if the client is silent.
   * Also ends those whose goods have changed, or of which a party was revoked.
   */
  #watchEnds(): void {
    clearTimeout(this.#watching)
    this.#watching = undefined
    if (this.#ending.signal.aborted) return
    let next = Number.POSITIVE_INFINITY
    for (const [channel, live] of this.#live) {
      if (live.state !== 'open' || live.isEnded) continue
      const end = servedUntil(this.home, live.terms)
      live.isEnded = Date.now() >= end || live.isOfOtherGoods || this.isRevoked(live.terms)
      if (live.isEnded) live.kind.endNow(channel, live).catch(this.failStop.stop)
      else next = Math.min(next, end)
    }
    if (Number.isFinite(next)) this.#watching = setTimeout(() => this.#watchEnds(), timerMsUntil(next))
  }

  /** Stops following the ledger and ending channels. `watcher.stopped` tells when its last request has ended. */
  stop(): void {
    this.failStop.beginClosing()
    this.#ending.abort()
    clearTimeout(this.#watching)
  }
}

export const unknownChannel = (channel: Digest): MupibError =>
  new MupibError('not_found', `no channel ${channel} of yours here`)
