// One validator as a client sees it: a session that comes back by itself, and a bounded queue of frames towards it.

import { limits } from '../../../proto/limits.ts'
import {
  type ClientFrame,
  decodeClientFrame,
  encodeClientFrame,
  idOfAnswer,
} from '../../../proto/wire/client-messages.ts'
import type { Frame } from '../../platform/p2p/frames.ts'
import type { Host } from '../../platform/p2p/host.ts'
import { type ClientSession, openSession } from '../../platform/p2p/sessions.ts'
import { PeerTimeLimiter } from '../../platform/p2p/time-shares.ts'
import { clientSettings } from './settings.ts'
import type { ClientEvent } from './types.ts'

/** The id of questions that belong to no request, and of a status that a validator sends unasked. */
export const rosterId = 0

export interface LinkHandlers {
  onUp(link: ValidatorLink): void
  onDown(link: ValidatorLink): void
  onFrame(link: ValidatorLink, frame: ClientFrame): void
  /** Returns whether a request still wants answers. */
  isOpen(id: number): boolean
}

export interface LinkOptions {
  readonly host: Host
  readonly name: string
  readonly peerId: string
  readonly addresses: readonly string[]
  readonly random: () => number
  readonly handlers: LinkHandlers
}

/** Returns roughly how many bytes of memory a frame holds. */
const weightOf = (frame: Frame | undefined): number => (frame ? frame.length + 128 : 0)

interface Placing {
  readonly key?: unknown
  readonly mayWait?: boolean
}

export class ValidatorLink {
  readonly name: string
  /** In the present epoch. Only validators count toward f+1; a standby may have what they have pruned. */
  role: 'validator' | 'standby' | 'stranger' = 'stranger'
  /** Monotonic milliseconds of the last frame that came. */
  heardAt = 0
  /** It owed an answer and sent nothing; any frame clears it. */
  isSilent = false
  /** It let a verdict wait until others were asked, and has not been the first to give one since. */
  isLate = false
  /** It has left a probe unanswered, so it may be unreachable although its session has not ended; any frame clears it. */
  isCutOff = false
  /** Until then, in monotonic milliseconds, the client does not choose it to gossip a record. */
  avoidedUntil = 0
  /** How long the last record that this validator alone got took to be decided, in milliseconds. */
  carriedMs = 0
  /** Sent a false answer, so it is asked last from now on. */
  isDistrusted = false
  /** The newest final height that it has reported. */
  height: number | undefined
  readonly #session: ClientSession
  readonly #urgent = new Map<unknown, Frame>()
  readonly #backlog = new Map<unknown, Frame>()
  #queuedBytes = 0
  #isWaiting = false
  #probe: NodeJS.Timeout | undefined

  constructor({ host, name, peerId, addresses, random, handlers }: LinkOptions) {
    this.name = name
    const shares = new PeerTimeLimiter()
    this.#session = openSession({
      host,
      peerId,
      multiaddrs: addresses,
      random,
      frameBytesMax: limits.clientFrameBytes,
      inFlightMax: 1,
      rest: () => shares.rest(peerId),
      onUp: () => {
        this.#heard()
        handlers.onUp(this)
      },
      onDown: () => {
        this.#urgent.clear()
        this.#backlog.clear()
        this.#queuedBytes = 0
        handlers.onDown(this)
      },
      // a frame that cannot be decoded ends the session, which then restarts
      onFrame: bytes =>
        shares.handle(peerId, bytes, () => {
          // Several validators answer each record, and the first valid answer ends its request. The others stay unread.
          // The client learns of a new epoch without them, because a validator sends its status when one begins.
          const id = idOfAnswer(bytes)
          const frame = id === undefined || handlers.isOpen(id) ? decodeClientFrame(bytes) : undefined
          this.#heard()
          if (frame) handlers.onFrame(this, frame)
        }),
    })
  }

  get isUp(): boolean {
    return this.#session.isUp
  }

  get isTooOld(): boolean {
    return this.#session.isTooOld
  }

  /**
   * Queues a frame, which must not change afterwards. Frames still queued when the session ends are dropped. One with a
   * `key` takes the place of an unsent one with the same, and one that `mayWait` goes after all that may not.
   */
  send(frame: Frame, { key = Symbol(), mayWait = false }: Placing = {}): void {
    if (!this.isUp) return
    const queue = mayWait ? this.#backlog : this.#urgent
    this.#queuedBytes += weightOf(frame) - weightOf(queue.get(key))
    queue.set(key, frame)
    // Other validators settle the requests, so one that does not read would make the queue grow for ever.
    if (this.#queuedBytes > clientSettings.queuedBytes) this.#session.restart()
    else this.#pump()
  }

  #heard(): void {
    this.heardAt = performance.now()
    this.isSilent = false
    this.isCutOff = false
    clearTimeout(this.#probe)
    this.#probe = undefined
  }

  /**
   * Asks for a sign of life, unless one has just come. A session outlives a silent cut by many seconds. This finds the
   * cut within `limitMs` of the last frame or of the call, and then calls `onCutOff`.
   */
  probe(limitMs: number, onCutOff: () => void): void {
    const freshMs = limitMs / 8
    if (this.#probe || performance.now() - this.heardAt < freshMs) return
    this.send(encodeClientFrame({ id: rosterId, type: 'queryStatus' }))
    this.#probe = setTimeout(() => {
      this.isCutOff = true
      onCutOff()
    }, limitMs - freshMs)
  }

  /** Has this validator asked last from now on. Logs only the first reason, or a liar could fill the log. */
  distrust(reason: string, log: (event: ClientEvent) => void): void {
    if (!this.isDistrusted) log({ kind: 'bad_answer', validator: this.name, reason })
    this.isDistrusted = true
  }

  noteHeight(height: number): void {
    if (this.height === undefined || height > this.height) this.height = height
  }

  #pump(): void {
    if (this.#isWaiting) return
    for (const queue of [this.#urgent, this.#backlog])
      for (const [key, frame] of queue) {
        if (this.#session.bufferedBytes >= clientSettings.sessionBytes) break
        // a session that accepts nothing is about to end; waiting for it to drain would spin and hide its end
        if (!this.#session.send(frame)) return
        if (queue.delete(key)) this.#queuedBytes -= weightOf(frame)
      }
    if (this.#queuedBytes === 0) return
    this.#isWaiting = true
    this.#session.drained().then(
      () => {
        this.#isWaiting = false
        this.#pump()
      },
      () => {
        this.#isWaiting = false
      },
    )
  }

  setAddresses(addresses: readonly string[]): void {
    this.#session.setAddresses(addresses)
  }

  close(): Promise<void> {
    clearTimeout(this.#probe)
    return this.#session.close()
  }
}
