// Counts the faults that keep each process killed or paused. A process comes back only when the last of them ends, and
// whatever else would start it waits until then.

export type Stop = 'kill' | 'pause'

interface Hold {
  faults: number
  readonly stops: Set<Stop>
  readonly waiting: (() => void)[]
}

export class Holds {
  readonly #held = new Map<string, Hold>()

  has(name: string): boolean {
    return this.#held.has(name)
  }

  take(name: string, stop: Stop): void {
    const hold = this.#held.get(name) ?? { faults: 0, stops: new Set(), waiting: [] }
    hold.faults += 1
    hold.stops.add(stop)
    this.#held.set(name, hold)
  }

  /** Returns what the caller has to undo: nothing while another fault holds the process, and else what all of them did. */
  release(name: string): ReadonlySet<Stop> {
    const hold = this.#held.get(name)!
    hold.faults -= 1
    if (hold.faults > 0) return new Set()
    this.#held.delete(name)
    for (const wake of hold.waiting) wake()
    return hold.stops
  }

  /** Calls `work` at the first moment at which no fault holds the process. */
  whenFree<T>(name: string, work: () => Promise<T>): Promise<T> {
    const hold = this.#held.get(name)
    if (!hold) return work()
    return new Promise<void>(wake => hold.waiting.push(wake)).then(() => this.whenFree(name, work))
  }
}
