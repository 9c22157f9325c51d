// Approvals that a vendor shows under a revoked or expired key, for payments that the auditor has given up. A lost store
// may have signed them, but whoever has that key can sign more at any time. So they change neither the answer nor the
// books until the operator has them paid (frozen-transfers.ts).
//
// A thief can sign an approval even for a declined payment. In a block it would get an honest user charged, and in the
// books it would be a debt. So an honest vendor depends on the operator's belief, and the auditor pays it from its own
// pocket. The auditor then signs a new approval, and a transfer dated more than five seconds after the payment's
// deadline. That date tells a later recovery to leave the tokens alone. A signed mark would be plainer than a date, but
// every bank and till would have to read a new kind of transfer.
//
// Limit: If an auditor has lost its store, vendors cannot restore what it signed with a key that is now revoked or
// expired. A sale that was in no block and had no transfer is paid only if the operator believes the vendor. An old
// copy that lacks only such sales is not noticed, so it must be started with `--recover`.
//
// Limit: To pay a doubted approval, the auditor signs a new approval. If the revoked key has signed a decline of that
// payment, the two together are evidence against that key. If the bank has also paid a transfer that was dated in time,
// a later recovery goes by that transfer and submits the tokens, so the user may be charged.
//
// If a bank has already paid exactly the vendor's share, `frozen pay` books that and pays nothing. It fails with `conflict`
// if the bank has paid another amount, or if a former bank has ended. The operator then reads `bank statement VENDOR`.
// Money that went to a former key of the vendor moves with `bank open`.
import { toHex } from '../../../proto/bytes.ts'
import type { Certificate } from '../../../proto/certificates.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { PresentedPayment } from '../../../proto/payment/payment.ts'
import { isoTime } from '../../../proto/time.ts'
import type { Authorizations } from '../authorization/authorizations.ts'
import type { AuditorContext, Change } from '../context.ts'
import type { BlockOf, DoubtedApproval } from '../settlement/money-tables.ts'
import type { Settlements } from '../settlement/settlements.ts'
import type { Corrections } from './corrections.ts'
import type { Paid } from './paid-transfers.ts'

/**
 * The most approvals that are listed for one vendor. A vendor that works with a thief could otherwise make the list too
 * long to send.
 */
export const listedOfVendorMax = 1_000

/**
 * A generous bound on the time from checking a payment's deadline to signing its approval and transfer, in
 * milliseconds.
 */
export const signingMsMax = 5_000

/**
 * Returns whether an approval or a transfer was signed too late to be the auditor's first answer to the payment. It may
 * then stem from an operator's ruling, and the user may have got the tokens back.
 */
export const isBelated = ({ time }: { readonly time: number }, { details }: PresentedPayment): boolean =>
  time > details.deadline + signingMsMax

interface DoubtedApprovalParts {
  readonly settlements: Settlements
  readonly corrections: Corrections
  readonly authorizations: Authorizations
}

export class DoubtedApprovals {
  readonly #context: AuditorContext
  readonly #settlements: Settlements
  readonly #corrections: Corrections
  readonly #authorizations: Authorizations
  /** Payments without a ruling, including those that are being written. */
  readonly #awaiting = new Set<Digest>()

  constructor(context: AuditorContext, { settlements, corrections, authorizations }: DoubtedApprovalParts) {
    this.#context = context
    this.#settlements = settlements
    this.#corrections = corrections
    this.#authorizations = authorizations
  }

  async load(): Promise<void> {
    for await (const { payload, isCancelled } of this.#context.money.doubtedApprovals())
      if (!isCancelled && !this.#settlements.isSettled(payload)) this.#awaiting.add(payload)
  }

  /** How many await a ruling. */
  get count(): number {
    return this.#awaiting.size
  }

  /** Returns whether the payment is neither settled nor noted as doubted already. */
  isNew(payload: Digest): boolean {
    const isNoted = this.#awaiting.has(payload) || this.#context.money.doubtedApproval(payload) !== undefined
    return !isNoted && !this.#settlements.isSettled(payload)
  }

  /** Notes that a vendor has shown a doubted approval. `worth` is the payment's, in minor units. */
  note(
    payload: Digest,
    { name, facts, replacedKeys }: Certificate,
    worth: bigint,
    perhapsPaidAt: DoubtedApproval['perhapsPaidAt'],
  ): Change {
    this.#context.log({ kind: 'approval_doubted', payload, vendor: name })
    this.#awaiting.add(payload)
    const vendor = toHex(facts.publicKey)
    return this.#put({ payload, vendor, vendorName: name, replacedKeys, worth, perhapsPaidAt, isCancelled: false })
  }

  /** Removes a payment from those that await a ruling. Returns false if it was not among them. */
  stopAwaiting(payload: Digest): boolean {
    return this.#awaiting.delete(payload)
  }

  /**
   * Throws `too_early` until an approval signed now would be belated. Only by that can a later recovery tell a ruling
   * from an ordinary approval.
   */
  checkPayable(payload: Digest): void {
    const { payment } = this.#context.store.payments.presented(payload)!
    if (!isBelated({ time: Date.now() }, payment))
      throw new MupibError('too_early', 'a doubted approval is paid only after the deadline of its payment', {
        hint: `repeat this after ${isoTime(payment.details.deadline + signingMsMax)}`,
      })
  }

  /** Returns those that await a ruling, up to a limit for each vendor. */
  async list(): Promise<DoubtedApproval[]> {
    const byVendor = new Map<string, DoubtedApproval[]>()
    for await (const doubted of this.#context.money.doubtedApprovals()) {
      const listed = byVendor.getOrInsert(doubted.vendorName, [])
      if (listed.length < listedOfVendorMax && this.#awaiting.has(doubted.payload)) listed.push(doubted)
    }
    return [...byVendor.values()].flat()
  }

  /**
   * Approves and settles the payment, and marks the books of `blocks` as stale, since they may hold it. The payment
   * goes into no new block, because its user may have got the tokens back.
   */
  pay(doubted: DoubtedApproval, paid: Paid | undefined, blocks: readonly BlockOf[]): Change[] {
    // A bank that is still a member gets the order again, because it may have lost the transfer since.
    const isPaid = !!paid && this.#context.home.members.hasEnded('bank', paid.statement.bank)
    return [
      this.#authorizations.sign(doubted.payload, { answer: 'approved' }),
      this.#corrections.restore({ ...doubted, transfer: paid, isPaid, perhapsPaidAt: undefined }),
      { operations: blocks.map(({ user, number }) => this.#context.money.putStaleBooks(user, number, true)) },
    ]
  }

  /**
   * Cancels without an order to the bank, because a later recovery would take even a transfer of 0 as proof of an
   * approval.
   */
  cancel(doubted: DoubtedApproval): Change {
    return this.#put({ ...doubted, isCancelled: true })
  }

  #put(doubted: DoubtedApproval): Change {
    return { operations: [this.#context.money.putDoubtedApproval(doubted)] }
  }
}
