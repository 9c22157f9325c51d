// What a vendor decides in an open channel, without clock, store or network: step(state, event) → the next state and
// effects.
// CV1 There is one payment 0: without money, signed by the client, and with w_0 of the terms' first anchor. The first
//    lock is checked against it.
// CV2 Payments come in order: the next index and its amount, w one step from the last w (and matching the terms'
//    anchor at every 1,024th, because later claims rest on it), commitment and lock of the right length, and the
//    client's signature over all of it. A payment that fails is refused and changes nothing, not even for others of
//    the same turn.
// CV3 A repeated payment has the same bytes and gets the same answer. A different one under a known index is evidence
//    and ends the channel.
// CV4 A unit is served only once its payment is checked and on disk, so the vendor risks at most the unit being
//    served. Units that a client missed are delivered again, also after the close, up to the number that a client may
//    pay ahead.
// CV5 With `lockBatch` 1 each lock is checked before its unit is served. Otherwise up to `lockBatch` locks wait, for
//    a limited time, and are checked before any close. w and the signature are always checked at once, so no money is
//    at risk, only the receipts of the waiting payments.
// CV6 A bad lock is evidence (payments i - 1 and i) and ends the channel; the vendor claims what it holds.
// CV7 The vendor signs a joint close at what it served, once the released signature is valid. If client and
//    vendor disagree, the vendor claims what it holds alone, by w, and loses nothing.
// CV8 Shortly before expiry, or when the vendor wants to end the channel, it takes no more payments and claims what
//    it holds.
// CV9 Once the ledger says that the channel is closing, the vendor takes no more payments and claims what it holds.
//    That settles the channel at once, unless the client has closed above it (see `#closeJointly` in live-channels.ts).
import { bytesEqual } from '../../../../proto/bytes.ts'
import { type ChannelClaim, signClose, verifyClose } from '../../../../proto/channel/claims.ts'
import type { Misconduct } from '../../../../proto/channel/misconduct.ts'
import {
  type ChannelPayment,
  hasLockForm,
  isSamePayment,
  linkOf,
  type Release,
  verifyPaymentSignature,
} from '../../../../proto/channel/payment.ts'
import { type PaywordHashes, paywordHashes } from '../../../../proto/channel/payword.ts'
import type { ChannelTerms } from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import type { SignatureCheck, SigningKey } from '../../../../proto/crypto/keys.ts'
import { limits } from '../../../../proto/limits.ts'
import type { LockVerifier } from '../../../../proto/locks/lock-suite.ts'
import { firstBadLock } from '../../../../proto/locks/suites.ts'
import type { ChannelState } from '../../../../proto/verdict.ts'
import { channelLimits, isExpired } from '../limits.ts'
import type { ChannelRefusal, ClientMessage, VendorMessage } from '../messages.ts'

/** What does not change during a channel. */
export interface VendorContext {
  readonly terms: ChannelTerms
  readonly channel: Digest
  readonly key: SigningKey
  readonly verifier: LockVerifier
  /** Payments whose locks are checked together; 1 checks each before its unit is served. */
  readonly lockBatch: number
  readonly expiryMarginMs: number
  /** A stored payment. */
  readonly paymentAt: (index: number) => ChannelPayment | undefined
  /** Checks the client's signatures; `verify` by default. */
  readonly check?: SignatureCheck
  /** Hashes for checking the chain; `paywordHashes` by default. */
  readonly hashes?: PaywordHashes
}

/**
 * `open`: accepts payments. `closed`: a claim was made. `stopped`: the client was caught cheating, and a claim was
 * made.
 */
export type VendorPhase = 'open' | 'closed' | 'stopped'

export interface VendorState {
  readonly phase: VendorPhase
  /** The last payment on disk; undefined before payment 0. */
  readonly last: ChannelPayment | undefined
  readonly served: number
  /** Locks are good up to this payment. */
  readonly checked: number
  /** The claim that was made. If it is a joint close and the client repeats its request, it gets the same answer. */
  readonly claim: ChannelClaim | undefined
}

export type VendorEvent =
  | { readonly type: 'hello'; readonly message: Extract<ClientMessage, { type: 'hello' }> }
  /** All payments that arrived in one turn. */
  | { readonly type: 'payments'; readonly payments: readonly ChannelPayment[]; readonly now: number }
  | { readonly type: 'locks_due' }
  /** A unit was delivered. */
  | { readonly type: 'delivered'; readonly index: number; readonly content: Uint8Array }
  | { readonly type: 'close'; readonly release: Release; readonly signature: Uint8Array }
  /** The vendor wants to end the channel. */
  | { readonly type: 'end' }
  /** What the ledger certified about the channel. */
  | { readonly type: 'ledger'; readonly state: ChannelState; readonly index: number }

export type VendorEffect =
  /** This must be on disk before any later effect. */
  | {
      readonly type: 'persist'
      readonly payments?: readonly ChannelPayment[]
      readonly checked: number
      readonly phase: VendorPhase
      readonly claim?: ChannelClaim
      readonly release?: Release
      readonly misconduct?: Misconduct
    }
  | { readonly type: 'serve'; readonly index: number; readonly item: Digest }
  | { readonly type: 'send'; readonly message: VendorMessage }
  | { readonly type: 'claim'; readonly claim: ChannelClaim }
  | { readonly type: 'misconduct'; readonly misconduct: Misconduct }
  /** Locks are waiting, so `locks_due` must come within the set time. */
  | { readonly type: 'locks_wait' }

export interface VendorStep {
  readonly state: VendorState
  readonly effects: readonly VendorEffect[]
}

export const newVendor: VendorState = { phase: 'open', last: undefined, served: 0, checked: 0, claim: undefined }

/** Returns the index of the last payment on disk. */
export const heldIndex = ({ last }: VendorState): number => last?.index ?? 0

const stepTo = (state: VendorState, ...effects: VendorEffect[]): VendorStep => ({ state, effects })
const refused = (index: number, reason: ChannelRefusal): VendorEffect => ({
  type: 'send',
  message: { type: 'refused', index, reason },
})

export function stepVendor(context: VendorContext, state: VendorState, event: VendorEvent): VendorStep {
  switch (event.type) {
    case 'hello':
      return hello(context, state, event.message)
    case 'payments':
      return take(context, state, event.payments, event.now)
    case 'locks_due':
      return checkLocks(context, state) ?? stepTo(state)
    case 'delivered':
      return stepTo(
        { ...state, served: Math.max(state.served, event.index) },
        { type: 'send', message: { type: 'served', index: event.index, content: event.content } },
      )
    case 'close':
      return close(context, state, event.release, event.signature)
    case 'end':
      return state.phase === 'open' ? end(context, state) : stepTo(state)
    case 'ledger':
      return onLedger(context, state, event)
  }
}

function onLedger(
  context: VendorContext,
  state: VendorState,
  { state: certified }: Extract<VendorEvent, { type: 'ledger' }>,
): VendorStep {
  if (certified === 'open' || state.phase !== 'open') return stepTo(state)
  if (certified === 'closing') return end(context, state)
  return unlessBadLock(context, state, next =>
    stepTo({ ...next, phase: 'closed' }, { type: 'persist', checked: next.checked, phase: 'closed' }),
  )
}

function hello(
  context: VendorContext,
  state: VendorState,
  { channel, start, served }: Extract<ClientMessage, { type: 'hello' }>,
): VendorStep {
  if (channel !== context.channel) return stepTo(state, refused(0, 'wrong_channel'))
  const known = context.paymentAt(0)
  const misplaced = start.channel !== channel ? 'wrong_channel' : start.index !== 0 ? 'out_of_order' : undefined
  if (known && !misplaced && !isSamePayment(known, start)) return conflict(context, state, known, start)
  const fault = misplaced ?? (known ? undefined : startFault(context, start))
  if (fault) return stepTo(state, refused(0, fault))
  const { checked, phase } = state
  const index = heldIndex(state)
  const answer: VendorEffect = { type: 'send', message: { type: 'held', index, word: (state.last ?? start).word } }
  if (!known) return stepTo({ ...state, last: start }, { type: 'persist', payments: [start], checked, phase }, answer)
  if (phase === 'stopped') return stepTo(state, answer)
  const effects: VendorEffect[] = [answer]
  const arrived = Math.min(index, Math.max(served, index - channelLimits.ahead))
  for (let lacking = arrived + 1; lacking <= index; lacking++)
    effects.push({ type: 'serve', index: lacking, item: context.paymentAt(lacking)!.item })
  return stepTo({ ...state, served: arrived }, ...effects)
}

/** Returns whether the terms have an anchor for this payment that w_index does not match. */
function missesAnchor({ terms, hashes = paywordHashes }: VendorContext, { index, word }: ChannelPayment): boolean {
  if (index % limits.channelAnchorSpan !== 0) return false
  return !bytesEqual(hashes.anchor(terms.nonce, index, word), terms.anchors[index / limits.channelAnchorSpan]!)
}

function startFault(context: VendorContext, start: ChannelPayment): ChannelRefusal | undefined {
  const { terms, check } = context
  if (start.amount !== 0n) return 'bad_amount'
  if (missesAnchor(context, start)) return 'bad_word'
  if (!hasLockForm(terms, start)) return 'bad_lock'
  return verifyPaymentSignature(start, terms.client, check) ? undefined : 'bad_signature'
}

/** Returns what is wrong with the payment after `last` (CV2), doing cheap checks first. */
function paymentFault(
  context: VendorContext,
  last: ChannelPayment,
  payment: ChannelPayment,
): ChannelRefusal | undefined {
  const { terms, channel, check, hashes = paywordHashes } = context
  const { index } = payment
  if (payment.channel !== channel) return 'wrong_channel'
  if (index !== last.index + 1) return 'out_of_order'
  if (index > terms.paymentsMax) return 'too_many'
  if (payment.amount !== terms.unit * BigInt(index)) return 'bad_amount'
  if (!bytesEqual(hashes.step(terms.nonce, index, payment.word), last.word)) return 'bad_word'
  if (missesAnchor(context, payment)) return 'bad_word'
  return verifyPaymentSignature(payment, terms.client, check) ? undefined : 'bad_signature'
}

function take(
  context: VendorContext,
  state: VendorState,
  payments: readonly ChannelPayment[],
  now: number,
): VendorStep {
  const first = payments[0]
  if (!first) return stepTo(state)
  if (state.phase !== 'open') return stepTo(state, refused(first.index, 'closed'))
  if (isExpired(context, now)) {
    const step = end(context, state)
    return { ...step, effects: [...step.effects, refused(first.index, 'expired')] }
  }
  if (!state.last) return stepTo(state, refused(first.index, 'unknown_channel'))
  let last = state.last
  const taken: ChannelPayment[] = []
  const after: VendorEffect[] = []
  for (const payment of payments) {
    if (payment.index <= last.index && payment.channel === context.channel) {
      const known = taken.find(({ index }) => index === payment.index) ?? context.paymentAt(payment.index)
      if (known && isSamePayment(known, payment)) {
        // payment 0 pays for nothing
        const isLastServed = payment.index > 0 && payment.index === heldIndex(state)
        if (isLastServed && !after.some(({ type }) => type === 'serve'))
          after.push({ type: 'serve', index: payment.index, item: payment.item })
        continue
      }
      // A conflict ends the channel. Payments accepted earlier in this turn are dropped, because they are neither on
      // disk nor served.
      if (known && verifyPaymentSignature(payment, context.terms.client, context.check))
        return conflict(context, state, known, payment)
    }
    const fault = paymentFault(context, last, payment)
    if (fault) {
      after.push(refused(payment.index, fault))
      continue
    }
    taken.push(payment)
    last = payment
  }
  return hold(context, state, taken, after)
}

/** Checks the locks that are due, then stores and serves the accepted payments (CV4, CV5). */
function hold(
  context: VendorContext,
  state: VendorState,
  taken: readonly ChannelPayment[],
  after: readonly VendorEffect[],
): VendorStep {
  const last = taken.at(-1)
  if (!last) return stepTo(state, ...after)
  const waiting = last.index - state.checked
  const isDue = waiting >= context.lockBatch
  if (isDue) {
    const bad = firstBad(context, state, taken)
    if (bad !== undefined) return badLock(context, state, taken, bad)
  }
  const checked = isDue ? last.index : state.checked
  return stepTo(
    { ...state, last, checked },
    { type: 'persist', payments: taken, checked, phase: state.phase },
    ...taken.map(({ index, item }) => ({ type: 'serve', index, item }) as const),
    ...(isDue ? [] : [{ type: 'locks_wait' } as const]),
    ...after,
  )
}

/** Returns earlier payments whose locks are waiting, in order. */
function waitingPayments(context: VendorContext, state: VendorState): ChannelPayment[] {
  const waiting: ChannelPayment[] = []
  for (let index = state.checked + 1; index <= heldIndex(state); index++) waiting.push(context.paymentAt(index)!)
  return waiting
}

/**
 * Fewer locks than this are checked one by one. A batch would gain little, and finding a bad BLS lock by bisection
 * would take twice as long.
 */
const batchedLocksMin = 8

/** Returns the first payment with a bad lock, among waiting and newly accepted ones. */
function firstBad(context: VendorContext, state: VendorState, taken: readonly ChannelPayment[]): number | undefined {
  const { verifier, lockBatch, terms } = context
  const payments = [...waitingPayments(context, state), ...taken]
  const first = context.paymentAt(state.checked)!
  const malformed = payments.findIndex(payment => !hasLockForm(terms, payment))
  const formed = malformed < 0 ? payments : payments.slice(0, malformed)
  const links = formed.map(linkOf)
  const bad =
    lockBatch > 1 || links.length >= batchedLocksMin
      ? firstBadLock(verifier, linkOf(first), links)
      : links.findIndex((link, at) => !verifier.verifyLock(links[at - 1] ?? linkOf(first), link, link.lock))
  if (bad !== undefined && bad >= 0) return payments[bad]!.index
  return malformed < 0 ? undefined : payments[malformed]!.index
}

/** Ends the channel because of a bad lock (CV6). The payments before it remain valid. */
function badLock(
  context: VendorContext,
  state: VendorState,
  taken: readonly ChannelPayment[],
  bad: number,
): VendorStep {
  const all = (index: number): ChannelPayment =>
    taken.find(payment => payment.index === index) ?? context.paymentAt(index)!
  const misconduct: Misconduct = { kind: 'bad_lock', first: all(bad - 1), second: all(bad) }
  const good = taken.filter(({ index }) => index < bad)
  const next = { ...state, last: good.at(-1) ?? state.last, checked: bad - 1 }
  const step = caught(context, next, misconduct, good)
  return { ...step, effects: [...step.effects, refused(bad, 'bad_lock')] }
}

function conflict(
  context: VendorContext,
  state: VendorState,
  known: ChannelPayment,
  other: ChannelPayment,
): VendorStep {
  if (!verifyPaymentSignature(other, context.terms.client, context.check))
    return stepTo(state, refused(other.index, 'bad_signature'))
  // The client is already convicted. More evidence would only cost a write and a report each time.
  if (state.phase === 'stopped') return stepTo(state, refused(other.index, 'conflict'))
  const step = caught(context, state, { kind: 'conflicting_payments', first: known, second: other }, [])
  return { ...step, effects: [...step.effects, refused(other.index, 'conflict')] }
}

/** Stores and reports evidence, ends the channel, and claims what is held. */
function caught(
  context: VendorContext,
  state: VendorState,
  misconduct: Misconduct,
  payments: readonly ChannelPayment[],
): VendorStep {
  const { state: next, effects } = claimAlone(context, state, 'stopped')
  const persist = effects.find(effect => effect.type === 'persist')!
  return stepTo(
    next,
    { ...persist, payments, misconduct },
    { type: 'misconduct', misconduct },
    ...effects.filter(effect => effect.type !== 'persist'),
  )
}

/** Claims what is held, by w, without the client's signature (CV7, CV8). A channel without payments needs no claim. */
function claimAlone(context: VendorContext, state: VendorState, phase: VendorPhase): VendorStep {
  const { last, checked } = state
  if (state.claim || !last || last.index === 0) {
    return stepTo({ ...state, phase }, { type: 'persist', checked, phase })
  }
  const { index, word: value } = last
  const claim = vendorClaim(context, index, value)
  return stepTo({ ...state, phase, claim }, { type: 'persist', checked, phase, claim }, { type: 'claim', claim })
}

function vendorClaim({ channel, key }: VendorContext, index: number, value: Uint8Array): ChannelClaim {
  return { form: 'vendor', index, value, vendor: signClose(channel, 'vendor', index, key) }
}

/** Checks all waiting locks. Returns undefined if none wait, or if the channel has ended. */
function checkLocks(context: VendorContext, state: VendorState): VendorStep | undefined {
  if (state.phase !== 'open' || state.checked >= heldIndex(state)) return undefined
  const bad = firstBad(context, state, [])
  if (bad !== undefined) return badLock(context, state, [], bad)
  const checked = heldIndex(state)
  return stepTo({ ...state, checked }, { type: 'persist', checked, phase: state.phase })
}

/** Checks all waiting locks (CV5) and continues, unless a bad one ends the channel. */
function unlessBadLock(
  context: VendorContext,
  state: VendorState,
  goOn: (state: VendorState) => VendorStep,
): VendorStep {
  const checks = checkLocks(context, state)
  return checks && checks.state.phase !== 'open' ? checks : goOn(checks?.state ?? state)
}

const end = (context: VendorContext, state: VendorState): VendorStep =>
  unlessBadLock(context, state, checked => claimAlone(context, checked, 'closed'))

function close(context: VendorContext, state: VendorState, release: Release, signature: Uint8Array): VendorStep {
  const { channel, terms, check } = context
  const { index } = release
  const held = heldIndex(state)
  if (state.claim?.form === 'joint' && state.claim.index === index)
    return stepTo(state, { type: 'send', message: { type: 'closed', index, signature: state.claim.vendor } })
  if (state.phase !== 'open') return stepTo(state, refused(index, 'closed'))
  if (release.channel !== channel || !state.last) return stepTo(state, refused(index, 'wrong_channel'))
  if (index > held) return stepTo(state, refused(index, 'out_of_order'))
  if (!verifyClose(channel, 'joint', index, terms.client, signature, check))
    return stepTo(state, refused(index, 'bad_signature'))
  return unlessBadLock(context, state, checked => agree(context, checked, release, signature))
}

/**
 * Closes jointly if the client's release is valid, which means that it opens the locks. Otherwise the vendor claims
 * alone (CV7).
 */
function agree(context: VendorContext, state: VendorState, release: Release, signature: Uint8Array): VendorStep {
  const { channel, key, verifier } = context
  const { index } = release
  const held = heldIndex(state)
  const opens = index === held && verifier.verify(linkOf(state.last!), release.signature)
  if (!opens) {
    const step = claimAlone(context, state, 'closed')
    return { ...step, effects: [...step.effects, refused(index, 'bad_release')] }
  }
  const at = Math.min(state.served, index)
  const vendor = signClose(channel, 'joint', at, key)
  const claim =
    at === index
      ? ({ form: 'joint', index, client: signature, vendor } as const)
      : at > 0
        ? vendorClaim(context, at, context.paymentAt(at)!.word)
        : undefined
  return stepTo(
    { ...state, phase: 'closed', checked: held, claim },
    { type: 'persist', checked: held, phase: 'closed', release, ...(claim ? { claim } : {}) },
    { type: 'send', message: { type: 'closed', index: at, signature: vendor } },
    ...(claim ? [{ type: 'claim', claim } as const] : []),
  )
}
