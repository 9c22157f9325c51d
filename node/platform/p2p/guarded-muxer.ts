// yamux trusts its peer: it collects a frame of any length before it looks at the stream's window, answers every ping
// although nobody reads the answers, and handles frames as fast as they come. All that happens below our protocols and
// their limits.
//
// Limit: Each connection to a validator can hold 4 MB in an unfinished frame. When all together hold 64 MiB, the
// validator cuts the largest, so an attacker with 32 keys can have an honest client cut off. Each member can also hold
// 5 MB in unfinished requests, so some 40 members can make a validator use more than 400 MiB.
import type { MessageStream, SecuredConnection, StreamMuxerFactory } from '@libp2p/interface'
import { networkLimits } from './limits.ts'
import { limitNegotiation } from './negotiation.ts'
import { requireParts } from './private-parts.ts'
import { PeerTimeLimiter } from './time-shares.ts'

type Paused = Pick<MessageStream, 'resume' | 'readBufferLength'>

function resumeIfOpen(connection: Paused): void {
  try {
    connection.resume()
  } catch {
    // it has closed meanwhile
  }
}

/**
 * The shares of many peers add up to more time than there is. Once a round of the event loop takes longer than a peer
 * has to pause, each of them gets a new burst in every round, and a call that needs twenty rounds takes a minute. So
 * all peers together get one burst in a round.
 */
export class Rounds {
  readonly #waiting = new Set<Paused>()
  #spentMs = 0
  #count = 0
  #next: NodeJS.Immediate | undefined

  get isFull(): boolean {
    return this.#spentMs > networkLimits.peerBurstMs
  }

  /** Counts work in this round. */
  charge(workMs: number): void {
    this.#spentMs += workMs
    this.#next ??= setImmediate(() => this.#begin())
  }

  /** Resumes a connection in a later round that has room for it. */
  resumeLater(connection: Paused): void {
    this.#waiting.add(connection)
    this.charge(0)
  }

  #begin(): void {
    this.#next = undefined
    this.#spentMs = 0
    const waiting = [...this.#waiting]
    // A short message need not wait for bulk. In every other round nobody is overtaken.
    if (++this.#count % 2 === 0) waiting.sort((a, b) => a.readBufferLength - b.readBufferLength)
    for (const connection of waiting) {
      if (this.isFull) return
      this.#waiting.delete(connection)
      resumeIfOpen(connection)
    }
  }
}

/** What a connection of Noise 17 and a muxer of yamux 8 have beyond libp2p's interfaces. */
interface Decrypting {
  readonly readStatus: string
  onData(packet: { readonly byteLength: number }): void
  onTransportClosed(error?: Error): void
}
interface Framing extends Pinging {
  readonly decoder: { readonly buffer: { readonly byteLength: number } }
  onData(data: { subarray(): Uint8Array }): void
  handleFrame(frame: { readonly header: Header }): void
  send(frame: unknown): boolean
  _newStream(...given: unknown[]): MessageStream
}

interface Pinging {
  readonly activePing: unknown
  ping(): Promise<unknown>
  sendPing(id: number): void
  handlePingResponse(id: number): void
}

interface Header {
  readonly type: number
  readonly flag: number
  readonly length: number
}

interface Buffering {
  readonly sendWindowCapacity: number
  readonly writeBuffer: { readonly bufs: Uint8Array[] }
  readonly readBuffer: { subarray(): Uint8Array; consume(bytes: number): void; append(bytes: Uint8Array): void }
  onData(frame: { subarray(): Uint8Array }): void
}

/** The same, as `requireParts` checks them. */
const parts = {
  connection: ['readStatus', 'onData', 'onTransportClosed'],
  muxer: ['decoder.buffer', 'onData', 'handleFrame', 'send', '_newStream', 'ping', 'sendPing', 'handlePingResponse'],
  stream: ['sendWindowCapacity', 'maxMessageSize', 'writeBuffer.bufs', 'readBuffer.consume', 'onData'],
} as const

/** The flag of pings and new streams. */
const syn = 1
const types = { window: 1, ping: 2, goAway: 3 } as const

/** What they cost, in milliseconds. Timing them would include the handlers of our protocols. */
const prices = { packet: 0.01, byte: 1 / 200_000, frame: 0.01, window: 0.25, control: 0.5, stream: 2 } as const

function kindOf({ type, flag, length }: Header): 'frame' | 'window' | 'control' | 'stream' {
  const isSyn = (flag & syn) !== 0
  if (type === types.goAway || (isSyn && type === types.ping)) return 'control'
  if (isSyn) return 'stream'
  // more window can cause a write
  return type === types.window && length > 0 ? 'window' : 'frame'
}

/**
 * A stream that nobody reads keeps each frame as a view of its packet, but counts only the frame: one byte can hold
 * 64 KiB. Reading many views takes quadratic time, too. So frames that wait are copied, and joined from time to time.
 */
function keepCompact(stream: MessageStream & Buffering): void {
  const onData = stream.onData.bind(stream)
  let waiting = 0
  stream.onData = frame => {
    if (stream.readBufferLength === 0) return onData(frame)
    if (++waiting % networkLimits.waitingFrames === 0) {
      const joined = stream.readBuffer.subarray()
      stream.readBuffer.consume(joined.length)
      stream.readBuffer.append(joined)
    }
    onData(new Uint8Array(frame.subarray()))
  }
}

/** A peer decides how long writes wait, and in what pieces they go. Sending from many buffers takes quadratic time. */
function keepWritesLarge(stream: MessageStream & Buffering): void {
  const { waitingFrames } = networkLimits
  const send = stream.send.bind(stream)
  let waiting = 0
  stream.send = data => {
    if (stream.writeBufferLength === 0) return send(data)
    const { bufs } = stream.writeBuffer
    if (++waiting % waitingFrames === 0 && bufs.length > waitingFrames)
      bufs.push(Buffer.concat(bufs.splice(-waitingFrames)))
    return send(data.subarray())
  }
  // Exactly the window. With less, as yamux has it, 13 bytes of window go out as 13 packets; with more, each grant
  // leaves another cut in what waits.
  Object.defineProperty(stream, 'maxMessageSize', { get: () => stream.sendWindowCapacity, set: () => {} })
}

/** yamux numbers its own pings from 0. */
const extraPing = 0xffff_ffff

/**
 * yamux pings again only once it has an answer. On a slow line that waits behind megabytes, and their sender would hear
 * nothing meanwhile and take the line for dead.
 */
function keepPinging(muxer: Pinging): void {
  const [ping, handlePingResponse] = [muxer.ping.bind(muxer), muxer.handlePingResponse.bind(muxer)]
  muxer.ping = async () => (muxer.activePing ? muxer.sendPing(extraPing) : void ping().catch(() => {}))
  muxer.handlePingResponse = id => id === extraPing || handlePingResponse(id)
}

/** The frames that clients have begun and not ended. Each may be megabytes long, and stay for as long as its sender likes. */
class UnfinishedFrames {
  readonly #bytes = new Map<MessageStream, number>()
  #sum = 0

  /** Notes what a connection holds now. While all together hold too much, cuts the one that holds most. */
  note(connection: MessageStream, bytes: number): void {
    this.#sum += bytes - (this.#bytes.get(connection) ?? 0)
    if (bytes > 0) this.#bytes.set(connection, bytes)
    else this.#bytes.delete(connection)
    if (this.#sum <= networkLimits.unfinishedBytes) return
    const [largest] = [...this.#bytes].reduce((one, other) => (other[1] > one[1] ? other : one))
    this.note(largest, 0)
    largest.abort(new Error('too many frames without an end'))
  }
}

/** What the connections of a host share. */
interface Shared {
  readonly unfinished: UnfinishedFrames
  /** By peer, since a new connection costs it little. */
  readonly shares: PeerTimeLimiter
  readonly rounds: Rounds
  /** Validators are few, and a block must not wait for a crowd of clients. */
  readonly isValidator: (peerId: string) => boolean
}

function guard(connection: MessageStream & Decrypting, muxer: Framing, peerId: string, shared: Shared): void {
  requireParts('Noise', connection, parts.connection)
  requireParts('yamux', muxer, parts.muxer)
  const { shares, rounds, unfinished } = shared
  const isValidator = shared.isValidator(peerId)
  let packets = 0
  let unsent = 0
  keepPinging(muxer)

  const charge = (workMs: number): void => {
    shares.charge(peerId, workMs)
    rounds.charge(workMs)
  }
  const pause = (): void => {
    if (connection.readStatus !== 'readable') return
    connection.pause()
    const goOn = () => (isValidator ? resumeIfOpen(connection) : rounds.resumeLater(connection))
    void Promise.resolve(shares.rest(peerId)).then(goOn)
  }

  const onData = connection.onData.bind(connection)
  connection.onData = packet => {
    // during a pause, the rest of what was read last waits unparsed
    if (connection.readStatus === 'readable') packets += 1
    if (packets > networkLimits.packetsPerFrame) return connection.abort(new Error('a frame without an end'))
    charge(prices.packet + packet.byteLength * prices.byte)
    if (rounds.isFull && !isValidator) pause()
    onData(packet)
    if (shares.waitMs(peerId) > 0) pause()
  }

  // A paused socket still tells of its end. A peer that has only waited for others must not lose its last words.
  const onTransportClosed = connection.onTransportClosed.bind(connection)
  connection.onTransportClosed = error => {
    if (shares.waitMs(peerId) <= 0) resumeIfOpen(connection)
    onTransportClosed(error)
  }

  // What has waited during a pause comes at once, in thousands of pieces that yamux would take apart in quadratic time.
  const decode = muxer.onData.bind(muxer)
  muxer.onData = data => {
    decode(data.subarray())
    if (!isValidator && connection.status === 'open') unfinished.note(connection, muxer.decoder.buffer.byteLength)
  }
  connection.addEventListener('close', () => unfinished.note(connection, 0))

  const handleFrame = muxer.handleFrame.bind(muxer)
  muxer.handleFrame = frame => {
    packets = 0
    const kind = kindOf(frame.header)
    // One packet can open thousands of streams, so a pause would come too late. Throwing cuts the connection.
    if ((kind === 'stream' || kind === 'control') && shares.waitMs(peerId) > networkLimits.peerDebtMs)
      throw new Error('too many streams or pings')
    charge(prices[kind])
    handleFrame(frame)
  }

  const newStream = muxer._newStream.bind(muxer)
  muxer._newStream = (...given) => {
    const stream = newStream(...given)
    requireParts('yamux', stream, parts.stream)
    const { negotiationStreamBytes, streamReadBytes } = networkLimits
    limitNegotiation(stream, stream.direction === 'inbound' ? negotiationStreamBytes : streamReadBytes)
    keepCompact(stream as MessageStream & Buffering)
    keepWritesLarge(stream as MessageStream & Buffering)
    grantSparingly(stream)
    return stream
  }

  const send = muxer.send.bind(muxer)
  muxer.send = frame => {
    unsent = connection.writableNeedsDrain ? unsent + 1 : 0
    if (unsent > networkLimits.unsentFrames || connection.writeBufferLength > networkLimits.unsentBytes)
      connection.abort(new Error('the peer asks without reading'))
    try {
      return send(frame)
    } catch {
      // The connection has ended, and its streams end with it. yamux also sends from listeners and microtasks, where
      // an error would end the process.
      return false
    }
  }
}

/** Keeps the peers of a host from filling its memory or keeping its thread busy through yamux. */
export class MuxerGuard {
  readonly #shared: Shared
  readonly #peers = new WeakMap<MessageStream, string>()

  constructor(isValidator: Shared['isValidator']) {
    this.#shared = {
      unfinished: new UnfinishedFrames(),
      shares: new PeerTimeLimiter(),
      rounds: new Rounds(),
      isValidator,
    }
  }

  /** Notes whose a connection is; a muxer is not told. */
  secured({ connection, remotePeer, streamMuxer }: SecuredConnection): void {
    // Our own hosts name the muxer in the handshake.
    if (!streamMuxer) limitNegotiation(connection, networkLimits.handshakeBytes)
    this.#peers.set(connection, remotePeer.toString())
  }

  wrap(create: () => StreamMuxerFactory): () => StreamMuxerFactory {
    return () => {
      const factory = create()
      return {
        protocol: factory.protocol,
        createStreamMuxer: connection => {
          const peerId = this.#peers.get(connection)!
          // the first packet of a connection is handled before it can be paused
          if (this.#shared.shares.waitMs(peerId) > 0) throw new Error('the peer has to wait')
          const muxer = factory.createStreamMuxer(connection)
          guard(connection as MessageStream & Decrypting, muxer as unknown as Framing, peerId, this.#shared)
          return muxer
        },
      }
    }
  }
}

/** Properties of yamux 8 streams beyond libp2p's interface. */
interface WindowedStream {
  readonly state: number
  readonly recvWindow: number
  readonly recvWindowCapacity: number
  sendWindowUpdate(): void
}

// In the other states, a window update carries the flags that open the stream, or is not sent. A peer can leave a
// stream of ours unacknowledged for ever.
const [unacknowledged, established] = [1, 3]

/**
 * Makes a stream grant window only once half of it is used. yamux grants new window after every data frame, which costs
 * one more encrypted write and wakes the peer for each message. That would be half of what a validator writes.
 */
export function grantSparingly(given: MessageStream): void {
  requireParts('yamux', given, ['state', 'recvWindow', 'recvWindowCapacity', 'sendWindowUpdate'])
  const stream = given as unknown as WindowedStream
  const grant = stream.sendWindowUpdate.bind(stream)
  stream.sendWindowUpdate = () => {
    const isPlain = stream.state === unacknowledged || stream.state === established
    if (isPlain && stream.recvWindowCapacity * 2 > stream.recvWindow) return
    grant()
  }
}
