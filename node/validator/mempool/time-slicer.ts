// A cooperative round-robin scheduler. Parties take turns on the only thread, a slice at a time, so that nobody keeps
// consensus or other parties waiting for longer than one step.

/**
 * Does one step, which may last until `end` (of `performance.now()`). Returns true once nothing is left to do. Does
 * not throw.
 */
export type Step = (end: number) => boolean

interface Waiting {
  readonly step: Step
  readonly rank: number
}

export class TimeSlicer {
  readonly #sliceMs: number
  readonly #restShare: number
  /** By party, in order of turns. */
  readonly #steps = new Map<string, Waiting[]>()
  readonly #paused = new Map<string, Waiting[]>()
  #timer: NodeJS.Timeout | undefined
  #isAwake = false
  #restUntil = 0
  #ranAt = Number.NEGATIVE_INFINITY

  /**
   * @param restShare pause after a slice, as a multiple of the time it took; other events always get their turn in
   *   between
   */
  constructor(sliceMs: number, restShare = 0) {
    this.#sliceMs = sliceMs
    this.#restShare = restShare
  }

  /** Returns the number of waiting steps by party. */
  waiting(): Map<string, number> {
    return new Map([...this.#steps, ...this.#paused].map(([party, steps]) => [party, steps.length]))
  }

  /** Returns whether steps wait, or one has run within so many milliseconds. */
  isBusy(withinMs: number): boolean {
    return this.#steps.size > 0 || this.#paused.size > 0 || performance.now() - this.#ranAt < withinMs
  }

  /** A party's steps run by their rank, lowest first, and then in the order in which they were added. */
  add(party: string, step: Step, rank = 0): void {
    const steps = this.#steps.get(party) ?? this.#paused.get(party)
    if (steps) steps.splice(steps.findLastIndex(other => other.rank <= rank) + 1, 0, { step, rank })
    else this.#steps.set(party, [{ step, rank }])
    this.#wake()
  }

  /** Runs a task, up to its first await, when its party's turn comes. Settles as the task does. */
  run<T>(party: string, task: () => T | Promise<T>): Promise<T> {
    return new Promise((resolve, reject) =>
      this.add(party, () => {
        try {
          resolve(task())
        } catch (error) {
          reject(error)
        }
        return true
      }),
    )
  }

  /**
   * Runs a task until it returns true, and rejects if it throws. Before each run it waits for its party's turn, behind
   * whatever else that party has waiting.
   */
  repeat(party: string, task: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const step = (): boolean => {
        try {
          if (task()) resolve()
          else this.add(party, step)
        } catch (error) {
          reject(error)
        }
        return true
      }
      this.add(party, step)
    })
  }

  /** Gives a party no turn for so many milliseconds, unless it is paused already. Its steps stay in order. */
  pause(party: string, ms: number): void {
    if (this.#paused.has(party)) return
    const steps = this.#steps.get(party) ?? []
    this.#steps.delete(party)
    this.#paused.set(party, steps)
    setTimeout(() => {
      if (this.#paused.delete(party) && steps.length > 0) this.#steps.set(party, steps)
      this.#wake()
    }, ms).unref()
  }

  /** Drops everything that waits. */
  stop(): void {
    this.#paused.clear()
    this.#steps.clear()
    clearTimeout(this.#timer)
  }

  #wake(): void {
    if (this.#isAwake || this.#steps.size === 0) return
    this.#isAwake = true
    this.#rest()
  }

  /** Looks again after the timer, which may fire a millisecond or two early. */
  #rest(): void {
    const restMs = this.#restUntil - performance.now()
    if (restMs > 0) this.#timer = setTimeout(() => this.#rest(), restMs)
    else setImmediate(() => this.#slice())
  }

  #slice(): void {
    const begun = performance.now()
    const end = begun + this.#sliceMs
    while (this.#steps.size > 0 && performance.now() < end) {
      const [party, steps] = this.#steps.entries().next().value!
      // The list stays in its place meanwhile, because a step may add to it.
      const first = steps[0]!
      if (first.step(end)) steps.splice(steps.indexOf(first), 1)
      if (this.#steps.delete(party) && steps.length > 0) this.#steps.set(party, steps)
    }
    const now = performance.now()
    this.#ranAt = now
    this.#restUntil = now + this.#restShare * (now - begun)
    this.#isAwake = false
    this.#wake()
  }
}
