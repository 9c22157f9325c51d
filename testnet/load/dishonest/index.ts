// All dishonest clients and vendors of channels, by name.

import type {
  ClientContext,
  ClientEffect,
  ClientState,
  ClientStep,
} from '../../../node/extensions/channels/buyer/client-rules.ts'
import { heldIndex } from '../../../node/extensions/channels/seller/vendor-rules.ts'
import { type ChannelClaim, signClose } from '../../../proto/channel/claims.ts'
import { type ChannelPayment, encodePayment, signPayment } from '../../../proto/channel/payment.ts'
import { type Digest, sha256, sha256Hex, zeroDigest } from '../../../proto/crypto/hash.ts'
import { sign, signatureBytes, signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { type DishonestClient, type DishonestVendor, turningPoint } from './behaviour.ts'

/** Vanishing client: once half of its units have arrived, it goes silent, and it never closes the channel. */
const vanishingClient: DishonestClient = honest => (context, state, event) => {
  if (event.type === 'close' || event.type === 'close_alone')
    return { state, effects: [{ type: 'refuse', reason: 'stopped' }] }
  return state.served >= turningPoint(context.terms) ? { state, effects: [] } : honest(context, state, event)
}

/** Closes alone at this index, whatever was paid. */
function closeAt({ channel, key }: ClientContext, state: ClientState, index: number): ClientStep {
  const claim = { form: 'client', index, client: signClose(channel, 'client', index, key) } as const
  return {
    state: { ...state, phase: 'closed' },
    effects: [
      { type: 'persist', served: state.served, phase: 'closed', claim },
      { type: 'claim', claim },
    ],
  }
}

/** Old close: once half of its units have arrived, the client closes alone, at half of what it paid. */
const oldClose: DishonestClient = honest => (context, state, event) =>
  state.phase === 'open' && state.served >= turningPoint(context.terms)
    ? closeAt(context, state, Math.floor(state.made / 2))
    : honest(context, state, event)

/** Bad lock: the client corrupts the lock of the channel's middle payment, which is otherwise valid. */
const badLock: DishonestClient = honest => (context, state, event) => {
  const step = honest(context, state, event)
  const spoiled = (payment: ChannelPayment): ChannelPayment => {
    if (payment.index !== turningPoint(context.terms)) return payment
    const unsigned = { ...payment, lock: payment.lock.map((byte, at) => (at === 1 ? byte ^ 1 : byte)) }
    const content = encodePayment(unsigned).subarray(0, -signatureBytes)
    return { ...unsigned, signature: sign('channelPayment', content, context.key) }
  }
  const effects = step.effects.map(effect => {
    if (effect.type === 'persist' && effect.payment) return { ...effect, payment: spoiled(effect.payment) }
    if (effect.type !== 'send' || effect.message.type !== 'payment') return effect
    return { ...effect, message: { ...effect.message, payment: spoiled(effect.message.payment) } }
  })
  return { ...step, effects }
}

/** Two payments: from the middle on, the client signs every payment twice, for another item the second time. */
const twoPayments: DishonestClient = honest => (context, state, event) => {
  const step = honest(context, state, event)
  const { terms, lockKey, key } = context
  const sent = step.effects.find(effect => effect.type === 'send' && effect.message.type === 'payment')
  if (sent?.type !== 'send' || sent.message.type !== 'payment') return step
  const { payment } = sent.message
  if (payment.index < turningPoint(terms)) return step
  const content = { ...payment, item: sha256Hex(Buffer.from(`instead of ${payment.item}`)) }
  const other = signPayment(content, state.last.secret, lockKey, key).payment
  return { ...step, effects: [...step.effects, { type: 'send', message: { type: 'payment', payment: other } }] }
}

/**
 * Replayed channel: along with its first payment in each channel, the client resends the last payment of the previous
 * channel. It also sends its close right after its last payment, hoping that the till signs before counting that
 * payment. `replayingClients` adds further replays.
 */
const replayedChannel: DishonestClient = honest => {
  let last: ChannelPayment | undefined
  return (context, state, event) => {
    const step = honest(context, state, event)
    // Keep paying although the vendor refuses the replayed payment.
    const effects = step.effects.filter(effect => effect.type !== 'fault' || effect.reason !== 'wrong_channel')
    if (event.type === 'pay' && step.state.isAnswered) {
      if (last && last.channel !== context.channel)
        effects.unshift({ type: 'send', message: { type: 'payment', payment: last } })
      last = step.state.last.payment
    }
    if (event.type !== 'pay' || step.state.made < context.terms.paymentsMax) return { ...step, effects }
    const closing = honest(context, step.state, { type: 'close' })
    return { ...closing, effects: [...effects, ...closing.effects] }
  }
}

const signature = new Uint8Array(64)
const junk: ClientEffect = {
  type: 'send',
  message: { type: 'close', release: { channel: zeroDigest, index: 0, signature }, signature },
}

/**
 * Stretched turns: the client sends as many payments at once as it may, each followed by an invalid close that forces
 * the till to finish its pending checks. After three units have arrived, it closes alone at index 0, hoping that the
 * till is still busy when the dispute window ends.
 */
const stretchedTurns: DishonestClient = honest => {
  const held: ClientEffect[] = []
  return (context, before, event) => {
    if (before.phase === 'open' && before.served >= 3) return closeAt(context, before, 0)
    // Ignore the till's refusals, at which an honest client would give up.
    if (event.type === 'received' && event.message.type === 'refused') return { state: before, effects: [] }
    const { state, effects } = honest(context, before, event)
    if (event.type !== 'pay') return { state, effects }
    held.push(...effects.flatMap(effect => (effect.type === 'send' ? [effect, junk] : [])))
    const isFull = state.made >= Math.min(state.served + context.ahead, context.terms.paymentsMax)
    return { state, effects: [...effects.filter(({ type }) => type !== 'send'), ...(isFull ? held.splice(0) : [])] }
  }
}

/**
 * Vanishing vendor: it takes the payment after the middle one, delivers nothing for it, and then sends no more messages
 * or claims.
 */
const vanishingVendor: DishonestVendor = honest => (context, state, event) => {
  if (heldIndex(state) > turningPoint(context.terms)) return { state, effects: [] }
  const step = honest(context, state, event)
  const isGone = heldIndex(step.state) > turningPoint(context.terms)
  return isGone ? { ...step, effects: step.effects.filter(({ type }) => type === 'persist') } : step
}

/**
 * Lying vendor: it takes the payment after the middle one and delivers nothing for it. It then claims all of the
 * channel's payments, with the last hash-chain word that it holds.
 */
const lyingVendor: DishonestVendor = honest => (context, state, event) => {
  const { terms, channel, key } = context
  if (heldIndex(state) > turningPoint(terms)) return { state, effects: [] }
  const step = honest(context, state, event)
  if (heldIndex(step.state) <= turningPoint(terms)) return step
  const index = terms.paymentsMax
  const value = step.state.last!.word
  const claim = { form: 'vendor', index, value, vendor: signClose(channel, 'vendor', index, key) } as const
  return { ...step, effects: [...step.effects.filter(({ type }) => type === 'persist'), { type: 'claim', claim }] }
}

/**
 * Stolen word: the vendor delivers honestly, but a hash-chain word that it was paid with is misused twice. A thief
 * claims it with its own key, and the vendor claims it in another channel.
 */
const stolenWord: DishonestVendor = honest => {
  const thief = signingKeyFromSeed(sha256(Buffer.from('a thief')))
  const stolen = new Map<Digest, Uint8Array>()
  return (context, state, event) => {
    const step = honest(context, state, event)
    const { channel, terms, key } = context
    const index = turningPoint(terms)
    if (heldIndex(state) >= index || heldIndex(step.state) < index) return step
    const claimed = (value: Uint8Array, by: typeof key): ChannelClaim => ({
      form: 'vendor',
      index,
      value,
      vendor: signClose(channel, 'vendor', index, by),
    })
    const own = step.state.last!.word
    const [other] = [...stolen].flatMap(([of, word]) => (of === channel ? [] : [word]))
    stolen.set(channel, own)
    const claims = [claimed(own, thief), ...(other ? [claimed(other, key)] : [])]
    return { ...step, effects: [...step.effects, ...claims.map(claim => ({ type: 'claim', claim }) as const)] }
  }
}

export const dishonestClients = {
  /** Falls silent once half of its units have arrived. */
  vanishes: vanishingClient,
  /** Stops once half of its units have arrived, and closes alone at half of what it has paid. */
  'closes-old': oldClose,
  /** Sends a lock that opens nothing with the middle payment. */
  'bad-lock': badLock,
  /** Signs every payment twice from the middle on, for different items. */
  'two-payments': twoPayments,
  /** Reuses the last payment, the claim and the opening of its previous channel. */
  'replays-channel': replayedChannel,
  /** Sends all payments at once, each with a false close, and closes alone at 0 after three units. */
  'stretches-turns': stretchedTurns,
} as const satisfies Record<string, DishonestClient>
export type ClientBehaviour = 'honest' | keyof typeof dishonestClients

export const dishonestVendors = {
  /** Takes the payment after the middle one, serves nothing for it, and falls silent. */
  vanishes: vanishingVendor,
  /** Vanishes in the same way, and claims all payments of the channel with the last word w that it has. */
  'claims-too-much': lyingVendor,
  /** Serves honestly, but one of its words w is also claimed under another key, and for another channel. */
  'steals-word': stolenWord,
  /** Has each claim reach the ledger only after a whole dispute window. */
  'claims-late': honest => honest,
} as const satisfies Record<string, DishonestVendor>
export type VendorBehaviour = 'honest' | keyof typeof dishonestVendors

/** Vendors that submit each claim only after a whole dispute window has passed. */
export const lateVendors: ReadonlySet<VendorBehaviour> = new Set<VendorBehaviour>(['claims-late'])

/** Clients that submit the opening of a settled channel again, through an auditor, and its claim for their next channel. */
export const replayingClients: ReadonlySet<ClientBehaviour> = new Set<ClientBehaviour>(['replays-channel'])
