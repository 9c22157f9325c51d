// Shares what a bank or an auditor may add to the ledger in a day (E8) fairly among those for whom it signs records.
// Somebody who has tokens issued and returned, channels opened and closed, or tokens checked that a bank never published,
// all day long pays nothing for it and would otherwise use up everybody's part.
import { MupibError } from '../../proto/errors.ts'
import type { Genesis } from '../../proto/genesis.ts'
import { Budget } from './shares.ts'

const dayMs = 86_400_000

/** The most that a record adds besides its own bytes, in bytes: its block, its answer and its rows. */
const recordOverhead = 4_096
/** The most that each byte of a record adds, because the state holds parts of some records again. */
const copiesMax = 2.5
/** The part that only vendors' claims can use. Users who have used up the rest could otherwise close their channels at 0. */
const claimsPart = 1 / 8

const addedBytes = (recordBytes: number): number => recordOverhead + copiesMax * recordBytes

export class LedgerShares {
  readonly #budget: Budget
  readonly #claims: Budget

  constructor({ limits }: Pick<Genesis, 'limits'>) {
    const perSecond = (limits.clientBytesPerDay * 1_000) / dayMs
    this.#budget = new Budget((1 - claimsPart) * perSecond, dayMs)
    this.#claims = new Budget(claimsPart * perSecond, dayMs)
  }

  /** Counts a record of about this many bytes against somebody's share. Throws `rate_limited`. */
  take(customer: string, recordBytes: number): void {
    this.check(customer)
    this.count(customer, recordBytes)
  }

  /** The same for a vendor's claim, which has a reserve. */
  takeClaim(customer: string, recordBytes: number): void {
    if (this.#budget.spend(customer, addedBytes(recordBytes), performance.now()) === 0) return
    if (this.#claims.spend(customer, addedBytes(recordBytes), performance.now()) > 0) this.take(customer, recordBytes)
  }

  /** Throws `rate_limited` if somebody has used up a share. */
  check(customer: string): void {
    const retryAfterMs = this.#budget.waitMs(customer, performance.now())
    if (retryAfterMs === 0) return
    throw new MupibError('rate_limited', 'the caller has used up a fair share of what may go to the ledger in a day', {
      hint: `try again in ${Math.ceil(retryAfterMs / 60_000)} min`,
      retryAfterMs,
    })
  }

  /** Counts a record that goes to the ledger in any case, also beyond the share. */
  count(customer: string, recordBytes: number): void {
    this.#budget.charge(customer, addedBytes(recordBytes))
  }
}
