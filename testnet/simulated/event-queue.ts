// The pending events of a simulation: a binary heap ordered by time, and then by the order of scheduling.

/** A task at a time. Clearing `run` cancels it. */
export interface QueuedEvent<Owner> {
  at: number
  readonly order: number
  readonly owner: Owner
  run: (() => void) | undefined
}

const before = (a: QueuedEvent<unknown>, b: QueuedEvent<unknown>): boolean =>
  a.at < b.at || (a.at === b.at && a.order < b.order)

export class EventQueue<Owner> {
  readonly #heap: QueuedEvent<Owner>[] = []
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
    const heap = this.#heap
    let index = heap.push(event) - 1
    while (index > 0) {
      const up = (index - 1) >> 1
      const parent = heap[up]!
      if (!before(event, parent)) break
      heap[index] = parent
      index = up
    }
    heap[index] = event
  }

  /** Takes the next event that was not cancelled; undefined if there is none up to a time. */
  next(until: number): QueuedEvent<Owner> | undefined {
    for (;;) {
      const first = this.#heap[0]
      if (first === undefined || (first.run && first.at > until)) return undefined
      this.#removeFirst()
      if (first.run) return first
    }
  }

  #removeFirst(): void {
    const heap = this.#heap
    const last = heap.pop()!
    if (heap.length === 0) return
    let index = 0
    for (;;) {
      let child = 2 * index + 1
      if (child >= heap.length) break
      if (child + 1 < heap.length && before(heap[child + 1]!, heap[child]!)) child++
      if (!before(heap[child]!, last)) break
      heap[index] = heap[child]!
      index = child
    }
    heap[index] = last
  }
}
