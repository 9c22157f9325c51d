// Shared by all HTTP servers: slow senders are cut off, and the number of connections is limited.
import type { Server } from 'node:http'
import type { Socket } from 'node:net'

/** Options for Fastify; times in milliseconds. */
export const httpServerOptions = {
  forceCloseConnections: true,
  keepAliveTimeout: 60_000,
  /** For a request with its body. */
  requestTimeout: 60_000,
  /** Our schemas are not checked against the schema of schemas, which takes 50 ms at a start. */
  ajv: { customOptions: { validateSchema: false } },
  http: { headersTimeout: 10_000, connectionsCheckingInterval: 5_000 },
} as const

const connectionsMax = 4_096
/** How fast a server discards the bodies of all requests that it has answered without reading them. */
const discardedBytesPerMs = 4_000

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
        freeAt = Math.max(freeAt, now) + length / discardedBytesPerMs
        request.pause()
        setTimeout(() => request.resume(), freeAt - now).unref()
      })
    }),
  )
}

/**
 * Limits the connections of a server. When there are too many, closes the one that has been idle or unproven longest.
 * The returned function protects a connection from that, until the function that it returns is called.
 */
export function boundConnections(server: Server, most = connectionsMax): (socket: Socket) => () => void {
  discardSlowly(server)
  // No client of ours pipelines. Node queues such responses without a socket, and never closes them if the caller
  // hangs up, so whatever was reserved for them would stay so.
  server.prependListener('request', (request, response) => {
    if (!response.socket) request.socket.destroy()
  })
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
