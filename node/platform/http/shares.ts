// Fair shares of a service's resources: nobody may use more than they leave free for others. A single caller gets
// half.

/** A resource that callers hold for a while, such as memory. */
export class Quota {
  readonly #total: number
  readonly #modest: number
  readonly #held = new Map<string, number>()
  #sum = 0

  /**
   * Each greedy caller halves what is free and keeps it, so a dozen leave nothing. Those who hold no more than `modest`
   * therefore share a reserve of half as much again.
   */
  constructor(total: number, modest = 0) {
    this.#total = total
    this.#modest = modest
  }

  /** Takes an amount until the returned function is called; returns undefined if it exceeds the caller's share. */
  take(caller: string, amount: number): (() => void) | undefined {
    const held = (this.#held.get(caller) ?? 0) + amount
    const isInReserve = held <= this.#modest && this.#sum + amount <= 1.5 * this.#total
    if (!isInReserve && held > this.#total - this.#sum - amount) return undefined
    if (amount === 0) return () => {}
    this.#held.set(caller, held)
    this.#sum += amount
    return () => {
      const left = this.#held.get(caller)! - amount
      if (left === 0) this.#held.delete(caller)
      else this.#held.set(caller, left)
      this.#sum -= amount
    }
  }
}

/** How often usage is updated: in milliseconds, or as a part of the time over which bursts are averaged. */
const agingMsMin = 100
const agingShare = 1 / 1_000

/**
 * A resource that flows, such as computing time. Past usage decays exponentially. A caller within its share may
 * exceed it once, so that nobody can keep others from large requests. Only that caller waits for what it used beyond
 * the largest share.
 */
export class RateLimiter {
  /** Usage decays in steps of so many milliseconds. */
  readonly agingMs: number
  readonly #total: number
  readonly #memoryMs: number
  readonly #spent = new Map<string, number>()
  #sum = 0
  #agedAt = 0

  /** `unitsPerSecond` is shared by all callers; bursts are averaged over `memoryMs`. */
  constructor(unitsPerSecond: number, memoryMs: number) {
    this.#total = (unitsPerSecond * memoryMs) / 1000
    this.#memoryMs = memoryMs
    this.agingMs = Math.max(agingMsMin, memoryMs * agingShare)
  }

  /** Spends units and returns 0, or spends nothing and returns the milliseconds until the caller may try again. */
  spend(caller: string, units: number, now: number): number {
    const waitMs = this.waitMs(caller, now)
    if (waitMs === 0) this.charge(caller, units, now)
    return waitMs
  }

  /** Returns the milliseconds until a caller is within its share, if nobody spends meanwhile. */
  waitMs(caller: string, now: number): number {
    this.#age(now)
    const own = this.#spent.get(caller) ?? 0
    const others = this.#sum - this.#counted(own)
    const excess = (2 * own + others) / this.#total
    return excess > 1 ? Math.max(this.agingMs, Math.ceil(this.#memoryMs * Math.log(excess))) : 0
  }

  /** Counts units that a caller has used already, within its share or not. */
  charge(caller: string, units: number, now = performance.now()): void {
    // first, or the time that the work has taken would wipe out most of its cost
    this.#age(now)
    const own = this.#spent.get(caller) ?? 0
    this.#spent.set(caller, own + units)
    this.#sum += this.#counted(own + units) - this.#counted(own)
  }

  /**
   * Returns what callers have used: the greediest by name, and the rest under a few other names, because one caller
   * counts for half of the total at most.
   */
  summary(): [caller: string, units: number][] {
    this.#age(performance.now())
    const sorted = [...this.#spent].sort(([, a], [, b]) => b - a)
    const rest = sorted.splice(16).reduce((sum, [, units]) => sum + units, 0)
    return [...sorted, ...[1, 2, 3, 4].map((part): [string, number] => [`others ${part}`, rest / 4])]
  }

  /** Returns how much of a caller's usage counts against others: at most the share of a single caller. */
  #counted(spent: number): number {
    return Math.min(spent, this.#total / 2)
  }

  #age(now: number): void {
    if (now - this.#agedAt < this.agingMs) return
    const kept = Math.exp((this.#agedAt - now) / this.#memoryMs)
    this.#agedAt = now
    this.#sum = 0
    for (const [caller, spent] of this.#spent) {
      const left = spent * kept
      if (left < 1) this.#spent.delete(caller)
      else this.#spent.set(caller, left)
      if (left >= 1) this.#sum += this.#counted(left)
    }
  }
}

/** A clock that runs n times as slowly while n tasks overlap, so that none pays for the time of the others. */
export class SharedClock {
  #tasks = 0
  #ms = 0
  #changedAt = 0

  /** Adds or removes a task. Returns the clock's time in milliseconds. */
  change(tasks: 1 | -1, now = performance.now()): number {
    if (this.#tasks > 0) this.#ms += (now - this.#changedAt) / this.#tasks
    this.#tasks += tasks
    this.#changedAt = now
    return this.#ms
  }
}

/** Times what the thread does for one task at a time, until it has to wait for input or a timer. */
export class Stopwatch {
  #report: ((ms: number) => void) | undefined
  #since = 0

  /** Stops the timing of the previous task, and starts that of the next. */
  start(report: (ms: number) => void): void {
    this.stop()
    this.#report = report
    this.#since = performance.now()
    // a tick that is queued by a microtask runs once no microtask is left
    queueMicrotask(() => process.nextTick(() => this.#report === report && this.stop()))
  }

  stop(): void {
    const report = this.#report
    this.#report = undefined
    report?.(performance.now() - this.#since)
  }
}
