// Counts the customers whose certificate ends soon, for the bank's metrics. The count reads every account, so it runs in
// the background, and a scrape gets the last result.
import type { Context } from '../context.ts'
import { accountsEndingBefore } from './round.ts'

/** Rounds renew a certificate 90 days ahead, so one that ends within this time has been missed by many. In milliseconds. */
const soonMs = 30 * 86_400_000
const recountMs = 6 * 3_600_000

export class EndingCount {
  readonly #context: Context
  #counts: Record<string, number> = { user: 0, vendor: 0 }
  #countedAt = Number.NEGATIVE_INFINITY

  constructor(context: Context) {
    this.#context = context
  }

  /** Returns the last counts by role, zero at first, and begins to count again if they are old. */
  latest(): Record<string, number> {
    // A count fails only if the store is closed or damaged, which the bank's own work notices too.
    if (performance.now() - this.#countedAt > recountMs) this.#count().catch(() => this.forget())
    return this.#counts
  }

  /** Has the next scrape count again. */
  forget(): void {
    this.#countedAt = Number.NEGATIVE_INFINITY
  }

  async #count(): Promise<void> {
    this.#countedAt = performance.now()
    const counts: Record<string, number> = { user: 0, vendor: 0 }
    for await (const { role } of accountsEndingBefore(this.#context, Date.now() + soonMs)) counts[role]! += 1
    this.#counts = counts
  }
}
