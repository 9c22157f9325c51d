// A `fetch` that pays. It sends a request, pays if the answer is 402, and sends the request again with the payment.
// This file decides whether a request gets a new payment or that of an earlier call (U11). payment-sender.ts sends the
// payment, and paid-answer.ts says what the server's answer means.
//
// Each call asks for its price, because a payment at a stale price would tie up its tokens until its deadline.
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { type Demand, headerNames, networkId, readDemand } from '../../../../proto/x402/headers.ts'
import { withIdentifier } from '../../../../proto/x402/identifier.ts'
import { KeyedMutex } from '../../../platform/runtime/mutex.ts'
import type { PaymentEntry } from '../../../wallet/entries.ts'
import type { TabLimits } from '../../tabs/buyer/limits.ts'
import type { BuyerCall } from '../../tabs/buyer/tab-call.ts'
import { checkNeedsNoTab, TabFetch } from '../../tabs/buyer/tab-fetch.ts'
import type { FullWallet } from '../../wallet.ts'
import { AbandonedCalls } from './abandoned-calls.ts'
import type { CallLimits } from './call-payments.ts'
import { discard, failureOf, isUsedUp, type PaidAnswer, reportOn } from './paid-answer.ts'
import { sendPayment } from './payment-sender.ts'
import { sealTarget, unsealTarget } from './redirect-target.ts'
import { RepeatableRequest, type RequestOptions } from './repeatable-request.ts'
import type { KeyedCall } from './stored-calls.ts'

export interface FetchLimits extends CallLimits {
  readonly allowsPlainHttp: boolean
  /** Undefined if the wallet may not pay through tabs. */
  readonly tab?: TabLimits | undefined
}

/** A response, and the payment that was sent for it, if any. */
export interface Fetched {
  readonly response: Response
  readonly entry?: PaymentEntry
  /** The payment is that of an earlier call. */
  readonly isRepeat?: boolean
  /** Set in place of `entry` if a tab has paid. */
  readonly call?: BuyerCall
}

export class PayingClient {
  readonly #wallet: FullWallet
  /** Calls with the same idempotency key take turns, so that the second finds the payment of the first. */
  readonly #keys = new KeyedMutex<string>()
  readonly #abandoned: AbandonedCalls
  readonly #onTabs: TabFetch

  /** Only one client may pay from an open wallet, because it takes the unanswered calls in the store as abandoned. */
  constructor(wallet: FullWallet) {
    this.#wallet = wallet
    this.#abandoned = new AbandonedCalls(wallet.storedCalls)
    this.#onTabs = new TabFetch(wallet)
  }

  /** Returns the server's response, whatever its status. Throws if the call could not be paid, or has no response. */
  async fetch(limits: FetchLimits, input: string | URL | Request, init?: RequestOptions): Promise<Fetched> {
    const request = await RepeatableRequest.of(input, init)
    this.#wallet.checkOpen()
    const { key, signal } = request
    signal?.throwIfAborted()
    if (key === undefined) return (await this.#takeOver(request)) ?? this.#payAnew(request, limits)
    const once = async (): Promise<Fetched> => {
      const earlier = this.#wallet.storedCalls.keyedCall(key)
      const repeated = earlier && (await this.#repeat(request, earlier))
      const fetched = repeated ?? (await this.#onTabs.withKey(request, () => this.#payAnew(request, limits)))
      // A free failure leaves no response that could leak, and its retry may bring new credentials.
      if (isFreeFailure(fetched)) await this.#bind(key, undefined)
      return fetched
    }
    return this.#keys.run(key, once, signal)
  }

  /** Stores which requests may repeat the call of a key. */
  #bind(key: Digest, fingerprint: Digest | undefined): Promise<unknown> {
    const { state, storedCalls } = this.#wallet
    return state.store.write([storedCalls.putKeyedCall(key, { ...storedCalls.keyedCall(key)!, fingerprint })])
  }

  /** Sends a request without a payment. Returns the response, and its demand if it has one. Throws `wrong_network`, `tab_required`. */
  async ask(request: RepeatableRequest): Promise<{ response: Response; demand?: Demand }> {
    return this.readAnswer(request, await request.send())
  }

  /** Like `ask`, for a request that has been sent. */
  async readAnswer(request: RepeatableRequest, response: Response): Promise<{ response: Response; demand?: Demand }> {
    const required = response.status === 402 ? response.headers.get(headerNames.required) : null
    if (required === null) return { response }
    await discard(response)
    const { network } = this.#wallet.home
    const demand = readDemand(required, network)
    if (demand) return { response, demand }
    checkNeedsNoTab(this.#wallet, request, required)
    throw new MupibError('wrong_network', `${request.origin} takes no payments of ${networkId(network)}`)
  }

  async #payAnew(request: RepeatableRequest, limits: FetchLimits): Promise<Fetched> {
    if (!limits.tab) return this.#payWithTokens(request, limits, await request.send())
    // With tokens the wallet keeps a key for good, and on a tab only the seller keeps it, for a while.
    if (request.idempotencyKey !== undefined)
      try {
        return await this.#payWithTokens(request, limits, await request.send())
      } catch (error) {
        if (!(error instanceof MupibError && error.fields.keepsKeys)) throw error
      }
    const fetched = await this.#onTabs.fetch(request, limits.tab, limits.allowsPlainHttp)
    if (fetched.call) return fetched
    return this.#payWithTokens(request, limits, fetched.response).catch(error => {
      throw error?.code === 'insufficient_tokens' && fetched.failure ? fetched.failure : error
    })
  }

  async #payWithTokens(request: RepeatableRequest, limits: FetchLimits, answer: Response): Promise<Fetched> {
    const { response, demand } = await this.readAnswer(request, answer)
    if (!demand) return { response }
    const url = request.urlToPay(response, limits.allowsPlainHttp)
    request.signal?.throwIfAborted()
    request.attempt?.store()
    const target = url === request.url ? undefined : url
    const sealedTarget = target && sealTarget(target, request.url)
    const paid = { url: request.origin, request: request.digest, ...(sealedTarget && { sealedTarget }) }
    const { key, fingerprint } = request
    const extensions = withIdentifier(demand.extensions, request.identifier)
    const { entry, header } = await this.#wallet.calls.sign({ ...demand, ...(extensions && { extensions }) }, limits, {
      ...paid,
      key,
      fingerprint,
    })
    const call = { ...paid, entry: entry.number, header }
    // The receipt's write also marks the call as answered, which saves a write of its own.
    const drops = key === undefined ? [this.#wallet.storedCalls.deleteUnansweredCall(call.entry)] : undefined
    const sent = await this.#abandoned.watch(request, call, () =>
      sendPayment(this.#wallet, request, call, { target, withReceipt: drops }),
    )
    if (drops && !sent.entry.receipt) await this.#abandoned.forget(call)
    return resultOf(sent)
  }

  /**
   * Gives a request without a key the payment of an equal one that its caller has abandoned. Returns undefined if there
   * is none, if that payment is not charged, or if the seller says that its response is gone.
   */
  async #takeOver(request: RepeatableRequest): Promise<Fetched | undefined> {
    const call = await this.#abandoned.take(request)
    if (!call) return undefined
    const repeat = () =>
      this.#repeat(request, call).catch(error => (error?.code === 'response_gone' ? undefined : Promise.reject(error)))
    const fetched = await this.#abandoned.watch(request, call, repeat)
    await this.#abandoned.forget(call)
    return fetched
  }

  /** Sends the payment of an earlier call again. Returns undefined if that call was not charged, and never will be. */
  async #repeat(request: RepeatableRequest, call: KeyedCall): Promise<Fetched | undefined> {
    const { state, calls } = this.#wallet
    if (call.request !== request.digest)
      throw new MupibError('conflict', 'this idempotency key was used for another method, URL or body')
    await state.written()
    const stored = state.entry(call.entry) as PaymentEntry
    const entry = Date.now() > stored.payment.details.deadline ? (await calls.inquire(stored)).entry : stored
    if (entry.state === 'declined') return undefined
    if (call.fingerprint && call.fingerprint !== request.fingerprint)
      throw new MupibError('conflict', 'this idempotency key was used with other headers, perhaps by another user', {
        hint: 'repeat a call with its own headers, and give each user keys of their own',
      })
    if (request.key && !call.fingerprint) await this.#bind(request.key, request.fingerprint)
    const target = call.sealedTarget && unsealTarget(call.sealedTarget, request.url)
    const answer = await sendPayment(this.#wallet, request, call, { isRepeat: true, target })
    if (isUsedUp(answer) || answer.entry.state === 'declined') return void (await discard(answer.response))
    // The caller has come back with the key from an error, so a later request without a key is a new call.
    if (request.key !== undefined) await this.#abandoned.forget(call)
    return { ...(await resultOf(answer)), isRepeat: true }
  }
}

const isFreeFailure = ({ response, entry }: Fetched): boolean =>
  entry?.state === 'open' && response.status >= 400 && !reportOn(entry, response)?.success

/** Returns the handler's response, or throws what the paywall has answered in its place. */
async function resultOf(answer: PaidAnswer): Promise<Fetched> {
  const { response, entry } = answer
  const failure = failureOf(answer)
  if (!failure) return { response, entry }
  await discard(response)
  throw failure
}
