// A `fetch` that pays. It sends a request, pays if the answer is 402, and sends the request again with the payment.
// Whenever the result is unknown, it repeats the same header and signs nothing new (U11).
import { randomUUID } from 'node:crypto'
import { MupibError } from '../../../proto/errors.ts'
import { isoTime } from '../../../proto/time.ts'
import {
  headerNames,
  networkId,
  type PaymentResponse,
  type Requirements,
  readPaymentRequired,
  readPaymentResponse,
} from '../../../proto/x402/headers.ts'
import { createBackoff } from '../../common/runtime/backoff.ts'
import { KeyedMutex } from '../../common/runtime/mutex.ts'
import type { PaymentEntry } from '../entries.ts'
import type { KeyedCall } from '../store.ts'
import type { WalletCore } from '../wallet.ts'
import type { CallLimits } from './call-payments.ts'
import type { PaidRequestInit } from './public-types.ts'
import { keyDigest, RepeatableRequest } from './repeatable-request.ts'

export interface FetchLimits extends CallLimits {
  readonly allowsPlainHttp: boolean
}

/** A response, and the payment that was sent for it, if any. */
export interface Fetched {
  readonly response: Response
  readonly entry?: PaymentEntry
  /** The payment is that of an earlier call with the same idempotency key. */
  readonly isRepeat?: boolean
}

/** The answer to a request with a payment. `said` is the server's word; only the entry's state is proved. */
interface Answer {
  readonly response: Response
  readonly entry: PaymentEntry
  readonly said: PaymentResponse | undefined
}

/** How often a payment is sent while no answer comes. */
const attemptsMax = 3

/** A proxy, or a paywall that is stopping, gives these whether or not the payment was taken. */
const transientStatuses: readonly number[] = [429, 502, 503, 504]

export class PayingClient {
  readonly #wallet: WalletCore
  /** Calls with the same idempotency key take turns, so that the second finds the payment of the first. */
  readonly #keys = new KeyedMutex<string>()

  constructor(wallet: WalletCore) {
    this.#wallet = wallet
  }

  /** Returns the server's response, whatever its status. Throws if the call could not be paid, or has no response. */
  async fetch(limits: FetchLimits, input: string | URL | Request, init?: PaidRequestInit): Promise<Fetched> {
    const request = await RepeatableRequest.of(input, init)
    this.#wallet.checkOpen()
    const { key } = request
    if (key === undefined) return this.#payAnew(request, limits)
    const once = async (): Promise<Fetched> => {
      const earlier = this.#wallet.state.store.keyedCall(key)
      return (earlier && (await this.#repeat(request, earlier))) ?? this.#payAnew(request, limits)
    }
    return this.#keys.run(key, once, request.signal)
  }

  /** Sends a request without a payment. Returns the response, and the terms if it asks for one. Throws `wrong_network`. */
  async ask(request: RepeatableRequest): Promise<{ response: Response; accepted?: Requirements }> {
    const response = await request.send()
    const required = response.status === 402 ? response.headers.get(headerNames.required) : null
    if (required === null) return { response }
    await discard(response)
    const { network } = this.#wallet.home
    const accepted = readPaymentRequired(required, network)
    if (accepted) return { response, accepted }
    throw new MupibError('wrong_network', `${request.origin} takes no payments of ${networkId(network)}`)
  }

  async #payAnew(request: RepeatableRequest, limits: FetchLimits): Promise<Fetched> {
    const { response, accepted } = await this.ask(request)
    if (!accepted) return { response }
    const url = request.urlToPay(response, limits.allowsPlainHttp)
    request.signal?.throwIfAborted()
    const paid = { url, request: request.digest }
    const { entry, header } = await this.#wallet.calls.sign(accepted, limits, { ...paid, key: request.key })
    return resultOf(await this.#send(request, { ...paid, entry: entry.number, header }))
  }

  /** Sends the payment of an earlier call again. Returns undefined if that call was not charged, and never will be. */
  async #repeat(request: RepeatableRequest, call: KeyedCall): Promise<Fetched | undefined> {
    const { state, calls } = this.#wallet
    if (call.request !== request.digest)
      throw new MupibError('conflict', 'this idempotency key was used for another method, URL or body')
    const stored = state.entry(call.entry) as PaymentEntry
    const entry = Date.now() > stored.payment.details.deadline ? (await calls.inquire(stored)).entry : stored
    if (entry.state === 'declined') return undefined
    const answer = await this.#send(request, call)
    if (answer.said?.errorReason !== 'not_charged' || !asksAgain(answer.response))
      return { ...(await resultOf(answer)), isRepeat: true }
    // A server whose store was set back may have presented the payment without knowing it, so the auditor has to agree.
    await discard(answer.response)
    const asked = await calls.inquire(answer.entry)
    if (asked.entry.state === 'declined' || asked.problem?.code === 'too_early') return undefined
    throw asked.problem ?? (asked.entry.state === 'open' ? pending(asked.entry) : gone(asked.entry))
  }

  /** Sends a payment until the server says what became of it. Throws `unreachable`, `payment_pending`. */
  async #send(request: RepeatableRequest, call: KeyedCall): Promise<Answer> {
    const backoff = createBackoff({ firstMs: 250, capMs: 2_000 })
    const signal = request.signal ?? new AbortController().signal
    for (let failures = 0; ; await backoff.pause(signal)) {
      this.#wallet.checkOpen()
      const answer = await this.#sendOnce(request, call).catch(async error => {
        if (error?.code !== 'unreachable') throw error
        if (++failures === attemptsMax) throw await this.#undecided(request, call, error)
      })
      if (!answer) continue
      if (answer.said?.errorReason !== 'settlement_pending') return answer
      await discard(answer.response)
      if (Date.now() > answer.entry.payment.details.deadline)
        throw await this.#undecided(request, call, pending(answer.entry))
    }
  }

  async #sendOnce(request: RepeatableRequest, call: KeyedCall): Promise<Answer> {
    const { state, calls } = this.#wallet
    const response = await request.sendPaid(call.url, call.header)
    this.#wallet.checkOpen()
    await state.written()
    const entry = state.entry(call.entry) as PaymentEntry
    const said = saidAbout(entry, response)
    if (!said && transientStatuses.includes(response.status)) {
      await discard(response)
      throw new MupibError(
        'unreachable',
        `${request.origin} answers ${response.status}, and says nothing of the payment`,
      )
    }
    return { response, said, entry: said?.extra ? await calls.hear(entry, said.extra) : entry }
  }

  /**
   * Returns the error for a call that may be charged although it has brought no response. If the call has no idempotency
   * key, it gets one now, so that the caller can still fetch what it pays for.
   */
  async #undecided(request: RepeatableRequest, call: KeyedCall, cause: MupibError): Promise<MupibError> {
    const { store } = this.#wallet.state
    const idempotencyKey = request.idempotencyKey ?? randomUUID()
    if (request.key === undefined) await store.write([store.putKeyedCall(keyDigest(idempotencyKey), call)])
    const hint = `the call may be charged; repeat it with the idempotency key ${idempotencyKey}, and it is paid only once`
    return new MupibError(cause.code, cause.message, { ...cause.fields, hint, idempotencyKey, cause })
  }
}

/** Frees the connection of a response that nobody will read. */
const discard = async (response: Response): Promise<void> => response.body?.cancel().catch(() => {})

const asksAgain = ({ status, headers }: Response): boolean => status === 402 && headers.has(headerNames.required)

/** Returns what a response says about this payment. A header that cannot be read says nothing, like a missing one. */
function saidAbout({ digest }: PaymentEntry, { headers }: Response): PaymentResponse | undefined {
  try {
    const said = readPaymentResponse(headers.get(headerNames.response) ?? '')
    return said.transaction === '' || said.transaction === digest ? said : undefined
  } catch {
    return undefined
  }
}

const pending = ({ digest }: PaymentEntry): MupibError =>
  new MupibError('payment_pending', 'the auditor has not decided the payment yet', { payment: digest })

const gone = ({ digest, vendor }: PaymentEntry): MupibError =>
  new MupibError('response_gone', `the call is paid, and ${vendor.name} no longer has its response`, {
    hint: 'ask the vendor for a refund, or pay again with another idempotency key',
    payment: digest,
  })

/** Returns the handler's response, or throws what the paywall has answered in its place. */
async function resultOf({ response, entry, said }: Answer): Promise<Fetched> {
  const isDeclined = said?.errorReason === 'payment_declined'
  const isRefused = !said?.success && (isDeclined || asksAgain(response))
  if (!isRefused && !said?.extra?.responseGone) return { response, entry }
  await discard(response)
  if (!isRefused || entry.state === 'delivered' || entry.state === 'claim') throw gone(entry)
  const reason = entry.authorization?.statement.reason || (said?.extra?.reason ?? said?.errorReason)
  const why = reason ? ` (${reason.slice(0, 64)})` : ''
  const deadline = isoTime(entry.payment.details.deadline)
  const fields = {
    payment: entry.digest,
    reason,
    ...(entry.state === 'open' && { hint: `its tokens come back after ${deadline}` }),
  }
  if (isDeclined) throw new MupibError('payment_declined', `the payment was declined${why}`, fields)
  if (said?.errorReason === 'not_charged')
    throw new MupibError('payment_required', `the call has failed${why}, and is not charged`, fields)
  throw new MupibError('refused', `${entry.vendor.name} does not take the payment${why}`, fields)
}
