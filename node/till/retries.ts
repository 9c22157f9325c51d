// Schedules a till's retries after an auditor was unreachable or gave no answer. Each user's payments are retried one
// after another, with growing pauses while they fail. So a user costs the till and the auditor one request at a time,
// however many payments the user has sent.
import { type Backoff, createBackoff } from '../platform/runtime/backoff.ts'
import { KeyedMutex } from '../platform/runtime/mutex.ts'
import { isOpen } from './rules.ts'
import type { SaleStatus } from './store.ts'

type Asked = Pick<SaleStatus, 'state' | 'reason'>

/** Pauses between questions about a payment, in milliseconds. */
export const pauses = { firstMs: 200, capMs: 5_000 }

export class SaleRetries {
  readonly #turns = new KeyedMutex<string>()
  /** Back-off of users whose last request failed. */
  readonly #backoffs = new Map<string, Backoff>()
  readonly #signal: AbortSignal

  constructor(signal: AbortSignal) {
    this.#signal = signal
  }

  /**
   * Asks at once. The attempt has failed if it leaves the sale open with a `reason`; the user's retries then back off.
   */
  async first<T extends Asked>(user: string, ask: () => Promise<T>): Promise<T> {
    const result = await ask()
    if (result.reason === '' || !isOpen(result.state)) this.#backoffs.delete(user)
    else if (!this.#backoffs.has(user)) this.#backoffs.set(user, createBackoff(pauses))
    return result
  }

  /** Asks after the user's earlier retries and its pause. Once the signal aborts, there are no more pauses. */
  again<T extends Asked>(user: string, ask: () => Promise<T>): Promise<T> {
    return this.#turns.run(user, async () => {
      await this.#backoffs.get(user)?.pause(this.#signal)
      return this.first(user, ask)
    })
  }
}
