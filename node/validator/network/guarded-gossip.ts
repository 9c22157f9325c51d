// Limits that gossipsub lacks. It expects many peers, of which each matters little; here one of four may be an attacker.
import type { GossipSub } from '@chainsafe/libp2p-gossipsub'
import type { RPC } from '@chainsafe/libp2p-gossipsub/message'
import type { Connection, PeerId, Stream } from '@libp2p/interface'
import { FrameDecoder } from '../../platform/p2p/frames.ts'
import { networkLimits } from '../../platform/p2p/limits.ts'
import { requireParts } from '../../platform/p2p/private-parts.ts'
import type { PeerTimeLimiter } from '../../platform/p2p/time-shares.ts'

/** What gossipsub 17 has beyond its interface. */
interface Router {
  readonly streamsOutbound: Map<string, { pushPrefixed(frame: { readonly byteLength: number }): void }>
  readonly score: { readonly deliveryRecords: { clear(): void } }
  decodeRpc(bytes: Uint8Array): RPC
  handleIWant(peerId: string, wanted: RPC.ControlIWant[]): RPC.Message[]
  createOutboundStream(peer: PeerId, connection: Connection): Promise<void> | undefined
}

function routerOf(sub: GossipSub): Router {
  const parts = ['streamsOutbound', 'score.deliveryRecords', 'decodeRpc', 'handleIWant', 'createOutboundStream']
  requireParts('gossipsub', sub, parts)
  return sub as unknown as Router
}

/**
 * Lets gossipsub open one stream to each peer, whatever the others do. It would open all in one queue without a limit,
 * where a peer that does not answer holds up the rest, and every entry keeps a connection in memory.
 */
export function openStreamsApart(sub: GossipSub, outgoing: (peerId: string) => readonly Stream[]): void {
  const router = routerOf(sub)
  const create = router.createOutboundStream.bind(router)
  const opening = new Set<string>()
  router.createOutboundStream = (peer, connection) => {
    const peerId = peer.toString()
    if (opening.has(peerId) || router.streamsOutbound.has(peerId)) return
    // Those that it has given up stay until the peer has read and closed them, and keep what it writes. The last one is
    // left to that if it is empty: a reset would make an honest peer give up its own.
    const earlier = outgoing(peerId)
    for (const stream of earlier)
      if (stream !== earlier.at(-1) || stream.writeBufferLength > 0) stream.abort(new Error('replaced'))
    opening.add(peerId)
    // it logs its errors, and never rejects
    void create(peer, connection)!.finally(() => opening.delete(peerId))
  }
}

/** Tells of every frame that gossipsub sends. It has no event for that, and only it knows who gets a message. */
export function countFrames(sub: GossipSub, onSent: (peerId: string, bytes: number) => void): void {
  const streams = routerOf(sub).streamsOutbound
  const add = streams.set.bind(streams)
  streams.set = (peerId, stream) => {
    const push = stream.pushPrefixed.bind(stream)
    stream.pushPrefixed = frame => {
      push(frame)
      onSent(peerId, frame.byteLength)
    }
    return add(peerId, stream)
  }
}

/**
 * Gossipsub notes for two minutes who has delivered each message, for a part of the score that we do not use. A peer can
 * send thousands a second that are ignored without a penalty.
 */
export function forgetDeliveries(sub: GossipSub): void {
  const router = routerOf(sub)
  sub.addEventListener('gossipsub:heartbeat', () => router.score.deliveryRecords.clear())
}

/** Most messages that a peer decodes from one frame. */
export const frameMessagesMax = 1_024
/** Bytes that the encoding adds to the topic and the data of a message, at most. */
const messageFramingBytes = 16
/** Room for what the same frame may carry beside an answer: two lists of 5,000 ids (IWANT and IHAVE). */
const controlBytes = 256 * 1024

/**
 * Answers a peer's request for messages (IWANT) with as many as fit into one frame. Gossipsub would put all of them
 * there, and the peer would cut the stream. The peer fetches the other records when they are announced on the links.
 */
export function capAnswers(sub: GossipSub): void {
  const router = routerOf(sub)
  const answer = router.handleIWant.bind(router)
  router.handleIWant = (peerId, wanted) => {
    const fitting: RPC.Message[] = []
    let bytes = 0
    for (const message of answer(peerId, wanted).slice(0, frameMessagesMax)) {
      bytes += message.topic.length + (message.data?.length ?? 0) + messageFramingBytes
      if (fitting.length > 0 && bytes > networkLimits.gossipFrameBytes - controlBytes) break
      fitting.push(message)
    }
    return fitting
  }
}

/** Length of the id of a message. */
export const messageIdBytes = 20

/**
 * Lets gossipsub see only what honest peers send. It would take seconds to turn a long id into text, and would keep and
 * pass on a message with any padding, which its id does not cover.
 */
export function decodeStrictly(sub: GossipSub): void {
  const router = routerOf(sub)
  const decode = router.decodeRpc.bind(router)
  router.decodeRpc = bytes => {
    const rpc = decode(bytes)
    const { ihave = [], iwant = [] } = rpc.control ?? {}
    if ([...ihave, ...iwant].some(({ messageIDs }) => messageIDs.some(id => id.length !== messageIdBytes)))
      throw new Error('no id of a message')
    // copied, or a short message would keep its whole frame in memory
    return { ...rpc, messages: rpc.messages.map(({ topic, data = [] }) => ({ topic, data: new Uint8Array(data) })) }
  }
}

/**
 * Ends a stream whose peer has taken more than its share of the time. Control messages reach no validator of ours, and
 * gossipsub handles them in microtasks, so the time is taken until those are done. It gets whole frames, one at a time:
 * otherwise it would handle a million empty ones without a pause, and keep a whole packet for each byte of a long one.
 */
export function limitTime(stream: Stream, peerId: string, shares: PeerTimeLimiter): Stream {
  let since: number | undefined
  /** Returns whether the peer may go on. */
  const charge = (): boolean => {
    if (since !== undefined) since = shares.chargeSince(peerId, since, networkLimits.gossipRestoreMs)
    const isWithin = shares.waitMs(peerId) <= networkLimits.peerDebtMs
    if (!isWithin) stream.abort(new Error('too much gossip'))
    return isWithin
  }
  const end = (): void => {
    charge()
    since = undefined
  }
  const begin = (): void => {
    if (since !== undefined) return
    since = performance.now()
    queueMicrotask(() => process.nextTick(end))
  }
  async function* frames(): AsyncGenerator<Uint8Array> {
    const decoder = new FrameDecoder(networkLimits.gossipFrameBytes)
    for await (const chunk of stream) {
      begin()
      decoder.push(chunk.subarray())
      for (let frame = decoder.nextWithVarint(); frame; frame = decoder.nextWithVarint()) {
        // not by the stream's status: one that its peer has reset cannot be aborted
        if (!charge()) throw new Error('too much gossip')
        yield frame
      }
    }
  }
  // all that gossipsub uses of an inbound stream
  const used: Partial<Stream> = {
    [Symbol.asyncIterator]: frames,
    close: options => stream.close(options),
    abort: error => stream.abort(error),
  }
  return used as Stream
}
