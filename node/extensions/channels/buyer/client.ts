// The client's end of a channel: carries out what client-rules.ts decides, over a stream that reconnects, with a
// store that keeps every payment.
//
// Limit: Only the vendor can tell a channel's client that the client's store is an old copy. If the vendor hides this,
// the client loses reputation when it closes the channel alone, or when a program reuses the index of a payment through
// the library.

import { bytesEqual } from '../../../../proto/bytes.ts'
import type { ChannelClaim } from '../../../../proto/channel/claims.ts'
import { type ChannelPayment, lockedMessage } from '../../../../proto/channel/payment.ts'
import { PaywordChain } from '../../../../proto/channel/payword-chain.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import type { SigningKey } from '../../../../proto/crypto/keys.ts'
import { MupibError } from '../../../../proto/errors.ts'
import type { LockKey, SecretSignature } from '../../../../proto/locks/lock-suite.ts'
import { lockSuite } from '../../../../proto/locks/suites.ts'
import { type Host, peerIdFromPublicKey } from '../../../platform/p2p/host.ts'
import { type ClientSession, openSession } from '../../../platform/p2p/sessions.ts'
import { systemRandom } from '../../../platform/runtime/backoff.ts'
import { channelLimits } from '../limits.ts'
import { type ClientMessage, channelProtocol, decodeVendorMessage, encodeMessage } from '../messages.ts'
import type { ChannelStore } from '../store.ts'
import { Turns } from '../turns.ts'
import {
  type ClientContext,
  type ClientEffect,
  type ClientEvent,
  type ClientRule,
  type ClientState,
  contentOf,
  newClient,
  resumedClient,
  startPayment,
} from './client-rules.ts'
import { checkNoTab, decodeOwn } from './draft.ts'

const waitForExpiry = 'what the vendor does not claim comes back after the channel has expired'
const oldCopy = `this store is an old copy; ${waitForExpiry}`

export interface ChannelClientOptions {
  readonly store: ChannelStore
  readonly channel: Digest
  readonly key: SigningKey
  /** How many units may be paid for and not yet served, which is what the client risks; 1 by default. */
  readonly ahead?: number
  /** Returns block time, as far as it is known. */
  readonly now: () => number
  /** Called for every unit that arrives, including those that were paid for before a restart. */
  readonly onUnit?: () => void
  /**
   * Called with the units of each turn, possibly none, before the store counts them as served, because the vendor
   * resends only the last few. After one failure, every later call must fail too: nothing of the failed turn was
   * stored.
   */
  readonly keep?: (units: readonly Unit[]) => Promise<void>
  /** Called when the stream to the vendor breaks. The client reconnects by itself. */
  readonly onDown?: () => void
  readonly step: ClientRule
}

/** A unit that was paid for and arrived. */
export interface Unit {
  readonly index: number
  readonly content: Uint8Array
}

interface Wanted {
  readonly item: Digest
  readonly resolve: (unit: Unit) => void
  readonly reject: (error: Error) => void
}

type Input = { readonly event: ClientEvent; readonly wanted?: Wanted }

/** Caches a key's last signature, so that it can be made before it is needed. Signing is deterministic. */
function rememberingLast(key: LockKey): LockKey {
  let last: SecretSignature | undefined
  return {
    ...key,
    sign(message) {
      if (!last || !bytesEqual(last.message, message)) last = key.sign(message)
      return last
    },
  }
}

/** A channel from which a client pays. */
export class ChannelClient {
  readonly #options: ChannelClientOptions
  readonly #context: ClientContext
  readonly #turns = new Turns<Input>(channelLimits.clientTurnEvents, inputs => this.#turn(inputs))
  #state: ClientState
  #link: ClientSession | undefined
  /** New streams that the rules have not been told about yet. */
  #unheard = 0
  #wanted: Wanted[] = []
  #asked = 0
  readonly #coming = new Map<number, Wanted>()
  #closing: { resolve: (claim: ChannelClaim) => void; reject: (error: Error) => void }[] = []
  #claim: ChannelClaim | undefined
  #activeAt = 0

  private constructor(options: ChannelClientOptions, context: ClientContext, state: ClientState) {
    this.#options = options
    this.#context = context
    this.#state = state
  }

  /** Loads the client of a stored channel as it was left. Throws `not_found`. */
  static async load(options: ChannelClientOptions): Promise<ChannelClient> {
    const { store, channel, key, ahead = 1 } = options
    const stored = store.channel(channel)
    if (!stored) throw new MupibError('not_found', 'this channel is not stored here')
    checkNoTab(store, channel)
    const { terms } = stored
    // Otherwise the client would sign a claim with the wrong key, and store it in place of a valid one.
    if (!bytesEqual(terms.client, key.publicKey))
      throw new MupibError('bad_key', 'this channel belongs to a former key', {
        hint: 'its money comes back at its expiry',
      })
    const { lockSeed, top } = decodeOwn(stored.own)
    const chain = new PaywordChain(terms.nonce, top, terms.paymentsMax)
    const context: ClientContext = {
      terms,
      channel,
      key,
      lockKey: rememberingLast(lockSuite(terms.suite).keyGen(lockSeed)),
      word: index => chain.value(index),
      ahead: Math.min(ahead, channelLimits.ahead),
      expiryMarginMs: channelLimits.expiryMarginMs,
    }
    const [start, last] = [store.payment(channel, 0), await store.lastPayment(channel)]
    const progress = store.progress(channel)
    if (start && last) {
      const state = resumedClient(context, start, last, progress?.count ?? 0, progress?.phase ?? 'open')
      const client = new ChannelClient(options, context, state)
      client.#claim = progress?.claim
      return client
    }
    const first = startPayment(context)
    await store.write(channel, { payments: [first.payment] })
    return new ChannelClient(options, context, newClient(first))
  }

  get made(): number {
    return this.#state.made
  }

  get served(): number {
    return this.#state.served
  }

  get phase(): ClientState['phase'] {
    return this.#state.phase
  }

  /** True once the vendor has said which payments it holds. The client pays nothing before that. */
  get isCurrent(): boolean {
    return this.#state.isCurrent
  }

  /** When the client last paid or heard from the vendor, by `performance.now()`. */
  get activeAt(): number {
    return this.#activeAt
  }

  /** Keeps a stream to the vendor from now on. */
  connect(host: Host, multiaddrs: readonly string[]): void {
    let isAnswered = false
    this.#link = openSession({
      host,
      peerId: peerIdFromPublicKey(this.#context.terms.vendor),
      multiaddrs,
      protocol: channelProtocol,
      random: systemRandom,
      frameBytesMax: channelLimits.frameBytes,
      queueBytesMax: channelLimits.queueBytes,
      inFlightMax: channelLimits.turnPayments,
      onFrame: frame => {
        const message = decodeVendorMessage(frame)
        // Drop further answers to the stream's one `hello`, because checking each can take 1,024 hashes.
        if (message.type === 'held' && isAnswered) return
        isAnswered ||= message.type === 'held'
        return this.#turns.push({ event: { type: 'received', message } })
      },
      onUp: () => {
        isAnswered = false
        this.#unheard += 1
        this.#tell({ type: 'connected' })
      },
      onDown: () => {
        this.#tell({ type: 'disconnected' })
        this.#options.onDown?.()
      },
    })
  }

  /** Updates the vendor's addresses. */
  setAddresses(multiaddrs: readonly string[]): void {
    this.#link?.setAddresses(multiaddrs)
  }

  /** Returns whether the stream is up. */
  get isConnected(): boolean {
    return this.#link?.isUp ?? false
  }

  /** Pays for one unit and waits for it. At most `ahead` payments run at once; the others wait. Throws `refused`. */
  pay(item: Digest): Promise<Unit> {
    return new Promise((resolve, reject) => {
      this.#wanted.push({ item, resolve, reject })
      this.#fill()
    })
  }

  /**
   * Ends the channel together with the vendor. Resolves with the claim that both signed. Throws `refused` if the
   * vendor disagrees.
   */
  close(): Promise<ChannelClaim> {
    if (this.#claim) return Promise.resolve(this.#claim)
    return new Promise((resolve, reject) => {
      this.#closing.push({ resolve, reject })
      this.#tell({ type: 'close' })
    })
  }

  /** Passes on to the rules a payment that the vendor has shown outside the stream, if the store lacks it (CC3). */
  async hear({ index, word }: Pick<ChannelPayment, 'index' | 'word'>): Promise<void> {
    if (index > this.made)
      await this.#turns.push({ event: { type: 'received', message: { type: 'held', index, word } } })
  }

  /** Ends the channel without the vendor. Throws `refused` after expiry. */
  closeAlone(): Promise<ChannelClaim> {
    if (this.#claim) return Promise.resolve(this.#claim)
    return new Promise((resolve, reject) => {
      this.#closing.push({ resolve, reject })
      this.#tell({ type: 'close_alone', now: this.#options.now() })
    })
  }

  /** Cuts the stream and leaves the store open. Pending payments and closes are rejected with `stopped`. */
  async stop(): Promise<void> {
    await this.#link?.close()
    await this.#turns.drained()
    this.#giveUp(new MupibError('stopped', 'the client was stopped'))
  }

  #tell(event: ClientEvent): void {
    this.#turns.push({ event }).catch((error: Error) => this.#giveUp(error))
  }

  #wayOut(): string {
    if (this.phase === 'stopped') return oldCopy
    const unserved = this.made - this.served
    return unserved > 0
      ? `to close alone pays for ${unserved} units that have not arrived; ${waitForExpiry}`
      : 'close alone'
  }

  #giveUp(error: Error): void {
    for (const { reject } of [...this.#wanted.splice(0), ...this.#coming.values(), ...this.#closing.splice(0)])
      reject(error)
    this.#coming.clear()
  }

  /** Starts as many of the waiting payments as `ahead` allows now. */
  #fill(): void {
    const { made, served, phase, isCurrent } = this.#state
    if (phase === 'open' && !isCurrent) return
    while (this.#wanted.length > 0 && (phase !== 'open' || made + this.#asked - served < this.#context.ahead)) {
      const wanted = this.#wanted.shift()!
      this.#asked += 1
      const event: ClientEvent = { type: 'pay', item: wanted.item, now: this.#options.now() }
      this.#turns.push({ event, wanted }).catch((error: Error) => wanted.reject(error))
    }
  }

  async #turn(inputs: readonly Input[]): Promise<void> {
    const effects: ClientEffect[] = []
    for (const { event, wanted } of inputs) {
      if (event.type === 'connected') {
        await this.#carryOut(effects.splice(0))
        this.#unheard -= 1
      }
      if (event.type === 'pay' || event.type === 'received') this.#activeAt = performance.now()
      const step = this.#options.step(this.#context, this.#state, event)
      this.#state = step.state
      effects.push(...step.effects.filter(({ type }) => !wanted || type !== 'refuse'))
      if (!wanted) continue
      this.#asked -= 1
      for (const effect of step.effects) {
        if (effect.type === 'paid') this.#coming.set(effect.index, wanted)
        if (effect.type === 'refuse')
          wanted.reject(
            new MupibError(
              'refused',
              `not paid: ${effect.reason}`,
              effect.reason === 'stopped' ? { hint: oldCopy } : {},
            ),
          )
      }
    }
    await this.#carryOut(effects)
    this.#fill()
    if (effects.some(({ type }) => type === 'paid')) setImmediate(() => this.#signAhead())
  }

  /**
   * Does the slow part of the next payment while the vendor checks the last, guessing that it is for the same item.
   * Nothing of it is stored or sent until that payment is made.
   */
  #signAhead(): void {
    const { made, last, phase } = this.#state
    const { lockKey, terms } = this.#context
    if (phase === 'open' && made < terms.paymentsMax)
      lockKey.sign(lockedMessage(contentOf(this.#context, made + 1, last.payment.item)))
  }

  async #carryOut(effects: readonly ClientEffect[]): Promise<void> {
    if (this.#options.keep) await this.#options.keep(effects.filter(effect => effect.type === 'content'))
    await this.#persist(effects)
    for (const effect of effects) this.#perform(effect)
  }

  /**
   * Sends a message on the stream for which the rules meant it. Returns false if that stream is gone: a newer one must
   * start with `hello`.
   */
  #send(message: ClientMessage): boolean {
    return this.#unheard === 0 && (this.#link?.send(encodeMessage(message)) ?? false)
  }

  async #persist(effects: readonly ClientEffect[]): Promise<void> {
    const persists = effects.filter(effect => effect.type === 'persist')
    const last = persists.at(-1)
    if (!last) return
    const claim = persists.find(effect => effect.claim)?.claim ?? this.#claim
    await this.#options.store.write(this.#context.channel, {
      payments: persists.flatMap(({ payment }): readonly ChannelPayment[] => (payment ? [payment] : [])),
      progress: { phase: last.phase, count: last.served, claim },
    })
  }

  #perform(effect: ClientEffect): void {
    switch (effect.type) {
      case 'send':
        this.#send(effect.message)
        return
      case 'resend':
        for (let index = effect.from; index <= effect.to; index++) {
          const payment = this.#options.store.payment(this.#context.channel, index)!
          if (!this.#send({ type: 'payment', payment })) break
        }
        return
      case 'content': {
        const { index, content } = effect
        this.#options.onUnit?.()
        this.#coming.get(index)?.resolve({ index, content })
        this.#coming.delete(index)
        return
      }
      case 'claim':
        this.#claim = effect.claim
        for (const { resolve } of this.#closing.splice(0)) resolve(effect.claim)
        return
      case 'fault':
        // Also reject the payments that wait for earlier units, because those may never arrive.
        this.#giveUp(new MupibError('refused', `the vendor does not go on: ${effect.reason}`, { hint: this.#wayOut() }))
        return
      case 'refuse':
        for (const { reject } of this.#closing.splice(0))
          reject(
            new MupibError('refused', `not done: ${effect.reason}`, {
              hint: effect.reason === 'stopped' ? oldCopy : waitForExpiry,
            }),
          )
        return
      case 'persist':
      case 'paid':
    }
  }
}
