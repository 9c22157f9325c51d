// Direct streams between validators; each side writes on its own stream, in order. While a link is up, it loses
// nothing. If a peer reads too slowly, its link is cut, because the queue is limited. Users of links bring a peer up
// to date whenever its link comes up.

import { limits } from '../../../proto/limits.ts'
import { FramedStream, isPeersFault, type StreamEnd } from '../../platform/p2p/framed-stream.ts'
import type { Host } from '../../platform/p2p/host.ts'
import { networkLimits } from '../../platform/p2p/limits.ts'
import { createOutgoing } from '../../platform/p2p/outgoing.ts'
import { isNode, nodeRoles } from '../../platform/p2p/places.ts'
import { PeerTimeLimiter } from '../../platform/p2p/time-shares.ts'

export interface LinksOptions {
  host: Host
  /** Notices have streams of their own, so they take nothing from a peer's share of time for votes. */
  protocol?: 'link' | 'notice'
  /** Uniform in [0, 1). */
  random: () => number
  /** Asked before each frame. If there is no room for it, the link is cut without blame, and the peer opens another. */
  admits?: (peerId: string, bytes: number) => boolean
  /**
   * Handles one frame from a peer, in order. The time that it takes counts against the peer's share. If it throws, the
   * stream is cut and the peer loses points.
   */
  onFrame: (peerId: string, frame: Uint8Array) => void
  /** From now on, `send` reaches this peer. Anything sent before may have been lost. */
  onLinkUp?: (peerId: string) => void
  onLinkDown?: (peerId: string, end: StreamEnd) => void
}

export interface Links {
  /** Queues a frame, which must not change afterwards. Returns false if there is no link or it was just cut. */
  send(peerId: string, frame: Uint8Array): boolean
  /** Sends to all linked validators and observers, tells `onSent` of each, and returns their number. */
  broadcast(frame: Uint8Array, onSent?: (peerId: string) => void): number
  linkedPeers(): string[]
  /** Bytes waiting for a peer. */
  bufferedBytes(peerId: string): number
  stop(): Promise<void>
}

export async function createLinks(options: LinksOptions): Promise<Links> {
  const { host } = options
  const protocol = host.protocol(options.protocol ?? 'link')
  const named = options.protocol && { protocol: options.protocol }
  const incoming = new Map<string, FramedStream>()
  const shares = new PeerTimeLimiter()
  const cut = (peerId: string, stream: FramedStream): void => {
    host.log({ kind: 'link_refused', peerId, reason: 'too much of this peer is waiting here' })
    stream.abort('local')
  }

  await host.handle(protocol, nodeRoles, (raw, peerId) => {
    const stream: FramedStream = new FramedStream(raw, {
      frameBytesMax: limits.frameBytes,
      queueBytesMax: 0,
      queueFramesMax: 0,
      rest: shares.rest(peerId),
      onFrame: frame =>
        options.admits?.(peerId, frame.length) === false
          ? cut(peerId, stream)
          : shares.handle(peerId, frame, () => options.onFrame(peerId, frame)),
      onEnd(end, error) {
        if (incoming.get(peerId) === stream) incoming.delete(peerId)
        if (isPeersFault(end) || end === 'handler') {
          host.log({ kind: 'link_refused', peerId, reason: error?.message ?? end })
          host.penalize(
            peerId,
            end === 'truncated' ? networkLimits.penaltyTruncated : networkLimits.penaltyMalformed,
            `link_${end}`,
          )
        }
      },
    })
    // each peer has one outgoing link, so a second one means that the first is dead
    const earlier = incoming.get(peerId)
    incoming.set(peerId, stream)
    earlier?.abort('local')
  })

  const outgoing = createOutgoing({
    host,
    protocol,
    random: options.random,
    isWanted: peerId => isNode(host.roleOf(peerId)),
    framing: () => ({
      frameBytesMax: limits.frameBytes,
      queueBytesMax: networkLimits.linkQueueBytes,
      queueFramesMax: networkLimits.linkQueueFrames,
    }),
    onUp(peerId) {
      host.log({ kind: 'link_up', peerId, ...named })
      options.onLinkUp?.(peerId)
    },
    onDown(peerId, end) {
      host.log({ kind: 'link_down', peerId, ...named, reason: end })
      if (isPeersFault(end)) host.penalize(peerId, networkLimits.penaltyMalformed, `link_${end}`)
      options.onLinkDown?.(peerId, end)
    },
  })

  return {
    send: (peerId, frame) => outgoing.get(peerId)?.send(frame) ?? false,
    broadcast(frame, onSent) {
      let sent = 0
      for (const [peerId, stream] of [...outgoing.entries()])
        if (host.roleOf(peerId) === 'validator' && stream.send(frame)) {
          sent += 1
          onSent?.(peerId)
        }
      return sent
    },
    linkedPeers: () => [...outgoing.entries()].map(([peerId]) => peerId),
    bufferedBytes: peerId => outgoing.get(peerId)?.bufferedBytes ?? 0,
    async stop() {
      await host.unhandle(protocol)
      await outgoing.stop()
      for (const stream of [...incoming.values()]) stream.abort('local')
    },
  }
}
