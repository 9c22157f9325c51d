// A vendor's channels: accepts offers of clients, listens for their payments, and acts on what the ledger certifies.
// See docs/design/channels.md. A tab is a channel whose payments come through the paywall instead (../tabs/).

import { setMaxListeners } from 'node:events'
import { bytesEqual, toHex } from '../../../proto/bytes.ts'
import { decodeHeader } from '../../../proto/chain.ts'
import type { ChannelClaim } from '../../../proto/channel/claims.ts'
import { type ChannelTerms, channelDigest, signChannel } from '../../../proto/channel/terms.ts'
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
import { withResolvers } from '../../common/runtime/with-resolvers.ts'
import type { VendorHome } from '../home.ts'
import { newSellerRow, type SellerRow, SellerTab } from '../tabs/tab.ts'
import {
  type Accepted,
  type ChannelOffer,
  channelOffer,
  checkRoom,
  checkSigned,
  checkTabTerms,
  checkWanted,
  servedUntil,
  shortestWindowMs,
  tabOffer,
} from './channel-offers.ts'
import type { ChannelSettings } from './channel-settings.ts'
import { ChannelWatcher } from './channel-watch.ts'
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

/** A channel that the till has accepted, and that is not settled. */
interface Live extends Accepted {
  /** The till has ended it, because it is about to expire, its goods have changed, or a party was revoked. */
  isEnded?: boolean
  /** It was accepted for goods that are no longer on sale. */
  readonly isOfOtherGoods?: boolean
  /** Its client's certificate, once that has been read. */
  certificate?: Digest | undefined
  readonly isTab: boolean
  /** A tab's books, once the ledger has opened it and somebody has needed them. */
  tab?: SellerTab
}

/** The settings of a till whose config has no channels. It serves and watches only tabs. */
const onlyTabs: ChannelSettings = { ...tabOffer, lockBatch: 1, listen: [], file: undefined, chunkBytes: 1 }

export interface VendorChannelsOptions {
  readonly home: VendorHome
  /** Undefined if the till has only tabs. */
  readonly settings: ChannelSettings | undefined
  readonly log?: PartyLog
  /** Replaces the rules of an honest vendor (`stepVendor`). */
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
  readonly store: ChannelStore
  readonly #home: VendorHome
  readonly #settings: ChannelSettings
  readonly #goods: Goods
  readonly #log: PartyLog
  readonly #watcher: ChannelWatcher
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
    { home, settings = onlyTabs, log = () => {}, step }: VendorChannelsOptions,
    store: ChannelStore,
    goods: Goods,
  ) {
    this.offer = channelOffer(settings, goods)
    this.#home = home
    this.#settings = settings
    this.store = store
    this.#goods = goods
    this.#log = log
    this.#step = step
    this.failed.catch(() => {})
    const ending = this.#ending.signal
    // Each claim and each report of evidence adds a listener while it pauses, so many listeners are no leak.
    setMaxListeners(0, ending)
    this.#ledger = new ChannelLedger(home, home.own.bank, home.own.auditors, ending)
    this.#watcher = new ChannelWatcher({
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
    const { home, settings = onlyTabs } = options
    const goods = await Goods.open(home.dir, settings)
    const damage = withResolvers<unknown>()
    const channels = new VendorChannels(options, await openChannelStore(home, damage.resolve), goods)
    void damage.promise.then(channels.#failStop.stop)
    try {
      await channels.#resume()
      return channels
    } catch (error) {
      return abandon(error, channels)
    }
  }

  async #resume(): Promise<void> {
    for (const channel of await this.store.unsettled()) {
      const isTab = this.store.tab(channel) !== undefined
      if (!isTab && this.#settings === onlyTabs) continue
      const state = this.store.certified(channel)?.status.state
      const { terms, goods = this.#goods.stamp } = this.store.channel(channel)!
      const isOfOtherGoods = goods !== this.#goods.stamp
      // The goods have changed before this channel opened. Nothing was paid, so the till forgets it. If the client
      // offers it again, it is checked against the present goods.
      if (isOfOtherGoods && !state) {
        await this.store.drop(channel)
        continue
      }
      // The till cannot sign a claim for a channel of its former key. It follows one only if that key had signed a
      // claim.
      const isClaimable = bytesEqual(terms.vendor, this.#home.key.publicKey) || this.store.progress(channel)?.claim
      if (isClaimable && state !== 'settled') this.#live.set(channel, { terms, state, isOfOtherGoods, isTab })
    }
    this.#watcher.reportAgain(
      (await this.store.withMisconduct()).map(channel => ({
        channel,
        terms: this.store.channel(channel)!.terms,
        misconduct: this.store.misconduct(channel)!,
      })),
    )
    if ([...this.#live.values()].some(({ state, isTab }) => state && !isTab)) await this.#listen()
    // The till may have crashed before it stored or submitted its claim for a tab that has ended.
    for (const [channel, { state, isTab }] of this.#live)
      if (isTab && (state === 'closing' || this.store.tab<SellerRow>(channel)!.isClosed))
        await this.tabOf(channel)?.close('seller')
    this.#watchEnds()
    for (const { terms } of this.#live.values()) this.#watcher.follow(terms)
  }

  /**
   * Accepts the terms offered by a client whose certificate was checked: signs and stores them. The same terms get
   * the same signature. Throws `wrong_role`, `wrong_network`, `channel_terms`, `bad_signature`, `rate_limited`,
   * `already_settled`.
   */
  async accept(client: CertificateFacts, terms: ChannelTerms, signature: Uint8Array, as?: 'tab'): Promise<Uint8Array> {
    if (!bytesEqual(terms.client, client.publicKey))
      throw new MupibError('wrong_role', 'a client offers its own channels only', { field: 'terms' })
    const channel = channelDigest(terms)
    // One offer of a channel at a time. Otherwise a copy with a bad signature could remove the channel from `#live`
    // while the good offer is being written.
    return this.#offers.run(channel, () => this.#accept(channel, client, terms, signature, as === 'tab'))
  }

  async #accept(channel: Digest, client: CertificateFacts, terms: ChannelTerms, signature: Uint8Array, isTab: boolean) {
    // This wait comes before the channel enters `#live`. From then on, news of it may be handled, and must find the
    // channel stored.
    const vendor = isTab ? undefined : (await this.#listen()).vendor
    const offer = isTab ? tabOffer : this.offer
    // Otherwise each word of the chain would pay twice: once over the stream, and once in a voucher.
    if (this.store.channel(channel) && isTab !== (this.store.tab(channel) !== undefined))
      throw new MupibError('channel_terms', 'a channel is either a tab or not, and this one was accepted as the other')
    // A stored channel is not checked again: an interrupted client needs the signature even if the till would no longer
    // accept the terms.
    if (!this.store.channel(channel)) {
      checkWanted(this.#home, offer, terms, Date.now())
      if (isTab) checkTabTerms(terms, Date.now())
      await this.#forgetUnopened()
      if (this.store.certified(channel)) throw new MupibError('already_settled', 'this channel has been closed')
      // The till never serves a revoked client, so that client's offers do not count against the limits.
      const served = [...this.#live.values()].filter(live => live.state || !this.#isOfRevokedClient(live))
      checkRoom(served, terms.client, offer.windowMs)
      // The channel enters `#live` before it is written, so that concurrent offers count it against the limits.
      if (!this.#live.has(channel)) this.#live.set(channel, { terms, state: undefined, isTab })
    }
    try {
      const own = await (vendor?.accept(terms, signature, this.#goods.stamp) ??
        this.#acceptTab(channel, terms, signature))
      await this.#failStop.guard(this.store.putCertificate(client))
      // The till follows the ledger itself, because a client that shows the opening may have closed the channel since.
      this.#watcher.follow(terms)
      return own
    } finally {
      if (!this.store.channel(channel)) this.#live.delete(channel)
      else if (!this.#live.has(channel) && !this.store.certified(channel))
        this.#live.set(channel, { terms, state: undefined, isTab })
    }
  }

  async #acceptTab(channel: Digest, terms: ChannelTerms, signature: Uint8Array): Promise<Uint8Array> {
    const { key } = this.#home
    checkSigned(channel, terms, signature, key.publicKey)
    const own = signChannel(channel, 'vendor', key)
    if (!this.store.channel(channel))
      await this.#failStop.guard(this.store.create({ channel, terms, own }, newSellerRow))
    return own
  }

  /** Returns a tab that the ledger has opened and not settled. */
  tabOf(channel: Digest): SellerTab | undefined {
    const live = this.#live.get(channel)
    if (!live?.isTab || !live.state || this.#ending.signal.aborted) return undefined
    const context = { store: this.store, key: this.#home.key, failStop: this.#failStop, onClosed: this.#onClosed }
    live.tab ??= new SellerTab(context, channel, live.terms)
    return live.tab
  }

  /** Has the claim of a channel that has ended submitted, or notes that it needs none. */
  readonly #onClosed = (channel: Digest, claim?: ChannelClaim): void => {
    const live = this.#live.get(channel)
    if (live && claim) this.#watcher.submitClaim(channel, live.terms, claim)
    else if (live) live.needsNoClaim = true
  }

  #isOfRevokedClient(live: Live): boolean {
    live.certificate ??= this.store.certificateOf(live.terms.client)
    return live.certificate !== undefined && this.#home.members.isDead(live.certificate)
  }

  /** Returns whether an offer was never opened and no longer can be. */
  #hasLapsed({ terms, state }: Live): boolean {
    return !state && hasLapsed(terms, this.#home.genesis)
  }

  async #forgetUnopened(): Promise<void> {
    for (const [channel, live] of this.#live) {
      if (!this.#hasLapsed(live)) continue
      // Under the offer's mutex. Otherwise a repeated offer could find the row that is being deleted, and the till
      // would serve a channel that it has forgotten.
      await this.#offers.run(channel, async () => {
        if (this.#live.get(channel) !== live || !this.#hasLapsed(live)) return
        this.#live.delete(channel)
        await this.#failStop.guard(this.store.drop(channel))
      })
    }
  }

  /** Accepts the ledger's answer that a channel is open, from its client. Throws `not_found`, `bad_proof`, and what asking the bank throws. */
  async opened(channel: Digest, client: Uint8Array, answer: unknown): Promise<VendorChannelShown> {
    this.#stored(channel, client)
    await this.learnOpening(channel, answer)
    return this.show(channel)
  }

  /** Does the same for any stored channel, whoever brings the answer. */
  async learnOpening(channel: Digest, answer: unknown): Promise<void> {
    const { terms } = this.store.channel(channel)!
    const shown = await this.#ledger.readFromClient(channel, terms, answer)
    if (shown.status.channel !== channel) throw unknownChannel(channel)
    // If the channel opened before the till started, a lost store may have seen it end, and the news need time to catch
    // up. So the till asks the bank instead of believing the client's opening.
    const mayBeOver = decodeHeader(shown.answer.header).time < this.#startedAt && !this.store.certified(channel)
    await this.#learn(mayBeOver ? await this.#ledger.status(channel, this.#ledger.bankOf(terms)) : shown)
  }

  /** Ends a channel without its client, and claims what was paid. `show` reports the progress. Throws `not_found`, `bad_key`. */
  async end(channel: Digest): Promise<VendorChannelShown> {
    // The ledger would refuse a claim under the present key, and once stored, it would take the place of a valid one.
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
    // The till stores the close even of a channel that it has forgotten. Otherwise the client could offer it again,
    // show the old opening, and be served for nothing. The same goes for channels that a till with only tabs leaves alone.
    const isNews = (): boolean => channelStage(state) > channelStage(this.store.certified(channel)?.status.state)
    if (!this.#live.has(channel) && state !== 'open' && isNews())
      await this.#failStop.guard(this.store.putCertified(channel, certified.answer))
    const live = this.#live.get(channel)
    if (!live || channelStage(state) <= channelStage(live.state)) return
    live.state = state
    await this.#failStop.guard(this.store.putCertified(channel, certified.answer))
    // not awaited, so that a channel busy with payments does not delay the others
    if (!live.isTab) (await this.#listen()).vendor.ledger(channel, status).catch(this.#failStop.stop)
    else if (state !== 'open') this.tabOf(channel)?.close('buyer').catch(this.#failStop.stop)
    this.#watcher.follow(live.terms)
    // If the timer is set, it checks this channel within seconds. Scanning all channels here each time would slow down
    // a burst of claims.
    if (!this.#watching) this.#watchEnds()
    this.#log({ kind: `channel_${state}`, channel, ...(state === 'open' ? {} : { index, by, paid }), contestedAt })
    if (state === 'settled') this.#live.delete(channel)
  }

  /**
   * Returns a channel. Throws `not_found`, also if the channel belongs to another client. If it belongs to a former key
   * of the vendor, its client gets `refused`, so that it does not wait to be served.
   */
  async show(channel: Digest, client?: Uint8Array): Promise<VendorChannelShown> {
    const stored = this.#stored(channel, client)
    if (client && !bytesEqual(stored.terms.vendor, this.#home.key.publicKey))
      throw new MupibError('refused', `${this.#home.name} has a new key, and serves this channel no more`, {
        hint: 'mupib channel close --alone',
      })
    return this.#shown(stored)
  }

  /** Throws `not_found`, also if the channel belongs to another client, or is a tab. */
  #stored(channel: Digest, client?: Uint8Array): StoredChannel {
    const stored = this.store.channel(channel)
    if (!stored || this.store.tab(channel) || (client && !bytesEqual(stored.terms.client, client)))
      throw unknownChannel(channel)
    return stored
  }

  async #shown({ channel, terms }: StoredChannel): Promise<VendorChannelShown> {
    const answer = this.store.certified(channel)
    const certified = answer?.status
    const proof = this.store.misconduct(channel) ?? (certified?.contestedAt === undefined ? undefined : answer)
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
      ...(proof && { misconduct: misconductToJson(terms, proof, this.#home.epochs) }),
    }
  }

  /** Returns all accepted channels that are no tabs. */
  async list(): Promise<VendorChannelShown[]> {
    const shown: VendorChannelShown[] = []
    // A lapsed offer may be deleted while the list is made.
    for (const channel of await this.store.channels())
      if (this.store.channel(channel) && !this.store.tab(channel)) shown.push(await this.show(channel))
    return shown
  }

  /** Starts listening with the first channel, because a vendor without any needs no host. */
  #listen(): Promise<{ readonly host: Host; readonly vendor: ChannelVendor }> {
    this.#listening ??= this.#startListening().catch(error => {
      // The next call tries again, because the port may be free by then.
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
      store: this.store,
      key,
      lockBatch,
      pace: this.pace,
      now: Date.now,
      // To the stream, a tab is never open.
      stateOf: channel =>
        this.#live.get(channel)?.isTab
          ? undefined
          : (this.#live.get(channel)?.state ?? this.store.certified(channel)?.status.state),
      deliver: (channel, index) =>
        this.#live.get(channel)?.isOfOtherGoods ? new Uint8Array(0) : this.#goods.unit(channel, index),
      onClaim: this.#onClosed,
      onNoClaim: this.#onClosed,
      onMisconduct: (channel, misconduct) => {
        this.#log({ kind: 'misconduct', channel, what: misconduct.kind })
        this.#watcher.report({ channel, terms: this.store.channel(channel)!.terms, misconduct })
      },
      onFailure: this.#failStop.stop,
      ...(this.#step ? { step: this.#step } : {}),
    })
    try {
      await vendor.start()
      for (const [channel, { isTab }] of this.#live) {
        const status = this.store.certified(channel)?.status
        // The till may have crashed after it stored the client's close, and before it stored its own claim.
        if (status?.state === 'closing' && !isTab) await vendor.ledger(channel, status)
      }
      await host.start()
    } catch (error) {
      return abandon(error, { close: () => vendor.stop() }, { close: () => host.stop() })
    }
    this.#log({ kind: 'channels_listen', multiaddrs: host.multiaddrs() })
    return { host, vendor }
  }

  #isClient(key: Uint8Array | undefined): boolean {
    if (key === undefined) return false
    const isOver = (live: Live) => this.#hasLapsed(live) || (live.needsNoClaim && this.#isRevoked(live.terms))
    return [...this.#live.values()].some(live => !live.isTab && bytesEqual(live.terms.client, key) && !isOver(live))
  }

  /**
   * Returns whether the client, the bank or the till was revoked. The channel must end then: a thief may be paying with
   * the client's key, or may have signed for the bank without any escrow, and a revoked till cannot claim.
   */
  #isRevoked(terms: ChannelTerms): boolean {
    const { client, bank } = terms
    const { members, fingerprint } = this.#home
    return (
      this.#watcher.shutOutBy.has(this.#ledger.bankOf(terms).name) ||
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
      const end = servedUntil(this.#home, live.terms)
      live.isEnded = Date.now() >= end || live.isOfOtherGoods || this.#isRevoked(live.terms)
      if (live.isEnded) this.#endNow(channel, live).catch(this.#failStop.stop)
      else next = Math.min(next, end)
    }
    if (Number.isFinite(next)) this.#watching = setTimeout(() => this.#watchEnds(), timerMsUntil(next))
  }

  async #endNow(channel: Digest, live: Live): Promise<void> {
    if (!live.isTab) return (await this.#listen()).vendor.end(channel)
    const isBuyers = Date.now() >= servedUntil(this.#home, live.terms) || this.#isOfRevokedClient(live)
    await this.tabOf(channel)?.close(isBuyers ? 'buyer' : 'seller')
  }

  /** Stops accepting payments and closes the store. The next start resumes open channels. */
  async close(): Promise<void> {
    this.#failStop.beginClosing()
    this.#ending.abort()
    clearTimeout(this.#watching)
    const listening = await this.#listening?.catch(() => undefined)
    await shutDown(
      () => Promise.all([...this.#live.values()].map(({ tab }) => tab?.stop())),
      () => listening?.vendor.stop(),
      () => listening?.host.stop(),
      () => this.#watcher.stopped(),
      () => this.#goods.close(),
      () => this.store.close(),
    )
  }
}

const unknownChannel = (channel: Digest): MupibError =>
  new MupibError('not_found', `no channel ${channel} of yours here`)
