// Repeats open requests to a bank one after the other: together on a slow link, all would time out.

import { toMupibError } from '../common/runtime/errors.ts'
import { KeyedMutex } from '../common/runtime/mutex.ts'

export class Redelivery {
  readonly #turns = new KeyedMutex<string>()
  readonly #lastTimeouts = new Map<string, unknown>()

  /** Sends after the earlier ones of its queue. Throws what `send` throws, and at once if one of those has timed out. */
  run<T>(queue: string, send: () => Promise<T>): Promise<T> {
    const before = this.#lastTimeouts.get(queue)
    return this.#turns.run(queue, async () => {
      if (this.#lastTimeouts.get(queue) !== before) throw this.#lastTimeouts.get(queue)
      return send().catch(error => {
        if (toMupibError(error).code === 'timeout') this.#lastTimeouts.set(queue, error)
        throw error
      })
    })
  }
}
