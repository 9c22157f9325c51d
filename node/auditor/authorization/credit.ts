// Which payments get no credit, however little is at risk (Q14). W and the limit in money bound what one queue can
// cost in one round. These are the ways to cost more than that.
import type { Members } from '../../../proto/payment/members.ts'
import type { PresentedPayment } from '../../../proto/payment/payment.ts'

/** What is known about the user who pays. */
export interface Debtor {
  /** γ: tokens charged so far, at any auditor and under any key. */
  readonly gamma: number
  /** The user's limit with W0, in minor units. */
  readonly limit: bigint
  /** True if a key that the user has replaced still awaits a verdict here, which may lower W. */
  readonly hasEarlierRisk: boolean
}

/** Returns whether a payment may not be approved before its verdict. `now` in milliseconds since 1970. */
export function mustWait({ tokens }: PresentedPayment, debtor: Debtor, members: Members, now: number): boolean {
  if (debtor.hasEarlierRisk) return true
  return [...new Set(tokens.map(({ group }) => group.bank))].some(
    certificate =>
      // whoever stole the key can still sign tokens, and nobody would answer for them
      !members.isValid(certificate, now) ||
      // W falls by tokens, so one valuable token in each block would cost nearly the limit again and again
      BigInt(debtor.gamma) * members.bankOf(certificate)!.tokenValue >= debtor.limit,
  )
}
