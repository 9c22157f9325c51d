// Whether an auditor accepts a payment at all, before any queue. The ledger decides on the tokens themselves, so
// their times are not checked here, and their bank's signature only above the base value (token-value.ts).
//
// To add a reason for declining, name it in `refusalReasons` in rules.ts. A check of the payment alone then goes into
// `staticRefusal` here, a check of the user's queue into `refusalOf` in rules.ts, and one that needs the store into
// intake.ts.
import { limits } from '../../../proto/limits.ts'
import type { PresentedPayment } from '../../../proto/payment/payment.ts'
import type { ActorHome } from '../../party/party-home.ts'
import { noWorth, totalOf, type Worth } from './exposure.ts'
import type { PaymentFacts, RefusalReason } from './rules.ts'
import { type KnownBanks, tokenValueOf } from './token-value.ts'

/** Returns what a payment's tokens are worth; undefined if a bank is unknown. */
function worthOf({ tokens }: PresentedPayment, banks: KnownBanks): Worth | undefined {
  const worth = new Map<string, bigint>()
  for (const token of tokens) {
    const bank = banks.members.bankOf(token.group.bank)
    if (!bank) return undefined
    worth.set(bank.name, (worth.get(bank.name) ?? 0n) + tokenValueOf(banks, token))
  }
  return worth
}

/** Returns why an authentic payment can never be accepted, or undefined. */
export function staticRefusal(
  payment: PresentedPayment,
  home: Pick<ActorHome, 'name' | 'members' | 'network'>,
): RefusalReason | undefined {
  const { auditor, details, tokens } = payment
  if (auditor !== home.name) return 'wrong_auditor'
  if (tokens.length > limits.paymentTokens) return 'too_many_tokens'
  // The ledger charges nobody for a token that occurs twice in one payment; if accepted, it would be paid for twice.
  const serials = new Set(tokens.map(({ group, index }) => `${group.bank}/${group.publication}/${index}`))
  if (serials.size < tokens.length) return 'token_twice'
  const worth = worthOf(payment, home)
  if (worth === undefined) return 'bank_unknown'
  return details.price === 0n || totalOf(worth) !== details.price ? 'price' : undefined
}

/** Returns the facts that the queue needs. A payment with a token of an unknown bank is worth nothing. */
export function factsOf(payment: PresentedPayment, banks: KnownBanks): PaymentFacts {
  const { tokens, details } = payment
  const groups = new Set<string>()
  let payBy = Number.MAX_SAFE_INTEGER
  let last: unknown
  for (const { group } of tokens) {
    // The tokens of a payment mostly share their group, so build its name once.
    if (group === last) continue
    last = group
    payBy = Math.min(payBy, group.payBy)
    groups.add(`${group.bank}/${group.publication}/${group.value}/${group.issuedAt}/${group.payBy}/${group.expiry}`)
  }
  const worth = worthOf(payment, banks) ?? noWorth
  return { tokens: tokens.length, worth, groups: [...groups], deadline: details.deadline, payBy }
}
