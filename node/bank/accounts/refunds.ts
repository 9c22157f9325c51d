// A vendor gives money back to the buyer of a payment, from account to account.
// BR1 Only the vendor that the holder named in the payment refunds it, and only at the bank of all its tokens.
// BR2 The bank refunds a payment only once it has redeemed all its tokens for this very payment. Otherwise a user could
//    turn forged, returned or twice spent tokens into money.
// BR3 All refunds of a payment together never exceed its price. The auditor keeps what it withheld.
// BR4 A refund is named by its payment and its reference, and is booked once. Without an amount it takes all that is
//    left, so it can be repeated without a reference.
//
// The vendor shows the payment as the buyer signed it (`POST /refunds`). The ledger and the auditor's books are not
// involved. A payment on credit may wait in its queue for weeks, so the till first asks the auditor to have it verified
// now (`POST /payments/DIGEST/verify`).
//
// Why: Before the redemption, the tokens may be forged or spent twice, and a refund would turn them into money. Taking
// back the auditor's transfer instead would make a refund depend on an auditor that may have left.
//
// Cost: The vendor refunds the whole price, although it got the price less ρ. A buyer at another bank cannot be
// refunded. The bank stores the digest of every payment that it redeems.
//
// Limit: Release 0.1.0 (7235c2e) did not list redeemed payments. Before the bank refunds a payment from that time, it
// can check only two things: the vendor got a transfer for it, and its tokens are used. So a vendor can refund such a
// payment although its tokens were spent twice or returned.

import { toHex } from '../../../proto/bytes.ts'
import type { Certificate } from '../../../proto/certificates.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { createAmount } from '../../../proto/money.ts'
import { type PresentedPayment, paymentDigest } from '../../../proto/payment/payment.ts'
import {
  checkRefundOrder,
  invalidTokensError,
  type Refund,
  type RefundOrder,
  type RefundResult,
  refundsPerPage,
} from '../../../proto/payment/refund.ts'
import { verifyPayload } from '../../../proto/token.ts'
import { amountText } from '../../party/currency.ts'
import type { BankContext } from '../context.ts'
import { fundsError, noAccountError } from '../errors.ts'
import { unusableOf } from '../tokens/token-use.ts'
import type { AccountStore } from './account-store.ts'
import { type AccountId, type BankEntry, vendorRefundEvent } from './accounts.ts'

/** Checks that the holder signed a payment to this vendor with tokens of this bank (BR1), and returns its digest. */
function checkPayment({ home }: BankContext, payment: PresentedPayment, vendor: Certificate): Digest {
  const { details, holder, tokens, signature } = payment
  const digest = paymentDigest(home.network, payment)
  if (tokens.some(({ group }) => toHex(group.holder) !== toHex(holder)) || !verifyPayload(digest, holder, signature))
    throw new MupibError('bad_signature', 'the payment is not signed by the holder of its tokens', { field: 'payment' })
  if (details.vendor !== vendor.name)
    throw new MupibError('wrong_role', `the payment is for ${details.vendor}, not for ${vendor.name}`)
  if (tokens.some(({ group }) => home.members.bankOf(group.bank)?.name !== home.name))
    throw new MupibError('not_refundable', `the buyer paid with tokens of another bank than ${home.name}`, {
      reason: 'other_bank',
      hint: 'a refund stays within one bank: pay this buyer back in another way',
    })
  if (tokens.reduce((sum, { group }) => sum + group.value, 0n) !== details.price)
    throw new MupibError('bad_input', "the payment's price is not the value of its tokens", { field: 'payment' })
  return digest
}

/** BR2. */
function isRedeemed({ accounts, refunds, tokens }: BankContext, digest: Digest, payment: PresentedPayment): boolean {
  if (refunds.isRedeemed(digest)) return true
  // Earlier versions did not list redeemed payments. For those, the auditor's transfer shows that it was approved.
  const auditor = accounts.accountNamed('auditor', payment.auditor)
  const transfer = auditor === undefined ? undefined : accounts.transfer(auditor, digest)
  if (!transfer || transfer.entry > refunds.unlistedUpTo() || transfer.signed.statement.amount === 0n) return false
  return payment.tokens.every(({ group, index }) => {
    const use = tokens.tokenUse(group.publication)
    return use?.bank === group.bank && index < use.counts.issued && unusableOf(use, [index]) !== undefined
  })
}

/** Says whether the bank may still redeem a payment. It will not if a token is forged, expired, or used for something else. */
function unredeemedError({ tokens }: BankContext, digest: Digest, payment: PresentedPayment): MupibError {
  const isGone = payment.tokens.some(({ group, index }) => {
    const use = tokens.tokenUse(group.publication)
    // After a recovery, tokens count as expired until their auditor has redeemed them again.
    return (
      use?.bank !== group.bank ||
      (use.counts.expired > 0 && !tokens.areCreditsHeld()) ||
      unusableOf(use, [index]) !== undefined
    )
  })
  if (isGone) return invalidTokensError(digest)
  return new MupibError('too_early', `the bank has not redeemed all tokens of payment ${digest}`, {
    hint: `try again once ${payment.auditor} has had them verified`,
  })
}

/** An entry's reference is the payment's digest, and after a slash the vendor's reference if it gave one. */
const entryReference = (payment: Digest, reference: string | undefined): string =>
  reference === undefined ? payment : `${payment}/${reference}`

function refundOf(accounts: AccountStore, entry: BankEntry): Refund {
  const { number, reference, postings } = entry
  const [vendor, buyer] = postings.map(({ account }) => accounts.account(account)!.name)
  const named = { payment: reference.slice(0, 64), reference: reference.slice(65) }
  return {
    entry: number,
    time: accounts.bookedAt(entry),
    ...named,
    amount: postings[1]!.amount,
    vendor: vendor!,
    buyer: buyer!,
  }
}

/** Returns the entry that an order repeats (BR4). Throws `conflict` if that has another amount. */
function repeatedEntry(
  { accounts, refunds, home }: BankContext,
  digest: Digest,
  { payment, amount, reference }: RefundOrder,
): BankEntry | undefined {
  const known = accounts.entryOf('vendor_refund', '', entryReference(digest, reference))
  const { sum, lastEntry } = refunds.refunded(digest)
  if (!known) return amount === undefined && sum === payment.details.price ? accounts.entry(lastEntry) : undefined
  const booked = known.postings[1]!.amount
  if (amount === undefined ? sum === payment.details.price : amount === booked) return known
  throw new MupibError('conflict', `"${reference}" is another refund of this payment, of ${amountText(home, booked)}`, {
    field: 'reference',
    hint: 'give this refund a reference of its own',
  })
}

/** More than a note with one refund takes on the ledger, in bytes. */
const refundNoteBytes = 1_024

/** Books a new refund. */
async function book(context: BankContext, digest: Digest, order: RefundOrder, vendor: AccountId): Promise<BankEntry> {
  const { accounts, refunds, recovery } = context
  const { payment, reference } = order
  if (!isRedeemed(context, digest, payment)) throw unredeemedError(context, digest, payment)
  const { sum } = refunds.refunded(digest)
  const left = payment.details.price - sum
  const { amount = left } = order
  const money = (of: bigint): string => amountText(context.home, of)
  if (amount > left)
    throw new MupibError('not_refundable', `${money(left)} of the price are left to refund, not ${money(amount)}`, {
      reason: 'exceeds_price',
      left: left.toString(),
    })
  await context.checkSpendable(vendor, amount)
  const buyer = accounts.heirOf(toHex(payment.holder))
  if (buyer === vendor || !accounts.account(buyer)) throw noAccountError(buyer)
  const draft = context.draft()
  const time = context.calendar.dateOf(Date.now())
  const occasion = { reference: entryReference(digest, reference), time, amount: createAmount(amount) }
  const posted = draft.post(vendorRefundEvent(occasion, vendor, buyer))
  if (!('entry' in posted))
    throw fundsError(
      context.home,
      draft.balanceOf(vendor),
      amount,
      "a refund includes the auditor's fee: deposit the rest",
    )
  context.shares.take(vendor, refundNoteBytes)
  const moved = { ...occasion, amount: String(amount), from: vendor, to: buyer }
  draft.add(...context.notes.put({ kind: 'vendor_refund', ...moved }))
  await context.write([...draft.operations, ...refunds.putRefund(digest, posted.entry, sum + amount)])
  await recovery.collectDebts([buyer])
  return posted.entry
}

/**
 * Refunds a payment or a part of it. Idempotent. Throws `bad_input`, `bad_signature`, `wrong_role`, `not_refundable`,
 * `too_early`, `conflict`, `no_account`, `account_frozen`, `account_closed`, `insufficient_funds`, `rate_limited`, `stopped`.
 */
export async function refundPayment(context: BankContext, order: RefundOrder, by: Certificate): Promise<RefundResult> {
  checkRefundOrder(order)
  const digest = checkPayment(context, order.payment, by)
  const { accounts, refunds, books } = context
  return books.run(async () => {
    const vendor = accounts.accountOf(by)
    if (!accounts.account(vendor)) throw noAccountError(vendor)
    const repeated = repeatedEntry(context, digest, order)
    const entry = repeated ?? (await book(context, digest, order, vendor))
    return {
      ...refundOf(accounts, entry),
      state: repeated ? 'repeated' : 'refunded',
      price: order.payment.details.price,
      refunded: refunds.refunded(digest).sum,
      balance: accounts.balanceOf(vendor)!,
    }
  })
}

/** Returns a page of the refunds that a party gave or got under any of its keys, after an entry, oldest first. */
export async function refundsOf(
  { accounts, refunds }: BankContext,
  account: AccountId,
  after: number,
): Promise<Refund[]> {
  const found = await Promise.all(accounts.keysOf(account).map(key => refunds.entriesOf(key, after, refundsPerPage)))
  const numbers = found.flat().sort((a, b) => a - b)
  return numbers.slice(0, refundsPerPage).map(number => refundOf(accounts, accounts.entry(number)!))
}
