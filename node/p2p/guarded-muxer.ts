// yamux trusts its peer: it collects a frame of any length before it looks at the stream's window, answers every ping
// although nobody reads the answers, and handles frames as fast as they come. All that happens below our protocols and
// their limits.
import type { MessageStream, SecuredConnection, StreamMuxerFactory } from '@libp2p/interface'
import { networkLimits } from './limits.ts'
import { limitNegotiation } from './negotiation.ts'
import { TimeShares } from './time-shares.ts'
import { grantSparingly } from './window-grants.ts'

/** What a connection of Noise 17 and a muxer of yamux 8 have beyond libp2p's interfaces. */
interface Decrypting {
  readonly readStatus: string
  onData(packet: unknown): void
}
interface Framing {
  handleFrame(frame: { readonly header: { readonly type: number; readonly flag: number } }): void
  send(frame: unknown): boolean
  _newStream(...given: unknown[]): MessageStream
}

interface Buffering {
  readonly readBuffer: { subarray(): Uint8Array; consume(bytes: number): void; append(bytes: Uint8Array): void }
  onData(frame: { subarray(): Uint8Array }): void
}

/** The flag of pings and new streams. */
const syn = 1
const types = { ping: 2, goAway: 3 } as const

/** What they cost, in milliseconds. Timing them would include the handlers of our protocols. */
const prices = { packet: 0.01, frame: 0.01, control: 0.5, stream: 2 } as const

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

function guard(connection: MessageStream & Decrypting, muxer: Framing, peerId: string, shares: TimeShares): void {
  let packets = 0
  let unsent = 0

  const onData = connection.onData.bind(connection)
  connection.onData = packet => {
    // during a pause, the rest of what was read last waits unparsed
    if (connection.readStatus === 'readable') packets += 1
    if (packets > networkLimits.packetsPerFrame) return connection.abort(new Error('a frame without an end'))
    shares.charge(peerId, prices.packet)
    onData(packet)
    const rest = connection.readStatus === 'readable' ? shares.rest(peerId) : undefined
    if (!rest) return
    connection.pause()
    // it may have closed meanwhile
    rest.then(() => connection.resume()).catch(() => {})
  }

  const handleFrame = muxer.handleFrame.bind(muxer)
  muxer.handleFrame = frame => {
    packets = 0
    const { type, flag } = frame.header
    const isSyn = (flag & syn) !== 0
    const kind = type === types.goAway || (isSyn && type === types.ping) ? 'control' : isSyn ? 'stream' : 'frame'
    // One packet can open thousands of streams, so a pause would come too late. Throwing cuts the connection.
    if (kind !== 'frame' && shares.waitMs(peerId) > networkLimits.peerDebtMs)
      throw new Error('too many streams or pings')
    shares.charge(peerId, prices[kind])
    handleFrame(frame)
  }

  const newStream = muxer._newStream.bind(muxer)
  muxer._newStream = (...given) => {
    const stream = newStream(...given)
    const { negotiationStreamBytes, streamReadBytes } = networkLimits
    limitNegotiation(stream, stream.direction === 'inbound' ? negotiationStreamBytes : streamReadBytes)
    keepCompact(stream as MessageStream & Buffering)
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
  /** By peer, since a new connection costs it little. */
  readonly #shares = new TimeShares()
  readonly #peers = new WeakMap<MessageStream, string>()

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
          if (this.#shares.waitMs(peerId) > 0) throw new Error('the peer has to wait')
          const muxer = factory.createStreamMuxer(connection)
          guard(connection as MessageStream & Decrypting, muxer as unknown as Framing, peerId, this.#shares)
          return muxer
        },
      }
    }
  }
}
