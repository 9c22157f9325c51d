// Sends items of one kind in order of their numbers until each is done. Failed items are retried after growing
// pauses, and do not delay later ones.

import type { MupibError } from '../../../proto/errors.ts'
import { createBackoff } from '../../platform/runtime/backoff.ts'
import { toMupibError } from '../../platform/runtime/errors.ts'
import { atMost } from '../../platform/runtime/timers.ts'

/** Pauses between attempts, in milliseconds. */
export const retry = { firstMs: 200, capMs: 30_000 } as const
/** Time from one attempt to the next in milliseconds, so that items that arrive one by one are sent together. */
const gatherMs = 200

/** Ends an item at once. From then on it may be added again, even while others of its attempt are being sent. */
export type Done = (number: number) => void

/** What a worker needs. */
export interface WorkerOptions<T> {
  readonly open: Map<number, T>
  readonly signal: AbortSignal
  readonly send: (items: ReadonlyMap<number, T>, done: Done) => Promise<void>
  readonly onFailure: (error: MupibError) => void
}

export class Worker<T> {
  readonly open: Map<number, T>
  /** The number of each open item. A wind-up removes all items of a bank, one at a time. */
  readonly #numbers: Map<T, number>
  /** Numbers of the open items that were added as repeats. */
  readonly repeats = new Set<number>()
  /**
   * The open items for the next attempt. An item that fails is stuck, and stays out of this map until the next retry,
   * because an outage can leave very many of them.
   */
  #due: Map<number, T>
  /**
   * When to retry the stuck items, by the monotonic clock. New items do not postpone it. Undefined if nothing is stuck.
   */
  #retryAt: number | undefined
  /** Earliest time of the next attempt. */
  #nextAt = 0
  #isGathering = false
  readonly #options: WorkerOptions<T>
  #wake: () => void = () => {}
  #running: Promise<void> = Promise.resolve()
  /** Those who wait for the end of the next attempt. */
  readonly #waiting: (() => void)[] = []
  /** Why the last attempt left something undone. */
  lastFailure: string | undefined

  constructor(options: WorkerOptions<T>) {
    this.open = options.open
    this.#numbers = new Map(this.open.entries().map(([number, item]) => [item, number]))
    this.#due = new Map(this.open)
    this.#options = options
  }

  start(): void {
    this.#running = this.#run()
  }

  add(number: number, item: T, isRepeat = false): void {
    if (isRepeat) this.repeats.add(number)
    this.open.set(number, item)
    this.#numbers.set(item, number)
    this.#due.set(number, item)
    if (!this.#isGathering) this.#wake()
  }

  /** Takes an item out without sending it. Returns its number, if it was open. */
  remove(item: T): number | undefined {
    const number = this.#numbers.get(item)
    if (number !== undefined) this.#end(number)
    return number
  }

  #end(number: number): void {
    this.#numbers.delete(this.open.get(number)!)
    for (const numbers of [this.open, this.#due, this.repeats]) numbers.delete(number)
  }

  /** Sends everything now, stuck items as well. */
  retry(): void {
    this.#retryAt = 0
    this.#nextAt = 0
    this.#wake()
  }

  /**
   * Resolves once all open items were tried again. An attempt that is under way does not count, since it began before
   * whatever the caller is waiting to see.
   */
  async settled(): Promise<void> {
    if (this.#options.signal.aborted || this.open.size === 0) return
    this.retry()
    await new Promise<void>(resolve => this.#waiting.push(resolve))
  }

  async close(): Promise<void> {
    this.#wake()
    for (const resolve of this.#waiting.splice(0)) resolve()
    await this.#running
  }

  async #run(): Promise<void> {
    const backoff = createBackoff(retry)
    while (!this.#options.signal.aborted) {
      const now = performance.now()
      if (this.#retryAt !== undefined && now >= this.#retryAt) {
        this.#due = new Map(this.open)
        this.#retryAt = undefined
      }
      const waiting = this.#waiting.splice(0)
      const isDue = this.#due.size > 0 && now >= this.#nextAt
      if (isDue) {
        this.#nextAt = now + gatherMs
        if (await this.#attempt(new Map(this.#due))) backoff.reset()
        if (this.open.size > this.#due.size) this.#retryAt ??= performance.now() + backoff.next()
      }
      for (const resolve of waiting) resolve()
      if (!isDue) await this.#sleep()
    }
  }

  /** Returns whether anything was done. */
  async #attempt(due: ReadonlyMap<number, T>): Promise<boolean> {
    const left = new Set(due.keys())
    try {
      await this.#options.send(due, number => {
        left.delete(number)
        this.#end(number)
      })
    } catch (error) {
      if (this.#options.signal.aborted) return false
      const failure = toMupibError(error)
      this.lastFailure = failure.code
      this.#options.onFailure(failure)
    }
    for (const number of left) this.#due.delete(number)
    if (left.size === 0) this.lastFailure = undefined
    return left.size < due.size
  }

  /** Sleeps until the next attempt. A retry ends the pause, and so do new items unless others wait already. */
  async #sleep(): Promise<void> {
    this.#isGathering = this.#due.size > 0
    const until = this.#isGathering ? Math.min(this.#retryAt ?? this.#nextAt, this.#nextAt) : this.#retryAt
    const woken = new Promise<void>(resolve => {
      this.#wake = resolve
    })
    await (until === undefined ? woken : atMost(Math.max(0, until - performance.now()), woken))
    this.#isGathering = false
  }
}

interface WorkersOptions<T> extends Omit<WorkerOptions<T>, 'send'> {
  readonly bankOf: (item: T) => string
  /** Sends items that are all for this bank. */
  readonly send: (bank: string, items: ReadonlyMap<number, T>, done: Done) => Promise<void>
}

/** One worker for each bank, so that a bank that stalls delays only what is meant for it. */
export class Workers<T> {
  /** The highest number so far. */
  newest = 0
  readonly #options: Omit<WorkersOptions<T>, 'open'>
  readonly #byBank = new Map<string, Worker<T>>()
  #isStarted = false

  constructor({ open, ...options }: WorkersOptions<T>) {
    this.#options = options
    for (const [number, item] of open) this.add(number, item)
  }

  of(bank: string): Worker<T> {
    const known = this.#byBank.get(bank)
    if (known) return known
    const worker = new Worker<T>({
      ...this.#options,
      open: new Map(),
      send: (items, done) => this.#options.send(bank, items, done),
    })
    this.#byBank.set(bank, worker)
    if (this.#isStarted) worker.start()
    return worker
  }

  get #all(): Worker<T>[] {
    return [...this.#byBank.values()]
  }

  start(): void {
    this.#isStarted = true
    for (const worker of this.#all) worker.start()
  }

  add(number: number, item: T, isRepeat = false): void {
    this.newest = Math.max(this.newest, number)
    this.of(this.#options.bankOf(item)).add(number, item, isRepeat)
  }

  open(): T[] {
    return this.#all.flatMap(({ open }) => [...open.values()])
  }

  repeats(): T[] {
    return this.#all.flatMap(({ open, repeats }) => [...repeats].map(number => open.get(number)!))
  }

  status(): { readonly open: number; readonly lastFailure?: string } {
    const open = this.#all.reduce((sum, worker) => sum + worker.open.size, 0)
    const lastFailure = this.#all.find(worker => worker.lastFailure !== undefined)?.lastFailure
    return { open, ...(lastFailure === undefined ? {} : { lastFailure }) }
  }

  retry(): void {
    for (const worker of this.#all) worker.retry()
  }

  async settled(): Promise<void> {
    await Promise.all(this.#all.map(worker => worker.settled()))
  }

  async close(): Promise<void> {
    await Promise.all(this.#all.map(worker => worker.close()))
  }
}
