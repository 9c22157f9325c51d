// Keeps one outgoing framed stream to each connected peer, and reopens it after a pause when it ends.

import { createBackoff } from '../runtime/backoff.ts'
import { FramedStream, type FramedStreamOptions, type StreamEnd } from './framed-stream.ts'
import type { Host } from './host.ts'
import { networkLimits } from './limits.ts'

export interface OutgoingOptions {
  host: Host
  /** Several are offered in this order. */
  protocol: string | string[]
  /** Returns whether a stream in the protocol that the peer has chosen is of use. If not, it is tried again later. */
  accepts?: (protocol: string) => boolean
  /** Which connected peers get a stream. */
  isWanted: (peerId: string) => boolean
  /** Uniform in [0, 1). */
  random: () => number
  /** Options for a stream to this peer; `onEnd` is added here. */
  framing: (peerId: string) => Omit<FramedStreamOptions, 'onEnd'>
  onUp: (peerId: string, stream: FramedStream) => void
  onDown: (peerId: string, end: StreamEnd, error?: Error) => void
}

export interface Outgoing {
  /** Returns the open stream to a peer. */
  get(peerId: string): FramedStream | undefined
  /** All open streams. */
  entries(): IterableIterator<[string, FramedStream]>
  /** Writes what is queued, then closes all streams. */
  stop(): Promise<void>
}

/** Starts with the peers that are already connected. */
export function createOutgoing(options: OutgoingOptions): Outgoing {
  const { host } = options
  const streams = new Map<string, FramedStream>()
  const opening = new Set<string>()
  const backoffs = new Map<string, { next(): number; reset(): void }>()
  const timers = new Map<string, NodeJS.Timeout>()
  let isStopped = false

  const backoffOf = (peerId: string) => {
    const known = backoffs.get(peerId)
    if (known !== undefined) return known
    const backoff = createBackoff({
      firstMs: networkLimits.reopenFirstMs,
      capMs: networkLimits.reopenCapMs,
      random: options.random,
    })
    backoffs.set(peerId, backoff)
    return backoff
  }

  const openLater = (peerId: string): void => {
    if (isStopped || timers.has(peerId) || !host.isConnected(peerId)) return
    const timer = setTimeout(() => {
      timers.delete(peerId)
      open(peerId)
    }, backoffOf(peerId).next())
    timers.set(peerId, timer)
  }

  const open = (peerId: string): void => {
    if (
      isStopped ||
      streams.has(peerId) ||
      opening.has(peerId) ||
      !host.isConnected(peerId) ||
      !options.isWanted(peerId)
    )
      return
    opening.add(peerId)
    host.openStream(peerId, options.protocol).then(
      raw => {
        opening.delete(peerId)
        if (options.accepts?.(raw.protocol) === false) {
          raw.abort(new Error('upgrade needed'))
          return openLater(peerId)
        }
        const openedAt = performance.now()
        const stream: FramedStream = new FramedStream(raw, {
          ...options.framing(peerId),
          onEnd(end, error) {
            if (streams.get(peerId) !== stream) return
            streams.delete(peerId)
            if (performance.now() - openedAt >= networkLimits.reopenCapMs) backoffOf(peerId).reset()
            options.onDown(peerId, end, error)
            openLater(peerId)
          },
        })
        if (isStopped) {
          stream.abort('local')
          return
        }
        streams.set(peerId, stream)
        options.onUp(peerId, stream)
      },
      () => {
        opening.delete(peerId)
        openLater(peerId)
      },
    )
  }

  const stopListening = host.onPeers({
    onConnect: open,
    onDisconnect(peerId) {
      clearTimeout(timers.get(peerId))
      timers.delete(peerId)
      backoffs.delete(peerId)
    },
  })
  for (const peerId of host.connectedPeers()) open(peerId)

  return {
    get: peerId => streams.get(peerId),
    entries: () => streams.entries(),
    async stop() {
      isStopped = true
      stopListening()
      for (const timer of timers.values()) clearTimeout(timer)
      timers.clear()
      await Promise.all([...streams.values()].map(stream => stream.close()))
    },
  }
}
