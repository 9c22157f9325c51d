// node:http of the simulated build: Node's own client and server, over the simulated TCP.
import * as real from 'node:http'
import type { Duplex } from 'node:stream'
import { currentIncarnation, currentScheduler, type Incarnation } from '../scheduler.ts'
import { currentUser } from './links/placement.ts'
import * as net from './net.ts'

export * from 'node:http'

type Parsed = Duplex & { parser?: { remove(): void; close(): void } | null }

/** Connections that have not closed. Those of a process that was killed never do. */
const unclosed = new Set<Parsed>()

function tracked(socket: Duplex): Duplex {
  unclosed.add(socket)
  return socket.once('close', () => unclosed.delete(socket))
}

/** Functions that close the servers still open. An aborted run never closes its servers itself. */
const closers = new Set<() => void>()

/**
 * Call this when a world is over. Node holds a connection's native parser until it closes, and a timer holds each open
 * server. Either keeps the whole world in memory.
 */
export function freeHttp(): void {
  for (const close of closers) close()
  for (const socket of unclosed) {
    socket.parser?.remove()
    socket.parser?.close()
    // Otherwise a socket that closes later would return its dead parser to Node's pool, and the next simulation would
    // use it.
    socket.parser = null
  }
  unclosed.clear()
}

/**
 * Gives each simulated process its own HTTP agent. The processes share their modules, so they would otherwise share
 * connections. A user with a region of its own also gets its own agent.
 */
export class Agent extends real.Agent {
  readonly #settings: real.AgentOptions
  readonly #ofIncarnation = new WeakMap<Incarnation, Map<string | undefined, SimulatedAgent>>()

  constructor(settings: real.AgentOptions = {}) {
    super(settings)
    this.#settings = settings
  }

  addRequest(...parts: unknown[]): void {
    const incarnation = currentIncarnation()
    const user = currentUser()
    const agents =
      (incarnation && this.#ofIncarnation.get(incarnation)) ?? new Map<string | undefined, SimulatedAgent>()
    const agent = agents.get(user) ?? Object.assign(new SimulatedAgent(this.#settings), { user })
    if (incarnation) this.#ofIncarnation.set(incarnation, agents.set(user, agent))
    agent.addRequest(...parts)
  }
}

interface RequestAgent {
  addRequest(...parts: unknown[]): void
}

class SimulatedAgent extends (real.Agent as unknown as new (settings: real.AgentOptions) => real.Agent & RequestAgent) {
  user: string | undefined

  override createConnection(options: { port: number }): Duplex {
    return tracked(Object.assign(net.connect({ port: Number(options.port) }), { user: this.user }))
  }
}

export const globalAgent = new Agent({ keepAlive: true })

/**
 * Has a server close its connections in the order in which they came. Node sorts idle ones by the address of their
 * parser in memory, which no seed decides.
 */
function closeInOrder(server: real.Server): void {
  const sockets = new Set<Duplex>()
  server.on('connection', (socket: Duplex) => sockets.add(socket.once('close', () => sockets.delete(socket))))
  for (const method of ['closeIdleConnections', 'closeAllConnections'] as const) {
    const choose = server[method].bind(server)
    server[method] = () => {
      const chosen = new Set<Duplex>()
      for (const socket of sockets) Object.assign(socket, { destroy: () => chosen.add(socket) })
      choose()
      for (const socket of sockets) Reflect.deleteProperty(socket, 'destroy')
      for (const socket of sockets) if (chosen.has(socket)) socket.destroy()
    }
  }
}

/** Node's server, which gets its connections from the simulated TCP. */
export function createServer(options: real.ServerOptions, listener?: real.RequestListener): real.Server {
  if (!currentScheduler()) return real.createServer(options, listener)
  // Disable Node's check for slow senders. It runs in real time, so the machine's speed would decide which connections
  // are cut.
  const server = real.createServer({ ...options, connectionsCheckingInterval: 2 ** 31 - 1 }, listener)
  closeInOrder(server)
  const accepting = net.createServer({ allowHalfOpen: true }, socket => server.emit('connection', tracked(socket)))
  const close = server.close.bind(server)
  accepting.on('error', error => server.emit('error', error))
  accepting.on('listening', () => server.emit('listening'))
  // Close the real server when its process ends, or its connection timer would keep running in real time.
  const end = (): void => {
    if (closers.delete(end)) close(() => {})
  }
  closers.add(end)
  currentIncarnation()?.onEnd(end)
  return Object.defineProperties(server, {
    listening: { get: () => accepting.listening },
    address: { value: () => accepting.address() },
    listen: {
      value(at: { port?: number }, onListening?: () => void) {
        if (onListening) server.once('listening', onListening)
        accepting.listen(at)
        return server
      },
    },
    close: {
      value(onClose?: () => void) {
        close(() => {})
        accepting.close(onClose)
        return server
      },
    },
  })
}

export function request(...parts: Parameters<typeof real.request>): real.ClientRequest {
  const [url, options, listener] = parts as [string | URL, real.RequestOptions, undefined]
  return real.request(url, { agent: globalAgent, ...options }, listener)
}

export default { ...real, Agent, globalAgent, createServer, request }
