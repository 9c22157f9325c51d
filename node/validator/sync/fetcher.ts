// Fetches what this node lacks from any peer that has it: records by digest, blocks, certificates, votes by this
// node's key, runs of final blocks. Each fetch goes round the peers without depending on one, until it succeeds or is
// no longer wanted.
import type { FetchRequest, FetchResponse } from '../../../proto/wire/validator-messages.ts'
import { codeOf, isSendersFault } from '../../platform/runtime/faults.ts'

export interface FetcherPorts {
  /**
   * Asks a node by its peer number. Rejects with `timeout` if it is too slow, and with other codes if it is unreachable or
   * refuses.
   */
  request(peer: number, request: FetchRequest, patience: Patience): Promise<FetchResponse>
  /** Validators that can be asked now. */
  peers(): readonly number[]
  /** A peer sent something false and loses points for it. */
  blame(peer: number, reason: string): void
  /** An answer could not be processed, not because of its sender. */
  failed(error: unknown): void
}

/** How long a peer may send nothing, and how long its whole answer may take. */
export interface Patience {
  readonly silenceMs: number
  readonly timeoutMs: number
}

/**
 * Creates the request for a link. Slowness starts at 0 and increases by one whenever an answer took too long. The
 * request should then ask for half as much, and the answer may take twice as long.
 */
export type RequestFor = (slowness: number) => FetchRequest

/** The result of asking one peer: all that was wanted, part of it, or nothing. */
export type Attempt = 'done' | 'progress' | 'next'

// Pause between two rounds over all peers. The first is short, because at a start links come up within milliseconds.
const pauseMsFirst = 50
const pauseMsMost = 1_000

const slownessMost = 6
// How long a peer may send nothing. Doubles when all have sent nothing, because messages may take that long.
const silenceMsFirst = 2_000
const silenceMsMost = 60_000

/** A peer rests this many times as long as its last answer took. */
const restFactor = 4

/**
 * A peer that takes this long can make a view time out, so for a while fetches ask it last. Not those that prefer it:
 * liars would then be asked before an honest leader, which may be the only one with the records.
 */
const tardy = { fromMs: 500, lastsMs: 60_000 }

/** What a fetch has learned about one peer. */
interface Pace {
  slowness: number
  /** Until then it is asked only if the others bring nothing. Monotonic milliseconds. */
  restsUntil: number
  /** Why its last request timed out, if it did. */
  timeout: 'slow' | 'silent' | undefined
}

/** How a request ended; undefined if the peer refused or went away, which says nothing about its link. */
type Asked = FetchResponse | 'timeout' | undefined

/**
 * Decides whom one fetch asks, and with how much patience. A peer that is slow on purpose gets a small share of the
 * time, and one that was slow by chance is asked again, whatever the others do. Only a majority affects how others are
 * asked.
 */
class Paces {
  readonly #paces = new Map<number, Pace>()
  #silenceMs = silenceMsFirst

  #of(peer: number): Pace {
    return this.#paces.getOrInsertComputed(peer, () => ({ slowness: 0, restsUntil: 0, timeout: undefined }))
  }

  rests(peer: number): boolean {
    return this.#of(peer).restsUntil > performance.now()
  }

  /** Begins a round. Returns whom to ask, those that rest last. One that timed out has its whole rest, unless most did. */
  beginRound(peers: readonly number[]): number[] {
    const paces = peers.map(peer => this.#of(peer))
    const isMost = (holds: (pace: Pace) => boolean): boolean => 2 * paces.filter(holds).length > paces.length
    if (isMost(({ timeout }) => timeout === 'silent')) this.#silenceMs = Math.min(2 * this.#silenceMs, silenceMsMost)
    if (isMost(({ timeout }) => timeout !== undefined)) for (const pace of paces) pace.timeout = undefined
    const resting = peers.filter(peer => this.rests(peer))
    const standingBy = resting.filter(peer => this.#of(peer).timeout === undefined)
    standingBy.sort((a, b) => this.#of(a).restsUntil - this.#of(b).restsUntil)
    return [...peers.filter(peer => !resting.includes(peer)), ...standingBy]
  }

  /** Returns how to ask a peer. If most links are slow, the slow one is probably ours. */
  termsFor(peer: number, peers: readonly number[]): Patience & { readonly slowness: number } {
    const median = peers.map(one => this.#of(one).slowness).sort((a, b) => a - b)[(peers.length - 1) >> 1]!
    const slowness = Math.max(this.#of(peer).slowness, median)
    return { slowness, silenceMs: this.#silenceMs, timeoutMs: this.#silenceMs * 2 ** slowness }
  }

  /** Notes how long a request on these terms took. */
  note(peer: number, { slowness, timeoutMs }: ReturnType<Paces['termsFor']>, tookMs: number, end: Asked): void {
    const isTimeout = end === 'timeout'
    const pace = this.#of(peer)
    pace.restsUntil = performance.now() + restFactor * tookMs
    // A peer that fell silent says nothing about its link.
    if (isTimeout) pace.timeout = tookMs >= timeoutMs ? 'slow' : 'silent'
    else pace.timeout = undefined
    if (pace.timeout === 'slow') pace.slowness = Math.min(slowness + 1, slownessMost)
    else if (end && !isTimeout && tookMs < timeoutMs / 4) pace.slowness = Math.max(pace.slowness - 1, 0)
  }
}

export class Fetcher {
  readonly #ports: FetcherPorts
  readonly #missing = new Set<string>()
  /** What ends each pause, and the peer that its fetch asks if it asks only one. */
  readonly #pauses = new Map<() => void, number | undefined>()
  /** Until when each peer is asked last. Monotonic milliseconds. */
  readonly #tardyUntil = new Map<number, number>()
  #stopped = false
  #turn = 0

  constructor(ports: FetcherPorts) {
    this.#ports = ports
  }

  /** Returns whether a fetch with that name is in progress. */
  isPursuing(name: string): boolean {
    return this.#missing.has(name)
  }

  /** Ends all fetches. */
  stop(): void {
    this.#stopped = true
    this.wake()
  }

  /** Pausing fetches continue at once. If a peer has become reachable, only those do that may ask it. */
  wake(peer?: number): void {
    for (const [end, only] of [...this.#pauses]) if (peer === undefined || only === undefined || only === peer) end()
  }

  /**
   * Asks peers in turn until one attempt is done. Only one fetch with the same name runs at a time.
   * @param wanted asked before each attempt; false ends the fetch
   */
  pursue(
    name: string,
    preferred: number | undefined,
    wanted: () => boolean,
    request: RequestFor,
    attempt: (peer: number, response: FetchResponse) => Attempt | Promise<Attempt>,
    only?: number,
  ): void {
    if (this.#stopped || this.#missing.has(name)) return
    this.#missing.add(name)
    // The name is free from the moment that the fetch ends: whoever wants more a microtask later starts a new one.
    const goesOn = (isDone = false): boolean => {
      const isOver = isDone || this.#stopped || !wanted()
      if (isOver) this.#missing.delete(name)
      return !isOver
    }
    void this.#run(preferred, goesOn, request, attempt, only)
  }

  async #run(
    preferred: number | undefined,
    goesOn: (isDone?: boolean) => boolean,
    request: RequestFor,
    attempt: (peer: number, response: FetchResponse) => Attempt | Promise<Attempt>,
    only: number | undefined,
  ): Promise<void> {
    const paces = new Paces()
    for (let pauseMs = pauseMsFirst; ;) {
      let hasProgress = false
      const peers = this.#order(preferred, only)
      for (const peer of paces.beginRound(peers)) {
        if (!goesOn()) return
        if (hasProgress && paces.rests(peer)) continue
        const terms = paces.termsFor(peer, peers)
        const askedAt = performance.now()
        const response = await this.#ask(peer, request(terms.slowness), terms)
        const tookMs = performance.now() - askedAt
        paces.note(peer, terms, tookMs, response)
        if (tookMs >= tardy.fromMs) this.#tardyUntil.set(peer, performance.now() + tardy.lastsMs)
        if (response === 'timeout') continue
        const outcome = response && (await this.#attempt(peer, response, attempt))
        if (!goesOn(outcome === 'done')) return
        hasProgress ||= outcome === 'progress'
      }
      if (!goesOn()) return
      if (hasProgress) pauseMs = pauseMsFirst
      else {
        await this.#pause(pauseMs, only)
        pauseMs = Math.min(pauseMs * 2, pauseMsMost)
      }
    }
  }

  async #ask(peer: number, request: FetchRequest, patience: Patience): Promise<Asked> {
    try {
      return await this.#ports.request(peer, request, patience)
    } catch (error) {
      // The peer was unreachable, too slow or refused; the next one may do better.
      return codeOf(error) === 'timeout' ? 'timeout' : undefined
    }
  }

  async #attempt(
    peer: number,
    response: FetchResponse,
    attempt: (peer: number, response: FetchResponse) => Attempt | Promise<Attempt>,
  ): Promise<Attempt> {
    try {
      return await attempt(peer, response)
    } catch (error) {
      if (isSendersFault(codeOf(error))) this.#ports.blame(peer, `a fetched answer: ${(error as Error).message}`)
      else this.#ports.failed(error)
      return 'next'
    }
  }

  /** Returns the preferred peer first, then the others from a moving start, so that no peer carries the whole load. Tardy ones come last. */
  #order(preferred: number | undefined, only: number | undefined): number[] {
    const peers = this.#ports.peers()
    if (only !== undefined) return peers.includes(only) ? [only] : []
    const start = peers.length === 0 ? 0 : this.#turn++ % peers.length
    const rotated = [...peers.slice(start), ...peers.slice(0, start)]
    const now = performance.now()
    const rank = (peer: number): number => (peer === preferred ? 0 : (this.#tardyUntil.get(peer) ?? 0) > now ? 2 : 1)
    return rotated.sort((a, b) => rank(a) - rank(b))
  }

  #pause(ms: number, only: number | undefined): Promise<void> {
    return new Promise(resolve => {
      const end = (): void => {
        clearTimeout(timer)
        this.#pauses.delete(end)
        resolve()
      }
      const timer = setTimeout(end, ms)
      this.#pauses.set(end, only)
    })
  }
}
