// Asks an auditor again about payments if it was unreachable or gave no answer: one after another for each user, with
// growing pauses while they fail. So a user costs a till and its auditor one request at a time, however many payments
// the user sent.
import { type Backoff, createBackoff } from '../common/runtime/backoff.ts'
import { KeyedMutex } from '../common/runtime/mutex.ts'
import { isOpen } from './rules.ts'
import type { SaleStatus } from './store.ts'

type Asked = Pick<SaleStatus, 'state' | 'reason'>

/** Pauses between questions about a payment, in milliseconds. */
export const pauses = { firstMs: 200, capMs: 5_000 }

export class Retries {
  readonly #turns = new KeyedMutex<string>()
  /** Back-off of users whose last request failed. */
  readonly #backoffs = new Map<string, Backoff>()
  readonly #signal: AbortSignal

  constructor(signal: AbortSignal) {
    this.#signal = signal
  }

  /** Asks at once. A result with a reason is a failure, unless it settles the payment. */
  async first<T extends Asked>(user: string, ask: () => Promise<T>): Promise<T> {
    const result = await ask()
    if (result.reason === '' || !isOpen(result.state)) this.#backoffs.delete(user)
    else if (!this.#backoffs.has(user)) this.#backoffs.set(user, createBackoff(pauses))
    return result
  }

  /** Asks when it is the user's turn. Once the signal aborts, nothing waits any more. */
  again<T extends Asked>(user: string, ask: () => Promise<T>): Promise<T> {
    return this.#turns.run(user, async () => {
      await this.#backoffs.get(user)?.pause(this.#signal)
      return this.first(user, ask)
    })
  }
}
