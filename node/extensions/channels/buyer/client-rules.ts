// What a client decides in a channel, without clock, store or network: step(state, event) → the next state and
// effects, in order.
// CC1 A payment is on disk before it leaves. Each index gets one payment, resent as the same bytes.
// CC2 Payment i is made only if at most `ahead` - 1 earlier units are still unserved. With `ahead` 1 the client risks
//    at most one unit, and each payment acknowledges the service before it.
// CC3 After every connection the client reports what it has paid and received, the vendor what it holds, and the
//    client sends what is missing, as fast as the vendor serves it. If the vendor shows a word of the chain beyond
//    what the client's store knows of, the store is an old copy, and nothing is ever signed in this channel again. So
//    after every start, the client waits for the vendor's answer before it pays.
// CC4 Service is accepted in order and only if paid for. Repeated units are dropped.
// CC5 A close is at the last payment made, because signing less would contradict it. It is on disk before it leaves,
//    and no payment follows it.
// CC6 The signature that opens all locks is released once, with the joint close at the last index. An earlier release
//    would open all later locks.
// CC7 A vendor may sign a joint close below what it was paid, never above it: it gives money back, and the client
//    signs the same.
// CC8 Payments end shortly before expiry. Until expiry the client can close alone, which only gets its money back sooner.

import { bytesEqual } from '../../../../proto/bytes.ts'
import { type ChannelClaim, signClose, verifyClose } from '../../../../proto/channel/claims.ts'
import {
  type ChannelPayment,
  lockedMessage,
  type PaymentContent,
  type Release,
  type SignedPayment,
  signPayment,
} from '../../../../proto/channel/payment.ts'
import type { ChannelTerms } from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import type { SignatureCheck, SigningKey } from '../../../../proto/crypto/keys.ts'
import type { LockKey } from '../../../../proto/locks/lock-suite.ts'
import { channelLimits, isExpired } from '../limits.ts'
import type { ChannelRefusal, ClientMessage, VendorMessage } from '../messages.ts'

/** What does not change during a channel. */
export interface ClientContext {
  readonly terms: ChannelTerms
  readonly channel: Digest
  readonly key: SigningKey
  readonly lockKey: LockKey
  /** w_index. */
  readonly word: (index: number) => Uint8Array
  /** Units that may be paid for before they are served. */
  readonly ahead: number
  readonly expiryMarginMs: number
  /** Checks the vendor's signatures; `verify` by default. */
  readonly check?: SignatureCheck
}

/**
 * `open`: pays. `closing`: made its last payment. `closed`: the vendor signed the joint close, or the client closed
 * alone. `stopped`: see CC3.
 */
export type ClientPhase = 'open' | 'closing' | 'closed' | 'stopped'

export interface ClientState {
  readonly phase: ClientPhase
  /** Payment 0. */
  readonly start: ChannelPayment
  /** The last payment made, with the secret that opens its lock; payment 0 at first. */
  readonly last: SignedPayment
  /** Index of the last payment made. */
  readonly made: number
  /** Units received. */
  readonly served: number
  /** True once the vendor has answered `hello` on this connection. */
  readonly isAnswered: boolean
  /** True once the vendor has answered `hello` on any connection, without showing the store to be an old copy. */
  readonly isCurrent: boolean
  /** The first payment that the vendor lacks and that has not been sent on this connection. Later ones wait for it. */
  readonly unsent?: number | undefined
}

/** Why the client does not pay or close now, although nothing is wrong. */
export type PayRefusal = 'no_answer' | 'too_far_ahead' | 'all_paid' | 'closing' | 'expired' | 'stopped'

export type ClientEvent =
  | { readonly type: 'connected' }
  | { readonly type: 'disconnected' }
  /** Somebody wants the next unit. */
  | { readonly type: 'pay'; readonly item: Digest; readonly now: number }
  | { readonly type: 'received'; readonly message: VendorMessage }
  | { readonly type: 'close' }
  | { readonly type: 'close_alone'; readonly now: number }

export type ClientEffect =
  /** This must be on disk before any later effect. */
  | {
      readonly type: 'persist'
      readonly payment?: ChannelPayment
      readonly served: number
      readonly phase: ClientPhase
      readonly claim?: ChannelClaim
    }
  | { readonly type: 'send'; readonly message: ClientMessage }
  /** Resend the stored payments `from` to `to`. */
  | { readonly type: 'resend'; readonly from: number; readonly to: number }
  | { readonly type: 'paid'; readonly index: number }
  | { readonly type: 'refuse'; readonly reason: PayRefusal }
  | { readonly type: 'content'; readonly index: number; readonly content: Uint8Array }
  /** The claim that ends the channel, for the ledger. */
  | { readonly type: 'claim'; readonly claim: ChannelClaim }
  /** The vendor broke a rule or refuses a payment. */
  | { readonly type: 'fault'; readonly reason: ChannelRefusal | VendorFault }

export type VendorFault = 'holds_more' | 'holds_unpaid' | 'served_unpaid' | 'served_out_of_order' | 'bad_close'

export interface ClientStep {
  readonly state: ClientState
  readonly effects: readonly ClientEffect[]
}

/** How a client decides: `stepClient`, or what an experiment wraps around it. */
export type ClientRule = typeof stepClient

const still = (state: ClientState, ...effects: ClientEffect[]): ClientStep => ({ state, effects })

/** The item of payment 0, and of units that need no name. */
export const noItem: Digest = '0'.repeat(64)

/** Returns what the payment with an index says. */
export function contentOf({ channel, terms, word }: ClientContext, index: number, item: Digest): PaymentContent {
  return { channel, index, word: word(index), amount: terms.unit * BigInt(index), item }
}

/** Creates payment 0 of a channel. */
export function startPayment(context: ClientContext): SignedPayment {
  return signPayment(contentOf(context, 0, noItem), undefined, context.lockKey, context.key)
}

/** Creates the state after payment 0. */
export function newClient(start: SignedPayment): ClientState {
  return { phase: 'open', start: start.payment, last: start, made: 0, served: 0, isAnswered: false, isCurrent: false }
}

/**
 * Restores the state from what is stored. Signs the last payment again to get its secret, since the same message
 * yields the same bytes.
 */
export function resumedClient(
  { lockKey }: ClientContext,
  start: ChannelPayment,
  last: ChannelPayment,
  served: number,
  phase: ClientPhase,
): ClientState {
  const signed = { payment: last, secret: lockKey.sign(lockedMessage(last)) }
  return { phase, start, last: signed, made: last.index, served, isAnswered: false, isCurrent: false }
}

export function stepClient(context: ClientContext, state: ClientState, event: ClientEvent): ClientStep {
  switch (event.type) {
    case 'connected': {
      const { start, made, served } = state
      const hello: ClientMessage = { type: 'hello', channel: context.channel, start, made, served }
      return still({ ...state, isAnswered: false }, { type: 'send', message: hello })
    }
    case 'disconnected':
      return still({ ...state, isAnswered: false })
    case 'pay':
      return pay(context, state, event.item, event.now)
    case 'received':
      return receive(context, state, event.message)
    case 'close':
      return close(context, state)
    case 'close_alone':
      return closeAlone(context, state, event.now)
  }
}

function pay(context: ClientContext, state: ClientState, item: Digest, now: number): ClientStep {
  const refusal = payRefusal(context, state, now)
  if (refusal) return still(state, { type: 'refuse', reason: refusal })
  const index = state.made + 1
  const last = signPayment(contentOf(context, index, item), state.last.secret, context.lockKey, context.key)
  const { payment } = last
  return {
    state: { ...state, last, made: index },
    effects: [
      { type: 'persist', payment, served: state.served, phase: state.phase },
      // until the vendor answers `hello`, its index is unknown; the missing payments are sent then (CC3)
      ...(isCaughtUp(state) ? [{ type: 'send', message: { type: 'payment', payment } } as const] : []),
      { type: 'paid', index },
    ],
  }
}

function payRefusal(context: ClientContext, state: ClientState, now: number): PayRefusal | undefined {
  if (state.phase !== 'open') return state.phase === 'stopped' ? 'stopped' : 'closing'
  if (isExpired(context, now)) return 'expired'
  if (state.made >= context.terms.paymentsMax) return 'all_paid'
  if (!state.isCurrent) return 'no_answer'
  return state.made - state.served >= context.ahead ? 'too_far_ahead' : undefined
}

function receive(context: ClientContext, state: ClientState, message: VendorMessage): ClientStep {
  if (state.phase === 'stopped') return still(state)
  switch (message.type) {
    case 'held':
      return held(context, state, message.index, message.word)
    case 'served':
      return served(context, state, message.index, message.content)
    case 'refused':
      // `not_open` is no fault: the vendor has not heard of the opening yet. It cuts the stream, and the client
      // reconnects.
      return message.reason === 'not_open' ? still(state) : still(state, { type: 'fault', reason: message.reason })
    case 'closed':
      return closed(context, state, message.index, message.signature)
  }
}

function held(context: ClientContext, state: ClientState, index: number, word: Uint8Array): ClientStep {
  if (index > state.made) {
    // The vendor must prove this with a word of the chain. A stopped client cannot close, so a bare assertion would
    // lock up its deposit until expiry.
    if (index > context.terms.paymentsMax || !bytesEqual(word, context.word(index)))
      return still(state, { type: 'fault', reason: 'holds_unpaid' })
    const stopped = { ...state, phase: 'stopped', isAnswered: false } as const
    const { served, phase } = stopped
    return still(stopped, { type: 'persist', served, phase }, { type: 'fault', reason: 'holds_more' })
  }
  // Only the first answer on a connection counts. Otherwise a vendor could repeat this short message, and make the
  // client read and send all its payments each time.
  if (state.isAnswered) return still(state)
  return resend(context, { ...state, isAnswered: true, isCurrent: true, unsent: index + 1 }, index)
}

const isCaughtUp = ({ isAnswered, unsent }: ClientState): boolean => isAnswered && unsent === undefined

/**
 * Resends the next batch of payments that the vendor lacks, now that it holds those up to `index`. A waiting close
 * follows the last batch. Batches are needed because a vendor with an old store may lack more payments than a stream
 * takes at once.
 */
function resend(context: ClientContext, state: ClientState, index: number): ClientStep {
  const { unsent: from, made, phase } = state
  // Ignore an index that has not been resent yet. The vendor cannot hold it, and could use it to get everything at
  // once.
  if (from === undefined || !state.isAnswered || index >= from) return still(state)
  const to = Math.max(from - 1, Math.min(made, index + channelLimits.resentPayments))
  const effects: ClientEffect[] = from <= to ? [{ type: 'resend', from, to }] : []
  if (to === made && phase === 'closing') effects.push({ type: 'send', message: closeMessage(context, state) })
  return still({ ...state, unsent: to < made ? to + 1 : undefined }, ...effects)
}

function served(context: ClientContext, state: ClientState, index: number, content: Uint8Array): ClientStep {
  if (index > state.made) return still(state, { type: 'fault', reason: 'served_unpaid' })
  if (index <= state.served) return resend(context, state, index)
  if (index > state.served + 1) return still(state, { type: 'fault', reason: 'served_out_of_order' })
  return still({ ...state, served: index }, { type: 'content', index, content })
}

/** Releases the last payment's signature, with the client's signature on a joint close there (CC5, CC6). */
function closeMessage({ channel, key }: ClientContext, { made, last }: ClientState): ClientMessage {
  const release: Release = { channel, index: made, signature: last.secret.signature }
  return { type: 'close', release, signature: signClose(channel, 'joint', made, key) }
}

function close(context: ClientContext, state: ClientState): ClientStep {
  if (state.phase === 'stopped') return still(state, { type: 'refuse', reason: 'stopped' })
  if (state.phase !== 'open') return still(state)
  const closing = { ...state, phase: 'closing' } as const
  return still(
    closing,
    { type: 'persist', served: state.served, phase: 'closing' },
    ...(isCaughtUp(state) ? [{ type: 'send', message: closeMessage(context, closing) } as const] : []),
  )
}

function closed(context: ClientContext, state: ClientState, index: number, vendor: Uint8Array): ClientStep {
  const { channel, terms, key, check } = context
  if (state.phase !== 'closing') return still(state)
  if (index > state.made || !verifyClose(channel, 'joint', index, terms.vendor, vendor, check))
    return still(state, { type: 'fault', reason: 'bad_close' })
  return endWith(state, { form: 'joint', index, client: signClose(channel, 'joint', index, key), vendor })
}

function closeAlone({ channel, terms, key }: ClientContext, state: ClientState, now: number): ClientStep {
  if (state.phase === 'closed') return still(state)
  if (state.phase === 'stopped') return still(state, { type: 'refuse', reason: 'stopped' })
  // after expiry, a client can no longer close; what the vendor does not claim by then comes back
  if (now >= terms.expiry) return still(state, { type: 'refuse', reason: 'expired' })
  return endWith(state, {
    form: 'client',
    index: state.made,
    client: signClose(channel, 'client', state.made, key),
  })
}

/** Stores the claim before anybody gets it, so that it is submitted again after a crash. */
function endWith(state: ClientState, claim: ChannelClaim): ClientStep {
  return still(
    { ...state, phase: 'closed' },
    { type: 'persist', served: state.served, phase: 'closed', claim },
    { type: 'claim', claim },
  )
}
