// Which payments must wait for their verdict, however little is at risk (Q14). W and the limit in money bound what one
// queue can cost the auditor in one block. The cases here would let a user cost more than that. Some of these payments
// also get less room in their bank's limit (Q12).
//
// Limit: Each auditor gives a user credit before it hears what other auditors have let through, so a cheat can take
// credit at all of them at once. A user who colludes with one auditor can spend tokens there first, and cost another
// auditor as much as its limits allow.
//
// Limit: If a bank issues denominations, a cheat can cost each auditor the user's limit once more, by double spending
// large tokens before the ledger has charged it for the first time.
//
// Limit: A large token that a bank's key has signed takes room in the auditor's limit for that bank until its verdict,
// even if it was spent before. Once that key is revoked or has expired, its large tokens may take only half of the
// limit. Their honest holders may then be declined, and have to return them to the bank.
import type { PresentedPayment } from '../../../proto/payment/payment.ts'
import { isLarge, type KnownBanks } from './token-value.ts'

/** What is known about the user who pays. */
export interface Debtor {
  /** γ: tokens charged so far, at any auditor and under any key, less those that this auditor has pardoned. */
  readonly gamma: number
  /** The user's limit with W0, in minor units. */
  readonly limit: bigint
  /** True if a key that the user has replaced still awaits a verdict here, which may lower W. */
  readonly hasEarlierRisk: boolean
}

/** Returns whether a payment may not be approved before its verdict. `now` in milliseconds since 1970. */
export function mustWait({ tokens }: PresentedPayment, debtor: Debtor, banks: KnownBanks, now: number): boolean {
  if (debtor.hasEarlierRisk) return true
  // W and γ count tokens, so a user could spend a large token again in block after block, and lose little trust each
  // time. After the first charge, only tokens of the base value get credit.
  if (debtor.gamma > 0 && tokens.some(token => isLarge(banks, token))) return true
  const { members } = banks
  return [...new Set(tokens.map(({ group }) => group.bank))].some(
    certificate =>
      // If the bank's certificate is no longer valid, a thief of its key can still sign tokens, and no bank would pay
      // for them.
      !members.isValid(certificate, now) ||
      // W falls with the number of charged tokens, not with their value. A user could otherwise spend one valuable bad
      // token in each block, and cost nearly the whole limit every time.
      BigInt(debtor.gamma) * members.bankOf(certificate)!.tokenValue >= debtor.limit,
  )
}

/**
 * Returns the part of a bank's limit that a payment may not take, in minor units. A thief of a revoked or expired key can
 * sign a token of any value, and nobody is charged for it. One such token after another could otherwise keep the limit full.
 */
export function keptForOthers({ tokens }: PresentedPayment, limit: bigint, banks: KnownBanks, now: number): bigint {
  const mayBeForged = tokens.some(token => !banks.members.isValid(token.group.bank, now) && isLarge(banks, token))
  return mayBeForged ? limit / 2n : 0n
}
