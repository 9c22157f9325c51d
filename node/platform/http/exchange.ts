// Sends an HTTP request and returns the reply. Does not follow redirects, because a service must not send the caller
// to an address of its choosing. All requests here may be repeated, so if the connection closes before any reply, the
// request is sent again.
import * as http from 'node:http'
import * as https from 'node:https'
import { isIP, type Socket } from 'node:net'
import { MupibError } from '../../../proto/errors.ts'
import { notRunningHint } from '../runtime/errors.ts'
import { proxyAgentFor } from './env-proxy.ts'

export interface HttpRequest {
  readonly method: string
  readonly url: URL
  /** Who should answer there, for errors. */
  readonly party?: string | undefined
  readonly headers: Readonly<Record<string, string>>
  readonly body: Uint8Array
  /**
   * Time limit for everything, retries included, in milliseconds. Restarts if the process was suspended when it ran
   * out.
   */
  readonly limitMs: number
  readonly signal: AbortSignal | undefined
  /** Longest accepted body of a reply, in bytes. */
  readonly replyBytesMax: number
}

export interface HttpReply {
  readonly status: number
  readonly headers: http.IncomingHttpHeaders
  readonly body: Uint8Array
}

// services close idle connections after a minute; closing them sooner here saves most retries
// the last option is for applications that use the library; cli/mupib.js gives the reason
const agentOptions = { keepAlive: true, timeout: 45_000, autoSelectFamilyAttemptTimeout: 2_500 } as const
const agents = { http: new http.Agent(agentOptions), https: new https.Agent(agentOptions) }

/** The connection closed, or the service gave up on it, before a reply began. */
class Unanswered extends Error {
  /** That says nothing about the next attempt, so there may be any number of them. */
  readonly isStale: boolean

  constructor(isStale: boolean, cause?: Error) {
    super('the connection was closed', { cause })
    this.isStale = isStale
  }
}

/** If a timer is later than this, the process or its machine was suspended, not busy. */
const suspendedMsMin = 1_000

/** Bytes and pieces that any reply may have, and the bytes for which it may have one more piece. */
const framing = { bytes: 32 * 1024, pieces: 256, bytesPerPiece: 128 } as const

const closedCodes: readonly unknown[] = ['ECONNRESET', 'EPIPE']

/** Returns what to do if a connection has failed, or may have failed, because its two ends disagree about TLS. */
export function tlsHint({ protocol }: URL, error: unknown): string | undefined {
  const { code = '' } = (error ?? {}) as NodeJS.ErrnoException
  // A server with TLS hangs up on a plain request, or sends an alert, which is no HTTP.
  if (protocol === 'http:')
    return error instanceof Unanswered || /^(HPE_INVALID_CONSTANT|UND_ERR_SOCKET)$/.test(code)
      ? 'it has hung up: if it serves TLS, write https:// in its address'
      : undefined
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return 'each host needs a TLS certificate for the name in its address'
  if (/^CERT_(HAS_EXPIRED|NOT_YET_VALID)$/.test(code)) return 'check this clock, or have the TLS certificate renewed'
  if (/CERT|UNABLE_TO_VERIFY/.test(code))
    return 'to trust a private CA, name the PEM file of its certificate in NODE_EXTRA_CA_CERTS'
  return /^(EPROTO|ERR_SSL_)/.test(code) ? 'if it serves no TLS, write http:// in its address' : undefined
}

/** Says why a request got no reply: nobody is there, or TLS stands in the way. */
function unreachable({ url, party }: HttpRequest, cause: NodeJS.ErrnoException): MupibError {
  const hint = tlsHint(url, cause)
  // Logs and reports show only the message, so it names TLS too.
  const guess = hint ? `, perhaps because it serves ${url.protocol === 'http:' ? 'TLS (https://)' : 'no TLS'}` : ''
  const message = /CERT|UNABLE_TO_VERIFY/.test(String(cause.code))
    ? `the TLS certificate of ${url.origin} is refused: ${cause.message}`
    : `${party ? `${party} does not answer` : 'nothing answers'} at ${url.origin}${guess}`
  const ofProxy = proxyAgentFor(url) && "Node's proxy setting is on: check the proxy, or name this host in NO_PROXY"
  return new MupibError('unreachable', message, { hint: hint ?? ofProxy ?? notRunningHint, cause })
}

/** Throws `unreachable`, `timeout`, `too_large` (the reply), and `stopped` if the signal aborts. */
export async function exchange(request: HttpRequest): Promise<HttpReply> {
  const { url, signal } = request
  // what is left of a caller's time may be negative, and then every timer would seem late
  const limitMs = Math.max(0, request.limitMs)
  let failure: MupibError | undefined
  let sent: http.ClientRequest | undefined
  const end = (code: 'stopped' | 'timeout', message: string): void => {
    failure = new MupibError(code, message)
    sent?.destroy(failure)
    // While a proxy's tunnel is being opened, the request has no socket yet, and Node would hold the error back.
    if (!sent?.socket) sent?.emit('error', failure)
  }
  const stop = (): void => end('stopped', `the call of ${url} was ended`)
  let timer: NodeJS.Timeout
  const waitFrom = (start: number): void => {
    timer = setTimeout(() => {
      // A suspended process received nothing meanwhile, so wait again.
      if (performance.now() - start > limitMs + suspendedMsMin) waitFrom(performance.now())
      else if (sent?.socket?.connecting) end('timeout', `${url} takes no connection`)
      else end('timeout', `${url} took the request and did not answer`)
    }, limitMs)
  }
  waitFrom(performance.now())
  if (signal?.aborted) stop()
  signal?.addEventListener('abort', stop)
  try {
    for (let isRetried = false; ; isRetried = true) {
      try {
        if (failure) throw failure
        return await attempt(request, opened => {
          sent = opened
        })
      } catch (error) {
        if (failure) throw failure
        if (error instanceof MupibError) throw error
        // any number of idle connections may have closed meanwhile, but a new one should work
        if (error instanceof Unanswered && (error.isStale || !isRetried)) continue
        throw unreachable(request, error as NodeJS.ErrnoException)
      }
    }
  } finally {
    clearTimeout(timer!)
    signal?.removeEventListener('abort', stop)
  }
}

/** Returns a page that needs no signature. Throws `not_found` unless its status is 200, and as `exchange` does. */
export async function getText(page: string, origin: string, limitMs = 10_000): Promise<string> {
  const url = new URL(page, origin)
  const request = { method: 'GET', url, headers: {}, body: new Uint8Array(), signal: undefined }
  const { status, body } = await exchange({ limitMs, replyBytesMax: 64 * 1024 * 1024, ...request })
  if (status !== 200) throw new MupibError('not_found', `${url} answers ${status}`)
  return new TextDecoder().decode(body)
}

/** Does the same for JSON, whose shape is not checked. */
export const getJson = async <T>(page: string, origin: string, limitMs?: number): Promise<T> =>
  JSON.parse(await getText(page, origin, limitMs)) as T

/**
 * Counts the reads from a connection, and the parts that they hold. HTTP allows any amount of padding around a body,
 * and a piece of one byte costs as much time and memory as hundreds of bytes in one. Most reads hold one part, so the
 * two are not added up.
 */
function createMeter(bodyBytesMax: number, refuse: (what: string) => void) {
  let reads = 0
  let parts = 0
  let received = 0
  let bytesMax: number = framing.bytes
  const check = (pieces: number): void => {
    if (received > bytesMax) refuse('with too much padding')
    else if (pieces > framing.pieces + received / framing.bytesPerPiece) refuse('in too many pieces')
  }
  return {
    onData({ length }: Buffer): void {
      received += length
      check(++reads)
    },
    onPart: (): void => check(++parts),
    /** From now on, the body may follow. */
    onHead(): void {
      bytesMax += 2 * bodyBytesMax
    },
  }
}

/** Bytes that Node's parser gets at once. */
const sliceBytes = 4 * 1024

/** A connection may come from the pool without ever having been used, if its first request was stopped in time. */
const sliced = new WeakSet<Socket>()

/**
 * Feeds the HTTP parser `sliceBytes` at a time, and stops once the socket is destroyed. A single read can hold 10,000 tiny
 * chunks or replies.
 */
function readInSlices(socket: Socket): void {
  if (sliced.has(socket)) return
  sliced.add(socket)
  const emit = socket.emit.bind(socket) as (type: string | symbol, ...given: unknown[]) => boolean
  socket.emit = (type: string | symbol, ...given: unknown[]) => {
    if (type !== 'data') return emit(type, ...given)
    const read = given[0] as Buffer
    for (let at = 0; at < read.length && !socket.destroyed; at += sliceBytes)
      emit(type, read.subarray(at, at + sliceBytes))
    return true
  }
}

/** Ends a connection on which something arrives that nobody asked for. */
function cutIdle(this: Socket): void {
  this.destroy()
}

/** The kernel doubles its pauses between attempts (RFC 6298), and would notice up to a minute late that a line is back. */
const connectLimitMs = 8_000

/** Has the request begin again if no connection comes about. The time for finding the address does not count. */
function limitConnecting(request: http.ClientRequest, socket: Socket): void {
  const start = (): void => {
    const timer = setTimeout(() => request.destroy(new Unanswered(true)), connectLimitMs).unref()
    for (const end of ['connect', 'close']) socket.once(end, () => clearTimeout(timer))
  }
  if (isIP(request.host)) start()
  else socket.once('lookup', start)
}

function attempt(
  { method, url, headers, body, replyBytesMax }: HttpRequest,
  onOpen: (request: http.ClientRequest) => void,
): Promise<HttpReply> {
  return new Promise((resolve, reject) => {
    const { request: open } = url.protocol === 'https:' ? https : http
    const agent = proxyAgentFor(url) ?? (url.protocol === 'https:' ? agents.https : agents.http)
    const request = open(url, { method, agent, headers: { ...headers, 'content-length': body.length } })
    onOpen(request)
    request.on('error', (error: NodeJS.ErrnoException) =>
      reject(closedCodes.includes(error.code) ? new Unanswered(request.reusedSocket, error) : error),
    )
    // without a listener, Node drops the connection and reports nothing, not even if the request is destroyed
    request.once('upgrade', (_response, socket) => {
      socket.destroy()
      reject(new Error('the service switches protocols'))
    })
    const refuse = (what: string): void => {
      // what was read already is still parsed
      if (request.destroyed) return
      reject(new MupibError('too_large', `${url} answers ${what}`))
      request.destroy()
    }
    const { onData, onPart, onHead } = createMeter(replyBytesMax, refuse)
    request.once('socket', socket => {
      readInSlices(socket)
      if (socket.connecting) limitConnecting(request, socket)
      socket.off('data', cutIdle).prependListener('data', onData)
    })
    request.on('information', onPart)
    request.once('response', response => {
      onHead()
      if (response.statusCode === 408) {
        reject(new Unanswered(request.reusedSocket))
        // if the connection were kept, the service could have the request repeated on it without end
        request.destroy()
        return
      }
      const chunks: Buffer[] = []
      let bytes = 0
      response.on('data', (chunk: Buffer) => {
        chunks.push(chunk)
        bytes += chunk.length
        if (bytes > replyBytesMax) refuse(`more than ${replyBytesMax} bytes`)
      })
      // counted as they are parsed: the events come only after the whole read
      const push = response.push.bind(response)
      response.push = part => {
        onPart()
        return push(part)
      }
      response.on('error', reject)
      response.once('end', () => {
        if (request.writableFinished) request.socket?.off('data', onData).on('data', cutIdle)
        // the service may never read the rest, and no time limit runs any more
        else request.destroy()
        resolve({ status: response.statusCode ?? 0, headers: response.headers, body: Buffer.concat(chunks) })
      })
    })
    request.end(body)
  })
}
