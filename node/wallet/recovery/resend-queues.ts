// Resends open requests to a bank one after the other. If they shared a slow link, all of them would time out.

import { toMupibError } from '../../common/runtime/errors.ts'
import { KeyedMutex } from '../../common/runtime/mutex.ts'

export class ResendQueues {
  readonly #queues = new KeyedMutex<string>()
  readonly #lastTimeouts = new Map<string, unknown>()

  /**
   * Calls `send` once the earlier requests of its queue are done, and throws what it throws. If one of those requests
   * times out, throws that error without sending.
   */
  run<T>(queue: string, send: () => Promise<T>): Promise<T> {
    const before = this.#lastTimeouts.get(queue)
    return this.#queues.run(queue, async () => {
      if (this.#lastTimeouts.get(queue) !== before) throw this.#lastTimeouts.get(queue)
      return send().catch(error => {
        if (toMupibError(error).code === 'timeout') this.#lastTimeouts.set(queue, error)
        throw error
      })
    })
  }
}
