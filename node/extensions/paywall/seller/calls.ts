// The life of a paid call, whatever server it came through: check, mark, run the handler, store, present, answer.
// PW1 A payment is taken only for the request that its item names, and at that request's price.
// PW2 A payment's marker is on disk before its handler begins, and a marked payment never runs a handler again. The
//    exception is a download that is too long to store, which repeats can make three more times. A payment that is
//    refunded in full runs no handler.
// PW3 A payment is presented only after its handler has succeeded in time, and its response is stored. The exceptions
//    are streams, which are presented on their status line, and calls that settle first.
// PW4 A response leaves only once the auditor has approved its payment.
// PW5 A buyer who has just wasted a handler's work has to settle first.
// PW7 No handler works for a payment that could expire under it, or whose auditor is known to be down.
// PW8 Calls with one idempotency key take turns. Once one of them is charged, the others get its response, and their
//    payments are checked but never presented.
//
// Limit: A paywall remembers a declined buyer for ten minutes, and forgets it when the till restarts. That buyer can
// then make a handler run once more without paying.
//
// Limit: A till that starts from an old copy of its store may run a handler again, for a payment whose deadline has not
// passed.

import { setTimeout as pause } from 'node:timers/promises'
import { toBase64, toHex } from '../../../../proto/bytes.ts'
import { type Digest, sha256Hex } from '../../../../proto/crypto/hash.ts'
import { MupibError, transientCodes } from '../../../../proto/errors.ts'
import { certificateBytes } from '../../../../proto/payment/certificate-text.ts'
import { paymentDigest, type UserPayment } from '../../../../proto/payment/payment.ts'
import { sealedItem, type UnsealedItem } from '../../../../proto/x402/item.ts'
import type { CallPayment } from '../../../../proto/x402/payload.ts'
import { isOutcomeUnknown, toMupibError } from '../../../platform/runtime/errors.ts'
import { createLru } from '../../../platform/runtime/lru.ts'
import { stoppedError } from '../../../platform/runtime/mutex.ts'
import { atMost } from '../../../platform/runtime/timers.ts'
import type { WriteOp } from '../../../platform/storage/database.ts'
import type { SaleAnswer } from '../../../till/json.ts'
import { isOpen } from '../../../till/rules.ts'
import type { SaleTerms } from '../../../till/sales.ts'
import { isRefunded, type Sale } from '../../../till/store.ts'
import type { CallSupport } from './call-store.ts'
import { CallStore, isOnTab, type Marker, type StoredResponse } from './call-store.ts'
import { keyOf } from './keys.ts'

/** What the seller asks for one request. */
export interface Ask {
  readonly item: string
  readonly price: bigint
  /** How long the handler may take. */
  readonly timeoutSeconds: number
  readonly settlesFirst: boolean
  /** Set if the payment also opens a page in a browser (passes.ts). */
  readonly passSeconds?: number | undefined
  /** Where the request has arrived, if it buys a pass at a fixed price (passes.ts). */
  readonly place?: string | undefined
  /** Whether the request is closed or answered already. A handler could then no longer read its body, or respond. */
  readonly hasLeft?: () => boolean
}

/** What a handler has produced so far: a whole response, or only the status of a stream. */
export interface Produced {
  readonly status: number
  readonly response?: StoredResponse | undefined
  /** Of a stream: whether the buyer is still connected. */
  readonly isAwaited?: () => boolean
  /** Of a stream: whether it answers a GET, and states its length. */
  readonly isDownload?: boolean
  /** Set if the buyer is not to be charged although the status is no error. */
  readonly failure?: 'redirect' | 'same_price' | 'amount_overridden'
}

/** A payment with its names. */
export interface Call extends UserPayment {
  readonly digest: Digest
  /** The buyer's public key in hex. */
  readonly user: string
  /** The item of the request that has brought the payment, and the hash of the buyer's secret. */
  readonly unsealed: UnsealedItem
  /** Whether the payment names that item, in sealed form or as it is (PW1). */
  readonly namesItem: boolean
  /** The digest of that request's idempotency key. */
  readonly key?: Digest | undefined
}

type Warn = (message: string, cause: unknown) => void

/** Runs the application's handler for the call that pays for this run. Never rejects. */
export type Handler = (call: Call) => Promise<Produced>

/** Whether the buyer is charged: with `paid` it is, with `pending` it still may be, and with the others it is not. */
export type Outcome =
  /** Without a response, this was a stream, or the response is no longer stored. */
  | { readonly kind: 'paid'; readonly answer: SaleAnswer; readonly response?: StoredResponse | undefined }
  /** An earlier call with the same key has paid, and this payment is not charged (PW8). */
  | { readonly kind: 'paid'; readonly paidBy: string; readonly response?: StoredResponse | undefined }
  | { readonly kind: 'declined'; readonly answer: SaleAnswer }
  | { readonly kind: 'pending' }
  | { readonly kind: 'refused' | 'not_charged'; readonly reason: string }

/** How long a request waits for the auditor, or for an earlier copy of itself, in milliseconds. */
const pendingMs = 10_000
/** How long the paywall waits to store the response of a call that is paid already. */
const paidRunMs = 600_000
/** How long a buyer has to settle first (PW5). */
const distrustMs = 600_000
/** How often a download is made again for its buyer (PW2). */
export const rerunsMax = 3

/** Returns the stable word for why the till does not take a payment. Throws the error again if a repeat may succeed. */
export function reasonOf(error: unknown): string {
  const { code, fields } = toMupibError(error)
  if (isOutcomeUnknown(code)) throw error
  return typeof fields.reason === 'string' ? fields.reason : code
}

/** The paywall checks the price of a call itself, so the till's catalogue does not apply. */
const withoutCatalogue: SaleTerms = { prices: new Map(), refuseUnlisted: false }

export class Calls {
  readonly store: CallStore
  readonly #till: CallSupport
  readonly #warn: Warn
  /** Payments and keys that a request is working on. Each promise resolves when it is done. */
  readonly #busy = new Map<string, Promise<true>>()
  /** Until when buyers have to settle first, by the monotonic clock. */
  readonly #distrusted = createLru<string, number>(100_000)

  constructor(till: CallSupport, warn: Warn) {
    this.#till = till
    this.#warn = warn
    this.store = new CallStore(till)
    till.sales.onDecided(({ state, given, authorization }) => {
      if (state !== 'refused') return
      const { answer, reason } = authorization?.statement ?? {}
      if (answer === 'declined' && reason !== 'deadline_passed')
        this.#distrusted.set(toHex(given.payment.holder), performance.now() + distrustMs)
    })
  }

  callOf({ certificate: der, payment, secret }: CallPayment, item: string, key: string | undefined): Call {
    // All calls of a buyer get the same array, so that the till hashes it and looks it up in its store only once.
    const certificate = certificateBytes(toBase64(der))
    const [digest, user] = [paymentDigest(this.#till.home.network, payment), toHex(payment.holder)]
    const unsealed = { item, salt: sha256Hex(secret) }
    const namesItem = [sealedItem(unsealed), item].includes(payment.details.item)
    return { certificate, payment, digest, user, unsealed, namesItem, key: keyOf(user, item, key) }
  }

  /**
   * Serves a request that brings a payment, and runs `handler` if no request has done so for this payment. Throws one of
   * `transientCodes` if the till has stopped or could not decide; the buyer should then send the same payment again.
   */
  serve(call: Call, ask: Ask, handler: Handler): Promise<Outcome> {
    return this.#serve(call, ask, handler).catch(error => {
      if (error instanceof MupibError && transientCodes.includes(error.code)) throw error
      // The payment may be charged all the same, so a buyer who took this for a final failure would pay twice.
      this.#warn('a paid call has failed in the till', error)
      throw new MupibError('stopped', 'the seller has failed; its log says why', {
        hint: 'send the same request with the same payment again',
      })
    })
  }

  async #serve(call: Call, ask: Ask, handler: Handler): Promise<Outcome> {
    if (!call.namesItem) return { kind: 'refused', reason: 'wrong_item' }
    const endTurn = await this.takeTurn(call, pendingMs)
    if (!endTurn) return { kind: 'pending' }
    try {
      this.#checkRunning()
      const earlier = call.key && this.chargedWith(call.key)
      if (earlier && !this.#till.sales.find(call.digest)) return await this.#paidBy(earlier.name, call, ask, handler)
      const marker = this.store.marker(call.digest)
      if (marker) return await this.#repeat(call, ask, marker, handler)
      // The marker has aged out, or the buyer gave the payment to the till itself.
      if (this.#till.sales.find(call.digest)) return await this.#verdict(call, undefined)
      return await this.#first(call, ask, handler)
    } finally {
      endTurn()
    }
  }

  /**
   * Waits until no other request works on this payment, on this key, or on the key's earlier payment. Returns the
   * function that ends the turn, or undefined if the time is up.
   */
  async takeTurn({ digest, key }: Partial<Call>, waitMs: number): Promise<(() => void) | undefined> {
    for (const giveUpAt = performance.now() + waitMs; ;) {
      const names = [digest, key, key && this.store.callWith(key)].filter(name => name !== undefined)
      const other = names.map(name => this.#busy.get(name)).find(Boolean)
      if (!other) return this.#occupy(names)
      if (!(await atMost(Math.max(0, giveUpAt - performance.now()), other))) return undefined
    }
  }

  #occupy(names: readonly string[]): () => void {
    const done = Promise.withResolvers<true>()
    for (const name of names) this.#busy.set(name, done.promise)
    return () => {
      for (const name of names) this.#busy.delete(name)
      done.resolve(true)
    }
  }

  /** Returns the call that has been charged under a key or, with `isOpen`, may still be. */
  chargedWith(key: Digest): { readonly name: string; readonly isOpen: boolean } | undefined {
    const name = this.store.callWith(key)
    const state = name && (isOnTab(name) ? 'delivered' : this.#till.sales.find(name)?.state)
    return state && (state === 'delivered' || isOpen(state)) ? { name, isOpen: isOpen(state) } : undefined
  }

  /** Returns why the till would not take a payment (PW1), or undefined. Stores nothing. Throws if it cannot decide. */
  async refusalOf(call: Call, { price }: Ask): Promise<string | undefined> {
    if (!call.namesItem) return 'wrong_item'
    if (call.payment.details.price !== price) return 'wrong_price'
    if (this.#till.sales.find(call.digest)) return undefined
    return this.#till.sales.check(call.digest, call, withoutCatalogue).then(() => undefined, reasonOf)
  }

  /** Returns the sale of a call if it is delivered, and `secret` is the hash of its buyer's secret. */
  deliveredWith(digest: Digest, secret: Digest): Sale | undefined {
    const sale = this.store.marker(digest)?.secret === secret ? this.#till.sales.find(digest) : undefined
    return sale?.state === 'delivered' ? sale : undefined
  }

  /** Presents a payment that `refusalOf` has passed, and waits a while for the verdict. Throws if the result is unknown. */
  async present(call: Call, response?: StoredResponse): Promise<Outcome> {
    return (await this.#handToTill(call)) ?? this.#verdict(call, response)
  }

  async #first(call: Call, ask: Ask, handler: Handler): Promise<Outcome> {
    const reason = await this.refusalOf(call, ask)
    if (reason) return { kind: 'refused', reason }
    const { place } = ask
    if (ask.settlesFirst || performance.now() < (this.#distrusted.get(call.user) ?? 0)) {
      await this.#mark(call, { stage: 'paying', place })
      return this.#payThenRun(call, ask, { place }, handler)
    }
    if (!(await this.#till.auditors.isUp(call.payment.auditor))) return { kind: 'refused', reason: 'auditor_down' }
    const { details, tokens } = call.payment
    const leftMs = (): number => Math.min(details.deadline, ...tokens.map(({ group }) => group.payBy)) - Date.now()
    // A payment needs some time on its way, so none arrives with the network's longest life left.
    const neededMs = Math.min(1_000 * ask.timeoutSeconds, 0.9 * this.#till.home.genesis.timing.paymentMs)
    if (leftMs() < neededMs) return this.#giveUp(call, 'deadline_too_soon')
    await this.#mark(call, { stage: 'run', place })
    if (ask.hasLeft?.()) return this.#giveUp(call, 'interrupted')
    const produced = await atMost(Math.min(1_000 * ask.timeoutSeconds, Math.max(0, leftMs())), handler(call))
    this.#checkRunning()
    if (!produced) return this.#giveUp(call, 'deadline_passed')
    const { status, response, isAwaited, failure } = produced
    if (status >= 400 || failure) return this.#giveUp(call, failure ?? 'handler_failed')
    if (produced.isDownload) await this.#mark(call, { stage: 'paying', place, rerunsLeft: rerunsMax })
    if (response === undefined) return this.#presentStream(call, isAwaited)
    return (await this.#handToTill(call, response)) ?? this.#verdict(call, response)
  }

  /** No repeat could fetch a stream, so it is held back for as long as its buyer waits. */
  async #presentStream(call: Call, isAwaited: Produced['isAwaited']): Promise<Outcome> {
    let outcome = await this.present(call)
    while (outcome.kind === 'pending' && isAwaited?.())
      outcome = await pause(100).then(() => this.#verdict(call, undefined))
    return outcome
  }

  async #payThenRun(
    call: Call,
    ask: Ask,
    marker: Pick<Marker, 'place' | 'rerunsLeft'>,
    handler: Handler,
  ): Promise<Outcome> {
    const { place, rerunsLeft } = marker
    const mark = (stage: Marker['stage'], rerunsLeft?: number): Promise<void> =>
      this.#mark(call, { stage, place, rerunsLeft })
    const outcome = await this.present(call)
    if (outcome.kind !== 'paid') return outcome
    if (isRefunded(this.#till.sales.find(call.digest)!)) return outcome
    // The buyer has paid for one run, which is kept for its repeat.
    if (ask.hasLeft?.()) return { kind: 'pending' }
    // The item does not cover headers, so a repeat could ask with them for more than it has paid.
    if (call.payment.details.price < ask.price) return outcome
    await (rerunsLeft && rerunsLeft > 1 ? mark('paying', rerunsLeft - 1) : mark('run'))
    // The buyer may also leave during that write.
    if (ask.hasLeft?.()) return mark('paying', rerunsLeft).then(() => ({ kind: 'pending' }))
    const { response, isDownload } = (await atMost(paidRunMs, handler(call))) ?? {}
    // A rerun may fail, or answer a range. No later repeat must get that in place of the download.
    if (rerunsLeft) return outcome
    if (isDownload) await mark('paying', rerunsMax)
    if (response) await this.store.putResponse(call.digest, response)
    return { ...outcome, response }
  }

  /** Serves a call as a repeat of the earlier one with its key (PW8). The check of its own payment proves the buyer. */
  async #paidBy(paidBy: string, call: Call, ask: Ask, handler: Handler): Promise<Outcome> {
    const reason = await this.refusalOf(call, ask)
    if (reason) return { kind: 'refused', reason }
    const marker = isOnTab(paidBy) ? undefined : this.store.marker(paidBy)
    if (!marker) return { kind: 'paid', paidBy, response: this.store.response(paidBy) }
    const unsealed = { item: ask.item, salt: marker.secret }
    const earlier = { ...call, ...this.#till.sales.find(paidBy)!.given, digest: paidBy, unsealed }
    const outcome = await this.#repeat(earlier, ask, marker, handler)
    // If the auditor has declined the earlier payment, the buyer's next attempt runs the handler.
    return outcome.kind === 'paid' ? { kind: 'paid', paidBy, response: outcome.response } : { kind: 'pending' }
  }

  /** Goes on where an earlier request with this payment ended, perhaps with a crash. */
  async #repeat(call: Call, ask: Ask, marker: Marker, handler: Handler): Promise<Outcome> {
    if (marker.secret !== call.unsealed.salt) return { kind: 'refused', reason: 'wrong_secret' }
    if (marker.failure) return { kind: 'not_charged', reason: marker.failure }
    if (marker.stage === 'paying') return this.#payThenRun(call, ask, marker, handler)
    const response = this.store.response(call.digest)
    // A stream leaves a sale and no response, and a till that failed leaves a response and no sale. With neither,
    // the handler was interrupted before it had succeeded.
    const hasSucceeded = response !== undefined || this.#till.sales.find(call.digest) !== undefined
    return hasSucceeded ? this.present(call, response) : { kind: 'not_charged', reason: 'interrupted' }
  }

  /**
   * Hands the payment to the till, which stores it in one batch with a new response, and then presents it (PW3). Returns
   * an outcome only if the till no longer takes the payment.
   */
  async #handToTill(call: Call, response?: StoredResponse): Promise<Outcome | undefined> {
    let unstored = response
    const rows = (): WriteOp[] => {
      unstored = undefined
      return response ? this.store.responseRows(call.digest, response) : []
    }
    // `Sales.check` has verified the tokens' signatures, and the digest covers them.
    const terms = { ...withoutCatalogue, checkTokens: false }
    try {
      await this.#till.sales.create(call.digest, call, terms, { unsealed: call.unsealed, rows })
      return undefined
    } catch (error) {
      return await this.#giveUp(call, reasonOf(error))
    } finally {
      // The till has made no sale if it failed for the moment, or if the buyer gave it the payment while the handler ran.
      // The buyer's repeat still needs the response.
      if (unstored) await this.store.putResponse(call.digest, unstored)
    }
  }

  /** Waits a while for the auditor's final answer. */
  async #verdict({ digest }: Call, response: StoredResponse | undefined): Promise<Outcome> {
    const { sales } = this.#till
    const answer = await atMost(pendingMs, sales.saleStatus(digest, true))
    if (answer?.answer === 'delivered') return { kind: 'paid', answer, response }
    if (answer?.answer === 'declined') return { kind: 'declined', answer }
    this.#checkRunning()
    return { kind: 'pending' }
  }

  async #giveUp(call: Call, reason: string): Promise<Outcome> {
    await this.#mark(call, { stage: 'run', failure: reason })
    return { kind: 'not_charged', reason }
  }

  #mark({ digest, unsealed, payment, key }: Call, marker: Omit<Marker, 'secret'>): Promise<void> {
    return this.store.putMarker(digest, { ...marker, secret: unsealed.salt }, payment.details.deadline, key)
  }

  #checkRunning(): void {
    if (this.#till.signal.aborted || this.#till.failStop.hasFailed) throw stoppedError()
  }
}
