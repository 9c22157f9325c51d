// Spreads records among validators over gossipsub. Nothing depends on it: lost records are announced on the links and
// fetched.
//
// package.json installs `@libp2p/gossipsub` 17 under its better known name, `@chainsafe/libp2p-gossipsub`. The last
// version under that name, 14.1.2, silently delivers nothing with libp2p 3, and lacks the fix for CVE-2026-46679.
//
// Records by gossip, votes on direct streams. Proposals, votes and quorum certificates travel on one long-lived stream
// for each ordered pair of validators. Records spread by gossipsub, unless their client sends them to a quorum itself.
// A bank gives a publication to one validator. Validators also announce records by digest, and fetch those that they
// lack (P2).
//
// Why: Gossip loses messages in bursts, and has neither order nor back-pressure. Votes need both, and validators are
// few. Announcements deliver whatever gossip loses.
//
// Cost: Records arrive in two ways, and each record can cost n² announcements of 32 bytes.

import { createHash } from 'node:crypto'
import { type GossipSub, type GossipsubOpts, gossipsub, TopicValidatorResult } from '@chainsafe/libp2p-gossipsub'
import { type Connection, type Stream, start, stop } from '@libp2p/interface'
import { MupibError } from '../../../proto/errors.ts'
import type { Host } from '../../platform/p2p/host.ts'
import { networkLimits } from '../../platform/p2p/limits.ts'
import { PeerTimeLimiter } from '../../platform/p2p/time-shares.ts'
import {
  capAnswers,
  countFrames,
  decodeStrictly,
  forgetDeliveries,
  frameMessagesMax,
  limitTime,
  messageIdBytes,
  openStreamsApart,
} from './guarded-gossip.ts'

/** `accept`: pass it on; `ignore`: drop it; `reject`: drop it, and the sender loses points. */
export type GossipValidation = 'accept' | 'ignore' | 'reject'

export interface GossipOptions {
  host: Host
  /** Short names of the topics; on the wire, each includes the network's tag. */
  topics: readonly string[]
  /** Handles a new message from another validator, on any topic, and decides whether it is passed on. */
  onMessage: (peerId: string, bytes: Uint8Array) => GossipValidation | Promise<GossipValidation>
  /** A frame of this many bytes was queued for a peer: own or forwarded messages, or gossipsub's control messages. */
  onSent?: (peerId: string, bytes: number) => void
}

export interface Gossip {
  /**
   * Publishes a message, unless too much is queued already. Then it skips and counts the message, and returns false.
   * Never throws for a repeated message.
   */
  publish(topic: string, bytes: Uint8Array): boolean
  /** Validators known to subscribe to a topic. */
  subscribers(topic: string): string[]
  /** Counts own messages that were not published because too much was queued for half of the peers. */
  skipped(): number
  /** Starts; call it after the host has started. */
  start(): Promise<void>
  stop(): Promise<void>
}

type Components = Parameters<ReturnType<typeof gossipsub>>[0]
type Topology = Parameters<Components['registrar']['register']>[1]

/** Only invalid messages and broken promises cost a peer points, not a shared address, silence or delay. */
function scoring(topics: readonly string[]): NonNullable<Partial<GossipsubOpts>['scoreParams']> {
  const topic = {
    topicWeight: 1,
    timeInMeshWeight: 0.01,
    timeInMeshQuantum: 1_000,
    timeInMeshCap: 300,
    firstMessageDeliveriesWeight: 0.1,
    firstMessageDeliveriesDecay: 0.97,
    firstMessageDeliveriesCap: 50,
    meshMessageDeliveriesWeight: 0,
    meshMessageDeliveriesDecay: 0.5,
    meshMessageDeliveriesCap: 1,
    meshMessageDeliveriesThreshold: 1,
    meshMessageDeliveriesWindow: 10,
    meshMessageDeliveriesActivation: 1_000,
    meshFailurePenaltyWeight: 0,
    meshFailurePenaltyDecay: 0.5,
    // squared: five at once cost 25 points and the place in the mesh, ten cost 100, and the peer is ignored; recovers
    // within minutes
    invalidMessageDeliveriesWeight: -1,
    invalidMessageDeliveriesDecay: 0.98,
  }
  return {
    topics: Object.fromEntries(topics.map(name => [name, topic])),
    topicScoreCap: 20,
    IPColocationFactorWeight: 0,
    behaviourPenaltyWeight: -1,
    // a machine under load breaks promises without bad intentions
    behaviourPenaltyThreshold: 20,
    behaviourPenaltyDecay: 0.9,
    retainScore: 600_000,
  }
}

function toMessageId(topic: string, data: Uint8Array): Uint8Array {
  return createHash('sha256').update(topic).update('\0').update(data).digest().subarray(0, messageIdBytes)
}

/**
 * Sits between gossipsub and libp2p's registrar. Gossipsub waits for identify to report that a peer supports it, and
 * never renews a stream that was lost while the connection remained. Here every validator is known to support it, so
 * gossipsub is told directly, and again after a loss.
 */
function createRegistrar(host: Host) {
  let topology: Topology | undefined
  const shares = new PeerTimeLimiter()
  const unsupported = (): never => {
    throw new MupibError('bug', 'gossipsub asked for a part of the registrar that it is not given')
  }
  const registrar: Components['registrar'] = {
    handle: (protocol, handler, options) =>
      host.libp2p.handle(
        protocol,
        (stream: Stream, connection: Connection) => {
          const peerId = connection.remotePeer.toString()
          const role = host.roleOf(peerId)
          if (role !== 'validator') {
            stream.abort(new Error('gossip is for validators'))
            // A guest may know another epoch's lists than this node.
            if (role !== 'guest') host.penalize(peerId, networkLimits.penaltyWrongRole, 'gossip_wrong_role')
            return
          }
          if (shares.waitMs(peerId) > 0) return stream.abort(new Error('too much gossip'))
          return handler(limitTime(stream, peerId, shares), connection)
        },
        options,
      ),
    unhandle: protocol => host.libp2p.unhandle(protocol),
    register(_protocol, given) {
      topology = given
      return Promise.resolve('gossip')
    },
    unregister() {
      topology = undefined
    },
    getProtocols: unsupported,
    getHandler: unsupported,
    getTopologies: unsupported,
    use: unsupported,
    unuse: unsupported,
    getMiddleware: unsupported,
  }
  return { registrar, topology: () => topology }
}

/** Creates the gossip of a validator's host; it runs from `start` to `stop`. */
export async function createGossip(options: GossipOptions): Promise<Gossip> {
  const { host } = options
  const fullName = (topic: string): string => `mupib/${host.networkTag}/${topic}`
  const topics = options.topics.map(fullName)
  const { registrar, topology } = createRegistrar(host)

  const sub: GossipSub = gossipsub({
    globalSignaturePolicy: 'StrictNoSign',
    fallbackToFloodsub: false,
    allowPublishToZeroTopicPeers: true,
    ignoreDuplicatePublishError: true,
    emitSelf: false,
    floodPublish: false,
    batchPublish: true,
    doPX: false,
    seenTTL: networkLimits.gossipSeenMs,
    // Whoever has a record does not pass it on anyway (see the validator's answer), so nobody has to be told not to.
    idontwantMinDataSize: Number.MAX_SAFE_INTEGER,
    tagMeshPeers: false,
    // one, and the one that it replaces
    maxInboundStreams: 2,
    // with up to 7 validators all are neighbours; 31 reach each other in two hops
    D: 6,
    Dlo: 4,
    Dhi: 12,
    Dscore: 4,
    Dout: 2,
    Dlazy: 6,
    msgIdFn: message => toMessageId(message.topic, message.data),
    allowedTopics: topics,
    maxInboundDataLength: networkLimits.gossipFrameBytes,
    maxOutboundBufferSize: networkLimits.gossipCutBytes,
    // The defaults let one frame decode into 600,000 objects. Honest peers send one list of ids for each topic.
    decodeRpcLimits: {
      maxSubscriptions: 16,
      maxMessages: frameMessagesMax,
      maxControlMessages: 8,
      maxIhaveMessageIDs: 5_000,
      maxIwantMessageIDs: 5_000,
      maxIdontwantMessageIDs: 0,
      maxPeerInfos: 0,
    },
    scoreParams: scoring(topics),
    scoreThresholds: { gossipThreshold: -10, publishThreshold: -50, graylistThreshold: -80 },
  })({
    privateKey: host.privateKey,
    peerId: host.libp2p.peerId,
    peerStore: host.libp2p.peerStore,
    logger: host.libp2p.logger,
    registrar,
    // only needed for direct peers and peers suggested in a prune, and there are neither
    connectionManager: {} as Components['connectionManager'],
  })

  const outgoing = (peerId: string): Stream[] =>
    host
      .connections(peerId)
      .flatMap(({ streams }) => streams)
      .filter(
        ({ direction, status, protocol }) =>
          direction === 'outbound' && status === 'open' && sub.protocols.includes(protocol),
      )
  openStreamsApart(sub, outgoing)
  if (options.onSent) countFrames(sub, options.onSent)
  forgetDeliveries(sub)
  decodeStrictly(sub)
  capAnswers(sub)
  // only the newest version, because the limit on streams holds for each
  sub.protocols.length = 1

  const inValidation = { messages: 0, bytes: 0 }
  const check = async (peerId: string, data: Uint8Array): Promise<GossipValidation> => {
    if (data.byteLength > networkLimits.gossipMessageBytes) return 'reject'
    if (
      inValidation.messages >= networkLimits.gossipValidatingMessages ||
      inValidation.bytes >= networkLimits.gossipValidatingBytes
    ) {
      return 'ignore'
    }
    inValidation.messages += 1
    inValidation.bytes += data.byteLength
    try {
      return await options.onMessage(peerId, data)
    } catch (error) {
      host.log({ kind: 'gossip_validator_failed', peerId, reason: String(error) })
      return 'ignore'
    } finally {
      inValidation.messages -= 1
      inValidation.bytes -= data.byteLength
    }
  }

  for (const topic of topics) {
    sub.topicValidators.set(topic, async (peer, message) => {
      const peerId = peer.toString()
      const verdict = await check(peerId, message.data)
      if (verdict === 'accept') return TopicValidatorResult.Accept
      if (verdict === 'ignore') return TopicValidatorResult.Ignore
      host.penalize(peerId, networkLimits.penaltyMalformed, 'gossip_rejected')
      return TopicValidatorResult.Reject
    })
  }

  const logFailure = (error: unknown): void => host.log({ kind: 'gossip_failed', reason: String(error) })
  const registeredAt = new Map<string, number>()
  const registerPeer = (peerId: string): void => {
    const connection = host.connections(peerId).at(-1)
    if (connection === undefined || host.roleOf(peerId) !== 'validator') return
    registeredAt.set(peerId, performance.now())
    Promise.resolve(topology()?.onConnect?.(connection.remotePeer, connection)).catch(logFailure)
  }
  const restore = (): void => {
    for (const peerId of host.connectedPeers()) {
      if (performance.now() - (registeredAt.get(peerId) ?? 0) < networkLimits.gossipRestoreMs) continue
      if (outgoing(peerId).length === 0) registerPeer(peerId)
    }
  }
  sub.addEventListener('gossipsub:heartbeat', restore)

  let skipped = 0
  let stopListening = (): void => {}
  return {
    publish(topic, bytes) {
      if (bytes.byteLength > networkLimits.gossipMessageBytes)
        throw new MupibError(
          'bug',
          `a gossip message of ${bytes.byteLength} bytes: at most ${networkLimits.gossipMessageBytes}`,
        )
      const streams = host.connectedPeers().flatMap(peerId => outgoing(peerId).slice(-1))
      const full = streams.filter(stream => stream.writeBufferLength + bytes.byteLength > networkLimits.gossipSkipBytes)
      // a minority that does not read loses its streams instead, or it could silence us
      if (full.length > 0 && 2 * full.length >= streams.length) {
        skipped += 1
        return false
      }
      sub
        .publish(fullName(topic), bytes)
        .catch((error: unknown) => host.log({ kind: 'gossip_publish_failed', reason: String(error) }))
      return true
    },
    subscribers: topic => sub.getSubscribers(fullName(topic)).map(String),
    skipped: () => skipped,
    async start() {
      await start(sub)
      for (const topic of topics) sub.subscribe(topic)
      stopListening = host.onPeers({
        onConnect: registerPeer,
        onDisconnect(peerId) {
          registeredAt.delete(peerId)
          const peer = sub.getPeers().find(known => known.toString() === peerId)
          if (peer !== undefined) Promise.resolve(topology()?.onDisconnect?.(peer)).catch(logFailure)
        },
      })
      for (const peerId of host.connectedPeers()) registerPeer(peerId)
    },
    async stop() {
      stopListening()
      // Gossipsub would wait without limit until every peer has read what is queued for it.
      for (const stream of host.libp2p.getConnections().flatMap(({ streams }) => streams))
        if (sub.protocols.includes(stream.protocol)) stream.abort(new Error('gossip has stopped'))
      await stop(sub)
    },
  }
}
