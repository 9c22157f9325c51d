// Schedules the work of channels. `Turns` batches one channel's events: all that arrive during one turn make up the
// next, so that they share one check and one synced write. `Scheduler` decides which channel has its turn next.
//
// While several clients pay, each gets at most a quarter of a till's time. A client alone may take all of it, or three
// quarters if its locks take more than 50 ms (BLS). Claims never wait for their turn.
import { setTimeout as pause } from 'node:timers/promises'
import { FairOrder } from '../../platform/http/fair-queue.ts'
import { PeerTimeLimiter } from '../../platform/p2p/time-shares.ts'

/** How long somebody counts as a customer after it was last served, in milliseconds. */
const presentMs = 10_000

/**
 * Work that takes longer than this blocks the event loop so much that a new client would need many seconds to connect.
 */
const longMs = 50
/** So such work is charged even to a client that is alone, at this fraction. That client gets three times its share. */
const aloneFactor = 1 / 3

/** The credit of a customer in the fair order, in milliseconds. It is more than the longest turn takes. */
const creditMs = 1_000
/** What each turn is charged in addition to its steps, for reading frames, a write, and a round of the event loop. */
const turnMsLeast = 1
/** Every fourth turn goes to whoever has waited longest, so that work which is not charged cannot starve anybody. */
const oldestEvery = 4

/**
 * Shares the process's time between channels and its other work. Round robin would not be fair, because one turn can
 * take a thousand times as long as another. So each client is limited to a share of the time, unless it is the only
 * customer.
 */
export class Scheduler {
  readonly #shares = new PeerTimeLimiter()
  /** The callback that resumes each waiting channel, with its customer, in the order of arrival. */
  readonly #waiting = new Map<() => void, string>()
  readonly #order = new FairOrder(creditMs)
  #turns = 0
  #serving: NodeJS.Immediate | undefined
  #latest: { readonly customer: string; readonly at: number } | undefined
  #sharedUntil = Number.NEGATIVE_INFINITY

  /** Counts work for a customer, in milliseconds. */
  charge(customer: string, workMs: number): void {
    const [latest, at] = [this.#latest, performance.now()]
    if (latest && latest.customer !== customer) this.#sharedUntil = latest.at + presentMs
    this.#latest = { customer, at }
    this.#order.charge(customer, workMs)
    if (at < this.#sharedUntil) this.#shares.charge(customer, workMs)
    else if (workMs > longMs) this.#shares.charge(customer, workMs * aloneFactor)
  }

  /** Waits until a customer's work so far is within its share, or for the signal. */
  async rest(customer: string, signal: AbortSignal): Promise<void> {
    const waitMs = this.#shares.waitMs(customer)
    if (waitMs > 0) await pause(waitMs, undefined, { signal }).catch(() => {})
  }

  /** Waits for a turn, or for the signal. Most turns go to the customer that has had the least work. */
  next(customer: string, signal?: AbortSignal): Promise<void> {
    // This runs for every payment, where `unlessAborted` would cost too much.
    return new Promise(resolve => {
      if (signal?.aborted) return resolve()
      const go = (): void => {
        signal?.removeEventListener('abort', go)
        this.#waiting.delete(go)
        resolve()
      }
      signal?.addEventListener('abort', go)
      this.#waiting.set(go, customer)
      this.#order.charge(customer, turnMsLeast)
      this.#serving ??= setImmediate(() => this.#serve())
    })
  }

  /** Gives one turn in each round of the event loop. */
  #serve(): void {
    this.#turns += 1
    const [oldest] = this.#waiting.keys()
    const go = this.#turns % oldestEvery === 0 ? oldest : this.#leastServed()
    go?.()
    this.#serving = this.#waiting.size > 0 ? setImmediate(() => this.#serve()) : undefined
  }

  #leastServed(): (() => void) | undefined {
    let [first, leastMs]: [(() => void) | undefined, number] = [undefined, Number.POSITIVE_INFINITY]
    for (const [go, customer] of this.#waiting) {
      const workMs = this.#order.workOf(customer)
      if (workMs < leastMs) [first, leastMs] = [go, workMs]
    }
    if (first) this.#order.begin(this.#waiting.get(first)!)
    return first
  }
}

interface Waiting<Event> {
  readonly event: Event
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

export class Turns<Event> {
  readonly #handle: (events: readonly Event[]) => Promise<void>
  readonly #eventsMax: number
  #waiting: Waiting<Event>[] = []
  #running: Promise<void> | undefined
  #failure: { readonly error: unknown } | undefined

  /** If `handle` fails once, everything later is refused with the same error, because it is unknown what was stored. */
  constructor(eventsMax: number, handle: (events: readonly Event[]) => Promise<void>) {
    this.#eventsMax = eventsMax
    this.#handle = handle
  }

  /** Resolves once the event was handled. An urgent event comes before all that wait. */
  push(event: Event, isUrgent = false): Promise<void> {
    if (this.#failure) return Promise.reject(this.#failure.error)
    return new Promise((resolve, reject) => {
      const waiting = { event, resolve, reject }
      if (isUrgent) this.#waiting.unshift(waiting)
      else this.#waiting.push(waiting)
      this.#running ??= this.#run()
    })
  }

  /** Waits for everything pushed so far. */
  async drained(): Promise<void> {
    await this.#running
  }

  async #run(): Promise<void> {
    // whatever else arrives in this tick belongs to the first turn
    await Promise.resolve()
    while (this.#waiting.length > 0) {
      const turn = this.#waiting.splice(0, this.#eventsMax)
      if (!this.#failure)
        await this.#handle(turn.map(({ event }) => event)).catch((error: unknown) => {
          this.#failure = { error }
        })
      for (const { resolve, reject } of turn) {
        if (this.#failure) reject(this.#failure.error)
        else resolve()
      }
    }
    this.#running = undefined
  }
}
