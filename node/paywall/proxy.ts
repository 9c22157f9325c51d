// The handler of `mupib vendor paywall`: passes each request on to an upstream server, and streams its response back.

import * as http from 'node:http'
import * as https from 'node:https'
import { MupibError } from '../../proto/errors.ts'
import { errorAnswer } from './answers.ts'
import { originForClient } from './origin.ts'
import { resolveDots, splitTarget } from './paths.ts'
import { folderOf, type ProxiedRequest, requestHeaders, responseHeaders } from './proxy-headers.ts'
import { defaultTimeoutSeconds } from './seller.ts'
import { endAfterUpload, sendAnswer } from './sending.ts'
import type { Paywall, PaywallOptions } from './types.ts'
import { isCharging, UpstreamCharge } from './upstream-charge.ts'

type Warn = (message: string) => void

interface Upstream {
  readonly url: URL
  readonly agent: http.Agent
  readonly trustsProxy: boolean
  /** How long the paywall waits for a final charge after the buyer has left, in milliseconds. */
  readonly readOnMs: number
  readonly warn: Warn
}

/** Parses the address of an upstream. Throws `usage`. */
export function upstreamOf(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined
  if (url && /^https?:$/.test(url.protocol) && !url.search && !url.hash && !url.username) return url
  throw new MupibError('usage', `"${text}" is no address of an upstream`, { hint: 'such as http://127.0.0.1:3000' })
}

const protocolOf = (url: URL) => (url.protocol === 'https:' ? https : http)

/** Copies a response. `pipe` would stop when the buyer leaves, but a paid response has to be stored for its repeat. */
function copyResponse(upstream: Upstream, answer: http.IncomingMessage, response: http.ServerResponse): void {
  const { statusCode = 0, statusMessage = '' } = answer
  if (statusCode < 200) throw new Error(`status ${statusCode}`)
  const headers = responseHeaders(answer, upstream.url, originForClient(response.req, upstream.trustsProxy))
  // Node reads control characters in a reason phrase, but refuses to write them.
  response.statusMessage = statusMessage.replace(/[^\t\x20-\x7e\x80-\xff]/g, '')
  response.writeHead(statusCode, headers)
  // Sends the head now. `flushHeaders` would encode its bytes beyond ASCII a second time.
  response.write(Buffer.alloc(0))
  answer.on('data', chunk => response.write(chunk) || response.destroyed || answer.pause())
  response.on('drain', () => answer.resume())
  answer.on('end', () => ('content-length' in headers ? endAfterUpload(response) : response.end()))
}

/** Reads an answer that nobody gets any more. A buyer could otherwise hang up just before the trailer with its cost. */
function readOn(answer: http.IncomingMessage, limitMs: number, abandon: () => void): void {
  const timer = setTimeout(abandon, limitMs).unref()
  answer.once('close', () => clearTimeout(timer)).resume()
}

function forward(upstream: Upstream, request: ProxiedRequest, response: http.ServerResponse): void {
  const { url, agent, trustsProxy, warn } = upstream
  const { method, payment } = request
  const path = method === 'OPTIONS' && request.url === '*' ? '*' : folderOf(url) + request.url
  const outgoing = protocolOf(url).request(url, { method, path, headers: requestHeaders(request, trustsProxy), agent })
  let answer: http.IncomingMessage | undefined
  let charge: UpstreamCharge | undefined
  let isAbandoned = false
  const abandon = (): void => {
    isAbandoned = true
    outgoing.destroy()
  }
  const fail = (error: Error, how = 'does not answer'): void => {
    // An upstream may hang up on an upload that it has answered, or send bytes beyond the end of its answer.
    if (isAbandoned || answer?.complete) return
    abandon()
    warn(`${url.origin} has failed: ${error.message}`)
    const failure = new MupibError('unreachable', `the server behind the paywall ${how}`)
    sendAnswer(response, errorAnswer(502, failure))
  }
  outgoing.on('error', fail)
  outgoing.on('response', incoming => {
    try {
      incoming.on('error', fail)
      // Before the copy, so that the charge is final when the response ends.
      if (isCharging(payment)) charge = new UpstreamCharge(payment, incoming, text => warn(`${url.origin}: ${text}`))
      copyResponse(upstream, incoming, response)
      answer = incoming
    } catch (error) {
      fail(error as Error, "has sent a faulty response; the seller's log says why")
    }
  })
  outgoing.on('close', () => {
    // Node reports no error if the upstream switches protocols unasked.
    if (!answer) fail(new Error('no response'))
    // The rest of an upload would otherwise block the client's connection.
    request.unpipe(outgoing).resume()
  })
  const buyerLeft = (): void => {
    if (answer && charge?.awaitsTrailer) readOn(answer, upstream.readOnMs, abandon)
    else abandon()
    // The head has told the cost, which the end makes final.
    if (charge?.awaitsTrailer === false) response.end()
  }
  if (payment) payment.signal.addEventListener('abort', buyerLeft)
  else response.on('close', abandon)
  request.pipe(outgoing)
}

/** Shorter than the time for which usual servers keep an idle connection, so that none is used while it is being closed. */
const idleMs = 1_000

/** Returns the listener of a server that has `wall` in front of an upstream. Give it the options that `wall` has. */
export function proxyTo(url: URL, wall: Paywall, warn: Warn, options: PaywallOptions = {}): http.RequestListener {
  const agent = new (protocolOf(url).Agent)({ keepAlive: true, timeout: idleMs })
  const readOnMs = 1_000 * (options.timeoutSeconds ?? defaultTimeoutSeconds)
  const upstream: Upstream = { url, agent, warn, readOnMs, trustsProxy: options.trustProxy === true }
  return (request, response) => {
    try {
      // The upstream gets the very path that has been priced.
      const { path, query } = splitTarget(request.url ?? '/')
      request.url = resolveDots(path) + query
      wall(request, response, () => forward(upstream, request, response))
    } catch (error) {
      const failure =
        error instanceof MupibError ? error : new MupibError('bad_input', 'the request cannot be passed on')
      sendAnswer(response, errorAnswer(400, failure))
    }
  }
}
