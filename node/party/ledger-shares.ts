// Shares what a bank or an auditor may add to the ledger in a day (E8) fairly among those for whom it signs records.
// Somebody who has tokens issued and returned, channels opened and closed, or tokens checked that a bank never published,
// all day long pays nothing for it and would otherwise use up everybody's part. What is counted here must be no less
// than what the ledger charges, or validators would refuse vendors' claims as well.
//
// An eighth of the budget is reserved for vendors' claims, at some 5 KB each, and one vendor may use half of that. The
// counts survive a restart and a renewal, but not the loss of the store.
//
// Limit: A user can exceed its share of an auditor's daily budget on the ledger by two token blocks.
//
// Limit: Two users together can use up the part of the daily budget that a bank or an auditor keeps for a vendor's
// claims, so that the vendor's next claim is refused. They need some 70,000 channels in a day for each gigabyte of
// budget.

import { MupibError } from '../../proto/errors.ts'
import type { Genesis } from '../../proto/genesis.ts'
import { decodeRecordVerdict } from '../../proto/verdict.ts'
import type { RecordAnswer } from '../../proto/wire/client-messages.ts'
import { blockCost, recordCost } from '../ledger/cost.ts'
import { RateLimiter } from '../platform/http/shares.ts'
import type { Database } from '../platform/storage/database.ts'
import { codec, table } from './table.ts'

const dayMs = 86_400_000

/** More than the answer to any record takes besides its transactions' verdicts. */
const leafBytes = 600
/** The part that only vendors' claims can use. Users who have used up the rest could otherwise close their channels at 0. */
const claimsPart = 1 / 8
/** The part of a day's budget that a restart may forget. */
const unsavedPart = 1 / 1_024

/** Prices every record like the dearest kind, which leaves room for the verdicts of usual payments. */
const estimateOf = (recordBytes: number): number => recordCost('publication', recordBytes, leafBytes)

/** Bytes that customers had in use at a time, in milliseconds since 1970. */
type Spent = Record<'common' | 'claims', ReturnType<RateLimiter['summary']>> & { readonly time: number }

const ledgerSpent = table(0x92, [], codec.json<Spent>())

/** What a member may add to the ledger, for its status. */
export interface LedgerBudget {
  readonly bytesPerDay: number
  /** The daily mean that this allows, for purchases of `tokensOfPurchase` tokens by many users. */
  readonly purchasesPerSecond: number
  /** Requests that were refused since the start, because their customer's share was used up. */
  readonly refusals: number
}

/** The purchase in which a budget is shown. The benchmarks use the same. */
export const tokensOfPurchase = 5

/** Returns a budget of so many bytes a day, with what was used of an earlier one. */
function budgetOf(bytesPerDay: number, earlier?: RateLimiter): RateLimiter {
  const budget = new RateLimiter((bytesPerDay * 1_000) / dayMs, dayMs)
  for (const [customer, bytes] of earlier?.summary() ?? []) budget.charge(customer, bytes)
  return budget
}

export class LedgerQuotas {
  #bytesPerDay: number
  readonly #database: Database
  #common: RateLimiter
  #claims: RateLimiter
  /** Each record may be alone in its block. */
  readonly #blockBytes: number
  #unsaved = 0
  #refusals = 0

  /** Goes on from what the store says was used, because the ledger remembers that too. */
  constructor({ limits, validators }: Pick<Genesis, 'limits' | 'validators'>, database: Database) {
    this.#bytesPerDay = limits.clientBytesPerDay
    this.#database = database
    this.#common = budgetOf((1 - claimsPart) * this.#bytesPerDay)
    this.#claims = budgetOf(claimsPart * this.#bytesPerDay)
    this.#blockBytes = blockCost(validators.length)
    const spent = ledgerSpent.get(database, [])
    if (!spent) return
    const { common, claims, time } = spent
    const left = Math.exp(-Math.max(0, Date.now() - time) / dayMs)
    for (const [customer, bytes] of common) this.#common.charge(customer, left * bytes)
    for (const [customer, bytes] of claims) this.#claims.charge(customer, left * bytes)
    // the clock was ahead, and every start would begin with all of it
    if (time > Date.now()) this.#save()
  }

  /** Takes the daily budget that a charter has set. */
  resize(bytesPerDay: number): void {
    if (bytesPerDay === this.#bytesPerDay) return
    this.#bytesPerDay = bytesPerDay
    this.#common = budgetOf((1 - claimsPart) * bytesPerDay, this.#common)
    this.#claims = budgetOf(claimsPart * bytesPerDay, this.#claims)
  }

  /** Counts a record of about this many bytes against somebody's share. Throws `rate_limited`. */
  take(customer: string, recordBytes: number): void {
    this.check(customer)
    this.count(customer, recordBytes)
  }

  /** The same for a vendor's claim, which has a reserve. */
  takeClaim(customer: string, recordBytes: number): void {
    if (this.has(customer) || this.#claims.waitMs(customer, performance.now()) > 0) this.take(customer, recordBytes)
    else this.#charge(this.#claims, customer, this.#estimate(recordBytes))
  }

  /** Returns whether something is left of somebody's share. */
  has(customer: string): boolean {
    return this.#common.waitMs(customer, performance.now()) === 0
  }

  /** Throws `rate_limited` if somebody has used up a share. */
  check(customer: string): void {
    const retryAfterMs = this.#common.waitMs(customer, performance.now())
    if (retryAfterMs === 0) return
    this.#refusals += 1
    throw new MupibError('rate_limited', 'the caller has used up a fair share of what may go to the ledger in a day', {
      hint: `try again in ${Math.ceil(retryAfterMs / 60_000)} min`,
      retryAfterMs,
    })
  }

  /** Counts a record that goes to the ledger in any case, also beyond the share. */
  count(customer: string, recordBytes: number): void {
    this.#charge(this.#common, customer, this.#estimate(recordBytes))
  }

  /** Counts what a return or a token block has cost beyond its estimate. Its holder decides how long the verdicts are. */
  countAnswer(customer: string, recordBytes: number, { recordLeaf, transactionLeaves, batch }: RecordAnswer): void {
    const verdictBytes = transactionLeaves.reduce((sum, { length }) => sum + length, 0)
    // A token block may have been alone in its batch.
    const cost = batch
      ? recordCost('tokenBatch', recordBytes, leafBytes) +
        recordCost('tokenBlock', 0, recordLeaf.length + (decodeRecordVerdict(recordLeaf).allValid ? 0 : verdictBytes))
      : recordCost('tokenBlock', recordBytes, leafBytes + verdictBytes)
    const excess = cost - estimateOf(recordBytes)
    if (excess > 0) this.#charge(this.#common, customer, excess)
  }

  /** Returns the daily budget, given how many bytes and tokens a typical record of this member has. */
  budget(recordBytes: number, tokens: number): LedgerBudget {
    const records = ((1 - claimsPart) * this.#bytesPerDay) / this.#estimate(recordBytes)
    const perSecond = (records * (tokens / tokensOfPurchase) * 1_000) / dayMs
    const purchasesPerSecond = Number(perSecond.toPrecision(3))
    return { bytesPerDay: this.#bytesPerDay, purchasesPerSecond, refusals: this.#refusals }
  }

  #estimate(recordBytes: number): number {
    return this.#blockBytes + estimateOf(recordBytes)
  }

  #charge(budget: RateLimiter, customer: string, bytes: number): void {
    budget.charge(customer, bytes)
    this.#unsaved += bytes
    if (this.#unsaved >= unsavedPart * this.#bytesPerDay) this.#save()
  }

  #save(): void {
    this.#unsaved = 0
    const spent: Spent = { common: this.#common.summary(), claims: this.#claims.summary(), time: Date.now() }
    // if the store fails, so does the write of the record
    this.#database.write([ledgerSpent.put([], spent)]).catch(() => {})
  }
}
