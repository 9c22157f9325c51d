// Whether an auditor accepts a payment at all, before any queue. The ledger decides on the tokens themselves, so
// neither a token's bank signature nor its group's value and times are checked here.
import { limits } from '../../../proto/limits.ts'
import type { Members } from '../../../proto/payment/members.ts'
import type { PresentedPayment } from '../../../proto/payment/payment.ts'
import type { ActorHome } from '../../common/party/party-home.ts'
import { noWorth, totalOf, type Worth } from './exposure.ts'
import type { PaymentFacts, RefusalReason } from './rules.ts'

/** Returns what a payment's tokens are worth; undefined if a bank is unknown. */
function worthOf({ tokens }: PresentedPayment, members: Members): Worth | undefined {
  const worth = new Map<string, bigint>()
  for (const { group } of tokens) {
    const bank = members.bankOf(group.bank)
    if (!bank) return undefined
    worth.set(bank.name, (worth.get(bank.name) ?? 0n) + bank.tokenValue)
  }
  return worth
}

/** Returns why an authentic payment can never be accepted, or undefined. */
export function staticRefusal(
  payment: PresentedPayment,
  { name, members }: Pick<ActorHome, 'name' | 'members'>,
): RefusalReason | undefined {
  const { auditor, details, tokens } = payment
  if (auditor !== name) return 'wrong_auditor'
  if (tokens.length > limits.paymentTokens) return 'too_many_tokens'
  // The ledger charges nobody for a token that occurs twice in one payment; if accepted, it would be paid for twice.
  const serials = new Set(tokens.map(({ group, index }) => `${group.bank}/${group.publication}/${index}`))
  if (serials.size < tokens.length) return 'token_twice'
  const worth = worthOf(payment, members)
  if (worth === undefined) return 'bank_unknown'
  return details.price === 0n || totalOf(worth) !== details.price ? 'price' : undefined
}

/** Returns the facts that the queue needs. A payment with a token of an unknown bank is worth nothing. */
export function factsOf(payment: PresentedPayment, members: Members): PaymentFacts {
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
  const worth = worthOf(payment, members) ?? noWorth
  return { tokens: tokens.length, worth, groups: [...groups], deadline: details.deadline, payBy }
}
