// The handler of `mupib vendor paywall`: passes each request on to an upstream server, and streams its response back.

import * as http from 'node:http'
import * as https from 'node:https'
import { MupibError } from '../../proto/errors.ts'
import { headerNames } from '../../proto/x402/headers.ts'
import { errorAnswer } from './answers.ts'
import { hopHeaders } from './held-response.ts'
import { resolveDots, splitTarget } from './routes.ts'
import type { CallInfo, Paywall } from './types.ts'

type Request = http.IncomingMessage & { readonly payment?: CallInfo }
type Warn = (message: string) => void

/** Parses the address of an upstream. Throws `usage`. */
export function upstreamOf(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined
  if (url && /^https?:$/.test(url.protocol) && !url.search && !url.hash && !url.username) return url
  throw new MupibError('usage', `"${text}" is no address of an upstream`, { hint: 'such as http://127.0.0.1:3000' })
}

/** Returns the headers of a message without those that describe its connection. */
function endToEnd({ headers }: http.IncomingMessage): http.IncomingHttpHeaders {
  const named = (headers.connection ?? '').toLowerCase().split(/\s*,\s*/)
  // A body without its length would pass for a second request, so no client can have that header dropped.
  const isOfHop = (name: string): boolean =>
    hopHeaders.includes(name) || (named.includes(name) && name !== 'content-length')
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !isOfHop(name)))
}

/** Headers that only the proxy may set. Servers in the style of CGI read other signs in a name as dashes. */
const ownHeaders = /^(mupib[^a-z0-9]|x[^a-z0-9]forwarded[^a-z0-9]|forwarded$|host$|expect$)/
/** Headers with which some frameworks route a request elsewhere than its first line says, and so past its price. */
const rerouting = /^x[^a-z0-9]((http[^a-z0-9])?method([^a-z0-9]override)?|(original|rewrite)[^a-z0-9]url)$/

function upstreamHeaders(request: Request): http.OutgoingHttpHeaders {
  const { headers, socket, payment } = request
  const passed = Object.entries(endToEnd(request)).filter(
    ([name]) => !ownHeaders.test(name) && !rerouting.test(name) && name !== headerNames.signature,
  )
  return {
    ...Object.fromEntries(passed),
    ...(headers['transfer-encoding'] ? { 'transfer-encoding': 'chunked' } : {}),
    'x-forwarded-for': [headers['x-forwarded-for'], socket.remoteAddress].filter(Boolean).join(', '),
    'x-forwarded-host': headers.host ?? '',
    'x-forwarded-proto': 'encrypted' in socket ? 'https' : 'http',
    ...(payment ? { 'mupib-payer': payment.user, 'mupib-payment': payment.payment, 'mupib-price': payment.price } : {}),
  }
}

function sendError(response: http.ServerResponse, status: number, error: MupibError): void {
  const { headers, body } = errorAnswer(status, error)
  response.writeHead(status, headers as http.OutgoingHttpHeaders).end(body)
}

/** Copies a response. `pipe` would stop when the buyer leaves, but a paid response has to be stored for its repeat. */
function copyResponse(answer: http.IncomingMessage, response: http.ServerResponse): void {
  response.writeHead(answer.statusCode!, endToEnd(answer)).flushHeaders()
  answer.on('data', chunk => response.write(chunk) || answer.pause())
  response.on('drain', () => answer.resume())
  answer.on('end', () => response.end())
  answer.on('error', () => response.destroy())
}

function forward(upstream: URL, agent: http.Agent, request: Request, response: http.ServerResponse, warn: Warn): void {
  const path = upstream.pathname.replace(/\/$/, '') + request.url
  const options = { method: request.method, path, headers: upstreamHeaders(request), agent }
  const outgoing = (upstream.protocol === 'https:' ? https : http).request(upstream, options)
  let isAbandoned = false
  const abandon = (): void => {
    isAbandoned = true
    outgoing.destroy()
  }
  const fail = (error: Error): void => {
    if (isAbandoned) return
    abandon()
    warn(`${upstream.origin} has failed: ${error.message}`)
    if (response.headersSent) response.destroy()
    else sendError(response, 502, new MupibError('unreachable', 'the server behind the paywall does not answer'))
  }
  outgoing.on('error', fail)
  outgoing.on('response', answer => {
    if (answer.statusCode! >= 200) copyResponse(answer, response)
    else fail(new Error(`status ${answer.statusCode}`))
  })
  if (request.payment) request.payment.signal.addEventListener('abort', abandon)
  else response.on('close', abandon)
  request.pipe(outgoing)
}

/** Shorter than the time for which usual servers keep an idle connection, so that none is used while it is being closed. */
const idleMs = 1_000

/** Returns the listener of a server that has `wall` in front of an upstream. */
export function proxyTo(upstream: URL, wall: Paywall, warn: Warn): http.RequestListener {
  const agent = new (upstream.protocol === 'https:' ? https : http).Agent({ keepAlive: true, timeout: idleMs })
  return (request, response) => {
    try {
      // The upstream gets the very path that has been priced.
      const { path, query } = splitTarget(request.url ?? '/')
      request.url = resolveDots(path) + query
      wall(request, response, () => forward(upstream, agent, request, response, warn))
    } catch (error) {
      const failure =
        error instanceof MupibError ? error : new MupibError('bad_input', 'the request cannot be passed on')
      sendError(response, 400, failure)
    }
  }
}
