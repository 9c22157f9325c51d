// Tells a party about its channels: those whose certified status changed above a height, in ledger order. Waiting
// requests are answered as soon as something changes.

import { toHex } from '../../../../proto/bytes.ts'
import { MupibError } from '../../../../proto/errors.ts'
import type { ChannelStatus } from '../../../../proto/verdict.ts'
import { decodeRecordVerdict } from '../../../../proto/verdict.ts'
import type { RecordAnswer } from '../../../../proto/wire/client-messages.ts'
import type { InTurn } from '../../../platform/http/rate-limit.ts'
import { channelLimits } from '../limits.ts'
import type { ChannelEvent, ChannelStore } from './store.ts'

/** How long a request waits for news, in milliseconds. */
const waitMs = 30_000
/** Requests of one party that may wait at once. */
const waitersMax = 4

/** A party's channel, as last certified by the ledger. */
export interface ChannelNewsItem {
  readonly channel: string
  readonly height: number
  readonly status: ChannelStatus
  /** Lets anybody check it against genesis. */
  readonly answer: RecordAnswer
}

export interface ChannelNewsPage {
  /** The answer covers all changes between the requested height and this one. */
  readonly height: number
  readonly channels: readonly ChannelNewsItem[]
}

/** What somebody asks for. */
export interface NewsRequest {
  /** Height up to which the caller knows everything; 0 for all. */
  readonly after: number
  /** If true, waits up to half a minute for something to report. */
  readonly wait: boolean
  /** Aborts when the caller hangs up. */
  readonly signal: AbortSignal
  /**
   * Runs the read of a page and charges it to the caller, because a full page takes as long as fifty other requests.
   */
  readonly inTurn?: InTurn
}

export class ChannelNews {
  readonly #store: ChannelStore
  readonly #waiting = new Map<string, Set<() => void>>()
  #height: number
  #isClosed = false

  /** `height`: up to where the store knows the ledger. */
  constructor(store: ChannelStore, height: number) {
    this.#store = store
    this.#height = height
  }

  /**
   * Called once the ledger is followed and stored up to a height. Wakes the requests of the parties whose channels
   * changed.
   */
  reached(height: number, parties: Iterable<string>): void {
    this.#height = height
    for (const party of parties) for (const wake of this.#waiting.get(party) ?? []) wake()
  }

  /** Returns a party's news. Throws `rate_limited` if too many of its requests wait. */
  async read(
    party: Uint8Array,
    { after, wait, signal, inTurn = read => read() }: NewsRequest,
  ): Promise<ChannelNewsPage> {
    const read = () => inTurn(() => this.#page(party, after))
    const page = await read()
    if (!wait || page.channels.length > 0) return page
    return this.#wait(party, read, signal)
  }

  async #wait(party: Uint8Array, read: () => Promise<ChannelNewsPage>, signal: AbortSignal): Promise<ChannelNewsPage> {
    const name = toHex(party)
    const waiting = this.#waiting.get(name) ?? new Set()
    if (waiting.size >= waitersMax)
      throw new MupibError('rate_limited', `${waitersMax} requests of this party wait already`)
    let isOver = false
    let wake = (): void => {}
    const waker = (): void => wake()
    const end = (): void => {
      isOver = true
      wake()
    }
    const timer = setTimeout(end, waitMs)
    timer.unref()
    signal.addEventListener('abort', end, { once: true })
    this.#waiting.set(name, waiting.add(waker))
    try {
      for (;;) {
        // created before the store is read, so that nothing in between is missed
        const woken = new Promise<void>(resolve => {
          wake = resolve
        })
        const page = await read()
        if (page.channels.length > 0 || isOver || signal.aborted || this.#isClosed) return page
        await woken
      }
    } finally {
      clearTimeout(timer)
      signal.removeEventListener('abort', end)
      waiting.delete(waker)
      if (waiting.size === 0) this.#waiting.delete(name)
    }
  }

  /** Reports whole heights only, because `after` is a height. */
  async #page(party: Uint8Array, after: number): Promise<ChannelNewsPage> {
    // The page ends at the followed height. The store may hold a later change, from the answer to a record submitted
    // here, while earlier ones are still missing.
    const upTo = Math.max(this.#height, after)
    const events: ChannelEvent[] = []
    let height = upTo
    for await (const event of this.#store.news(party, after, upTo)) {
      const last = events.at(-1)
      if (last && events.length >= channelLimits.newsChannels && event.height > last.height) {
        height = last.height
        break
      }
      events.push(event)
    }
    return { height, channels: events.map(event => this.#item(event)) }
  }

  #item({ channel, state, height }: ChannelEvent): ChannelNewsItem {
    const answer = this.#store.proof(channel, state)!
    return { channel, height, status: decodeRecordVerdict(answer.recordLeaf).channel!, answer }
  }

  /** Answers everybody who waits. */
  close(): void {
    this.#isClosed = true
    for (const waiting of this.#waiting.values()) for (const wake of waiting) wake()
  }
}
