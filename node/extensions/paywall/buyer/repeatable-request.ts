// An HTTP request whose body is in memory, so that it can be sent first without and then with a payment. It also decides
// where that payment may go: whoever reads the header can fetch the response that it pays for.
import { type Digest, sha256Hex } from '../../../../proto/crypto/hash.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { headerNames } from '../../../../proto/x402/headers.ts'
import { itemOf } from '../../../../proto/x402/item.ts'
import { tlsHint } from '../../../platform/http/exchange.ts'
import { isThisMachine } from '../../../platform/http/this-machine.ts'
import { asksAgain, discard } from './paid-answer.ts'
import { patientFetch } from './patient-fetch.ts'
import type { PaidRequestInit } from './public-types.ts'

/** Returns the form in which an idempotency key is stored. */
export const keyDigest = (idempotencyKey: string): Digest => sha256Hex(Buffer.from(idempotencyKey))

/**
 * The headers that SDKs and tracers change from one attempt of a call to the next. `baggage` and correlation ids are not
 * among them, because backends name their users there.
 */
const attemptHeaders = [
  /(^|-)(retry|retries|attempts?)(-|$)/,
  /^(x-stainless-timeout|amz-sdk-(request|invocation-id))$/,
  /^(traceparent|tracestate|sentry-trace|b3|newrelic|x-cloud-trace-context|x-(b3|datadog)-.*)$/,
  /(^|-)(request|trace|span)-id$/,
]

/** With these codes, Node's fetch refuses a header such as `Expect` before it sends anything. */
const unsentCodes: readonly unknown[] = ['UND_ERR_INVALID_ARG', 'UND_ERR_NOT_SUPPORTED']

const digestOf = (...parts: readonly unknown[]): Digest => sha256Hex(Buffer.from(JSON.stringify(parts)))

/** Replaces the random boundary of an encoded form by a hash of the form, so that a retry has the same bytes. */
function fixBoundary(headers: Headers, body: Buffer): void {
  const type = headers.get('content-type') ?? ''
  const random = /^multipart\/form-data; ?boundary=([\w-]{24,64})$/.exec(type)?.[1]
  if (random === undefined) return
  const places: number[] = []
  for (let at = body.indexOf(random); at >= 0; at = body.indexOf(random, at + random.length)) places.push(at)
  for (const at of places) body.fill(0, at, at + random.length)
  const fixed = sha256Hex(body).slice(0, random.length)
  for (const at of places) body.write(fixed, at)
  headers.set('content-type', type.replace(random, fixed))
}

/** Gives the call of a command an idempotency key, which the command's repeat finds again. */
interface CallAttempt {
  readonly key: Digest
  /** Stores the key. It is called before anything pays. */
  store(): void
}

export type RequestOptions = PaidRequestInit & { readonly attempt?: CallAttempt }

export class RepeatableRequest {
  /** Set only if the request has no key of its own. */
  readonly attempt: CallAttempt | undefined
  readonly idempotencyKey: string | undefined
  /** Digest of the idempotency key, from the option or else from the header. */
  readonly key: Digest | undefined
  /** Digest of method, URL and body. */
  readonly digest: Digest
  readonly origin: string
  readonly signal: AbortSignal | undefined
  readonly url: string
  readonly #parsed: URL
  readonly #body: Uint8Array
  readonly #init: RequestInit & { readonly method: string; readonly headers: Headers }
  #fingerprint: Digest | undefined

  private constructor(
    request: Request,
    body: Buffer<ArrayBuffer> | null,
    { idempotencyKey, attempt, ...init }: RequestOptions,
  ) {
    const { url, method, headers, redirect } = request
    this.idempotencyKey = idempotencyKey
    if (body && init.body instanceof FormData) fixBoundary(headers, body)
    this.digest = digestOf(method, url, sha256Hex(body ?? Buffer.alloc(0)))
    this.#parsed = new URL(url)
    this.origin = this.#parsed.origin
    this.signal = init.signal ?? undefined
    this.url = url
    this.#body = body ?? new Uint8Array(0)
    // Node's fetch can send a Blob again after a redirect, but not a buffer.
    this.#init = { ...init, method, headers, redirect, body: body && new Blob([body]) }
    const ownKey = idempotencyKey === undefined ? this.#keyInHeader() : keyDigest(idempotencyKey)
    this.attempt = ownKey ? undefined : attempt
    this.key = ownKey ?? attempt?.key
  }

  /** Takes the arguments of `fetch`. Throws `bad_input`. */
  static async of(input: string | URL | Request, init: RequestOptions = {}): Promise<RepeatableRequest> {
    const { idempotencyKey } = init
    if (idempotencyKey !== undefined && (typeof idempotencyKey !== 'string' || idempotencyKey === ''))
      throw new MupibError('bad_input', 'an idempotency key is a text that is not empty')
    // `Request` refuses this too, but its message repeats the password.
    if (/^\s*https?:\/\/[^/?#]*@/i.test(String(input)))
      throw new MupibError('bad_input', 'a URL cannot hold a name or a password', {
        hint: 'send them in an Authorization header',
      })
    let request: Request
    try {
      request = new Request(input, { ...init, signal: null })
    } catch (cause) {
      throw new MupibError('bad_input', (cause as Error).message, { cause })
    }
    if (!/^https?:/.test(request.url)) throw new MupibError('bad_input', 'a URL begins with http:// or https://')
    const signal = init.signal ?? (input instanceof Request ? input.signal : null)
    return new RepeatableRequest(request, request.body && Buffer.from(await request.arrayBuffer()), { ...init, signal })
  }

  get method(): string {
    return this.#init.method
  }

  get #isReadOnly(): boolean {
    return this.method === 'GET' || this.method === 'HEAD'
  }

  /** The item that a paywall computes for this request, unless a proxy rewrites its URL. */
  get item(): string {
    const { origin, pathname: path, search } = this.#parsed
    return itemOf({ method: this.method, url: origin + path + search, path, body: this.#body })
  }

  /** Digest of all that two attempts of one call have in common: method, URL, body and most headers. */
  get fingerprint(): Digest {
    const isLasting = ([name = '']: string[]): boolean => !attemptHeaders.some(pattern => pattern.test(name))
    this.#fingerprint ??= digestOf(this.digest, [...this.#init.headers].filter(isLasting))
    return this.#fingerprint
  }

  /** The key as the seller gets it. It covers the headers, so that users of one wallet never share a stored response. */
  get identifier(): Digest | undefined {
    return this.idempotencyKey === undefined ? this.key : digestOf(this.key, this.fingerprint)
  }

  /**
   * Returns the key that an `Idempotency-Key` header stands for. It holds only for attempts of one call, because two
   * callers may choose the same value, and any header may be the one that tells them apart.
   */
  #keyInHeader(): Digest | undefined {
    return this.#init.headers.get('idempotency-key') ? this.fingerprint : undefined
  }

  /** Throws `unreachable`, `bad_input`, or the signal's reason. */
  send(): Promise<Response> {
    return this.#fetch(this.url, this.#init)
  }

  /** Like `send`, but follows no redirect, because the payment would go along. */
  sendPaid(url: string, header: string): Promise<Response> {
    const headers = [...this.#init.headers].filter(([name]) => name !== headerNames.signature)
    headers.push([headerNames.signature, header])
    return this.#fetch(url, { ...this.#init, headers, redirect: 'manual' })
  }

  /**
   * Sends the payment of an earlier call that has no stored target. A call of 0.6.0 or earlier has lost its target
   * (old-urls.ts), so the wallet follows its free redirects once more.
   */
  async sendPaidAgain(header: string): Promise<Response> {
    const response = await this.sendPaid(this.url, header)
    const { status, headers } = response
    if (status < 300 || status >= 400 || headers.has(headerNames.response) || !this.#isReadOnly) return response
    const followed = await this.send()
    await discard(followed)
    // A redirect that ends without a price is a gateway's, and its login page must not pass for the paid response.
    if (!asksAgain(followed) || !followed.redirected || new URL(followed.url).origin !== this.origin) return response
    await discard(response)
    return this.sendPaid(followed.url, header)
  }

  async #fetch(url: string, init: RequestInit): Promise<Response> {
    try {
      return await patientFetch(url, init)
    } catch (cause) {
      this.signal?.throwIfAborted()
      const reason = ((cause as Error).cause ?? cause) as Error & { readonly code?: unknown }
      if (unsentCodes.includes(reason.code))
        throw new MupibError('bad_input', `fetch does not send this request: ${reason.message}`, { cause })
      const message = `no answer from ${this.origin}${reason.message ? `: ${reason.message}` : ''}`
      const hint = tlsHint(new URL(url), reason)
      throw new MupibError('unreachable', message, { cause, ...(hint && { hint }) })
    }
  }

  /** Returns the URL that has answered 402, or else the request's own. Throws `refused` if a payment must not go there. */
  urlToPay(answer: Response | undefined, allowsPlainHttp: boolean): string {
    const url = answer?.redirected ? new URL(answer.url) : this.#parsed
    // A redirect may have changed the method, and the request's own headers are not meant for another server.
    if (answer?.redirected && (url.origin !== this.origin || !this.#isReadOnly))
      throw new MupibError('refused', `the request was redirected to ${url.href}, which asks for a payment`, {
        hint: 'call that URL if you want to pay there',
      })
    if (url.protocol === 'http:' && !isThisMachine(url) && !allowsPlainHttp)
      throw new MupibError('refused', `${url.origin} asks for a payment without TLS`, {
        hint: 'use https; in a network that you trust, set allowPlainHttp (--allow-plain-http)',
      })
    return url.href
  }
}
