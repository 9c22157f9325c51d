// Records the events of a run, with times from a monotonic clock.
import type { HistoryEvent, Seen } from '../history.ts'

export class Recorder {
  readonly #start = performance.now()
  readonly #events: HistoryEvent[] = []
  #zero = 0
  /** The wall clock's time when the load began, in milliseconds since 1970. */
  zeroTime = 0

  /** Milliseconds on this recorder's own clock, as `see` takes them. */
  get now(): number {
    return tenths(performance.now() - this.#start)
  }

  /** The load begins: the history counts from here, and what was before has negative times. */
  begin(): void {
    this.#zero = this.now
    this.zeroTime = Date.now()
  }

  /** When the load began, by `performance.now`. */
  get beganAt(): number {
    return this.#start + this.#zero
  }

  see(seen: Seen, at: number = this.now): void {
    this.#events.push({ at, ...seen })
  }

  /** Everything seen so far, in the order of its time. */
  get history(): readonly HistoryEvent[] {
    return this.#events.toSorted((a, b) => a.at - b.at).map(event => ({ ...event, at: tenths(event.at - this.#zero) }))
  }
}

const tenths = (ms: number): number => Math.round(ms * 10) / 10
