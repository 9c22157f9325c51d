// The pending events of a simulation: a binary heap ordered by time, and then by the order of scheduling.
import TinyQueue from 'tinyqueue'

/** A task at a time. Clearing `run` cancels it. */
export interface QueuedEvent<Owner> {
  at: number
  readonly order: number
  readonly owner: Owner
  run: (() => void) | undefined
}

export class EventQueue<Owner> {
  readonly #heap = new TinyQueue<QueuedEvent<Owner>>([], (a, b) => a.at - b.at || a.order - b.order)
  #order = 0

  get size(): number {
    return this.#heap.length
  }

  add(at: number, owner: Owner, run: () => void): QueuedEvent<Owner> {
    const event = { at, order: this.#order++, owner, run }
    this.put(event)
    return event
  }

  /** Inserts an event with its original `order`, so a postponed event still precedes newer events of the same time. */
  put(event: QueuedEvent<Owner>): void {
    this.#heap.push(event)
  }

  /** Takes the next event that was not cancelled; undefined if there is none up to a time. */
  next(until: number): QueuedEvent<Owner> | undefined {
    for (;;) {
      const first = this.#heap.peek()
      if (first === undefined || (first.run && first.at > until)) return undefined
      this.#heap.pop()
      if (first.run) return first
    }
  }
}
