// Writes responses so that they arrive: with the very bytes of their headers, and although the client is still uploading.

import type { OutgoingHttpHeaders, ServerResponse } from 'node:http'
import { finished } from 'node:stream/promises'
import { atMost } from '../../../platform/runtime/timers.ts'
import type { StoredResponse } from './call-store.ts'

/** Headers that describe one connection. They are neither stored nor passed on. */
export const hopHeaders: readonly string[] = [
  'connection',
  'keep-alive',
  'proxy-authenticate',
  'proxy-authorization',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
]

/** Headers that gateways and CDNs obey in place of `Cache-Control` (RFC 9213). */
const gatewayCaching = /^(.+-cache-control|(surrogate|edge)-control|x-accel-expires)$/

/** How long a client that has its answer may go on uploading, in milliseconds. */
const lingerMs = 30_000

export function setHeaders(response: ServerResponse, headers: OutgoingHttpHeaders | StoredResponse['headers']): void {
  for (const [name, value] of Object.entries(headers)) if (value !== undefined) response.setHeader(name, value)
}

/** A server with `rejectNonStandardBodyWrites` throws if any other response is given a body, even an empty one. */
export const hasBody = ({ req }: ServerResponse, status: number): boolean =>
  req.method !== 'HEAD' && status !== 204 && status !== 304

/**
 * Completes the headers of a response that is meant for one client, and has this length if it is whole. Call `writeHead`
 * next: Node would garble a `Content-Disposition` beyond ASCII, or throw, if it knew the length by then.
 */
export function finishHeaders(response: ServerResponse, status: number, wholeBytes?: number): void {
  for (const name of response.getHeaderNames()) if (gatewayCaching.test(name)) response.removeHeader(name)
  const isChunked = response.hasHeader('transfer-encoding') || response.hasHeader('trailer')
  const length =
    response.getHeader('content-length') ?? (hasBody(response, status) && !isChunked ? wholeBytes : undefined)
  if (length === undefined) return
  response.removeHeader('content-length')
  response.setHeader('Content-Length', length)
}

/**
 * Ends a response whose head states its length, once the rest of its request is read and dropped. If the connection closed
 * under a client that is still uploading, that client would see a reset in place of the response.
 */
export function endAfterUpload(response: ServerResponse, body?: Uint8Array): void {
  const { req: request } = response
  if (request.complete !== false) return void response.end(body)
  if (body) response.write(body)
  const uploaded = finished(request.unpipe().resume(), { writable: false }).catch(() => {})
  void atMost(lingerMs, uploaded).then(() => response.end())
}

/** Sends an answer of the paywall's own, or a stored one. Cuts the connection if another response has begun. */
export function sendAnswer(response: ServerResponse, { status, headers, body }: StoredResponse): void {
  if (response.headersSent) return void response.destroy()
  setHeaders(response, headers)
  finishHeaders(response, status, body.length)
  response.writeHead(status)
  endAfterUpload(response, hasBody(response, status) ? body : undefined)
}
