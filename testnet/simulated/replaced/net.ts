// node:net of the simulated build: TCP on the loopback interface of the simulated machine. Bytes take a moment and keep their order; a process
// that ends has its connections closed.

import { EventEmitter } from 'node:events'
import * as real from 'node:net'
import { addAbortSignal, Duplex } from 'node:stream'
import type { PacketFault } from '../../experiments/runner/faults/machine.ts'
import { chargePacket } from '../costs.ts'
import { systemError } from '../files.ts'
import { currentIncarnation, currentScheduler, type Incarnation, perWorld, type ScheduledEvent } from '../scheduler.ts'
import { travelBetween } from './links/placement.ts'

export * from 'node:net'

/** How long a packet takes, in milliseconds. */
const latencyMs = { least: 0.05, most: 0.3 }
/** The receive buffer of a socket, in bytes. When it is full, the sender must wait. */
const heldBytesMax = 1024 * 1024
const firstPort = 20_000

interface Address {
  readonly address: string
  readonly family: 'IPv4'
  readonly port: number
}

const addressOf = (port: number): Address => ({ address: '127.0.0.1', family: 'IPv4', port })

/** The listening servers by port, and the next free port. */
class Ports {
  readonly listeners = new Map<number, Server>()
  #next = firstPort

  free(): number {
    this.#next += 1
    return this.#next
  }
}

const ports = perWorld(() => new Ports())

/** The active faults of packets, each with its parties. Every packet's fate is drawn from them. */
export const packetFaults = perWorld(() => new Map<PacketFault, readonly string[]>())

/** Gives a fault to all packets to or from these parties. Returns what ends it. */
export function disturbPackets(parties: readonly string[], fault: PacketFault): () => void {
  packetFaults().set(fault, parties)
  return () => packetFaults().delete(fault)
}

const isAmong = (parties: readonly string[], incarnation: Incarnation | undefined): boolean =>
  incarnation !== undefined && parties.includes(incarnation.party.name)

/**
 * Draws the delay that faults add to a packet between two processes, in milliseconds. Undefined if the packet is lost.
 */
function drawLateMs(ends: readonly (Incarnation | undefined)[]): number | undefined {
  const { random } = currentScheduler()!
  let ms = 0
  for (const [{ lostShare, lateMs, peers }, parties] of packetFaults()) {
    if (!ends.some((end, at) => isAmong(parties, end) && (!peers || isAmong(peers, ends[1 - at])))) continue
    if (random.chance(lostShare)) return undefined
    ms += random.below(lateMs + 1)
  }
  return ms
}

const packetMs = (): number => {
  const { random } = currentScheduler()!
  return latencyMs.least + (random.below(1_000) / 1_000) * (latencyMs.most - latencyMs.least)
}

interface ConnectOptions {
  readonly port: number
  readonly allowHalfOpen?: boolean
  readonly signal?: AbortSignal
}

/** What arrives at a socket: bytes, the end of them, or the end of the connection. */
type Packet = Buffer | 'end' | 'reset'

export class Socket extends Duplex {
  connecting = false
  remoteAddress: string | undefined
  remotePort: number | undefined
  localAddress = '127.0.0.1'
  localPort = 0
  bytesRead = 0
  bytesWritten = 0
  timeout = 0
  /** The user for whom the runner has opened it, if that user has a region of its own. */
  user: string | undefined
  readonly #incarnation: Incarnation | undefined
  #peer: Socket | undefined
  /** When the last packet reaches the peer: later ones do not overtake it. */
  #lastArrival = 0
  /** Packets that arrived and were not read. */
  readonly #held: Packet[] = []
  #heldBytes = 0
  #isWanted = false
  #isReset = false
  /** The peer has been told that this end is closed. */
  #isGone = false
  /** Goes on writing when the peer has room again. */
  #onRoom: (() => void) | undefined
  #usedAt = 0
  #idleTimer: ScheduledEvent | undefined

  constructor(options: { allowHalfOpen?: boolean | undefined } = {}, incarnation = currentIncarnation()) {
    super({ allowHalfOpen: options.allowHalfOpen ?? false })
    this.#incarnation = incarnation
    this.ref()
    incarnation?.onEnd(() => {
      // as on Linux: unless something is unread, the peer cannot tell a crash from an orderly end
      if (!this.#isGone) this.#transmit(this.#heldBytes > 0 ? 'reset' : 'end')
      this.#isGone = true
    })
  }

  /** Joins two sockets that each know their port. */
  join(peer: Socket, port: number): void {
    this.#peer = peer
    this.remoteAddress = '127.0.0.1'
    this.remotePort = port
  }

  connect(options: ConnectOptions, onConnect?: () => void): this {
    const scheduler = currentScheduler()!
    const { port, signal } = options
    this.connecting = true
    this.localPort = ports().free()
    if (onConnect) this.once('connect', onConnect)
    if (signal) addAbortSignal(signal, this)
    // The handshake takes a round trip, once a listener has accepted the connection.
    const handshakeMs = (): number => (this.#peer ? this.#travelTo(this.#peer) + this.#peer.#travelTo(this) : 0)
    const answer = (run: () => void): void =>
      void scheduler.after(packetMs() + handshakeMs(), this.#incarnation, () => !this.destroyed && run())
    scheduler.after(packetMs(), undefined, () => {
      const listener = ports().listeners.get(port)
      if (!listener) {
        answer(() => this.destroy(systemError('ECONNREFUSED', 'connect', `127.0.0.1:${port}`)))
        return
      }
      listener.accept(this, port)
      answer(() => {
        this.connecting = false
        this.emit('connect')
        this.emit('ready')
      })
    })
    return this
  }

  /**
   * Sends a packet, unless the process was killed: its code runs on to the end of the current event, but must have no
   * effect.
   */
  #send(packet: Packet): void {
    if (!currentScheduler() || !this.#peer) return
    if (packet !== 'reset') this.#incarnation?.step()
    if (this.#incarnation?.isAlive === false) return
    this.#transmit(packet)
    if (typeof packet !== 'string' && this.#peer.#isGone) this.#peer.#transmit('reset')
    if (packet !== 'reset') this.#incarnation?.sent()
  }

  #travelTo(peer: Socket): number {
    return travelBetween(
      { incarnation: this.#incarnation, user: this.user },
      { incarnation: peer.#incarnation, user: peer.user },
    )
  }

  #transmit(packet: Packet): void {
    const scheduler = currentScheduler()
    const peer = this.#peer
    if (!scheduler || !peer) return
    const lateMs = drawLateMs([this.#incarnation, peer.#incarnation])
    const arriving = lateMs === undefined ? 'reset' : packet
    if (lateMs === undefined) scheduler.after(packetMs(), this.#incarnation, () => this.#arrive('reset'))
    this.#lastArrival = Math.max(scheduler.now + packetMs() + (lateMs ?? 0) + this.#travelTo(peer), this.#lastArrival)
    if (typeof arriving !== 'string') peer.#heldBytes += arriving.length
    scheduler.after(this.#lastArrival - scheduler.now, peer.#incarnation, () => peer.#arrive(arriving))
  }

  #arrive(packet: Packet): void {
    if (this.destroyed) return
    this.#usedAt = currentScheduler()!.now
    if (packet === 'reset') this.destroy(systemError('ECONNRESET', 'read', 'socket'))
    else {
      this.#charge(packet.length)
      this.#held.push(packet)
      if (this.#isWanted) this._read()
    }
  }

  /** The runner plays all buyers, but each has a machine of its own. So its calls of tills take none of its time. */
  #charge(bytes: number): void {
    const isBuyer =
      this.#incarnation?.party.name === 'runner' &&
      this.#peer &&
      this.#peer.#incarnation?.party.name.startsWith('vendors/')
    if (!isBuyer) chargePacket(bytes)
  }

  override _read(): void {
    this.#isWanted = true
    while (this.#isWanted) {
      const packet = this.#held.shift()
      if (packet === undefined || typeof packet === 'string') {
        if (packet) this.push(null)
        break
      }
      this.#heldBytes -= packet.length
      this.bytesRead += packet.length
      this.#isWanted = this.push(packet)
    }
    const peer = this.#peer
    if (!peer || this.#heldBytes > heldBytesMax / 2) return
    const onRoom = peer.#onRoom
    peer.#onRoom = undefined
    if (onRoom) currentScheduler()!.after(packetMs(), peer.#incarnation, onRoom)
  }

  override _write(chunk: Buffer, _encoding: string, done: (error?: Error) => void): void {
    if (this.connecting) {
      this.once('connect', () => this._write(chunk, _encoding, done))
      return
    }
    // Some versions of Node write an empty chunk at the end of a message. Send no packet for it.
    if (chunk.length === 0) {
      done()
      return
    }
    this.#usedAt = currentScheduler()?.now ?? 0
    this.bytesWritten += chunk.length
    this.#charge(chunk.length)
    currentScheduler()?.note(chunk.length)
    this.#send(chunk)
    const peer = this.#peer
    if (peer && peer.#heldBytes > heldBytesMax) this.#onRoom = () => done()
    else done()
  }

  /** A real socket sends corked chunks with one system call, so they cost one packet here too. */
  override _writev(chunks: readonly { readonly chunk: Buffer }[], done: (error?: Error) => void): void {
    this._write(Buffer.concat(chunks.map(({ chunk }) => chunk)), 'buffer', done)
  }

  override _final(done: (error?: Error) => void): void {
    if (this.connecting) {
      this.once('connect', () => this._final(done))
      return
    }
    this.#send('end')
    done()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.connecting = false
    this.unref()
    if (this.#idleTimer) this.#idleTimer.run = undefined
    // After an orderly close, the peer sees only the end of the stream, and no reset.
    const isOver = this.writableFinished && !this.#isReset && this.#held.length === 0
    if (!isOver) this.#send(this.#isReset || this.#held.length > 0 || error ? 'reset' : 'end')
    this.#isGone ||= this.#incarnation?.isAlive !== false
    done(error)
  }

  resetAndDestroy(): this {
    this.#isReset = true
    return this.destroy()
  }

  destroySoon(): void {
    if (!this.writableEnded) this.end()
    if (this.writableFinished) this.destroy()
    else this.once('finish', () => this.destroy())
  }

  setTimeout(ms: number, onTimeout?: () => void): this {
    this.timeout = ms
    if (this.#idleTimer) this.#idleTimer.run = undefined
    this.#idleTimer = undefined
    if (onTimeout) this[ms > 0 ? 'once' : 'off']('timeout', onTimeout)
    this.#usedAt = currentScheduler()?.now ?? 0
    if (ms > 0) this.#watchIdle(ms)
    return this
  }

  #watchIdle(ms: number): void {
    this.#idleTimer = currentScheduler()?.after(ms, this.#incarnation, () => {
      const left = this.#usedAt + this.timeout - currentScheduler()!.now
      if (left > 0) this.#watchIdle(left)
      else this.emit('timeout')
    })
  }

  setNoDelay(): this {
    return this
  }

  setKeepAlive(): this {
    return this
  }

  ref(): this {
    this.#incarnation?.keepRunning(this, !this.destroyed)
    return this
  }

  unref(): this {
    this.#incarnation?.keepRunning(this, false)
    return this
  }

  address(): Address {
    return addressOf(this.localPort)
  }
}

interface ListenOptions {
  readonly port?: number
}

export class Server extends EventEmitter {
  listening = false
  maxConnections = Number.POSITIVE_INFINITY
  readonly #allowHalfOpen: boolean
  readonly #sockets = new Set<Socket>()
  #incarnation: Incarnation | undefined
  #port = 0

  constructor(options: { allowHalfOpen?: boolean }, onConnection?: (socket: Socket) => void) {
    super()
    this.#allowHalfOpen = options.allowHalfOpen ?? false
    if (onConnection) this.on('connection', onConnection)
  }

  listen(options: ListenOptions, onListening?: () => void): this {
    const scheduler = currentScheduler()!
    const { listeners } = ports()
    const port = options.port || ports().free()
    this.#incarnation = currentIncarnation()
    if (onListening) this.once('listening', onListening)
    if (listeners.has(port)) {
      scheduler.after(0, this.#incarnation, () =>
        this.emit('error', systemError('EADDRINUSE', 'listen', `127.0.0.1:${port}`)),
      )
      return this
    }
    this.#port = port
    this.listening = true
    this.ref()
    listeners.set(port, this)
    this.#incarnation?.onEnd(() => this.#stop())
    scheduler.after(0, this.#incarnation, () => this.emit('listening'))
    return this
  }

  /** Accepts a connection. The listening process gets the `connection` event when it next runs. */
  accept(client: Socket, port: number): void {
    const socket = new Socket({ allowHalfOpen: this.#allowHalfOpen }, this.#incarnation)
    socket.localPort = port
    socket.join(client, client.localPort)
    client.join(socket, port)
    currentScheduler()!.after(0, this.#incarnation, () => {
      // If the server has closed meanwhile, drop the connection, as the kernel does with its backlog.
      if (!this.listening) return void socket.destroy()
      this.#sockets.add(socket)
      socket.once('close', () => {
        this.#sockets.delete(socket)
        if (!this.listening && this.#sockets.size === 0) this.emit('close')
      })
      this.emit('connection', socket)
    })
  }

  #stop(): void {
    if (this.listening && ports().listeners.get(this.#port) === this) ports().listeners.delete(this.#port)
    this.listening = false
    this.unref()
  }

  address(): Address | null {
    return this.listening ? addressOf(this.#port) : null
  }

  close(onClose?: (error?: Error) => void): this {
    const wasListening = this.listening
    this.#stop()
    if (onClose) this.once('close', () => onClose())
    if (wasListening || onClose)
      currentScheduler()?.after(0, this.#incarnation, () => this.#sockets.size === 0 && this.emit('close'))
    return this
  }

  ref(): this {
    this.#incarnation?.keepRunning(this, this.listening)
    return this
  }

  unref(): this {
    this.#incarnation?.keepRunning(this, false)
    return this
  }
}

export const connect = (options: ConnectOptions, onConnect?: () => void): Socket =>
  new Socket(options).connect(options, onConnect)

export const createServer = (options: { allowHalfOpen?: boolean }, onConnection?: (socket: Socket) => void): Server =>
  new Server(options, onConnection)

export default { ...real, Socket, Server, connect, createConnection: connect, createServer }
