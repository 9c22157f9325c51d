// Sends items of one kind in order of their numbers until each is done. Failed items are retried after growing
// pauses, and do not delay later ones.
import { setTimeout as pause } from 'node:timers/promises'
import { createBackoff, systemRandom } from '../../node/p2p/backoff.ts'
import type { MupibError } from '../../proto/errors.ts'
import { toMupibError } from '../shared/errors.ts'

/** Pauses between attempts, in milliseconds. */
const retry = { firstMs: 200, capMs: 30_000 } as const
/** Time from one attempt to the next in milliseconds, so that items that arrive one by one are sent together. */
const gatherMs = 200

/** What a worker needs: `send` sends items and returns which are done. */
export interface WorkerOptions<T> {
  readonly open: Map<number, T>
  readonly signal: AbortSignal
  readonly send: (items: ReadonlyMap<number, T>) => Promise<ReadonlySet<number>>
  readonly onFailure: (error: MupibError) => void
}

export class Worker<T> {
  readonly open: Map<number, T>
  /** The highest number so far. */
  newest: number
  /** Items that failed and wait for their next attempt. */
  readonly #stuck = new Set<number>()
  /** When to retry, by the monotonic clock, however much is added meanwhile; undefined if nothing is stuck. */
  #retryAt: number | undefined
  /** Earliest time of the next attempt. */
  #nextAt = 0
  #isGathering = false
  readonly #options: WorkerOptions<T>
  #wake: () => void = () => {}
  #running: Promise<void> = Promise.resolve()
  #attempting: Promise<boolean> = Promise.resolve(false)
  readonly #idle: (() => void)[] = []
  /** Why the last attempt left something undone. */
  lastFailure: string | undefined

  constructor(options: WorkerOptions<T>) {
    this.open = options.open
    this.newest = [...options.open.keys()].reduce((most, number) => Math.max(most, number), 0)
    this.#options = options
  }

  start(): void {
    this.#running = this.#run()
  }

  add(number: number, item: T): void {
    this.open.set(number, item)
    this.newest = Math.max(this.newest, number)
    if (!this.#isGathering) this.#wake()
  }

  /** Sends everything now, stuck items as well. */
  retry(): void {
    this.#stuck.clear()
    this.#retryAt = undefined
    this.#nextAt = 0
    this.#wake()
  }

  /** Tries all open items once more. Resolves once nothing is left, or only stuck items. */
  async settled(): Promise<void> {
    // an attempt in progress began before the caller's news, and may still fail
    await this.#attempting
    this.retry()
    while (!this.#options.signal.aborted && this.open.size > this.#stuck.size)
      await new Promise<void>(resolve => this.#idle.push(resolve))
  }

  async close(): Promise<void> {
    this.#wake()
    for (const resolve of this.#idle.splice(0)) resolve()
    await this.#running
  }

  async #run(): Promise<void> {
    const backoff = createBackoff({ ...retry, random: systemRandom })
    while (!this.#options.signal.aborted) {
      const now = performance.now()
      if (this.#retryAt !== undefined && now >= this.#retryAt) {
        this.#stuck.clear()
        this.#retryAt = undefined
      }
      const due = new Map([...this.open].filter(([number]) => !this.#stuck.has(number)))
      if (due.size > 0 && now >= this.#nextAt) {
        this.#nextAt = now + gatherMs
        this.#attempting = this.#attempt(due)
        if (await this.#attempting) backoff.reset()
        if (this.#stuck.size > 0) this.#retryAt ??= performance.now() + backoff.next()
        continue
      }
      this.#isGathering = due.size > 0
      if (!this.#isGathering) for (const resolve of this.#idle.splice(0)) resolve()
      // a retry ends the pause, and new items unless others wait already
      const until = Math.min(
        this.#retryAt ?? Number.POSITIVE_INFINITY,
        this.#isGathering ? this.#nextAt : Number.POSITIVE_INFINITY,
      )
      await this.#sleep(Number.isFinite(until) ? Math.max(0, until - performance.now()) : undefined)
      this.#isGathering = false
    }
  }

  /** Returns whether anything was done. */
  async #attempt(due: ReadonlyMap<number, T>): Promise<boolean> {
    try {
      const done = await this.#options.send(due)
      for (const number of due.keys())
        if (done.has(number)) this.open.delete(number)
        else this.#stuck.add(number)
      if (done.size === due.size) this.lastFailure = undefined
      return done.size > 0
    } catch (error) {
      if (this.#options.signal.aborted) return false
      const failure = toMupibError(error)
      this.lastFailure = failure.code
      this.#options.onFailure(failure)
      for (const number of due.keys()) this.#stuck.add(number)
      return false
    }
  }

  /** Sleeps until something wakes it or the time is over. */
  async #sleep(forMs?: number): Promise<void> {
    const waking = new AbortController()
    const woken = new Promise<void>(resolve => {
      this.#wake = resolve
      if (this.#options.signal.aborted) resolve()
    })
    if (forMs === undefined) return woken
    const over = pause(forMs, undefined, { signal: AbortSignal.any([waking.signal, this.#options.signal]) })
    await Promise.race([woken, over.catch(() => {})])
    waking.abort()
  }
}
