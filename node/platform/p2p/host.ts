// The libp2p host of a validator or a client: who may connect (decided by key, before any protocol runs), streams by
// role, and penalties.

import { noise } from '@chainsafe/libp2p-noise'
import { yamux } from '@chainsafe/libp2p-yamux'
import { privateKeyFromRaw, publicKeyFromRaw } from '@libp2p/crypto/keys'
import type {
  Connection,
  ConnectionEncrypter,
  Libp2p,
  PeerId,
  PrivateKey,
  SecuredConnection,
  Stream,
} from '@libp2p/interface'
import { peerIdFromPublicKey as libp2pPeerIdFromPublicKey, peerIdFromString } from '@libp2p/peer-id'
import { tcp } from '@libp2p/tcp'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import { concatBytes } from '../../../proto/bytes.ts'
import { signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { MupibError } from '../../../proto/errors.ts'
import { connectionsMax } from '../runtime/connections-max.ts'
import { deadline } from '../runtime/deadline.ts'
import { withoutPeerId } from './address-book.ts'
import { MuxerGuard } from './guarded-muxer.ts'
import { admitSocket, guardSocket, Strangers } from './guarded-sockets.ts'
import { networkLimits } from './limits.ts'
import { noiseCrypto, onlyEd25519 } from './noise-crypto.ts'
import { isNode, type PeerRole, Places } from './places.ts'
import { requireParts } from './private-parts.ts'
import { createPeerScore, type PeerScore } from './score.ts'

/** An event for the network's log; `kind` is stable. */
export interface NetworkEvent {
  kind: string
  peerId?: string
  reason?: string
  [field: string]: unknown
}

export interface HostOptions {
  /** 32-byte Ed25519 seed, which determines the peer id. */
  privateKey: Uint8Array
  /** Multiaddrs to listen on; none for a client that only dials. */
  listen: readonly string[]
  /** Short text that all nodes of one network share. Hosts with another one fail the handshake. */
  networkTag: string
  /** Returns a peer's role, asked anew each time; undefined if it may not connect. */
  isAdmitted: (peerId: string) => PeerRole | undefined
  /** While this returns false, every dial fails. Open connections stay. */
  mayDial?: (() => boolean) | undefined
  log?: (event: NetworkEvent) => void
  /** Monotonic milliseconds, for the penalties. */
  now?: () => number
}

export type StreamHandler = (stream: Stream, peerId: string, role: PeerRole) => void

export interface PeerListener {
  onConnect?: (peerId: string) => void
  onDisconnect?: (peerId: string) => void
}

export interface Host {
  readonly peerId: string
  readonly networkTag: string
  /** The underlying node and its key, for the gossip adapter. */
  readonly libp2p: Libp2p
  readonly privateKey: PrivateKey
  readonly score: PeerScore
  /** Returns the addresses that it listens on, each with the peer id. */
  multiaddrs(): string[]
  connectedPeers(): string[]
  isConnected(peerId: string): boolean
  /** Returns the open connections to a peer, newest last. */
  connections(peerId: string): Connection[]
  /** Returns the role of an admitted peer, unless the peer is refused for a while. */
  roleOf(peerId: string): PeerRole | undefined
  /** Returns the name of a protocol on this network: `/mupib/<tag>/<name>/<version>`. The default version is 1. */
  protocol(name: string, version?: number): string
  /** Connects, unless already connected. Ignores the peer ids in the addresses, because keys change. Throws `unreachable`. */
  dial(peerId: string, multiaddrs: readonly string[]): Promise<void>
  /** Opens a stream on the newest connection, with the first of the protocols that the peer knows. Throws `unreachable`. */
  openStream(peerId: string, protocol: string | string[]): Promise<Stream>
  /** Accepts streams of a protocol from peers with the given roles; others are penalized. */
  handle(protocol: string, roles: readonly PeerRole[], handler: StreamHandler): Promise<void>
  unhandle(protocol: string): Promise<void>
  /** Reports each peer's first connection and last disconnection. Returns a function that ends it. */
  onPeers(listener: PeerListener): () => void
  /** Counts misbehaviour. At the threshold, disconnects the peer and refuses it for a while. */
  penalize(peerId: string, points: number, reason: string): void
  /** Closes all connections to a peer. */
  dropPeer(peerId: string, reason: string): void
  log(event: NetworkEvent): void
  /** Listens and accepts connections. Register protocols before. Throws `port_taken`, `permission`, `bad_config`. */
  start(): Promise<void>
  /** Closes all connections and listeners. */
  stop(): Promise<void>
}

/** Returns the libp2p peer id of a 32-byte Ed25519 public key. */
export function peerIdFromPublicKey(publicKey: Uint8Array): string {
  const key = publicKeyFromRaw(publicKey)
  if (key.type !== 'Ed25519') throw new MupibError('bad_key', 'a peer key is an Ed25519 public key of 32 bytes')
  return libp2pPeerIdFromPublicKey(key).toString()
}

/** Returns the 32-byte Ed25519 public key in a peer id; undefined if there is none. */
export function publicKeyFromPeerId(peerId: string): Uint8Array | undefined {
  try {
    const parsed = peerIdFromString(peerId)
    return parsed.type === 'Ed25519' ? parsed.publicKey.raw : undefined
  } catch {
    return undefined
  }
}

function createNode(
  options: HostOptions,
  privateKey: PrivateKey,
  isRefused: (peerId: PeerId) => boolean,
  hasRoom: (peerId: PeerId) => boolean,
  connectionsMost: number,
): Promise<Libp2p> {
  const guard = new MuxerGuard(peerId => isNode(options.isAdmitted(peerId)))
  const strangers = new Strangers(Math.min(networkLimits.pendingConnections, connectionsMost / 4))
  return createLibp2p({
    start: false,
    privateKey,
    addresses: { listen: [...options.listen] },
    transports: [
      tcp({
        // libp2p's default, made explicit because a vote that waits for Nagle's algorithm costs 40 ms
        dialOpts: { noDelay: true },
        listenOpts: { noDelay: true },
      }),
    ],
    // another network's prologue fails the handshake, even between keys known to both
    connectionEncrypters: [
      withCheckedLengths(
        noise({
          crypto: onlyEd25519(noiseCrypto),
          prologueBytes: new TextEncoder().encode(`mupib/${options.networkTag}`),
        }),
        secured => guard.secured(secured),
      ),
    ],
    streamMuxers: [
      guard.wrap(
        yamux({
          keepAliveInterval: networkLimits.pingIntervalMs,
          maxInboundStreams: networkLimits.streamsPerConnection,
          maxOutboundStreams: networkLimits.streamsPerConnection,
          maxEarlyStreams: networkLimits.streamsPerConnection,
          streamOptions: {
            maxStreamWindowSize: networkLimits.streamWindowBytes,
            maxReadBufferLength: networkLimits.streamReadBytes,
          },
        }),
      ),
    ],
    connectionManager: {
      // it would refuse validators too; `hasRoom` comes first
      maxConnections: Number.POSITIVE_INFINITY,
      // `strangers` makes room before this is reached
      maxIncomingPendingConnections: 2 * networkLimits.pendingConnections,
      inboundConnectionThreshold: networkLimits.connectionsPerSecond,
      maxParallelDials: networkLimits.parallelDials,
      addressDialTimeout: networkLimits.dialTimeoutMs,
      inboundUpgradeTimeout: networkLimits.upgradeTimeoutMs,
      inboundStreamProtocolNegotiationTimeout: networkLimits.negotiationTimeoutMs,
      outboundStreamProtocolNegotiationTimeout: networkLimits.negotiationTimeoutMs,
      connectionCloseTimeout: networkLimits.closeTimeoutMs,
      // redial.ts does this without giving up
      reconnectRetries: 0,
    },
    // it would open a stream to every peer every ten seconds; yamux pings and `guardSocket` find dead peers as well
    connectionMonitor: { enabled: false },
    connectionGater: {
      denyDialPeer: peerId => options.mayDial?.() === false || isRefused(peerId),
      // nobody else sees a connection before libp2p reads from it
      denyInboundConnection(connection) {
        guardSocket(connection)
        strangers.add(connection)
        return false
      },
      denyOutboundConnection(_peerId, connection) {
        guardSocket(connection)
        return false
      },
      denyInboundEncryptedConnection: isRefused,
      denyInboundUpgradedConnection(peerId, connection) {
        strangers.delete(connection)
        admitSocket(connection)
        return isRefused(peerId) || !hasRoom(peerId)
      },
      denyOutboundEncryptedConnection: isRefused,
      denyOutboundUpgradedConnection(peerId, connection) {
        admitSocket(connection)
        return isRefused(peerId)
      },
    },
  })
}

/** The connections of all peers, by peer id. */
class Connections {
  readonly #byPeer = new Map<string, Connection[]>()
  readonly #listeners = new Set<PeerListener>()
  /** How many young connections in a row were replaced before this one. */
  readonly #replacements = new WeakMap<Connection, number>()
  readonly #log: (event: NetworkEvent) => void

  constructor(log: (event: NetworkEvent) => void) {
    this.#log = log
  }

  of(peerId: string): Connection[] {
    return (this.#byPeer.get(peerId) ?? []).filter(connection => connection.status === 'open')
  }

  peers(): string[] {
    return [...this.#byPeer.keys()]
  }

  has(peerId: string): boolean {
    return this.#byPeer.has(peerId)
  }

  listen(listener: PeerListener): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  opened(connection: Connection): void {
    if (connection.status !== 'open') return
    const peerId = connection.remotePeer.toString()
    const known = this.#byPeer.get(peerId) ?? []
    this.#byPeer.set(peerId, [...known, connection])
    // A peer dials only if it has no connection, so an earlier one that it dialled is dead. If both sides dialled at
    // once, both connections stay: closing one would make the peers flap, and keeping it costs only pings.
    if (connection.direction === 'inbound') {
      for (const earlier of known) if (earlier.direction === 'inbound') this.#replace(earlier, connection)
    }
    if (known.length > 0) return
    this.#log({ kind: 'peer_connected', peerId })
    this.#notifyListeners(listener => listener.onConnect?.(peerId))
  }

  /** Two processes with one key each dial again as soon as the other has replaced their connection. */
  #replace(earlier: Connection, newer: Connection): void {
    const isYoung = newer.timeline.open - earlier.timeline.open < 3 * networkLimits.redialCapMs
    const inARow = isYoung ? (this.#replacements.get(earlier) ?? 0) + 1 : 0
    this.#replacements.set(newer, inARow)
    earlier.abort(new Error('replaced by a newer connection'))
    if (inARow !== 3) return
    const reason = `two processes seem to run with one key, at ${earlier.remoteAddr} and ${newer.remoteAddr}; stop one`
    this.#log({ kind: 'key_used_twice', peerId: newer.remotePeer.toString(), reason })
  }

  closed(connection: Connection): void {
    const peerId = connection.remotePeer.toString()
    const known = this.#byPeer.get(peerId)
    if (known === undefined) return
    const rest = known.filter(other => other.id !== connection.id)
    if (rest.length > 0) {
      this.#byPeer.set(peerId, rest)
      return
    }
    this.#byPeer.delete(peerId)
    this.#log({ kind: 'peer_disconnected', peerId })
    this.#notifyListeners(listener => listener.onDisconnect?.(peerId))
  }

  #notifyListeners(call: (listener: PeerListener) => void): void {
    for (const listener of [...this.#listeners]) {
      try {
        call(listener)
      } catch (error) {
        this.#log({ kind: 'listener_failed', reason: String(error) })
      }
    }
  }
}

function listenError(error: unknown, listen: readonly string[]): MupibError {
  const text = error instanceof Error ? error.message : String(error)
  const where = listen.join(', ')
  if (text.includes('EADDRINUSE'))
    return new MupibError('port_taken', `cannot listen on ${where}: the port is taken`, {
      hint: 'stop what uses it, or choose another port',
      cause: error,
    })
  if (text.includes('EACCES') || text.includes('EPERM'))
    return new MupibError('permission', `cannot listen on ${where}: not permitted`, {
      hint: 'ports below 1024 need privileges',
      cause: error,
    })
  return new MupibError('bad_config', `cannot listen on ${where}`, {
    hint: 'an address looks like /ip4/127.0.0.1/tcp/4001',
    cause: error,
  })
}

/** Parses a multiaddr. Throws `bad_config`. */
function toMultiaddr(address: string): Multiaddr {
  try {
    return multiaddr(address)
  } catch (error) {
    throw new MupibError('bad_config', `${address} is no multiaddr`, {
      hint: 'an address looks like /ip4/127.0.0.1/tcp/4001',
      cause: error,
    })
  }
}

interface WithAddressManager {
  readonly components: { readonly addressManager: { readonly _updatePeerStoreAddresses: { stop(): void } } }
}

/** Creates a host, which neither listens nor dials until `start`. Throws `bad_config` for an invalid address. */
export async function createHost(options: HostOptions): Promise<Host> {
  const log = options.log ?? (() => {})
  const score = createPeerScore(options.now ?? (() => performance.now()))
  const roleOf = (peerId: string): PeerRole | undefined =>
    score.isRefused(peerId) ? undefined : options.isAdmitted(peerId)
  const isRefused = (peerId: PeerId): boolean => {
    const id = peerId.toString()
    if (roleOf(id) !== undefined) return false
    log({ kind: 'peer_refused', peerId: id })
    return true
  }
  for (const address of options.listen) toMultiaddr(address)
  // libp2p would derive the public key in JavaScript, which takes 50 ms at a start
  const { publicKey } = signingKeyFromSeed(options.privateKey)
  const privateKey = privateKeyFromRaw(concatBytes(options.privateKey, publicKey))
  const connections = new Connections(log)
  const dropPeer = (peerId: string, reason: string): void => {
    const open = connections.of(peerId)
    if (open.length > 0) log({ kind: 'peer_dropped', peerId, reason })
    for (const connection of open) connection.abort(new Error(reason))
  }
  const connectionsMost = connectionsMax()
  const places = new Places({ roleOf, dropPeer }, connectionsMost / 2)
  connections.listen(places)
  const hasRoom = (peerId: PeerId): boolean => {
    if (places.hasRoomFor(peerId.toString())) return true
    log({ kind: 'peer_refused', peerId: peerId.toString(), reason: 'too many clients are connected' })
    return false
  }
  const node = await createNode(options, privateKey, isRefused, hasRoom, connectionsMost)
  node.addEventListener('connection:open', event => connections.opened(event.detail))
  node.addEventListener('connection:close', event => connections.closed(event.detail))
  // libp2p would keep 6 KB for every client that it has ever seen
  node.addEventListener('peer:disconnect', ({ detail: peerId }) => {
    if (options.isAdmitted(peerId.toString()) !== 'validator') node.peerStore.delete(peerId).catch(() => {})
  })

  const host: Host = {
    peerId: node.peerId.toString(),
    networkTag: options.networkTag,
    libp2p: node,
    privateKey,
    score,
    log,
    roleOf,
    multiaddrs: () => node.getMultiaddrs().map(String),
    connectedPeers: () => connections.peers(),
    isConnected: peerId => connections.has(peerId),
    connections: peerId => connections.of(peerId),
    protocol: (name, version = 1) => `/mupib/${options.networkTag}/${name}/${version}`,
    onPeers: listener => connections.listen(listener),
    async dial(peerId, multiaddrs) {
      if (connections.has(peerId)) return
      try {
        await node.dial(
          multiaddrs.map(address => toMultiaddr(`${withoutPeerId(address)}/p2p/${peerId}`)),
          // they are tried in turn, and a silent one must not use up the time of the others
          { signal: deadline(multiaddrs.length * networkLimits.dialTimeoutMs) },
        )
      } catch (error) {
        throw error instanceof MupibError
          ? error
          : new MupibError('unreachable', `${peerId} cannot be reached`, { cause: error })
      }
    },
    async openStream(peerId, protocol) {
      const connection = connections.of(peerId).at(-1)
      if (connection === undefined) throw new MupibError('unreachable', `${peerId} is not connected`)
      try {
        return await connection.newStream(protocol, { signal: deadline(networkLimits.negotiationTimeoutMs) })
      } catch (error) {
        throw new MupibError('unreachable', `${peerId} does not accept ${protocol}`, { cause: error })
      }
    },
    handle(protocol, roles, handler) {
      return node.handle(protocol, (stream, connection) => {
        const peerId = connection.remotePeer.toString()
        const role = roleOf(peerId)
        if (role === undefined) {
          host.dropPeer(peerId, 'no longer admitted')
        } else if (roles.includes(role)) {
          handler(stream, peerId, role)
        } else {
          stream.abort(new Error(`a ${role} may not use ${protocol}`))
          host.penalize(peerId, networkLimits.penaltyWrongRole, 'wrong_role')
        }
      })
    },
    unhandle: protocol => node.unhandle(protocol),
    penalize(peerId, points, reason) {
      log({ kind: 'peer_penalized', peerId, points, reason })
      if (score.penalize(peerId, points) === 'disconnect') host.dropPeer(peerId, reason)
    },
    dropPeer,
    async start() {
      try {
        await node.start()
      } catch (error) {
        throw listenError(error, options.listen)
      }
    },
    async stop() {
      await node.stop()
      // libp2p notes a closed listener a second later, and the process would wait for that
      const { components } = node as unknown as WithAddressManager
      components.addressManager._updatePeerStoreAddresses.stop()
    },
  }
  return host
}

/** What a connection of Noise 17 has beyond libp2p's interface. */
interface Decoding {
  readonly decoder: { lengthDecoder: (data: { readonly byteLength: number }) => number }
}

const cutShort = new RangeError('no length yet')

/**
 * After every read, Noise finds its buffer empty by throwing. One error will do: a stack trace is slow. It would also
 * skip any number of empty packets, which no limit sees; these end the connection.
 */
function checkLengths<S extends { readonly connection: object }>(secured: S): S {
  requireParts('Noise', secured.connection, ['decoder.lengthDecoder'])
  const { decoder } = secured.connection as Decoding
  const decode = decoder.lengthDecoder
  decoder.lengthDecoder = data => {
    if (data.byteLength < 2) throw cutShort
    const length = decode(data)
    if (length === 0) throw new Error('an empty packet')
    return length
  }
  return secured
}

/** Wraps an encrypter so that its connections check the length of each packet. `onSecured` sees each of them. */
function withCheckedLengths<C>(
  create: (components: C) => ConnectionEncrypter,
  onSecured: (secured: SecuredConnection) => void,
): (components: C) => ConnectionEncrypter {
  const finish = (secured: SecuredConnection): SecuredConnection => {
    onSecured(secured)
    return checkLengths(secured)
  }
  return components => {
    const encrypter = create(components)
    return {
      protocol: encrypter.protocol,
      secureInbound: (stream, options) => encrypter.secureInbound(stream, options).then(finish),
      secureOutbound: (stream, options) => encrypter.secureOutbound(stream, options).then(finish),
    }
  }
}
