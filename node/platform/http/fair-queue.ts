// Decides who is next when several wait for the same resource: whoever has had the least of it (start-time fair queuing,
// Goyal et al. 1996). More requests or more channels gain a caller nothing.
//
// Limit: A service shares its time by key, so colluding callers have a share each. With 32 keys, they delayed a small
// request by up to 3.5 s. While 16 users send bodies that are slow to parse, a vendor's calls take twice as long.
//
// Limit: If a service's process is suspended, it counts that time as the work of one caller, who may then wait a few
// seconds.
import { setImmediate as nextRound } from 'node:timers/promises'
import { createLru } from '../runtime/lru.ts'
import { RateLimiter } from './shares.ts'

/** Callers whose work is remembered. */
const callersMax = 4_096

/** The work that each caller has had, in any unit. */
export class FairOrder {
  readonly #work = createLru<string, number>(callersMax)
  readonly #credit: number
  /** The most work that a caller had had when its turn came. */
  #level = 0

  /** A caller can save up `credit` by asking for little, and so stays ahead of those who ask for all they can get. */
  constructor(credit: number) {
    this.#credit = credit
  }

  workOf(caller: string): number {
    return this.#work.get(caller) ?? 0
  }

  /** Notes that a caller's turn begins. */
  begin(caller: string): void {
    this.#level = Math.max(this.#level, this.workOf(caller))
  }

  /** Counts work. A caller that begins to wait is charged 0, and loses what it has saved beyond the credit. */
  charge(caller: string, work: number): void {
    this.#work.set(caller, Math.max(this.#level - this.#credit, this.workOf(caller)) + work)
  }

  /** Makes all callers equal. */
  clear(): void {
    this.#work.clear()
  }
}

/** A caller's credit, as a part of the budget: a few small requests. Every new key has it, and comes first for so long. */
const creditShare = 1 / 50
/** Callers that are compared for a turn. The others move up as those are served. */
const comparedMax = 256
/** How long callers are served before the rest of the process has its turn, in milliseconds. */
const servingMsMost = 50

interface Waiting {
  readonly units: number
  readonly go: () => void
}

/**
 * A budget for which callers wait in a fair order. If each tried again by itself, a few with large requests would use
 * up whatever becomes free, and everybody else would wait for ever.
 */
export class FairQueue {
  readonly #budget: RateLimiter
  readonly #order: FairOrder
  /** By caller, each in the order of arrival. Whoever was served last is at the end. */
  readonly #waiting = new Map<string, Set<Waiting>>()
  #timer: NodeJS.Timeout | undefined
  #isServing = false

  /** Takes what `RateLimiter` takes. */
  constructor(unitsPerSecond: number, memoryMs: number) {
    this.#budget = new RateLimiter(unitsPerSecond, memoryMs)
    this.#order = new FairOrder((creditShare * unitsPerSecond * memoryMs) / 1_000)
  }

  /** Counts units that a caller has used already. */
  charge(caller: string, units: number): void {
    this.#budget.charge(caller, units)
    if (this.#waiting.size > 0) this.#order.charge(caller, units)
  }

  /** Spends units if nobody waits and the caller is within its share. Returns whether it did. */
  trySpend(caller: string, units: number): boolean {
    return this.#waiting.size === 0 && this.#budget.spend(caller, units, performance.now()) === 0
  }

  /** Spends units in the caller's turn, and then calls `go`. Returns a function that gives up the wait. */
  join(caller: string, units: number, go: () => void): () => void {
    const waiting = { units, go }
    // what a caller had in an earlier overload must not count against it
    if (this.#waiting.size === 0) this.#order.clear()
    if (!this.#waiting.has(caller)) this.#order.charge(caller, 0)
    this.#waiting.getOrInsertComputed(caller, () => new Set<Waiting>()).add(waiting)
    if (!this.#isServing) void this.#serve()
    return () => this.#leave(caller, waiting)
  }

  #leave(caller: string, waiting: Waiting): void {
    const own = this.#waiting.get(caller)
    if (own?.delete(waiting) && own.size === 0) this.#waiting.delete(caller)
  }

  async #serve(): Promise<void> {
    this.#isServing = true
    clearTimeout(this.#timer)
    for (let since = performance.now(); ;) {
      if (performance.now() - since > servingMsMost) since = await nextRound().then(() => performance.now())
      // not before the last one has done what it can without waiting, and was charged for that
      await new Promise(resolve => queueMicrotask(() => process.nextTick(resolve)))
      const next = this.#next()
      if (!next) break
      const [caller, waiting] = next
      this.#order.begin(caller)
      this.charge(caller, waiting.units)
      this.#leave(caller, waiting)
      const rest = this.#waiting.get(caller)
      if (rest && this.#waiting.delete(caller)) this.#waiting.set(caller, rest)
      waiting.go()
    }
    this.#isServing = false
    if (this.#waiting.size > 0) this.#timer = setTimeout(() => void this.#serve(), this.#budget.agingMs).unref()
  }

  /** Of the callers within their shares, returns the one that will have had the least after its oldest request. */
  #next(): [caller: string, waiting: Waiting] | undefined {
    const now = performance.now()
    let [next, least]: [[string, Waiting] | undefined, number] = [undefined, Number.POSITIVE_INFINITY]
    // if there is no room for a newcomer, there is none for anybody
    if (this.#budget.waitMs('', now) > 0) return undefined
    let compared = 0
    for (const [caller, [oldest]] of this.#waiting) {
      if (++compared > comparedMax) break
      const work = this.#order.workOf(caller) + oldest!.units
      if (work < least && this.#budget.waitMs(caller, now) === 0) [next, least] = [[caller, oldest!], work]
    }
    return next
  }
}
