// The vendor's end of the payment streams that clients open. It passes each message to vendor-rules.ts and carries out
// the effects: it stores every payment first, and then serves its unit.

import { bytesEqual, toHex } from '../../../../proto/bytes.ts'
import { type ChannelClaim, signClose } from '../../../../proto/channel/claims.ts'
import type { Misconduct } from '../../../../proto/channel/misconduct.ts'
import type { ChannelPayment } from '../../../../proto/channel/payment.ts'
import { type ChannelTerms, channelDigest, signChannel } from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import type { SigningKey } from '../../../../proto/crypto/keys.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { lockSuite } from '../../../../proto/locks/suites.ts'
import type { ChannelState, ChannelStatus } from '../../../../proto/verdict.ts'
import { type Host, publicKeyFromPeerId } from '../../../platform/p2p/host.ts'
import { createSessionServer, type Session as Link, type SessionServer } from '../../../platform/p2p/sessions.ts'
import { channelLimits } from '../limits.ts'
import {
  type ClientMessage,
  channelProtocol,
  decodeClientMessage,
  encodeMessage,
  type VendorMessage,
} from '../messages.ts'
import type { ChannelStore, StoredChannel } from '../store.ts'
import { Scheduler, Turns } from '../turns.ts'
import { checkSigned } from './channel-offers.ts'
import {
  heldIndex,
  stepVendor,
  type VendorContext,
  type VendorEffect,
  type VendorEvent,
  type VendorState,
} from './vendor-rules.ts'

export interface ChannelVendorOptions {
  readonly host: Host
  readonly store: ChannelStore
  readonly key: SigningKey
  /** Payments whose locks are checked together; 1, the default, checks each before its unit is served. */
  readonly lockBatch?: number
  /** How long the first of these payments may wait for the check, in milliseconds. */
  readonly lockWaitMs?: number
  /** Returns block time, as far as it is known. */
  readonly now: () => number
  /**
   * Returns a channel's state on the ledger, as far as it is known. Payments are accepted only while the channel is
   * open.
   */
  readonly stateOf: (channel: Digest) => ChannelState | undefined
  /** Returns a unit's content, always the same for the same unit. */
  readonly deliver: (channel: Digest, index: number, item: Digest) => Uint8Array | Promise<Uint8Array>
  /** Gets the claim that ends a channel, and again after a restart. */
  readonly onClaim: (channel: Digest, claim: ChannelClaim) => void
  /** Called when a channel has ended with nothing to claim, and again after a restart. */
  readonly onNoClaim?: (channel: Digest) => void
  readonly onMisconduct?: (channel: Digest, misconduct: Misconduct) => void
  /** The store failed, so nothing more is accepted. */
  readonly onFailure?: (error: unknown) => void
  /** The till's scheduler, which shares its time between channels and buyers with tokens. */
  readonly pace?: Scheduler
  /** Decides what to do; by default the rules of an honest vendor. */
  readonly step?: typeof stepVendor
}

/** Restores a channel's state from the store. */
async function storedState(store: ChannelStore, channel: Digest): Promise<VendorState> {
  const last = await store.lastPayment(channel)
  const progress = store.progress(channel)
  const phase = progress?.phase === 'closing' ? 'closed' : (progress?.phase ?? 'open')
  return { phase, last, served: last?.index ?? 0, checked: progress?.count ?? 0, claim: progress?.claim }
}

/** How fast a slow machine encrypts and sends. A client is charged for its units at this rate. */
const sentBytesPerMs = 20_000
/** The most that a client is charged for one step of the rules, in milliseconds. */
const stepMsMost = 1_000

interface Input {
  readonly link: Link | undefined
  readonly message: ClientMessage | Extract<VendorEvent, { type: 'locks_due' | 'end' | 'ledger' }>
}

const isUrgent = (input: Input): input is Input & { readonly message: { readonly type: 'ledger' | 'end' } } =>
  input.message.type === 'ledger' || input.message.type === 'end'

/** One channel of a vendor. */
class VendorChannel {
  readonly #options: ChannelVendorOptions
  readonly #context: VendorContext
  readonly #turns: Turns<Input>
  /** Payments of this turn, and those whose locks are waiting. */
  readonly #recent = new Map<number, ChannelPayment>()
  readonly #pace: Scheduler
  /** Aborts this channel's wait for the scheduler, when an urgent input arrives or the channel stops. */
  #waking = new AbortController()
  /**
   * Events that end the channel. They are handled before the rest of the running turn, so that nothing delays the
   * claim.
   */
  readonly #ending: VendorEvent[] = []
  #state: VendorState
  #link: Link | undefined
  #lockTimer: NodeJS.Timeout | undefined

  private constructor(
    options: ChannelVendorOptions,
    pace: Scheduler,
    { terms, channel }: Pick<StoredChannel, 'terms' | 'channel'>,
    state: VendorState,
  ) {
    this.#options = options
    this.#pace = pace
    this.#state = state
    const locksMax = channelLimits.turnLocks[terms.suite]
    this.#turns = new Turns(locksMax, async inputs => {
      try {
        const link = inputs.find(input => input.link)?.link
        if (link && !inputs.some(isUrgent)) {
          const { signal } = this.#waking
          await pace.rest(link.peerId, signal)
          await pace.next(link.peerId, signal)
        }
        await this.#turn(inputs)
      } catch (error) {
        options.onFailure?.(error)
        throw error
      }
    })
    const { store, key, lockBatch = 1 } = options
    const verifier = lockSuite(terms.suite).verifier(terms.channelKey)
    if (!verifier) throw new MupibError('bug', 'a channel was accepted under a key that is none')
    this.#context = {
      terms,
      channel,
      key,
      verifier,
      lockBatch: Math.min(lockBatch, channelLimits.waitingLocks[terms.suite]),
      expiryMarginMs: channelLimits.expiryMarginMs,
      paymentAt: index => this.#recent.get(index) ?? store.payment(channel, index),
    }
  }

  static async load(options: ChannelVendorOptions, pace: Scheduler, stored: StoredChannel): Promise<VendorChannel> {
    const { channel } = stored
    const state = await storedState(options.store, channel)
    const loaded = new VendorChannel(options, pace, stored, state)
    if (state.claim) options.onClaim(channel, state.claim)
    loaded.#reportNoClaim()
    if (state.checked < heldIndex(state)) loaded.#waitForLocks()
    return loaded
  }

  get state(): VendorState {
    return this.#state
  }

  push(input: Input): Promise<void> {
    const { link } = input
    // A stopped channel no longer waits for the scheduler, so its client could flood the till. Its stream is closed
    // instead.
    if (link && this.#waking.signal.aborted) return link.close()
    if (isUrgent(input)) {
      // The event is also queued below. Handling it twice changes nothing.
      if (input.message.type === 'end' || input.message.state !== 'open') this.#ending.push(input.message)
      this.#waking.abort()
      this.#waking = new AbortController()
    }
    return this.#turns.push(input, isUrgent(input))
  }

  async stop(): Promise<void> {
    this.#waking.abort()
    await this.#turns.drained()
    // the last turn may have started a new wait
    clearTimeout(this.#lockTimer)
  }

  async #turn(inputs: readonly Input[]): Promise<void> {
    const effects: VendorEffect[] = []
    for (const [event, link] of this.#events(inputs)) {
      // Pending effects come first. The vendor signs a close at the last unit served, and a new stream must get the
      // answer to its `hello` before anything else.
      if (event.type === 'close' || event.type === 'hello') await this.#carryOut(effects.splice(0))
      // A client can stretch one turn over a whole dispute window with such events, so an end of the channel is handled
      // in between.
      for (const ending of this.#ending.splice(0)) await this.#carryOut(this.#step(ending))
      if (event.type === 'hello') this.#link = link
      effects.push(...this.#step(event))
    }
    await this.#carryOut(effects)
    for (const index of this.#recent.keys())
      if (index < Math.min(this.#state.checked, heldIndex(this.#state) - 1)) this.#recent.delete(index)
  }

  async #carryOut(effects: readonly VendorEffect[]): Promise<void> {
    await this.#persist(effects)
    // The units are read concurrently. Each read takes a round of the event loop, and a close that must be contested
    // waits for this turn.
    for (const next of await Promise.all(effects.map(effect => this.#delivered(effect))))
      for (const effect of next.type === 'delivered' ? this.#step(next) : [next]) this.#perform(effect)
  }

  /** Turns a `serve` effect into a `delivered` event with the unit's content. Returns any other effect unchanged. */
  async #delivered(effect: VendorEffect): Promise<VendorEffect | Extract<VendorEvent, { type: 'delivered' }>> {
    if (effect.type !== 'serve') return effect
    const { index, item } = effect
    return { type: 'delivered', index, content: await this.#options.deliver(this.#context.channel, index, item) }
  }

  /** Joins consecutive payments into one event. From a `hello` on, its stream is the one in use. */
  *#events(inputs: readonly Input[]): Iterable<readonly [event: VendorEvent, link?: Link | undefined]> {
    let payments: ChannelPayment[] = []
    const now = this.#options.now()
    for (const { link, message } of inputs) {
      if (message.type === 'payment') {
        // Payments from a closed or replaced stream are dropped, and the client sends them again on its next one.
        // Checking them could delay the till's shutdown by a whole dispute window.
        if (link === this.#link && link?.isOpen) payments.push(message.payment)
        continue
      }
      if (payments.length > 0) yield [{ type: 'payments', payments, now }]
      payments = []
      if (message.type === 'hello') yield [{ type: 'hello', message }, link]
      else if (message.type !== 'close' || link === this.#link) yield [message]
    }
    if (payments.length > 0) yield [{ type: 'payments', payments, now }]
  }

  #step(event: VendorEvent): readonly VendorEffect[] {
    const begun = performance.now()
    const { state, effects } = (this.#options.step ?? stepVendor)(this.#context, this.#state, event)
    const sendingMs = event.type === 'delivered' ? event.content.length / sentBytesPerMs : 0
    // The measured time is capped, so that a client is not charged for a suspension of the process.
    const workMs = Math.min(performance.now() - begun, stepMsMost) + sendingMs
    if (this.#link) this.#pace.charge(this.#link.peerId, workMs)
    this.#state = state
    for (const effect of effects)
      if (effect.type === 'persist')
        for (const payment of effect.payments ?? []) this.#recent.set(payment.index, payment)
    return effects
  }

  async #persist(effects: readonly VendorEffect[]): Promise<void> {
    const persists = effects.filter(effect => effect.type === 'persist')
    const last = persists.at(-1)
    if (!last) return
    const [misconduct, release] = [
      persists.find(effect => effect.misconduct)?.misconduct,
      persists.find(effect => effect.release)?.release,
    ]
    const { channel } = this.#context
    const payments = persists.flatMap(effect => effect.payments ?? [])
    const { index = 0, word } = payments.at(-1) ?? {}
    const vendor = index > 0 && signClose(channel, 'vendor', index, this.#options.key)
    await this.#options.store.write(channel, {
      payments,
      spareClaim: vendor ? { form: 'vendor', index, value: word!, vendor } : undefined,
      progress: { phase: last.phase, count: last.checked, claim: this.#state.claim },
      ...(misconduct ? { misconduct } : {}),
      ...(release ? { release } : {}),
    })
    this.#reportNoClaim()
  }

  #reportNoClaim(): void {
    const { phase, claim } = this.#state
    if (phase !== 'open' && !claim) this.#options.onNoClaim?.(this.#context.channel)
  }

  #perform(effect: VendorEffect): void {
    const { channel } = this.#context
    switch (effect.type) {
      case 'send':
        this.#link?.send(encodeMessage(effect.message))
        return
      case 'claim':
        this.#options.onClaim(channel, effect.claim)
        return
      case 'misconduct':
        this.#options.onMisconduct?.(channel, effect.misconduct)
        return
      case 'locks_wait':
        this.#waitForLocks()
        return
      case 'serve':
      case 'persist':
    }
  }

  #waitForLocks(): void {
    this.#lockTimer ??= setTimeout(() => {
      this.#lockTimer = undefined
      // A failure of the store is reported through `onFailure`.
      this.push({ link: undefined, message: { type: 'locks_due' } }).catch(() => {})
    }, this.#options.lockWaitMs ?? channelLimits.lockWaitMs)
  }
}

/** How far a vendor's channel has come. */
export interface VendorProgress {
  readonly phase: VendorState['phase']
  readonly held: number
  /** The chain's word at that index, in hex. It proves the index to a client whose store is an old copy (CC3). */
  readonly word: string | undefined
  readonly served: number
  readonly checked: number
}

interface StreamState {
  isGreeted: boolean
  channel: VendorChannel | undefined
}

const isLive = (state: ChannelState | undefined): boolean => state === 'open' || state === 'closing'

/** All channels of a vendor. */
export class ChannelVendor {
  readonly #options: ChannelVendorOptions
  /** Channels in use; settled ones are read from the store. */
  readonly #channels = new Map<Digest, Promise<VendorChannel>>()
  readonly #pace: Scheduler
  #server: SessionServer | undefined

  constructor(options: ChannelVendorOptions) {
    this.#options = options
    this.#pace = options.pace ?? new Scheduler()
  }

  /** Resumes the channels that are open on the ledger, and lets clients in. */
  async start(): Promise<void> {
    const { store, host, stateOf } = this.#options
    for (const channel of await store.unsettled()) if (isLive(stateOf(channel))) await this.#channel(channel)
    this.#server = await createSessionServer({
      host,
      protocol: channelProtocol,
      roles: ['user'],
      inFlightMax: channelLimits.turnPayments,
      frameBytesMax: channelLimits.frameBytes,
      queueBytesMax: channelLimits.queueBytes,
      onSession: link => {
        const state: StreamState = { isGreeted: false, channel: undefined }
        return { onFrame: frame => this.#take(link, state, decodeClientMessage(frame)) }
      },
    })
  }

  /** Returns a channel's progress; undefined if it was never accepted. */
  async progress(channel: Digest): Promise<VendorProgress | undefined> {
    const { store } = this.#options
    if (!store.channel(channel)) return undefined
    const state = (await this.#channels.get(channel))?.state ?? (await storedState(store, channel))
    const { phase, last, served, checked } = state
    return { phase, held: heldIndex(state), word: last && toHex(last.word), served, checked }
  }

  /**
   * Signs the terms of a channel that this vendor wants, and stores them before anybody gets the signature. The same
   * terms always get the same signature. Throws `channel_terms`, `bad_signature`.
   */
  async accept(terms: ChannelTerms, client: Uint8Array, goods?: Digest): Promise<Uint8Array> {
    const { key, store } = this.#options
    const channel = channelDigest(terms)
    checkSigned(channel, terms, client, key.publicKey)
    const known = store.channel(channel)
    if (known) return known.own
    if (!lockSuite(terms.suite).verifier(terms.channelKey))
      throw new MupibError('channel_terms', 'this channel key is none', { field: 'channelKey' })
    const own = signChannel(channel, 'vendor', key)
    await store.create({ channel, terms, own, goods })
    return own
  }

  /** Ends a channel without its client, claiming what is held. */
  async end(channel: Digest): Promise<void> {
    if (this.#options.stateOf(channel) === 'settled') return
    const known = await this.#channel(channel)
    await known?.push({ link: undefined, message: { type: 'end' } })
  }

  /** Passes on what the ledger certified about a channel. */
  async ledger(channel: Digest, { state, index }: Pick<ChannelStatus, 'state' | 'index'>): Promise<void> {
    const known = await this.#channel(channel)
    await known?.push({ link: undefined, message: { type: 'ledger', state, index } })
    if (state !== 'settled') return
    this.#channels.delete(channel)
    await known?.stop()
  }

  async stop(): Promise<void> {
    await this.#server?.stop()
    await Promise.all([...this.#channels.values()].map(async channel => (await channel).stop()))
  }

  async #channel(channel: Digest): Promise<VendorChannel | undefined> {
    const known = this.#channels.get(channel)
    if (known) return known
    const stored = this.#options.store.channel(channel)
    if (!stored) return undefined
    const loading = VendorChannel.load(this.#options, this.#pace, stored)
    this.#channels.set(channel, loading)
    return loading
  }

  async #take(link: Link, state: StreamState, message: ClientMessage): Promise<void> {
    const answer = (reply: VendorMessage): boolean => link.send(encodeMessage(reply))
    if (message.type === 'hello') {
      // A stream gets one `hello`. Each makes the vendor deliver units again (CV4), which costs it far more than the
      // client.
      if (state.isGreeted) return link.close()
      state.isGreeted = true
      const client = publicKeyFromPeerId(link.peerId)
      const terms = this.#options.store.channel(message.channel)?.terms
      // Only the key in the terms can claim the payments, so the vendor does not serve a channel of its former key.
      const isOwn = !!terms && bytesEqual(terms.vendor, this.#options.key.publicKey)
      const isClient = isOwn && !!client && bytesEqual(client, terms.client)
      const certified = this.#options.stateOf(message.channel)
      if (!isClient || !isLive(certified)) {
        const reason = !isClient ? 'unknown_channel' : certified === 'settled' ? 'closed' : 'not_open'
        answer({ type: 'refused', index: 0, reason })
        if (reason === 'not_open') await link.close()
        return
      }
      state.channel = await this.#channel(message.channel)
    }
    if (state.channel) return state.channel.push({ link, message })
    answer({ type: 'refused', index: 0, reason: 'unknown_channel' })
    // Frames without a channel bypass the scheduler, so a client could flood the till with them.
    await link.close()
  }
}
