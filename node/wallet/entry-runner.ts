// Lets one call at a time work on an entry of the journal, and turns a failure into an outcome.
import type { MupibError } from '../../proto/errors.ts'
import { toMupibError } from '../platform/runtime/errors.ts'
import type { WalletEntry } from './entries.ts'
import type { WalletState } from './state.ts'

/** An entry after an attempt, and the problem that stopped it, if any. */
export interface Outcome<T extends WalletEntry = WalletEntry> {
  readonly entry: T
  readonly problem: MupibError | undefined
  /** The entry is an order that can never be filled, so the wallet has dropped it. */
  readonly isRefused?: boolean
}

export class EntryRunner {
  readonly #state: WalletState
  /** Work in progress, by the number of its entry. */
  readonly #busy = new Map<number, Promise<Outcome>>()

  constructor(state: WalletState) {
    this.#state = state
  }

  /**
   * Does `work` on an entry. If another call is already working on it, returns that call's outcome instead. Never
   * throws: after a failure, the outcome has the problem and the entry as far as it came.
   */
  run<T extends WalletEntry>(entry: T, work: () => Promise<T>): Promise<Outcome<T>> {
    const busy = this.#busy.get(entry.number)
    if (busy) return busy as Promise<Outcome<T>>
    // Recovery can find an entry in memory that another call is still writing. It must not be sent before it is on disk.
    const run = this.#state
      .written()
      .then(work)
      .then(
        done => ({ entry: done, problem: undefined }),
        error => this.#failed(entry, toMupibError(error)),
      )
      .finally(() => this.#busy.delete(entry.number))
    this.#busy.set(entry.number, run)
    return run
  }

  /** Like `run`, but waits for another call's work to end, and then does `work` on the entry as that has left it. */
  async runInTurn<T extends WalletEntry>({ number }: T, work: (entry: T) => Promise<T>): Promise<Outcome<T>> {
    while (this.#busy.has(number)) await this.#busy.get(number)
    const entry = this.#state.entry(number) as T
    return this.run(entry, () => work(entry))
  }

  #failed<T extends WalletEntry>(entry: T, problem: MupibError): Outcome<T> {
    const open = this.#state.openEntries.find(({ number }) => number === entry.number) as T | undefined
    // If writing its tokens failed, an order is closed in memory but still open on disk. That is no refusal.
    const isRefused = !open && entry.kind === 'withdrawal' && !this.#state.hasFailed
    return { entry: open ?? entry, problem, isRefused }
  }

  /** Resolves once the work that is in progress now has ended. */
  drained(): Promise<unknown> {
    return Promise.allSettled([...this.#busy.values()])
  }
}
