// A rate limiter by key: the generic cell rate algorithm (ITU-T I.371). Each use costs the milliseconds in which the
// allowed rate pays it off. A key has to wait while it owes more than a burst.
import { createLru } from './lru.ts'

export class Gcra {
  /** When each key will have paid off its uses, by `performance.now()`. */
  readonly #dueAt
  readonly #burstMs: number

  /** Beyond `keysMax` keys, the one that was used least recently is forgotten, and owes nothing. */
  constructor(burstMs: number, keysMax: number) {
    this.#dueAt = createLru<string, number>(keysMax)
    this.#burstMs = burstMs
  }

  charge(key: string, costMs: number, at = performance.now()): void {
    this.#dueAt.set(key, Math.max(this.#dueAt.get(key) ?? 0, at) + costMs)
  }

  refund(key: string, costMs: number): void {
    this.#dueAt.set(key, (this.#dueAt.get(key) ?? 0) - costMs)
  }

  /** Returns the milliseconds until the key is within its rate again; at most 0 if it is. */
  waitMs(key: string): number {
    return (this.#dueAt.get(key) ?? 0) - performance.now() - this.#burstMs
  }
}
