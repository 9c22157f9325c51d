// A vendor's channels: accepts offers of clients, listens for their payments, and acts on what the ledger certifies.
// See docs/channels.md.

import { setMaxListeners } from 'node:events'
import { bytesEqual, toHex } from '../../../proto/bytes.ts'
import { decodeHeader } from '../../../proto/chain.ts'
import { type ChannelTerms, channelDigest } from '../../../proto/channel/terms.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { CertificateFacts } from '../../../proto/records.ts'
import { type ChannelState, channelStage } from '../../../proto/verdict.ts'
import { hasLapsed } from '../../common/channel/limits.ts'
import { ChannelLedger, type MisconductJson, misconductToJson } from '../../common/channel/relays.ts'
import {
  type CertifiedStatus,
  type ChannelStore,
  openChannelStore,
  type StoredChannel,
} from '../../common/channel/store.ts'
import { Pace } from '../../common/channel/turns.ts'
import type { Host } from '../../common/p2p/host.ts'
import { FailStop } from '../../common/party/fail-stop.ts'
import { onceAMinute, type PartyLog } from '../../common/party/party-log.ts'
import { KeyedMutex } from '../../common/runtime/mutex.ts'
import { abandon, shutDown } from '../../common/runtime/shut-down.ts'
import { timerMsUntil } from '../../common/runtime/timers.ts'
import type { VendorHome } from '../home.ts'
import {
  type Accepted,
  type ChannelOffer,
  channelOffer,
  checkRoom,
  checkWanted,
  servedUntil,
  shortestWindowMs,
} from './channel-offers.ts'
import type { ChannelSettings } from './channel-settings.ts'
import { ChannelPursuit } from './channel-watch.ts'
import { Goods } from './goods.ts'
import type { ChannelVendor, ChannelVendorOptions, VendorProgress } from './vendor.ts'

/** A channel as shown to its vendor. */
export interface VendorChannelShown {
  readonly channel: Digest
  /** The client's public key, as hex. */
  readonly client: string
  /** `offered` until the ledger's answer has arrived. */
  readonly state: ChannelState | 'offered'
  readonly unit: bigint
  readonly paymentsMax: number
  /** Milliseconds since 1970. */
  readonly expiry: number
  /** The amount that the ledger settled. */
  readonly paid?: bigint
  /** Progress of the payments. */
  readonly here: VendorProgress
  /** Where the client finds the vendor now. */
  readonly multiaddrs: readonly string[]
  /** Bytes of a unit, if it is a piece of a file. */
  readonly chunkBytes?: number
  /** Evidence against its client, if there is any. */
  readonly misconduct?: MisconductJson
}

interface Live extends Accepted {
  /** The till has ended it, because of its time, its goods or a revocation. */
  isEnded?: boolean
  /** It was accepted for goods that are no longer on sale. */
  readonly isOfOtherGoods?: boolean
  /** Its client's certificate, once that has been read. */
  certificate?: Digest | undefined
}

export interface VendorChannelsOptions {
  readonly home: VendorHome
  readonly settings: ChannelSettings
  readonly log?: PartyLog
  /** Decides in channels; by default the rules of an honest vendor. */
  readonly step?: ChannelVendorOptions['step']
}

export class VendorChannels {
  readonly #failStop = new FailStop()
  /** Rejects if the channels cannot continue because the store failed. */
  readonly failed: Promise<never> = this.#failStop.failed
  /** What this vendor asks of a channel. */
  readonly offer: ChannelOffer
  /** Shares the till's time between its customers. */
  readonly pace = new Pace()
  readonly #home: VendorHome
  readonly #settings: ChannelSettings
  readonly #store: ChannelStore
  readonly #goods: Goods
  readonly #log: PartyLog
  readonly #pursuit: ChannelPursuit
  readonly #step: ChannelVendorOptions['step']
  readonly #ledger: ChannelLedger
  readonly #ending = new AbortController()
  /** Channels that are not settled. */
  readonly #live = new Map<Digest, Live>()
  readonly #offers = new KeyedMutex<Digest>()
  readonly #startedAt = Date.now()
  #listening: Promise<{ readonly host: Host; readonly vendor: ChannelVendor }> | undefined
  #watching: NodeJS.Timeout | undefined

  private constructor(
    { home, settings, log = () => {}, step }: VendorChannelsOptions,
    store: ChannelStore,
    goods: Goods,
  ) {
    this.offer = channelOffer(settings, goods)
    this.#home = home
    this.#settings = settings
    this.#store = store
    this.#goods = goods
    this.#log = log
    this.#step = step
    this.failed.catch(() => {})
    const ending = this.#ending.signal
    // one for the pause of each claim and each report of evidence, which removes it again
    setMaxListeners(0, ending)
    this.#ledger = new ChannelLedger(home, home.own.bank, home.own.auditors, ending)
    this.#pursuit = new ChannelPursuit({
      ledger: this.#ledger,
      store,
      key: home.key.publicKey,
      ending,
      windowMs: () => shortestWindowMs([...this.#live.values()], settings.windowMs),
      learn: certified => this.#learn(certified),
      isSettled: channel => !this.#live.has(channel),
      openAt: bank =>
        [...this.#live]
          .filter(([, { terms, state }]) => state && this.#ledger.bankOf(terms).name === bank)
          .map(([channel, { terms }]) => [channel, terms]),
      fail: this.#failStop.stop,
      log,
    })
  }

  /**
   * Opens the store and resumes channels that are not settled. Throws what opening a store throws, and `bad_config`
   * if the goods are missing.
   */
  static async open(options: VendorChannelsOptions): Promise<VendorChannels> {
    const { home, settings } = options
    const goods = await Goods.open(home.dir, settings)
    const channels = new VendorChannels(options, await openChannelStore(home), goods)
    try {
      await channels.#resume()
      return channels
    } catch (error) {
      return abandon(error, channels)
    }
  }

  async #resume(): Promise<void> {
    for (const channel of await this.#store.unsettled()) {
      const state = this.#store.certified(channel)?.status.state
      const { terms, goods = this.#goods.stamp } = this.#store.channel(channel)!
      const isOfOtherGoods = goods !== this.#goods.stamp
      // nothing was paid yet, and a new offer is checked against what is on sale now
      if (isOfOtherGoods && !state) {
        await this.#store.drop(channel)
        continue
      }
      // of a former key's channels, only the claims that it signed are still good
      const isClaimable = bytesEqual(terms.vendor, this.#home.key.publicKey) || this.#store.progress(channel)?.claim
      if (isClaimable && state !== 'settled') this.#live.set(channel, { terms, state, isOfOtherGoods })
    }
    this.#pursuit.repeat(
      (await this.#store.withMisconduct()).map(channel => ({
        channel,
        terms: this.#store.channel(channel)!.terms,
        misconduct: this.#store.misconduct(channel)!,
      })),
    )
    if ([...this.#live.values()].some(({ state }) => state)) await this.#listen()
    for (const { terms } of this.#live.values()) this.#pursuit.follow(terms)
  }

  /**
   * Accepts the terms offered by a client whose certificate was checked: signs and stores them. The same terms get
   * the same signature. Throws `wrong_role`, `wrong_network`, `channel_terms`, `bad_signature`, `rate_limited`,
   * `already_settled`.
   */
  async accept(client: CertificateFacts, terms: ChannelTerms, signature: Uint8Array): Promise<Uint8Array> {
    if (!bytesEqual(terms.client, client.publicKey))
      throw new MupibError('wrong_role', 'a client offers its own channels only', { field: 'terms' })
    const channel = channelDigest(terms)
    // otherwise a bad copy of an offer would give up the place of the good one that is being written
    return this.#offers.run(channel, () => this.#accept(channel, client, terms, signature))
  }

  async #accept(channel: Digest, client: CertificateFacts, terms: ChannelTerms, signature: Uint8Array) {
    // first: news of a channel that has its place must be written after it, or they would find nothing to act on
    const { vendor } = await this.#listen()
    // a client that was interrupted needs the signature again, even if the terms would no longer be accepted
    if (!this.#store.channel(channel)) {
      checkWanted(this.#home, this.offer, terms, Date.now())
      await this.#forgetUnopened()
      if (this.#store.certified(channel)) throw new MupibError('already_settled', 'this channel has been closed')
      // a revoked client is never served, so its offers take no room
      const served = [...this.#live.values()].filter(live => live.state || !this.#isOfRevokedClient(live))
      checkRoom(served, terms.client, this.offer.windowMs)
      // takes its place before it is written, so that simultaneous offers count too
      if (!this.#live.has(channel)) this.#live.set(channel, { terms, state: undefined })
    }
    try {
      const own = await vendor.accept(terms, signature, this.#goods.stamp)
      await this.#failStop.guard(this.#store.putCertificate(client))
      // a client that shows the opening may have closed the channel since
      this.#pursuit.follow(terms)
      return own
    } finally {
      if (!this.#store.channel(channel)) this.#live.delete(channel)
      else if (!this.#live.has(channel) && !this.#store.certified(channel))
        this.#live.set(channel, { terms, state: undefined })
    }
  }

  #isOfRevokedClient(live: Live): boolean {
    live.certificate ??= this.#store.certificateOf(live.terms.client)
    return live.certificate !== undefined && this.#home.members.isDead(live.certificate)
  }

  /** Returns whether an offer was never opened and no longer can be. */
  #hasLapsed({ terms, state }: Live): boolean {
    return !state && hasLapsed(terms, this.#home.genesis)
  }

  async #forgetUnopened(): Promise<void> {
    for (const [channel, live] of this.#live) {
      if (!this.#hasLapsed(live)) continue
      // in the offer's turn: a repeat would find the row that is about to go, and have a forgotten channel served
      await this.#offers.run(channel, async () => {
        if (this.#live.get(channel) !== live || !this.#hasLapsed(live)) return
        this.#live.delete(channel)
        await this.#failStop.guard(this.#store.drop(channel))
      })
    }
  }

  /** Accepts the ledger's answer that a channel is open, from its client. Throws `not_found`, `bad_proof`, and what asking the bank throws. */
  async opened(channel: Digest, client: Uint8Array, answer: unknown): Promise<VendorChannelShown> {
    const { terms } = this.#stored(channel, client)
    const shown = this.#ledger.read(answer)
    if (shown.status.channel !== channel) throw unknownChannel(channel)
    // a lost store may have known the channel's end, and the news take a while to come to it
    const mayBeOver = decodeHeader(shown.answer.header).time < this.#startedAt && !this.#store.certified(channel)
    await this.#learn(mayBeOver ? await this.#ledger.status(channel, this.#ledger.bankOf(terms)) : shown)
    return this.show(channel)
  }

  /** Ends a channel without its client, and claims what was paid. `show` reports the progress. Throws `not_found`, `bad_key`. */
  async end(channel: Digest): Promise<VendorChannelShown> {
    // a claim that this key has signed would be stored, and take the place of a good one
    if (!bytesEqual(this.#stored(channel).terms.vendor, this.#home.key.publicKey))
      throw new MupibError('bad_key', 'this channel belongs to a former key, and only that can claim it')
    const { vendor } = await this.#listen()
    await vendor.end(channel)
    return this.show(channel)
  }

  /** Handles what the ledger certified about a channel, unless something newer is known. */
  async #learn(certified: CertifiedStatus): Promise<void> {
    const { status } = certified
    const { channel, state, index, paid, by, contestedAt } = status
    // the end of a forgotten offer is kept, or its client could offer it again and show the old opening
    if (!this.#live.has(channel) && state !== 'open' && !this.#store.certified(channel))
      await this.#failStop.guard(this.#store.putCertified(channel, certified.answer))
    const live = this.#live.get(channel)
    if (!live || channelStage(state) <= channelStage(live.state)) return
    live.state = state
    await this.#failStop.guard(this.#store.putCertified(channel, certified.answer))
    const { vendor } = await this.#listen()
    // not awaited, so that a channel busy with payments does not delay the others
    vendor.ledger(channel, status).catch(this.#failStop.stop)
    this.#pursuit.follow(live.terms)
    // a running watch comes to this channel within seconds; a look at all for each would slow down a burst of claims
    if (!this.#watching) this.#watchEnds(vendor)
    this.#log({ kind: `channel_${state}`, channel, ...(state === 'open' ? {} : { index, by, paid }), contestedAt })
    if (state === 'settled') this.#live.delete(channel)
  }

  /**
   * Throws `not_found`, also if the channel belongs to another client. A client gets `refused` for a channel of a former
   * key, which it would wait for in vain.
   */
  async show(channel: Digest, client?: Uint8Array): Promise<VendorChannelShown> {
    const stored = this.#stored(channel, client)
    if (client && !bytesEqual(stored.terms.vendor, this.#home.key.publicKey))
      throw new MupibError('refused', `${this.#home.name} has a new key, and serves this channel no more`, {
        hint: 'mupib channel close --alone',
      })
    return this.#shown(stored)
  }

  /** Throws `not_found`, also if the channel belongs to another client. */
  #stored(channel: Digest, client?: Uint8Array): StoredChannel {
    const stored = this.#store.channel(channel)
    if (!stored || (client && !bytesEqual(stored.terms.client, client))) throw unknownChannel(channel)
    return stored
  }

  async #shown({ channel, terms }: StoredChannel): Promise<VendorChannelShown> {
    const answer = this.#store.certified(channel)
    const certified = answer?.status
    const proof = this.#store.misconduct(channel) ?? (certified?.contestedAt === undefined ? undefined : answer)
    const { unit, paymentsMax, expiry } = terms
    const { host, vendor } = await this.#listen()
    return {
      channel,
      client: toHex(terms.client),
      state: certified?.state ?? 'offered',
      unit,
      paymentsMax,
      expiry,
      ...(certified?.state === 'settled' ? { paid: certified.paid } : {}),
      here: (await vendor.progress(channel))!,
      multiaddrs: host.multiaddrs(),
      ...(this.#goods.chunkBytes === undefined ? {} : { chunkBytes: this.#goods.chunkBytes }),
      ...(proof && { misconduct: misconductToJson(terms, proof) }),
    }
  }

  /** Returns all accepted channels. */
  async list(): Promise<VendorChannelShown[]> {
    const shown: VendorChannelShown[] = []
    // an offer that has lapsed may be forgotten meanwhile
    for (const channel of await this.#store.channels())
      if (this.#store.channel(channel)) shown.push(await this.show(channel))
    return shown
  }

  /** Starts listening with the first channel, because a vendor without any needs no host. */
  #listen(): Promise<{ readonly host: Host; readonly vendor: ChannelVendor }> {
    this.#listening ??= this.#startListening().catch(error => {
      // the port may be free by the next time
      this.#listening = undefined
      throw error
    })
    return this.#listening
  }

  async #startListening(): Promise<{ readonly host: Host; readonly vendor: ChannelVendor }> {
    const [{ createHost, publicKeyFromPeerId }, { networkTagOf }, { ChannelVendor }] = await Promise.all([
      import('../../common/p2p/host.ts'),
      import('../../common/ledger-client/client.ts'),
      import('./vendor.ts'),
    ])
    const { seed, key, network } = this.#home
    const { listen, lockBatch } = this.#settings
    const host = await createHost({
      privateKey: seed,
      listen,
      networkTag: networkTagOf(network),
      isAdmitted: peerId => (this.#isClient(publicKeyFromPeerId(peerId)) ? 'user' : undefined),
      log: onceAMinute(this.#log),
    })
    const vendor = new ChannelVendor({
      host,
      store: this.#store,
      key,
      lockBatch,
      pace: this.pace,
      now: Date.now,
      stateOf: channel => this.#live.get(channel)?.state ?? this.#store.certified(channel)?.status.state,
      deliver: (channel, index) =>
        this.#live.get(channel)?.isOfOtherGoods ? new Uint8Array(0) : this.#goods.unit(channel, index),
      onClaim: (channel, claim) => {
        const live = this.#live.get(channel)
        if (live) this.#pursuit.carry(channel, live.terms, claim)
      },
      onNoClaim: channel => {
        const live = this.#live.get(channel)
        if (live) live.needsNoClaim = true
      },
      onMisconduct: (channel, misconduct) => {
        this.#log({ kind: 'misconduct', channel, what: misconduct.kind })
        this.#pursuit.report({ channel, terms: this.#store.channel(channel)!.terms, misconduct })
      },
      onFailure: this.#failStop.stop,
      ...(this.#step ? { step: this.#step } : {}),
    })
    try {
      await vendor.start()
      for (const channel of this.#live.keys()) {
        const status = this.#store.certified(channel)?.status
        // the vendor may have died after hearing of the close, before its answer was on disk
        if (status?.state === 'closing') await vendor.ledger(channel, status)
      }
      await host.start()
    } catch (error) {
      return abandon(error, { close: () => vendor.stop() }, { close: () => host.stop() })
    }
    this.#log({ kind: 'channels_listen', multiaddrs: host.multiaddrs() })
    this.#watchEnds(vendor)
    return { host, vendor }
  }

  #isClient(key: Uint8Array | undefined): boolean {
    if (key === undefined) return false
    const isOver = (live: Live) => this.#hasLapsed(live) || (live.needsNoClaim && this.#isRevoked(live.terms))
    return [...this.#live.values()].some(live => bytesEqual(live.terms.client, key) && !isOver(live))
  }

  /** A thief may have the client's key, or the bank's and no escrow. A till that was revoked cannot claim. */
  #isRevoked(terms: ChannelTerms): boolean {
    const { client, bank } = terms
    const { members, fingerprint } = this.#home
    return (
      this.#pursuit.shutOutBy.has(this.#ledger.bankOf(terms).name) ||
      [bank, fingerprint, this.#store.certificateOf(client)].some(party => party !== undefined && members.isDead(party))
    )
  }

  /** Ends each channel early enough to reach the ledger, even if its client is silent, and once a party is revoked. */
  #watchEnds(vendor: ChannelVendor): void {
    this.#watching = undefined
    if (this.#ending.signal.aborted) return
    let next = Number.POSITIVE_INFINITY
    for (const [channel, live] of this.#live) {
      if (live.state !== 'open' || live.isEnded) continue
      const end = servedUntil(this.#home, live.terms)
      live.isEnded = Date.now() >= end || live.isOfOtherGoods || this.#isRevoked(live.terms)
      if (live.isEnded) vendor.end(channel).catch(this.#failStop.stop)
      else next = Math.min(next, end)
    }
    if (Number.isFinite(next)) this.#watching = setTimeout(() => this.#watchEnds(vendor), timerMsUntil(next))
  }

  /** Stops accepting payments and closes the store. The next start resumes open channels. */
  async close(): Promise<void> {
    this.#failStop.beginClosing()
    this.#ending.abort()
    clearTimeout(this.#watching)
    const listening = await this.#listening?.catch(() => undefined)
    await shutDown(
      () => listening?.vendor.stop(),
      () => listening?.host.stop(),
      () => this.#pursuit.stopped(),
      () => this.#goods.close(),
      () => this.#store.close(),
    )
  }
}

const unknownChannel = (channel: Digest): MupibError =>
  new MupibError('not_found', `no channel ${channel} of yours here`)
