// The auditor's money at risk: paid for deliveries, but not verified or redeemed yet. For users it is limited in
// proportion to their trust. A separate limit for each bank covers a bank that does not pay for its tokens.
//
// Tokens that a bank signed but never published count against its limit permanently. The ledger blames no user for
// them, so the bank could otherwise cost the auditor the whole limit with every block.
//
// Limit: The queues of idle users can hold half of a bank's limit until their tokens' pay-by date. Payments that do not
// fit into the rest are declined meanwhile. An auditor also believes a bank that says it has paid.

import type { TokenVerdict } from '../../../proto/verdict.ts'
import { haveOtherCurrencies, type Knowledge } from '../../party/currency.ts'

/** Minor units, by the name of the tokens' bank. */
export type Worth = ReadonlyMap<string, bigint>

export const noWorth: Worth = new Map()

export function sumWorth(parts: Iterable<Worth>): Worth {
  const sum = new Map<string, bigint>()
  for (const part of parts) for (const [bank, amount] of part) sum.set(bank, (sum.get(bank) ?? 0n) + amount)
  return sum
}

export const totalOf = (worth: Worth): bigint => {
  let total = 0n
  for (const amount of worth.values()) total += amount
  return total
}

/** What a user may cost. */
export interface UserLimit {
  /** In minor units, for a user with W0. */
  readonly amount: bigint
  readonly w0: number
}

/** Returns what a user with this W may cost. Everything at risk stays below it. */
export const limitAt = ({ amount, w0 }: UserLimit, blockSize: number): bigint =>
  (amount * BigInt(blockSize) + BigInt(w0 - 1)) / BigInt(w0)

/**
 * Returns whether the bank signed the token and did not publish it. The user could not know, so nobody is charged for
 * it.
 */
export const isBanksFault = ({ reason, charged }: Pick<TokenVerdict, 'reason' | 'charged'>): boolean =>
  reason === 'other_published' || (!charged && (reason === 'unpublished' || reason === 'bank_dead'))

/** Money at risk with one bank. Amounts in minor units. */
export interface BankRisk {
  readonly bank: string
  readonly atRisk: bigint
  readonly limit: bigint
}

/**
 * Adds up what is at risk with each bank: delivered payments of all users, open redemptions, and tokens that the bank
 * signed but never published, for which it will never pay. The auditor accepts no tokens of a bank that has no limit,
 * whose membership has ended, or whose currency is not that of the auditor's own bank.
 */
export class BankExposure {
  readonly #own: string
  readonly #limits: ReadonlyMap<string, bigint>
  readonly #home: Knowledge
  readonly #atRisk = new Map<string, bigint>()

  /**
   * `own` is the bank that pays the auditor's vendors. Once its membership has ended, no bank's tokens are accepted.
   */
  constructor(own: string, limits: ReadonlyMap<string, bigint>, home: Knowledge) {
    this.#own = own
    this.#limits = limits
    this.#home = home
  }

  add(bank: string, amount: bigint): void {
    this.#atRisk.set(bank, (this.#atRisk.get(bank) ?? 0n) + amount)
  }

  /** Replaces what one user had at risk with what the user has at risk now. */
  replace(before: Worth, after: Worth): void {
    if (before === after) return
    for (const [bank, amount] of before) this.add(bank, -amount)
    for (const [bank, amount] of after) this.add(bank, amount)
  }

  of(bank: string): BankRisk {
    const { members } = this.#home
    const hasEnded = members.hasEnded('bank', bank) || members.hasEnded('bank', this.#own)
    const limit = hasEnded || haveOtherCurrencies(this.#home, bank, this.#own) ? undefined : this.#limits.get(bank)
    return { bank, atRisk: this.#atRisk.get(bank) ?? 0n, limit: limit ?? 0n }
  }

  /**
   * Returns the most that a user may have at risk with a bank, given what others have; `own` is what the user has
   * now.
   */
  roomFor(bank: string, own: Worth): bigint {
    const { atRisk, limit } = this.of(bank)
    return limit - atRisk + (own.get(bank) ?? 0n)
  }

  /**
   * Returns whether more than half of a bank's limit is used, so that what is queued should be verified and redeemed
   * now.
   */
  isStrained(bank: string): boolean {
    const { atRisk, limit } = this.of(bank)
    return 2n * atRisk > limit
  }
}
