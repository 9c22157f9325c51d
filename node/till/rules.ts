// What a vendor decides by itself, without clock, store or network.
// VS1 A payment names this vendor and an auditor that the vendor accepts. The certificate is for the holder's key,
//    and every token belongs to that holder.
// VS2 Its price is above 0, equals the sum of its tokens' values, and matches the catalogue if the item is listed. A
//    vendor may refuse items that are not. Every token has a value that its bank may issue, and none appears twice.
// VS3 It is not dated ahead, its deadline is no further away than genesis allows, and none of its tokens is past its
//    payBy.
// VS4 The holder signed it. The bank signed each token, unless the vendor leaves that check to the ledger. One
//    signature for several tokens would be cheaper, but whoever saw one token could then construct its holder's others.
// VS5 A sale is presented, may then wait, and ends delivered or refused, as the auditor decides. A receipt says
//    which.
// VS6 A vendor signs one presentation of a payment, dated like the payment, and repeats it. A different one would be
//    double selling.
// VS7 An error is not an authorization: the payment is presented again, one after the other for each user. A sale is
//    refused without a final authorization only if the auditor has ended, or does not hold the payment and cannot take
//    it any more, because its deadline has passed by the auditor's clock or a certificate is dead. If an auditor that has
//    ended has paid the vendor for the sale, it becomes `owed` instead.
// VS8 A thief of an auditor's key may have answered in its place. So after each revocation of one of the auditor's keys,
//    the till presents its delivered sales again, and asks about the refused ones. If the auditor has approved a refused
//    sale, that sale becomes `owed`: the user has paid, and got nothing.
import { bytesEqual, bytesOfHex } from '../../proto/bytes.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import type { GenesisTiming } from '../../proto/genesis.ts'
import { limits } from '../../proto/limits.ts'
import { isDenomination } from '../../proto/payment/denominations.ts'
import type { Members } from '../../proto/payment/members.ts'
import type { PresentedPayment } from '../../proto/payment/payment.ts'
import type { AnswerName } from '../../proto/statements.ts'
import { groupDigest, type TokenGroup, verifyPayload, verifyToken } from '../../proto/token.ts'

/** Why a vendor does not present a payment. Scripts rely on these words. */
export type TakeRefusal =
  | 'wrong_vendor'
  | 'wrong_auditor'
  | 'holder_mismatch'
  | 'unknown_bank'
  | 'too_many_tokens'
  | 'token_twice'
  | 'price'
  | 'catalogue_price'
  | 'unlisted_item'
  | 'deadline_passed'
  | 'deadline_too_late'
  | 'dated_ahead'
  | 'pay_by_passed'
  | 'holder_signature'
  | 'token_signature'

/** What the checks need to know about the vendor. */
export interface TakeContext {
  readonly network: Digest
  readonly vendor: string
  /** Names of the auditors that it accepts. */
  readonly auditors: readonly string[]
  readonly members: Members
  readonly prices: ReadonlyMap<string, bigint>
  readonly refuseUnlisted: boolean
  readonly checkTokens: boolean
  /** Set if this very payment has passed VS4 before. */
  readonly isVerified?: boolean
  /** How far clocks may differ, and how long a payment may run. */
  readonly timing: Pick<GenesisTiming, 'driftMs' | 'paymentMs'>
}

/**
 * Returns what is wrong with a payment (VS1 to VS4), or undefined. `certified` is the key in the user's certificate.
 */
export function refusalOf(
  payment: PresentedPayment,
  digest: Digest,
  certified: Uint8Array,
  context: TakeContext,
  now: number,
): TakeRefusal | undefined {
  const { details, holder, tokens, signature } = payment
  if (details.vendor !== context.vendor) return 'wrong_vendor'
  if (!context.auditors.includes(payment.auditor)) return 'wrong_auditor'
  if (!bytesEqual(certified, holder)) return 'holder_mismatch'
  if (!tokens.every(({ group }) => bytesEqual(group.holder, holder))) return 'holder_mismatch'
  if (tokens.length > limits.paymentTokens) return 'too_many_tokens'
  const places = new Set(tokens.map(({ group, index }) => `${group.bank}-${group.publication}-${index}`))
  if (places.size < tokens.length) return 'token_twice'
  const refusal = priceRefusal(payment, context)
  if (refusal) return refusal
  if (now > details.deadline) return 'deadline_passed'
  const { driftMs, paymentMs } = context.timing
  // The auditor would not accept such a payment yet.
  if (payment.time > now + driftMs) return 'dated_ahead'
  if (details.deadline > now + paymentMs + driftMs) return 'deadline_too_late'
  if (tokens.some(({ group }) => now > group.payBy)) return 'pay_by_passed'
  if (context.isVerified) return undefined
  if (!verifyPayload(digest, holder, signature)) return 'holder_signature'
  return context.checkTokens ? tokenRefusal(payment, context) : undefined
}

function priceRefusal(
  { details, tokens }: PresentedPayment,
  { prices, refuseUnlisted, members }: TakeContext,
): 'unknown_bank' | 'price' | 'catalogue_price' | 'unlisted_item' | undefined {
  let worth = 0n
  for (const { group } of tokens) {
    const bank = members.bankOf(group.bank)
    if (!bank) return 'unknown_bank'
    if (!isDenomination(group.value, bank.tokenValue)) return 'price'
    worth += group.value
  }
  if (details.price <= 0n || details.price !== worth) return 'price'
  const listed = prices.get(details.item)
  if (listed === undefined) return refuseUnlisted ? 'unlisted_item' : undefined
  return listed === details.price ? undefined : 'catalogue_price'
}

function tokenRefusal({ tokens }: PresentedPayment, { network, members }: TakeContext): 'token_signature' | undefined {
  const networkBytes = bytesOfHex(network)
  let last: { group: TokenGroup; digest: Uint8Array; publicKey: Uint8Array } | undefined
  for (const token of tokens) {
    const { group } = token
    if (last?.group !== group)
      last = { group, digest: groupDigest(networkBytes, group), publicKey: members.certificate(group.bank)!.publicKey }
    if (!verifyToken(last.digest, { ...token, group: 0 }, last.publicKey)) return 'token_signature'
  }
  return undefined
}

export type SaleState = 'presented' | 'waiting' | 'delivered' | 'refused' | 'owed'

export const isOpen = (state: SaleState): boolean => state === 'presented' || state === 'waiting'

/** Returns the state of an open sale after an authorization (VS5). */
export function stateAfter(answer: AnswerName): SaleState {
  switch (answer) {
    case 'approved':
      return 'delivered'
    case 'pending':
      return 'waiting'
    case 'declined':
    case 'not_queued':
      return 'refused'
  }
}
