// Handles payments that a lost store may have answered. If somebody shows what the auditor signed then, that answer
// still holds. Otherwise the auditor gives the payment up: it declines it as `store_lost`, so that the holder can spend
// the tokens again, without stating that the lost store had not approved it.
//
// The auditor submits the tokens of an approved sale if they are in no block yet. The bank pays each payment only once.
// If it has already paid the vendor's share on the lost store's order, the auditor books that transfer. Any other
// transfer may be a thief's, and shows as a difference in the books.
//
// A vendor that presents an earlier payment without an approval gets `store_lost` at once. If only the holder asks, the
// tills get their time first (sales-window.ts). The auditor never puts freed tokens into a block, and still pays a
// vendor that shows its approval later. So `store_lost` breaks no promise, and is no evidence against the auditor. Nor
// does an auditor gain by pretending a loss: it frees tokens that it could have redeemed, and owes its vendors as much
// as before.
//
// Limit: An attacker who delays an approval and its transfer until after the auditor's recovery gets the vendor paid,
// although the auditor has freed the tokens.
//
// Limit: An auditor that loses its store a second time forgets which payments it gave up after the first loss. If a
// late till then shows an approval of one, its user may be charged for double spending.
//
// Limit: If a till has presented a lost sale again without its transfer, and the auditor loses its store once more
// before that sale is in a block, the auditor bears the loss.
import { toHex } from '../../../proto/bytes.ts'
import { type Certificate, certifiedKeys } from '../../../proto/certificates.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { readAuditorStatement, statementFromJson } from '../../../proto/payment/authorization.ts'
import type { PresentedPayment } from '../../../proto/payment/payment.ts'
import { storeLost, type Transfer } from '../../../proto/statements.ts'
import { CertificateChecks } from '../../platform/http/identity.ts'
import type { Authorizations, SignedAuthorization } from '../authorization/authorizations.ts'
import { factsOf, staticRefusal } from '../authorization/check.ts'
import { totalOf } from '../authorization/exposure.ts'
import type { Presented, StoredPayment } from '../authorization/payment-store.ts'
import type { Queues } from '../authorization/queues.ts'
import type { AuditorContext, Change } from '../context.ts'
import type { AuditorHome } from '../home.ts'
import type { LostPayment } from '../recovery-hooks.ts'
import { wholeShareOf } from '../settlement/rules.ts'
import type { Settlements } from '../settlement/settlements.ts'
import { signedOf, transactionsOf } from '../store.ts'
import type { Corrections } from './corrections.ts'
import { type DoubtedApprovals, isBelated } from './doubted-approvals.ts'
import { hasLastStatement } from './last-statement.ts'
import { unaskedBanksFor } from './unasked-banks.ts'

interface LostPaymentParts {
  readonly queues: Queues
  readonly authorizations: Authorizations
  readonly settlements: Settlements
  readonly corrections: Corrections
  readonly doubted: DoubtedApprovals
}

/** What happens to a payment of a lost store. */
interface Outcome {
  /** Undefined if the tokens are given up. */
  readonly approval: SignedAuthorization | undefined
  /** True if its tokens are in no block yet and may go into one. */
  readonly isOpen: boolean
  /**
   * True if the tokens are given up although the vendor shows an approval under a retired key. The operator must rule
   * on it.
   */
  readonly isDoubted?: boolean
}

// Limit: An auditor that has lost its store bears the loss of a lost sale whose tokens expire within a minute of its return.
/** How long the ledger may take to decide a block, in milliseconds. */
const decisionMsMax = 60_000

/**
 * Returns whether a block would be decided before the tokens expire. Expired tokens bring no money, and a block with
 * them would be evidence against the auditor.
 */
export const isInTime = (tokens: PresentedPayment['tokens']): boolean =>
  tokens.every(({ group }) => Date.now() + decisionMsMax < group.expiry)

/**
 * Returns a statement that somebody shows, if this auditor signed it about this payment; otherwise undefined. A
 * signature under a revoked or expired key counts only with `mayBeRetired`.
 */
export function ownStatement<K extends 'authorization' | 'transfer'>(
  home: AuditorHome,
  kind: K,
  shown: unknown,
  digest: Digest,
  { mayBeRetired } = { mayBeRetired: false },
) {
  const toldBy = mayBeRetired ? 'auditor' : 'another'
  try {
    return shown === undefined ? undefined : readAuditorStatement(kind, shown, home, home.name, digest, toldBy)
  } catch (error) {
    if (error instanceof MupibError) return undefined
    throw error
  }
}

/** Returns whether a transfer that a bank has listed gives a vendor, who has these keys in hex, its share of a payment. */
export function paysVendor(
  { own, members }: AuditorHome,
  transfer: Transfer,
  worth: bigint,
  keys: readonly string[],
): boolean {
  const { bank, signer, payee, amount } = transfer
  // A transfer of 0 proves nothing, since a thief can order one at no cost.
  if (amount === 0n || !keys.includes(toHex(payee))) return false
  // Under a valid key any amount counts, because the lost store may have withheld a larger share.
  if (!members.isRetired(signer, Date.now())) return true
  // Under a retired key, only a full share at the auditor's own bank counts. Any other bank can list what a thief has
  // signed.
  return bank === own.bank && amount >= wholeShareOf(worth, own.withholdingBp)
}

/** Returns whether a lost store has paid for a payment that this one has given up, and has not booked. */
export function isUnbooked({ home, store, money }: AuditorContext, { payload, signer, amount }: Transfer): boolean {
  if (store.payments.authorization(payload)?.statement.reason !== storeLost || money.settlement(payload)) return false
  const stored = store.payments.presented(payload)
  // A transfer for an unknown payment or under a retired key may be a thief's, and must not become a settlement.
  if (!stored || home.members.isRetired(signer, Date.now())) return false
  return amount <= totalOf(factsOf(stored.payment, home).worth)
}

/**
 * Presumes that a removed bank without a last statement has paid a transfer, unless the amount exceeds the payment's
 * worth. Only a thief would have signed that.
 */
const isPresumedPaid = (home: AuditorHome, { bank, amount }: Transfer, worth: bigint): boolean =>
  home.members.hasEnded('bank', bank) && amount <= worth && !hasLastStatement(home, bank)

/** Returns whether a vendor shows an approval, without checking its signature. Throws `malformed`. */
const isApproval = (shown: unknown): boolean =>
  shown !== undefined && statementFromJson('authorization', shown).statement.answer === 'approved'

export class LostPayments {
  readonly #context: AuditorContext
  readonly #parts: LostPaymentParts
  /** Knows of no revocations: a user who paid before the store was lost may have been revoked since. */
  readonly #formerChecks: CertificateChecks

  constructor(context: AuditorContext, parts: LostPaymentParts) {
    this.#context = context
    this.#parts = parts
    this.#formerChecks = new CertificateChecks(context.home.roots)
  }

  /** See `AuditorRecoveryHooks.findLost`. */
  find(digest: Digest, presented: Presented, vendor: Certificate): LostPayment | undefined {
    const outcome = this.#outcomeOf(digest, presented, vendor)
    if (!outcome) return undefined
    const { guards, store } = this.#context
    const { payment, certificate } = presented
    return {
      isApproved: outcome.approval !== undefined,
      // Validity in time is not checked: the time of acceptance is lost, and the user chooses the payment's own date.
      checkUser: () => this.#formerChecks.check(certificate, ['user'], undefined),
      checkAnswerable() {
        if (!outcome.approval) guards.checkNotReplayed(presented, true)
        // Once the store has an answer to this payment, the bank's transfer for it would no longer reveal an old copy.
        if (outcome.isDoubted && payment.time > store.recoveredAt()) guards.checkUnanswered(payment)
      },
      restore: stored => this.#restore(digest, outcome, presented, stored, vendor),
    }
  }

  #outcomeOf(digest: Digest, { payment, shown }: Presented, vendor: Certificate): Outcome | undefined {
    const { authorizations, settlements, queues } = this.#parts
    const known = authorizations.known(digest)
    // A recovery may have approved the payment from a block or a bank's transfer alone.
    if (known?.statement.answer === 'approved') {
      if (!settlements.awaitsVendor(digest)) return undefined
      // The checks below read the store, which lacks a lost block until that is restored.
      queues.checkKnown(toHex(payment.holder))
      // Decline bait only if the vendor shows no approval. A vendor with one may have delivered, and must keep its
      // right to be paid. A false approval gains a vendor nothing, because showing it causes no transfer.
      if (!isApproval(shown?.authorization) && this.#isBait(known, payment, vendor))
        return { approval: undefined, isOpen: false }
      const { transfer } = this.#context.money.settlement(digest) ?? {}
      const wasQueued = known.statement.block === 0 && !(transfer && isBelated(transfer.statement, payment))
      return { approval: known, isOpen: wasQueued && this.#isUsable(payment) }
    }
    if (known && known.statement.reason !== storeLost) return undefined
    const approval = ownStatement(this.#context.home, 'authorization', shown?.authorization, digest)
    if (approval?.statement.answer === 'approved')
      return { approval, isOpen: !known && !isBelated(approval.statement, payment) && this.#isUsable(payment) }
    const isDoubted = this.#showsRetiredApproval(digest, payment, shown?.authorization)
    // A payment from after the recovery is an ordinary one, unless it comes with a doubted approval. A thief can go on
    // signing those for a till that has not heard of the revocation.
    if (!known && payment.time > this.#context.store.recoveredAt() && !isDoubted) return undefined
    return !known || isDoubted ? { approval: undefined, isOpen: false, isDoubted } : undefined
  }

  /**
   * Returns whether a vendor shows, for the first time, an approval that would be valid if its key were not retired.
   */
  #showsRetiredApproval(digest: Digest, payment: PresentedPayment, shown: unknown): boolean {
    const { home } = this.#context
    if (shown === undefined || !this.#parts.doubted.isNew(digest) || staticRefusal(payment, home)) return false
    return ownStatement(home, 'authorization', shown, digest, { mayBeRetired: true })?.statement.answer === 'approved'
  }

  /**
   * Returns whether an approval is bait: the vendor would deliver without being paid, and the user would keep the
   * tokens. A thief of the auditor's key can prepare any number of those with the same tokens, by a block or by
   * transfers of 0.
   */
  #isBait(
    { statement: { payload, block } }: SignedAuthorization,
    payment: PresentedPayment,
    vendor: Certificate,
  ): boolean {
    const { home, money, store } = this.#context
    const { transfer, shownUnder } = money.settlement(payload) ?? {}
    const worth = totalOf(factsOf(payment, home).worth)
    const isUnpaid = transfer
      ? !paysVendor(home, transfer.statement, worth, certifiedKeys(vendor))
      : shownUnder !== undefined && home.members.isRevoked(shownUnder)
    if (!isUnpaid) return false
    const decided = store.blockAnswer(toHex(payment.holder), block)
    // Ignore copies of the payment that lack the holder's signature. They consume the tokens too, but the holder can
    // spend those again.
    const verdict =
      decided && signedOf(decided, transactionsOf(decided)).find(transaction => transaction.payload === payload)
    return !verdict?.tokens.every(({ use }) => use === 'consumed')
  }

  /** Returns whether an approved payment may go into a block. */
  #isUsable(payment: PresentedPayment): boolean {
    const { home, store } = this.#context
    // Only a thief of the auditor's key approves such payments. In a block, they would keep the bank from paying for
    // it, or a recovery from ending.
    if (staticRefusal(payment, home) || payment.time > Date.now() + home.genesis.timing.paymentMs) return false
    // If the auditor has told a restored wallet that its tokens are unused, the wallet may have spent them again, and
    // this payment would get its user charged.
    return isInTime(payment.tokens) && payment.time > store.vouchedUpTo(toHex(payment.holder))
  }

  /**
   * Reads a transfer that a vendor shows. It is returned as `transfer` only if its key still binds the auditor. Under
   * any key, it is returned as `perhapsPaid` if it names a bank that the recovery has not asked.
   */
  #readTransfer(digest: Digest, shown: unknown, vendor: Certificate, unasked: readonly string[] = []) {
    const { home } = this.#context
    const signed = ownStatement(home, 'transfer', shown, digest, { mayBeRetired: true })
    if (!signed || !certifiedKeys(vendor).includes(toHex(signed.statement.payee))) return {}
    const { signer, bank } = signed.statement
    return {
      transfer: home.members.stillBinds(signer, Date.now()) ? signed : undefined,
      perhapsPaid: unasked.includes(bank) ? signed.statement : undefined,
    }
  }

  #restore(
    digest: Digest,
    { approval, isOpen, isDoubted }: Outcome,
    { shown }: Presented,
    stored: StoredPayment,
    vendor: Certificate,
  ): void {
    const { authorizations, corrections, queues, doubted } = this.#parts
    const { payment } = stored
    const { store, money, home } = this.#context
    const putPayment: Change = { operations: store.payments.putPresented(digest, stored, home.name) }
    const facts = factsOf(payment, home)
    const worth = totalOf(facts.worth)
    const known = authorizations.known(digest)
    const perhapsPaidAt = unaskedBanksFor(this.#context, payment.time)
    if (!approval) {
      const declined =
        known?.statement.answer === 'declined'
          ? authorizations.put(known)
          : authorizations.sign(digest, { answer: 'declined', reason: storeLost })
      void this.#context.write([
        putPayment,
        declined,
        ...(isDoubted ? [doubted.note(digest, vendor, worth, perhapsPaidAt)] : []),
      ])
      return
    }
    this.#context.salesWindow.noteSale()
    doubted.stopAwaiting(digest)
    const user = toHex(payment.holder)
    const payee = { vendor: toHex(vendor.facts.publicKey), vendorName: vendor.name, replacedKeys: vendor.replacedKeys }
    const { transfer, perhapsPaid } = this.#readTransfer(digest, shown?.transfer, vendor, perhapsPaidAt)
    const isPaid = !!perhapsPaid && isPresumedPaid(home, perhapsPaid, worth)
    const isKnown = known?.statement.answer === 'approved'
    const shownUnder = (transfer ?? (isKnown ? undefined : approval))?.statement.signer
    const changes = (): Change[] => [
      putPayment,
      authorizations.put(approval),
      corrections.restore({
        payload: digest,
        ...payee,
        worth,
        transfer,
        perhapsPaid,
        perhapsPaidAt,
        isPaid,
        shownUnder,
      }),
    ]
    if (!isOpen) {
      const stale = { operations: [money.putStaleBooks(user, approval.statement.block, true)] }
      void this.#context.write([...changes(), stale])
      return
    }
    const taken = { payment, vendor: vendor.facts.publicKey, worth }
    queues.place(user, { digest, facts, payment: taken }, changes, 'restore')
  }
}
