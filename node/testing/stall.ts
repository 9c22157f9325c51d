// Holds back the writes of a store, for tests. A store in memory shows them at once, so nothing can happen during one.
import { setTimeout as pause } from 'node:timers/promises'
import { type MockInstance, onTestFinished } from 'vitest'
import { until } from './waiting.ts'

/** Time to notice what does not wait for a write, in milliseconds. */
const noticeMs = 40

interface Writer {
  write(...given: never[]): Promise<void>
}

export class Stall {
  readonly #waiting: (() => Promise<void>)[] = []
  readonly #restore: () => void

  /** Holds back every write from the first one before which `begins` is true. `store` may be a prototype. */
  constructor(store: Writer, begins: () => unknown = () => true) {
    const { write } = store
    const waiting = this.#waiting
    let hasBegun = false
    store.write = function (...given) {
      hasBegun ||= Boolean(begins())
      if (!hasBegun) return write.apply(this, given)
      return new Promise((done, fail) => waiting.push(() => write.apply(this, given).then(done, fail)))
    }
    this.#restore = () => {
      store.write = write
    }
    onTestFinished(() => this.end())
  }

  /** Holds back every write once a spy has been called. */
  static after(store: Writer, spy: MockInstance): Stall {
    onTestFinished(() => spy.mockRestore())
    return new Stall(store, () => spy.mock.calls.length)
  }

  /** Resolves once a write is held back. */
  reached(): Promise<unknown> {
    return until(() => this.#waiting.length > 0)
  }

  /** Lets the oldest write through. */
  step(): Promise<void> {
    return this.#waiting.shift()!()
  }

  end(): void {
    this.#restore()
    for (const write of this.#waiting.splice(0)) void write()
  }

  /** Ends a moment after it is reached. Returns the result of `work`, and throws if that came before. */
  async holdsUp<T>(work: Promise<T>): Promise<T> {
    const ended = Promise.allSettled([work])
    const isEarly = await Promise.race([ended, this.reached().then(() => pause(noticeMs))]).finally(() => this.end())
    if (isEarly) throw new Error('it has not waited for the write')
    return work
  }
}
