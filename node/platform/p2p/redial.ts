// Keeps connections to a list of peers. Redials at once after a disconnect, then with capped pauses, and never gives
// up, as libp2p would.

import { MupibError } from '../../../proto/errors.ts'
import { type Backoff, createBackoff } from '../runtime/backoff.ts'
import type { Host } from './host.ts'
import { networkLimits } from './limits.ts'

export interface RedialPeer {
  peerId: string
  multiaddrs: readonly string[]
}

export interface RedialerOptions {
  host: Host
  peers: readonly RedialPeer[]
  /**
   * True if the peers dial us as well. Then the peer with the smaller id dials at once, and the other a moment later
   * if there is still no connection. If two connections arise nevertheless, both stay.
   */
  isMutual: boolean
  /** Uniform in [0, 1). */
  random: () => number
}

export interface Redialer {
  /** Takes effect at the next attempt; a pausing peer is dialled at once. */
  setAddresses(peerId: string, multiaddrs: readonly string[]): void
  /** Replaces the list. A peer that it leaves out keeps its connection, but is not dialled again. */
  setPeers(peers: readonly RedialPeer[]): void
  stop(): void
}

interface Target {
  multiaddrs: readonly string[]
  backoff: Backoff
  timer: NodeJS.Timeout | undefined
  isDialling: boolean
  connectedAt: number
  lastError: string | undefined
}

/** Starts dialling; `stop` ends everything. */
export function createRedialer(options: RedialerOptions): Redialer {
  const { host, random } = options
  const targets = new Map<string, Target>()
  const slowTimers = new Set<NodeJS.Timeout>()
  let isStopped = false

  const politeMs = (peerId: string): number =>
    options.isMutual && peerId < host.peerId ? networkLimits.redialPoliteMs * (1 + random()) : 0

  const schedule = (peerId: string, target: Target, pauseMs: number): void => {
    clearTimeout(target.timer)
    target.timer = undefined
    if (isStopped || target.isDialling || host.isConnected(peerId)) return
    if (pauseMs === 0) attempt(peerId, target)
    else target.timer = setTimeout(() => attempt(peerId, target), pauseMs)
  }

  // Dialling everybody at once makes every dial slow; dialling one at a time would let a hanging peer delay the
  // others.
  const turns: (() => void)[] = []
  let turnsTaken = 0
  const takeTurn = (task: () => Promise<void>): void => {
    if (turnsTaken >= networkLimits.redialParallel) {
      turns.push(() => takeTurn(task))
      return
    }
    turnsTaken += 1
    let isGivenUp = false
    const giveUp = (): void => {
      if (isGivenUp) return
      isGivenUp = true
      clearTimeout(slow)
      slowTimers.delete(slow)
      turnsTaken -= 1
      turns.shift()?.()
    }
    const slow = setTimeout(giveUp, networkLimits.redialSlowMs)
    slowTimers.add(slow)
    task().then(giveUp, giveUp)
  }

  const attempt = (peerId: string, target: Target): void => {
    target.timer = undefined
    target.isDialling = true
    takeTurn(() => dial(peerId, target))
  }

  const dial = async (peerId: string, target: Target): Promise<void> => {
    const isWanted = (): boolean => targets.get(peerId) === target && !host.isConnected(peerId)
    try {
      if (isWanted() && target.multiaddrs.length > 0) await host.dial(peerId, target.multiaddrs)
    } catch (error) {
      const cause = error instanceof MupibError && error.cause instanceof Error ? error.cause : error
      const reason = cause instanceof Error ? cause.message : String(cause)
      // logs an absent peer once, not once a second
      if (reason !== target.lastError && !isStopped) host.log({ kind: 'dial_failed', peerId, reason })
      target.lastError = reason
    }
    target.isDialling = false
    // also after a success, because the connection may be lost again by now, and nobody else would retry
    if (isWanted()) schedule(peerId, target, target.backoff.next())
  }

  const stopListening = host.onPeers({
    onConnect(peerId) {
      const target = targets.get(peerId)
      if (target === undefined) return
      clearTimeout(target.timer)
      target.timer = undefined
      target.connectedAt = performance.now()
      target.lastError = undefined
    },
    onDisconnect(peerId) {
      const target = targets.get(peerId)
      if (target === undefined) return
      // does not redial in a tight loop if a peer accepts connections and drops them at once
      const wasStable = performance.now() - target.connectedAt >= networkLimits.redialStableMs
      if (wasStable) target.backoff.reset()
      schedule(peerId, target, politeMs(peerId) + (wasStable ? 0 : target.backoff.next()))
    },
  })

  const add = ({ peerId, multiaddrs }: RedialPeer): void => {
    if (isStopped || peerId === host.peerId || targets.has(peerId)) return
    const backoff = createBackoff({ firstMs: networkLimits.redialFirstMs, capMs: networkLimits.redialCapMs, random })
    const target: Target = {
      multiaddrs,
      backoff,
      timer: undefined,
      isDialling: false,
      connectedAt: 0,
      lastError: undefined,
    }
    targets.set(peerId, target)
    if (host.isConnected(peerId)) target.connectedAt = performance.now()
    schedule(peerId, target, politeMs(peerId))
  }
  options.peers.forEach(add)

  const setAddresses = (peerId: string, multiaddrs: readonly string[]): void => {
    const target = targets.get(peerId)
    if (target === undefined) return
    target.multiaddrs = multiaddrs
    target.backoff.reset()
    schedule(peerId, target, 0)
  }

  return {
    setAddresses,
    setPeers(peers) {
      for (const [peerId, { timer }] of targets) {
        if (peers.some(peer => peer.peerId === peerId)) continue
        clearTimeout(timer)
        targets.delete(peerId)
      }
      for (const peer of peers) {
        if (!targets.has(peer.peerId)) add(peer)
        // A file that lacks a peer's addresses does not make them wrong.
        else if (peer.multiaddrs.length > 0) setAddresses(peer.peerId, peer.multiaddrs)
      }
    },
    stop() {
      isStopped = true
      stopListening()
      for (const target of targets.values()) clearTimeout(target.timer)
      targets.clear()
      for (const timer of slowTimers) clearTimeout(timer)
      turns.length = 0
    },
  }
}
