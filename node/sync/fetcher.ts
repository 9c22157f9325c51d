// Fetches what this node lacks from any peer that has it: records by digest, blocks, certificates, votes by this
// node's key, runs of final blocks. Each fetch goes round the peers without depending on one, until it succeeds or is
// no longer wanted.
import type { FetchRequest, FetchResponse } from '../../proto/wire/codec.ts'
import { codeOf, isSendersFault } from '../faults.ts'

export interface FetcherPorts {
  /**
   * Asks a validator by index. Rejects with `timeout` if it is too slow, and with other codes if it is unreachable or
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
 * Peers that rest are asked only if the others bring nothing. So one that is slow on purpose gets a small share of the
 * time, and one that was slow by chance is asked again, whatever the others do.
 */
class Rests {
  readonly #until = new Map<number, number>()

  note(peer: number, tookMs: number): void {
    this.#until.set(peer, performance.now() + restFactor * tookMs)
  }

  has(peer: number): boolean {
    return (this.#until.get(peer) ?? 0) > performance.now()
  }

  /** Returns the peers with those that rest at the end, the one whose rest ends first before the others. */
  inTurn(peers: readonly number[]): number[] {
    const resting = peers.filter(peer => this.has(peer)).sort((a, b) => this.#until.get(a)! - this.#until.get(b)!)
    return [...peers.filter(peer => !resting.includes(peer)), ...resting]
  }
}

export class Fetcher {
  readonly #ports: FetcherPorts
  readonly #missing = new Set<string>()
  readonly #pauses = new Set<() => void>()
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

  /** A peer has become reachable, so pausing fetches continue at once. */
  wake(): void {
    for (const end of [...this.#pauses]) end()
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
    void this.#run(preferred, wanted, request, attempt, only).finally(() => this.#missing.delete(name))
  }

  async #run(
    preferred: number | undefined,
    wanted: () => boolean,
    request: RequestFor,
    attempt: (peer: number, response: FetchResponse) => Attempt | Promise<Attempt>,
    only: number | undefined,
  ): Promise<void> {
    let slowness = 0
    let silenceMs = silenceMsFirst
    const rests = new Rests()
    const silent = new Set<number>()
    for (let pauseMs = pauseMsFirst; ; ) {
      let hasProgress = false
      const peers = this.#order(preferred, only)
      // not all of them, because a liar may well answer at once, with nothing
      if (2 * peers.filter(peer => silent.has(peer)).length > peers.length) {
        silent.clear()
        silenceMs = Math.min(silenceMs * 2, silenceMsMost)
      }
      for (const peer of rests.inTurn(peers)) {
        if (this.#stopped || !wanted()) return
        if (hasProgress && rests.has(peer)) continue
        const patience = { silenceMs, timeoutMs: silenceMs * 2 ** slowness }
        const askedAt = performance.now()
        const response = await this.#ask(peer, request(slowness), patience)
        const tookMs = performance.now() - askedAt
        rests.note(peer, tookMs)
        if (response === 'timeout') {
          // A peer that fell silent says nothing about its link.
          if (tookMs >= patience.timeoutMs) slowness = Math.min(slowness + 1, slownessMost)
          else silent.add(peer)
          continue
        }
        silent.delete(peer)
        const outcome = response && (await this.#attempt(peer, response, attempt))
        if (outcome === 'done') return
        if (outcome !== 'progress') continue
        hasProgress = true
        if (tookMs < patience.timeoutMs / 4) slowness = Math.max(slowness - 1, 0)
      }
      if (this.#stopped || !wanted()) return
      if (hasProgress) pauseMs = pauseMsFirst
      else {
        await this.#pause(pauseMs)
        pauseMs = Math.min(pauseMs * 2, pauseMsMost)
      }
    }
  }

  async #ask(peer: number, request: FetchRequest, patience: Patience): Promise<FetchResponse | 'timeout' | undefined> {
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

  /** Returns the preferred peer first, then the others from a moving start, so that no peer carries the whole load. */
  #order(preferred: number | undefined, only: number | undefined): number[] {
    const peers = this.#ports.peers()
    if (only !== undefined) return peers.includes(only) ? [only] : []
    const start = peers.length === 0 ? 0 : this.#turn++ % peers.length
    const rotated = [...peers.slice(start), ...peers.slice(0, start)]
    if (preferred === undefined || !peers.includes(preferred)) return rotated
    return [preferred, ...rotated.filter(peer => peer !== preferred)]
  }

  #pause(ms: number): Promise<void> {
    return new Promise(resolve => {
      const end = (): void => {
        clearTimeout(timer)
        this.#pauses.delete(end)
        resolve()
      }
      const timer = setTimeout(end, ms)
      this.#pauses.add(end)
    })
  }
}
