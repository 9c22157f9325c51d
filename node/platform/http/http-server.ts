// Shared by all HTTP servers: they cut off slow senders, and limit the number of connections.
import { type IncomingMessage, Server } from 'node:http'
import type { Socket } from 'node:net'
import { type Duplex, PassThrough } from 'node:stream'
import ajvCompiler from '@fastify/ajv-compiler'
import type { FastifyRequest } from 'fastify'
import { MupibError } from '../../../proto/errors.ts'
import { connectionsMax } from '../runtime/connections-max.ts'
import { isLoopback } from './listening.ts'

type Compile = ReturnType<ReturnType<typeof ajvCompiler>>

const build = ajvCompiler()
const builders = new Map<string, Compile>()
const compiled = new Map<string, ReturnType<Compile>>()

/**
 * Fastify's factory of validators, but equal schemas are compiled only once in a process. That takes milliseconds, and
 * many routes and servers have the same ones.
 */
function buildValidator(schemas: unknown, options: unknown): Compile {
  const kind = JSON.stringify([schemas, options])
  const compile = builders.getOrInsertComputed(kind, () => build(schemas as never, options as never))
  return (route => {
    const name = kind + JSON.stringify((route as { schema: unknown }).schema)
    return compiled.getOrInsertComputed(name, () => compile(route))
  }) as Compile
}

/** Options for Fastify; times in milliseconds. */
export const httpServerOptions = {
  forceCloseConnections: true,
  keepAliveTimeout: 60_000,
  /** For a request with its body. */
  requestTimeout: 60_000,
  /** Our schemas are not checked against the schema of schemas, which takes 50 ms at a start. */
  ajv: { customOptions: { validateSchema: false } },
  schemaController: { compilersFactory: { buildValidator } },
  http: { headersTimeout: 10_000, connectionsCheckingInterval: 5_000 },
} as const

/**
 * Refuses requests that another site made the browser send. A name that somebody points at this machine (DNS
 * rebinding) is not a name of loopback, and a page from elsewhere has another origin. Throws `permission`.
 */
export function checkSource({ headers }: Pick<FastifyRequest, 'headers'>): void {
  const { host, origin, 'sec-fetch-site': site = 'none', 'sec-fetch-mode': mode } = headers
  if (host === undefined || !isLoopback(host))
    throw new MupibError('permission', 'this server answers to loopback addresses only', {
      hint: 'a proxy has to send 127.0.0.1 as the Host header',
    })
  // a request for an image or a script names no origin
  const isEmbedded = mode === 'no-cors' && site !== 'same-origin' && site !== 'none'
  if (isEmbedded || (origin !== undefined && origin !== `http://${host}`))
    throw new MupibError('permission', 'this server answers to its own page only')
}

/** How fast a server discards the bodies of all requests that it has answered without reading them. */
const discardedBytesPerMs = 4_000
/** How far behind it may be with that. Each request that waits keeps its buffers, even after its connection has closed. */
const discardBacklogMs = 2_000

/**
 * Discards unread bodies at a limited rate; Node would read them as fast as anybody sends. Closing the connection
 * instead could take the refusal from an honest caller that is still sending.
 */
function discardSlowly(server: Server): void {
  let freeAt = 0
  server.on('request', (request, response) =>
    response.prependListener('finish', () => {
      if (request.complete) return
      // Node leaves a body alone once somebody has begun to read it
      request.read()
      request.on('data', ({ length }: Buffer) => {
        const now = performance.now()
        if (freeAt - now > discardBacklogMs) return void request.socket.destroy()
        freeAt = Math.max(freeAt, now) + length / discardedBytesPerMs
        request.pause()
        setTimeout(() => request.resume(), freeAt - now).unref()
      })
    }),
  )
}

/** What Node's server adds to a socket. */
interface Parsed {
  readonly parser: {
    onIncoming(request: IncomingMessage, keepAlive: boolean): number
    /** Under `kOnExecute`: called after each read. */
    [hook: number]: ((...given: unknown[]) => void) | undefined
    readonly constructor: { readonly kOnExecute: number }
  }
  /** The response that is under way. */
  readonly _httpMessage?: object | null
}

/** Throws `bug` if this version of Node lacks the private parts that `takePlainRequests` patches. */
function checkParser(): void {
  const socket: PassThrough & Partial<Parsed> = new PassThrough()
  new Server().emit('connection', socket)
  const { parser } = socket
  const isKnown =
    typeof parser?.onIncoming === 'function' && typeof parser[parser.constructor.kOnExecute] === 'function'
  socket.destroy()
  if (isKnown) return
  throw new MupibError('bug', `the HTTP parser of Node ${process.versions.node} is not as mupib's limits need it`, {
    hint: 'use Node 26',
  })
}
checkParser()

/** Header lines at which a request is refused. A browser behind a proxy sends some thirty. */
const headersMax = 100
/** Several times as long as any of our paths. */
const urlCharsMax = 2_048

/** Bytes that may come before the headers of a request are complete. Node's limit leaves out blank lines and spaces. */
const headBytesMax = 64 * 1024

/** Makes Node's parser stop with an error; the caller gets status 400 unless it has an answer, and the connection is closed. */
const stopParsing = -1

/** How long a refused caller has to read its answer, in milliseconds. A close with unread bytes resets the connection. */
const lingerMs = 2_000

/** Answers a request whose body comes in chunks, reads no more of it, and closes the connection. */
function askForLength(socket: Socket): void {
  const error = new MupibError('bad_input', 'a request must state the length of its body', {
    field: 'content-length',
    hint: 'send Content-Length instead of Transfer-Encoding; a proxy has to buffer requests',
  })
  const body = JSON.stringify({ error: error.toJSON() })
  const headers = `connection: close\r\ncontent-type: application/json\r\ncontent-length: ${body.length}`
  socket.pause().end(`HTTP/1.1 411 Length Required\r\n${headers}\r\n\r\n${body}`)
  setTimeout(() => socket.destroy(), lingerMs).unref()
}

/** Keeps Fastify from closing a connection that has its answer from `askForLength`. */
function spareAnswered(server: Server): void {
  for (const close of server.listeners('clientError') as ((error: Error, socket: Duplex) => void)[])
    server.off('clientError', close).on('clientError', (error, socket) => socket.writableEnded || close(error, socket))
}

/**
 * Ends a connection at a request that no client of ours makes, and whose cost no limit of ours would see. Destroying
 * the socket is not enough: Node would go on with the rest of what it has read, which can be thousands of requests.
 */
function takePlainRequests(socket: Socket & Parsed): void {
  const { parser } = socket
  const { onIncoming } = parser
  const { kOnExecute } = parser.constructor
  const onExecute = parser[kOnExecute]
  let [begunAt, bodyBytes] = [0, 0]
  parser[kOnExecute] = (...given) => {
    onExecute?.(...given)
    if (socket.bytesRead > begunAt + bodyBytes + headBytesMax) socket.destroy()
  }
  parser.onIncoming = (request, keepAlive) => {
    // Node queues the response to a pipelined request, and never closes it if the caller hangs up. If the request
    // before has a body, it may have been answered in the middle of the same read.
    if (socket._httpMessage || socket.bytesRead === begunAt) socket.destroy()
    begunAt = socket.bytesRead
    bodyBytes = Number(request.headers['content-length'] ?? 0)
    // Node hides further headers from us, yet obeys them.
    if (request.rawHeaders.length >= 2 * headersMax) return stopParsing
    // The router parses a query before anybody is charged.
    if (request.url!.length > urlCharsMax) return stopParsing
    // Each chunk takes a buffer of its own, even for one byte. Other expectations Node would answer by itself.
    const { 'transfer-encoding': encoding, expect = '100-continue' } = request.headers
    if (encoding !== undefined && !socket.destroyed) askForLength(socket)
    if (socket.destroyed || encoding !== undefined || expect.toLowerCase() !== '100-continue') return stopParsing
    return onIncoming(request, keepAlive)
  }
}

/**
 * Limits the connections of a server. When there are too many, closes the one that has been idle or unproven longest.
 * The returned function protects a connection from that, until the function that it returns is called.
 */
export function boundConnections(server: Server, most = connectionsMax()): (socket: Socket) => () => void {
  discardSlowly(server)
  spareAnswered(server)
  // Node's limit in bytes allows 16,000 lines, which would take 800 KB for each connection.
  server.maxHeadersCount = headersMax
  server.on('connection', takePlainRequests)
  const unprotected = new Set<Socket>()
  let open = 0
  server.on('connection', (socket: Socket) => {
    open += 1
    unprotected.add(socket)
    socket.once('close', () => {
      open -= 1
      unprotected.delete(socket)
    })
    const [oldest] = unprotected
    if (open <= most || !oldest) return
    unprotected.delete(oldest)
    oldest.destroy()
  })
  return socket => {
    unprotected.delete(socket)
    return () => {
      if (!socket.destroyed) unprotected.add(socket)
    }
  }
}
