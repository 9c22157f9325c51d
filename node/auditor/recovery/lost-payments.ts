// Handles payments on which a lost store may have given an authorization. If somebody shows what the auditor signed
// then, it still holds. Otherwise the auditor gives the payment up, so that the holder can spend the tokens, but
// never claims that the lost store had not approved it.
import { toHex } from '../../../proto/bytes.ts'
import { type Certificate, certifiedKeys } from '../../../proto/certificates.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { readAuditorStatement, statementFromJson } from '../../../proto/payment/authorization.ts'
import type { PresentedPayment } from '../../../proto/payment/payment.ts'
import { storeLost, type Transfer } from '../../../proto/statements.ts'
import { CertificateChecks } from '../../common/http/identity.ts'
import type { Authorizations, SignedAuthorization } from '../authorization/authorizations.ts'
import { factsOf, staticRefusal } from '../authorization/check.ts'
import { totalOf } from '../authorization/exposure.ts'
import type { Presented, StoredPayment } from '../authorization/payment-store.ts'
import type { Queues } from '../authorization/queues.ts'
import type { AuditorHome, Change, Context } from '../context.ts'
import type { LostPayment } from '../recovery-hooks.ts'
import { wholeShareOf } from '../settlement/rules.ts'
import type { Settlements } from '../settlement/settlements.ts'
import { signedOf } from '../store.ts'
import type { Corrections } from './corrections.ts'
import { type DoubtedApprovals, isBelated } from './doubted-approvals.ts'
import { checkNotReplayed, checkUnanswered } from './guards.ts'
import { hasLastStatement } from './last-statement.ts'
import { unaskedAbout } from './unasked-banks.ts'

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
  /** True if the tokens are given up, and the operator has yet to hear that the vendor shows an approval. */
  readonly isDoubted?: boolean
}

/** How long the ledger may take to decide a block, in milliseconds. */
const decisionMsMax = 60_000

/** Expired tokens bring nothing, and having put them into a block would be evidence against the auditor. */
const isInTime = ({ tokens }: PresentedPayment): boolean =>
  tokens.every(({ group }) => Date.now() + decisionMsMax < group.expiry)

/**
 * Returns what somebody shows if this auditor signed it and it is about this payment; undefined otherwise. A revoked or
 * expired key counts only if the caller says so.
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
  // a transfer of nothing costs a thief nothing
  if (amount === 0n || !keys.includes(toHex(payee))) return false
  // a lost store may have withheld more
  if (!members.isRetired(signer, Date.now())) return true
  // any other bank can list what a thief has signed
  return bank === own.bank && amount >= wholeShareOf(worth, own.withholdingBp)
}

/** Returns whether a lost store has paid for a payment that this one has given up, and has not booked. */
export function isUnbooked({ home, store, money }: Context, { payload, signer, amount }: Transfer): boolean {
  if (store.payments.authorization(payload)?.statement.reason !== storeLost || money.settlement(payload)) return false
  const stored = store.payments.presented(payload)
  // anything else may be a thief's, and must not pass for a settlement
  if (!stored || home.members.isRetired(signer, Date.now())) return false
  return amount <= totalOf(factsOf(stored.payment, home.members).worth)
}

/** Without a last statement, a removed bank is taken to have paid, unless only a thief would have signed so much. */
const isPresumedPaid = (home: AuditorHome, { bank, amount }: Transfer, worth: bigint): boolean =>
  home.members.hasEnded('bank', bank) && amount <= worth && !hasLastStatement(home, bank)

/** Checks no signature. Throws `malformed`. */
const isApproval = (shown: unknown): boolean =>
  shown !== undefined && statementFromJson('authorization', shown).statement.answer === 'approved'

export class LostPayments {
  readonly #context: Context
  readonly #parts: LostPaymentParts
  /** Knows of no revocations: a user who paid before the store was lost may have been revoked since. */
  readonly #formerChecks: CertificateChecks

  constructor(context: Context, parts: LostPaymentParts) {
    this.#context = context
    this.#parts = parts
    this.#formerChecks = new CertificateChecks(context.home.roots)
  }

  /** See `RecoveryHooks.findLost`. */
  find(digest: Digest, presented: Presented, vendor: Certificate): LostPayment | undefined {
    const outcome = this.#outcomeOf(digest, presented, vendor)
    if (!outcome) return undefined
    const context = this.#context
    const { payment, certificate } = presented
    return {
      isApproved: outcome.approval !== undefined,
      // Validity in time is not checked: the time of acceptance is lost, and the user chooses the payment's own date.
      checkUser: () => this.#formerChecks.check(certificate, ['user'], undefined),
      checkAnswerable() {
        if (!outcome.approval) checkNotReplayed(context, presented, true)
        // Once the store has an answer to this payment, the bank's transfer for it would no longer reveal an old copy.
        if (outcome.isDoubted && payment.time > context.store.recoveredAt()) checkUnanswered(context, payment)
      },
      restore: stored => this.#restore(digest, outcome, presented, stored, vendor),
    }
  }

  #outcomeOf(digest: Digest, { payment, shown }: Presented, vendor: Certificate): Outcome | undefined {
    const { authorizations, settlements, queues } = this.#parts
    const known = authorizations.known(digest)
    // the ledger or the bank has shown this
    if (known?.statement.answer === 'approved') {
      if (!settlements.isUnclaimed(digest)) return undefined
      // what follows reads the store, which lacks a lost block until it is taken up
      queues.checkKnown(toHex(payment.holder))
      // a vendor that has delivered must not lose its claim, and one that only says so is not paid by that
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
    // a thief can go on approving after the recovery, for a till that has not heard of the revocation
    if (!known && payment.time > this.#context.store.recoveredAt() && !isDoubted) return undefined
    return !known || isDoubted ? { approval: undefined, isOpen: false, isDoubted } : undefined
  }

  /** Returns whether a vendor shows, for the first time, an approval that would hold if its key did. */
  #showsRetiredApproval(digest: Digest, payment: PresentedPayment, shown: unknown): boolean {
    const { home } = this.#context
    if (shown === undefined || !this.#parts.doubted.isNew(digest) || staticRefusal(payment, home)) return false
    return ownStatement(home, 'authorization', shown, digest, { mayBeRetired: true })?.statement.answer === 'approved'
  }

  /**
   * Returns whether an approval would leave its vendor unpaid, and not cost its user the tokens. A thief of the key
   * can prepare any number of those with the same tokens, by a block or by transfers of nothing.
   */
  #isBait(
    { statement: { payload, block } }: SignedAuthorization,
    payment: PresentedPayment,
    vendor: Certificate,
  ): boolean {
    const { home, money, store } = this.#context
    const { transfer, shownUnder } = money.settlement(payload) ?? {}
    const worth = totalOf(factsOf(payment, home.members).worth)
    const isUnpaid = transfer
      ? !paysVendor(home, transfer.statement, worth, certifiedKeys(vendor))
      : shownUnder !== undefined && home.members.isRevoked(shownUnder)
    if (!isUnpaid) return false
    const decided = store.blockAnswer(toHex(payment.holder), block)
    // an unsigned copy consumes the tokens, too, but they can be spent again
    const verdict = decided && signedOf(decided).find(transaction => transaction.payload === payload)
    return !verdict?.tokens.every(({ use }) => use === 'consumed')
  }

  /** Returns whether an approved payment may go into a block. */
  #isUsable(payment: PresentedPayment): boolean {
    const { home, store } = this.#context
    // only a thief of the key approves these; in a block they would keep the bank from paying, or a recovery from ending
    if (staticRefusal(payment, home) || payment.time > Date.now() + home.genesis.timing.paymentMs) return false
    // a restored wallet that was told that its tokens are unused may have spent them again, and would be charged
    return isInTime(payment) && payment.time > store.vouchedUpTo(toHex(payment.holder))
  }

  /**
   * Reads a transfer that a vendor shows. It stands only if its key does. But under any key it tells where the vendor
   * may have been paid, if that bank has not told the recovery.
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
    const facts = factsOf(payment, home.members)
    const worth = totalOf(facts.worth)
    const known = authorizations.known(digest)
    const perhapsPaidAt = unaskedAbout(this.#context, payment.time)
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
