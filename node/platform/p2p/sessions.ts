// Client sessions: a long-lived framed stream from a bank, an auditor or the authority to a validator. Clients of
// channels use the same kind of stream to pay vendors.

import { FramedStream, isPeersFault, type StreamEnd } from './framed-stream.ts'
import type { Frame } from './frames.ts'
import type { Host, StreamHandler } from './host.ts'
import { networkLimits } from './limits.ts'
import { createOutgoing } from './outgoing.ts'
import type { PeerRole } from './places.ts'
import { createRedialer } from './redial.ts'

type ClientRole = Exclude<PeerRole, 'validator' | 'guest' | 'user' | 'vendor'>

/** The validator's end of a session. */
export interface Session extends Pick<FramedStream, 'isOpen' | 'bufferedBytes' | 'send' | 'drained' | 'close'> {
  readonly peerId: string
  readonly role: PeerRole
}

export interface SessionHandlers {
  /**
   * Handles one frame. Its promise is awaited: reading pauses while `sessionInFlight` of them are unsettled. If it
   * throws, the session ends and the client loses points.
   */
  onFrame: (frame: Uint8Array) => void | Promise<void>
  onClose?: (end: StreamEnd) => void
}

export interface SessionServerOptions {
  host: Host
  /** Returns the handlers for a new session. */
  onSession: (session: Session) => SessionHandlers
  /** Name of the protocol and who may use it; by default that of the validators' clients. */
  protocol?: string
  roles?: readonly PeerRole[]
  inFlightMax?: number
  inFlightBytesMax?: number
  frameBytesMax?: number
  queueBytesMax?: number
}

export interface SessionServer {
  sessions(): Session[]
  stop(): Promise<void>
}

const protocolOf = (host: Host, name: string | undefined): string =>
  name === undefined ? host.protocol('client', 2) : host.protocol(name)

/** Both ends of a validator's session know the protocol before 0.4.0 by name, only to recognize a peer that is too old. */
const retiredOf = (host: Host, name: string | undefined): string[] =>
  name === undefined ? [host.protocol('client', 1)] : []

const logTooOld = (host: Host, peerId: string): void =>
  host.log({ kind: 'upgrade_needed', peerId, reason: 'the peer runs a release before 0.4.0: upgrade it' })

const clientRoles: readonly ClientRole[] = ['bank', 'auditor', 'authority']

/** Accepts client sessions. */
export async function createSessionServer(options: SessionServerOptions): Promise<SessionServer> {
  const { host, inFlightMax = networkLimits.sessionInFlight, frameBytesMax = networkLimits.sessionFrameBytes } = options
  const { queueBytesMax = networkLimits.sessionQueueBytes } = options
  const protocol = protocolOf(host, options.protocol)
  const open = new Set<Session>()
  /** Also those that have ended while their frames are still handled, or a client could queue any number of them. */
  const counted = new Set<Session>()

  const accept: StreamHandler = (raw, peerId, role) => {
    const ofPeer = [...counted].filter(session => session.peerId === peerId).length
    const isCrowded = open.size >= networkLimits.sessionsCrowded
    if (ofPeer >= (isCrowded ? 1 : networkLimits.sessionsPerPeer)) {
      host.log({ kind: 'session_refused', peerId, reason: 'too many sessions' })
      raw.abort(new Error('too many sessions'))
      return
    }
    let handlers: SessionHandlers | undefined
    // one for the stream, and one for each frame that is being handled
    let uses = 1
    const release = (): void => {
      if (--uses === 0) counted.delete(session)
    }
    const stream = new FramedStream(raw, {
      frameBytesMax,
      queueBytesMax,
      queueFramesMax: networkLimits.sessionQueueFrames,
      inFlightMax,
      inFlightBytesMax: options.inFlightBytesMax,
      onFrame(frame) {
        const handled = handlers!.onFrame(frame)
        if (!(handled instanceof Promise)) return
        uses += 1
        handled.then(release, release)
        return handled
      },
      onEnd(end, error) {
        open.delete(session)
        release()
        host.log({ kind: 'session_closed', peerId, reason: error?.message ?? end })
        if (isPeersFault(end) || end === 'handler') {
          host.penalize(
            peerId,
            end === 'truncated' ? networkLimits.penaltyTruncated : networkLimits.penaltyMalformed,
            `session_${end}`,
          )
        }
        handlers?.onClose?.(end)
      },
    })
    const session: Session = Object.assign(stream, { peerId, role })
    open.add(session)
    counted.add(session)
    host.log({ kind: 'session_opened', peerId, role })
    handlers = options.onSession(session)
  }
  await host.handle(protocol, options.roles ?? clientRoles, accept)
  const tooOld = new Set<string>()
  const retired = retiredOf(host, options.protocol)
  for (const name of retired)
    await host.handle(name, clientRoles, (raw, peerId) => {
      if (!tooOld.has(peerId)) logTooOld(host, peerId)
      tooOld.add(peerId)
      raw.abort(new Error('upgrade needed'))
    })

  return {
    sessions: () => [...open.values()],
    async stop() {
      // A client that finds only the retired protocol would take this server for too old.
      for (const name of [...retired, protocol]) await host.unhandle(name)
      await Promise.all([...open].map(session => session.close()))
    },
  }
}

export interface ClientSessionOptions {
  host: Host
  /** The validator. */
  peerId: string
  /** Name of the protocol; by default that of the validators' clients. */
  protocol?: string
  multiaddrs: readonly string[]
  /** Uniform in [0, 1). */
  random: () => number
  onFrame: (frame: Uint8Array) => void | Promise<void>
  /** Returns what a new session waits for before it reads, if anything. */
  rest?: () => Promise<void> | undefined
  /** Called whenever the session is up. Anything sent in an earlier one may have been lost. */
  onUp?: () => void
  onDown?: (end: StreamEnd) => void
  inFlightMax?: number
  frameBytesMax?: number
  queueBytesMax?: number
}

/** The client's end of a session, which reconnects by itself until it is closed. */
export interface ClientSession {
  readonly isUp: boolean
  /** Whether the validator's last answer showed a release that this one cannot talk to. */
  readonly isTooOld: boolean
  readonly bufferedBytes: number
  /** Returns false while the session is down. */
  send(frame: Frame): boolean
  drained(): Promise<void>
  /** Drops what is queued and starts the session anew. */
  restart(): void
  setAddresses(multiaddrs: readonly string[]): void
  close(): Promise<void>
}

/** Connects to a validator and keeps a session open. */
export function openSession(options: ClientSessionOptions): ClientSession {
  const { host, peerId, frameBytesMax = networkLimits.sessionFrameBytes } = options
  const { queueBytesMax = networkLimits.sessionQueueBytes } = options
  const protocol = protocolOf(host, options.protocol)
  let isTooOld = false
  const outgoing = createOutgoing({
    host,
    protocol: [protocol, ...retiredOf(host, options.protocol)],
    accepts(spoken) {
      if (spoken !== protocol && !isTooOld) logTooOld(host, peerId)
      isTooOld = spoken !== protocol
      return !isTooOld
    },
    random: options.random,
    isWanted: other => other === peerId,
    framing: () => ({
      frameBytesMax,
      queueBytesMax,
      queueFramesMax: networkLimits.sessionQueueFrames,
      inFlightMax: options.inFlightMax ?? networkLimits.sessionInFlight,
      onFrame: options.onFrame,
      rest: options.rest?.(),
    }),
    onUp: () => options.onUp?.(),
    onDown(_peerId, end) {
      if (isPeersFault(end)) host.penalize(peerId, networkLimits.penaltyMalformed, `session_${end}`)
      options.onDown?.(end)
    },
  })
  const redialer = createRedialer({
    host,
    peers: [{ peerId, multiaddrs: options.multiaddrs }],
    isMutual: false,
    random: options.random,
  })
  return {
    get isUp() {
      return outgoing.get(peerId) !== undefined
    },
    get isTooOld() {
      return isTooOld
    },
    get bufferedBytes() {
      return outgoing.get(peerId)?.bufferedBytes ?? 0
    },
    send: frame => outgoing.get(peerId)?.send(frame) ?? false,
    drained: () => outgoing.get(peerId)?.drained() ?? Promise.resolve(),
    restart: () => outgoing.get(peerId)?.abort('overflow'),
    setAddresses: multiaddrs => redialer.setAddresses(peerId, multiaddrs),
    async close() {
      redialer.stop()
      await outgoing.stop()
    },
  }
}
