// Channels whose client pays over a stream: listens for the clients, delivers the goods, and shows each channel's
// progress. vendor.ts handles the payments.

import { bytesEqual, toHex } from '../../../../proto/bytes.ts'
import type { Certificate } from '../../../../proto/certificates.ts'
import type { ChannelTerms } from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { MupibError } from '../../../../proto/errors.ts'
import type { ChannelState } from '../../../../proto/verdict.ts'
import { onceAMinute } from '../../../party/party-log.ts'
import type { Host } from '../../../platform/p2p/host.ts'
import { abandon } from '../../../platform/runtime/shut-down.ts'
import type { VendorHome } from '../../../till/home.ts'
import { type MisconductJson, misconductToJson } from '../relays.ts'
import type { ChannelStore, Consent, StoredChannel } from '../store.ts'
import { Scheduler } from '../turns.ts'
import { type ChannelOffer, channelOffer } from './channel-offers.ts'
import type { ChannelSettings } from './channel-settings.ts'
import type { Goods } from './goods.ts'
import {
  type ChannelKind,
  type ChannelServer,
  type Earned,
  type Live,
  type LiveChannels,
  unknownChannel,
} from './live-channels.ts'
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

interface Listening extends ChannelServer {
  readonly host: Host
  readonly vendor: ChannelVendor
}

export class StreamChannels implements ChannelKind {
  readonly offer: ChannelOffer
  /** Shares the till's time between its customers. */
  readonly pace = new Scheduler()
  readonly #channels: LiveChannels
  readonly #home: VendorHome
  readonly #store: ChannelStore
  readonly #settings: ChannelSettings
  readonly #goods: Goods
  readonly #step: ChannelVendorOptions['step']
  #listening: Promise<Listening> | undefined

  constructor(channels: LiveChannels, settings: ChannelSettings, goods: Goods, step: ChannelVendorOptions['step']) {
    this.offer = channelOffer(settings, goods)
    this.#channels = channels
    this.#home = channels.home
    this.#store = channels.store
    this.#settings = settings
    this.#goods = goods
    this.#step = step
  }

  holds(channel: Digest): boolean {
    return this.#store.channel(channel) !== undefined && this.#store.tab(channel) === undefined
  }

  isOfOtherGoods({ goods = this.#goods.stamp }: StoredChannel): boolean {
    return goods !== this.#goods.stamp
  }

  async earned(channel: Digest): Promise<Earned | undefined> {
    const last = await this.#store.lastPayment(channel)
    return last && last.index > 0 ? { index: last.index, value: last.word } : undefined
  }

  async resume(): Promise<void> {
    if ([...this.#channels.of(this)].some(([, { state }]) => state)) await this.ready()
  }

  /** Signs and stores the terms that a client offers. Throws like `LiveChannels.accept`. */
  accept(client: Certificate, terms: ChannelTerms, signature: Uint8Array): Promise<Uint8Array> {
    return this.#channels.accept(this, client, terms, signature)
  }

  /** Accepts the ledger's answer that a channel is open, from its client. Throws `not_found`, `bad_proof`, and what asking the bank throws. */
  async opened(channel: Digest, client: Uint8Array, answer: unknown): Promise<VendorChannelShown> {
    this.#stored(channel, client)
    await this.#channels.learnOpening(channel, answer)
    return this.show(channel)
  }

  /** Takes a client's consent to a joint close. Throws `not_found`, `bad_signature`. */
  takeConsent(channel: Digest, client: Uint8Array, consent: Consent): Promise<void> {
    this.#stored(channel, client)
    return this.#channels.takeConsent(channel, consent)
  }

  /** Ends a channel without its client, and claims what was paid. `show` reports the progress. Throws `not_found`, `bad_key`. */
  async end(channel: Digest): Promise<VendorChannelShown> {
    // The ledger would refuse a claim under the present key, and once stored, it would take the place of a valid one.
    const isOwn = bytesEqual(this.#stored(channel).terms.vendor, this.#home.key.publicKey)
    if (!isOwn && !this.#store.progress(channel)?.claim)
      throw new MupibError('bad_key', 'this channel belongs to a former key, which has signed no claim for it')
    const { vendor } = await this.ready()
    await vendor.end(channel)
    return this.show(channel)
  }

  async endNow(channel: Digest): Promise<void> {
    return (await this.ready()).vendor.end(channel)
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
    const stored = this.#store.channel(channel)
    if (!stored || !this.holds(channel) || (client && !bytesEqual(stored.terms.client, client)))
      throw unknownChannel(channel)
    return stored
  }

  async #shown({ channel, terms }: StoredChannel): Promise<VendorChannelShown> {
    const answer = this.#store.certified(channel)
    const certified = answer?.status
    const proof = this.#store.misconduct(channel) ?? (certified?.contestedAt === undefined ? undefined : answer)
    const { unit, paymentsMax, expiry } = terms
    const { host, vendor } = await this.ready()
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

  /** Returns all channels that the till has accepted for streams. */
  async list(): Promise<VendorChannelShown[]> {
    const shown: VendorChannelShown[] = []
    // A lapsed offer may be deleted while the list is made.
    for (const channel of await this.#store.channels()) if (this.holds(channel)) shown.push(await this.show(channel))
    return shown
  }

  /** Starts listening with the first channel, because a vendor without any needs no host. */
  ready(): Promise<Listening> {
    this.#listening ??= this.#startListening().catch(error => {
      // The next call tries again, because the port may be free by then.
      this.#listening = undefined
      throw error
    })
    return this.#listening
  }

  async #startListening(): Promise<Listening> {
    const [{ createHost, publicKeyFromPeerId }, { networkTagOf }, { ChannelVendor }] = await Promise.all([
      import('../../../platform/p2p/host.ts'),
      import('../../../party/ledger-client/client.ts'),
      import('./vendor.ts'),
    ])
    const { seed, key, network } = this.#home
    const { log, watcher, failStop, onClosed } = this.#channels
    const { listen, lockBatch } = this.#settings
    const host = await createHost({
      privateKey: seed,
      listen,
      networkTag: networkTagOf(network),
      isAdmitted: peerId => (this.#isClient(publicKeyFromPeerId(peerId)) ? 'user' : undefined),
      log: onceAMinute(log),
    })
    const vendor = new ChannelVendor({
      host,
      store: this.#store,
      key,
      lockBatch,
      pace: this.pace,
      now: Date.now,
      stateOf: channel => {
        const live = this.#channels.get(channel)
        // To the stream, a tab is never open.
        if (live && live.kind !== this) return undefined
        return live?.state ?? this.#store.certified(channel)?.status.state
      },
      deliver: (channel, index) =>
        this.#channels.get(channel)?.isOfOtherGoods ? new Uint8Array(0) : this.#goods.unit(channel, index),
      onClaim: onClosed,
      onNoClaim: onClosed,
      onMisconduct: (channel, misconduct) => {
        log({ kind: 'misconduct', channel, what: misconduct.kind })
        watcher.report({ channel, terms: this.#store.channel(channel)!.terms, misconduct })
      },
      onFailure: failStop.stop,
      ...(this.#step ? { step: this.#step } : {}),
    })
    try {
      await vendor.start()
      for (const [channel] of this.#channels.of(this)) {
        const status = this.#store.certified(channel)?.status
        // The till may have crashed after it stored the client's close, and before it stored its own claim.
        if (status?.state === 'closing') await vendor.ledger(channel, status)
      }
      await host.start()
    } catch (error) {
      return abandon(error, { close: () => vendor.stop() }, { close: () => host.stop() })
    }
    log({ kind: 'channels_listen', multiaddrs: host.multiaddrs() })
    return {
      host,
      vendor,
      sign: (_channel, terms, signature) => vendor.accept(terms, signature, this.#goods.stamp),
      learn: status => vendor.ledger(status.channel, status),
    }
  }

  #isClient(key: Uint8Array | undefined): boolean {
    if (key === undefined) return false
    const isOver = (live: Live) =>
      this.#channels.hasLapsed(live) || (live.needsNoClaim && this.#channels.isRevoked(live.terms))
    return [...this.#channels.of(this)].some(([, live]) => bytesEqual(live.terms.client, key) && !isOver(live))
  }

  /** Waits for a start that is under way. Returns what listens, or undefined if nothing does. */
  listening(): Promise<Listening | undefined> | undefined {
    return this.#listening?.catch(() => undefined)
  }
}
