// The handler of `mupib vendor paywall`: passes each request on to an upstream server, and streams its response back.

import * as http from 'node:http'
import * as https from 'node:https'
import type { Readable } from 'node:stream'
import { MupibError } from '../../../../proto/errors.ts'
import { proxyAgentFor } from '../../../platform/http/env-proxy.ts'
import { createLru } from '../../../platform/runtime/lru.ts'
import { type Charges, chargesOf } from '../../tabs/paywall/charges.ts'
import { errorAnswer, failureAnswer } from './answers.ts'
import { TokenCharge, type TokenPrices, type TokenSale } from './llm/per-token.ts'
import { originForClient } from './origin.ts'
import { resolveDots, splitTarget } from './paths.ts'
import { folderOf, type ProxiedRequest, requestHeaders, responseHeaders } from './proxy-headers.ts'
import { endAfterUpload, sendAnswer } from './sending.ts'
import type { Paywall, PaywallOptions } from './types.ts'
import { type CostReader, namesCharge, UpstreamCharge } from './upstream-charge.ts'
import type { UpstreamHeaders } from './upstream-headers.ts'

type Warn = (message: string) => void

interface Upstream {
  readonly url: URL
  readonly agent: http.Agent
  readonly trustsProxy: boolean
  readonly perToken: TokenSale | undefined
  readonly headers: UpstreamHeaders | undefined
  readonly warn: Warn
}

/** Parses the address of an upstream. Throws `usage`, and does not quote the text, which may hold a password or a key. */
export function upstreamOf(text: string): URL {
  const url = URL.parse(text)
  if (url && /^https?:$/.test(url.protocol) && !url.search && !url.hash && !url.username && !url.password) return url
  throw new MupibError('usage', 'the address has to be an HTTP URL without a password or a query', {
    hint: 'such as http://127.0.0.1:3000; `vendor paywall` takes credentials with --upstream-headers',
  })
}

const protocolOf = (url: URL) => (url.protocol === 'https:' ? https : http)

/** One request on its way to the upstream, and its answer on the way back. */
class Forwarded {
  readonly #upstream: Upstream
  readonly #response: http.ServerResponse
  readonly #outgoing: http.ClientRequest
  /** These two are set if the price is `upTo`. */
  readonly #charges: Charges | undefined
  #cost: CostReader | undefined
  #answer: http.IncomingMessage | undefined
  #body: Readable | undefined
  #hasBuyerLeft = false
  #isAbandoned = false

  constructor(upstream: Upstream, request: ProxiedRequest, response: http.ServerResponse) {
    const { url, agent, trustsProxy, perToken } = upstream
    const { method, payment } = request
    const path = method === 'OPTIONS' && request.url === '*' ? '*' : folderOf(url) + request.url
    const charges = chargesOf(payment)
    const log = (text: string): void => upstream.warn(`${method} ${splitTarget(request.url!).path}: ${text}`)
    const tokens = charges && perToken && new TokenCharge(charges, perToken, request, splitTarget(path).path, log)
    if (upstream.headers && method === 'TRACE')
      throw new MupibError('bad_input', "TRACE would show the seller's headers")
    const headers = requestHeaders(request, trustsProxy, upstream.headers, tokens?.body)
    this.#upstream = upstream
    this.#response = response
    this.#charges = charges
    this.#cost = tokens ?? (charges && new UpstreamCharge(charges, log))
    // If time runs out while the proxy reads on for a usage, the call costs what has been counted, and not its maximum.
    if (tokens) charges.onLastChance = () => this.#cost!.stop()
    const outgoing = protocolOf(url).request(url, { method, path, headers, agent: proxyAgentFor(url) ?? agent })
    this.#outgoing = outgoing
    outgoing.on('error', error => this.#answer?.complete || this.#fail(error))
    outgoing.on('response', answer => {
      try {
        // An upstream may hang up on an upload that it has answered, or send bytes beyond the end of its answer.
        answer.on('error', error => answer.complete || this.#fail(error))
        // A redirect or an error has used no tokens, and an upstream that names its charge knows best.
        if (tokens && (answer.statusCode! >= 300 || namesCharge(answer))) this.#cost = new UpstreamCharge(charges!, log)
        this.#copy(answer)
      } catch (error) {
        this.#fail(error as Error, "has sent a faulty response; the seller's log says why")
      }
    })
    outgoing.on('close', () => {
      // Node reports no error if the upstream switches protocols unasked.
      if (!this.#answer) this.#fail(new Error('no response'))
      // The rest of an upload would otherwise block the client's connection.
      request.unpipe(outgoing).resume()
    })
    if (payment) payment.signal.addEventListener('abort', () => this.#buyerLeft())
    else response.on('close', () => this.#abandon())
    if (tokens) outgoing.end(tokens.body)
    else if (headers['content-length'] || headers['transfer-encoding']) request.pipe(outgoing)
    else outgoing.end()
  }

  /** `pipe` would stop when the buyer leaves, but a paid response has to be stored for its repeat. */
  #copy(answer: http.IncomingMessage): void {
    const response = this.#response
    const { url, trustsProxy } = this.#upstream
    const { statusCode = 0, statusMessage = '' } = answer
    if (statusCode < 200) throw new Error(`status ${statusCode}`)
    const headers = responseHeaders(answer, url, originForClient(response.req, trustsProxy))
    const body = statusCode < 400 && this.#cost ? this.#cost.read(answer, headers) : answer
    if (body !== answer) body.on('error', error => this.#fail(error))
    // Node reads control characters in a reason phrase, but refuses to write them.
    response.statusMessage = statusMessage.replace(/[^\t\x20-\x7e\x80-\xff]/g, '')
    response.writeHead(statusCode, headers)
    // Sends the head now. `flushHeaders` would encode its bytes beyond ASCII a second time.
    response.write(Buffer.alloc(0))
    body.on('data', chunk => {
      const hasRoom = response.write(chunk) || response.destroyed
      // The chunk may show that reading on has become useless.
      if (this.#hasBuyerLeft) this.#buyerLeft()
      else if (!hasRoom) body.pause()
    })
    response.on('drain', () => body.resume())
    body.on('end', () => {
      if ('content-length' in headers) endAfterUpload(response)
      else response.end()
      this.#charges?.complete()
    })
    this.#answer = answer
    this.#body = body
    if (this.#hasBuyerLeft) this.#buyerLeft()
  }

  /** Stops the upstream, unless the call's cost is still to come. A buyer could otherwise hang up just before that. */
  #buyerLeft(): void {
    const charges = this.#charges
    this.#hasBuyerLeft = true
    if (charges && !charges.isFinal && this.#cost!.readsOn) {
      charges.onFinal = () => this.#abandon()
      return void this.#body?.resume()
    }
    this.#abandon()
    this.#cost?.stop()
    charges?.complete()
  }

  #abandon(): void {
    this.#isAbandoned = true
    this.#outgoing.destroy()
  }

  #fail(error: Error, how = 'does not answer'): void {
    if (this.#isAbandoned) return
    this.#abandon()
    this.#upstream.warn(`${this.#upstream.url.origin} has failed: ${error.message}`)
    if (this.#answer) this.#cost?.stop()
    const failure = new MupibError('unreachable', `the server behind the paywall ${how}`)
    sendAnswer(this.#response, failureAnswer(this.#response.req, 502, failure))
    this.#charges?.complete()
  }
}

/** Shorter than the time for which usual servers keep an idle connection, so that none is used while it is being closed. */
const idleMs = 1_000

export interface ProxySettings extends Pick<PaywallOptions, 'trustProxy'> {
  /** Sells the routes with `upTo` by the tokens that an LLM server reports. */
  readonly perToken?: TokenPrices | undefined
  /** The upstream gets these in place of a client's headers of the same names. */
  readonly headers?: UpstreamHeaders | undefined
}

/** Returns the listener of a server that has `wall` in front of an upstream. Give it the `trustProxy` that `wall` has. */
export function proxyTo(url: URL, wall: Paywall, warn: Warn, settings: ProxySettings = {}): http.RequestListener {
  const agent = new (protocolOf(url).Agent)({ keepAlive: true, timeout: idleMs })
  const upstream: Upstream = {
    url,
    agent,
    warn,
    perToken: settings.perToken && { ...settings.perToken, refusedUntil: createLru(10_000) },
    headers: settings.headers,
    trustsProxy: settings.trustProxy === true,
  }
  return (request, response) => {
    const refusing = (step: () => unknown): void => {
      try {
        step()
      } catch (error) {
        const failure =
          error instanceof MupibError ? error : new MupibError('bad_input', 'the request cannot be passed on')
        sendAnswer(response, errorAnswer(400, failure))
      }
    }
    refusing(() => {
      // The upstream gets the very path that has been priced.
      const { path, query } = splitTarget(request.url ?? '/')
      request.url = resolveDots(path) + query
      wall(request, response, () => refusing(() => new Forwarded(upstream, request, response)))
    })
  }
}
