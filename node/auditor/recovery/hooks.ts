// Puts the parts of recovery together, and answers what the path of an ordinary payment asks of them (recovery-hooks.ts).
import type { Certificate } from '../../../proto/certificates.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { PresentedPayment } from '../../../proto/payment/payment.ts'
import type { LedgerClient } from '../../common/ledger-client/types.ts'
import type { WriteOp } from '../../common/storage/database.ts'
import type { Authorizations } from '../authorization/authorizations.ts'
import type { Presented } from '../authorization/payment-store.ts'
import type { Queues } from '../authorization/queues.ts'
import type { Context } from '../context.ts'
import type { LostPayment, RecoveryHooks } from '../recovery-hooks.ts'
import type { Settlement } from '../settlement/money-tables.ts'
import type { Outbox } from '../settlement/outbox.ts'
import type { Settlements } from '../settlement/settlements.ts'
import { BankWindUp } from './bank-wind-up.ts'
import { Corrections } from './corrections.ts'
import { DoubtedApprovals } from './doubted-approvals.ts'
import { FrozenTransfers, isFrozen } from './frozen-transfers.ts'
import { checkNotReplayed, checkUnanswered, vouchFor } from './guards.ts'
import { LostBlocks } from './lost-blocks.ts'
import { LostPayments } from './lost-payments.ts'
import { Redelivery } from './redelivery.ts'
import { unaskedAbout } from './unasked-banks.ts'

/** The parts of the ordinary path that recovery works on. */
interface OrdinaryParts {
  readonly client: LedgerClient
  readonly authorizations: Authorizations
  readonly queues: Queues
  readonly settlements: Settlements
  readonly outbox: Outbox
}

export class Recovery implements RecoveryHooks {
  readonly corrections: Corrections
  readonly doubted: DoubtedApprovals
  readonly frozen: FrozenTransfers
  readonly bankWindUp: BankWindUp
  readonly bankLink: Redelivery
  readonly #context: Context
  readonly #lostPayments: LostPayments
  readonly #lostBlocks: LostBlocks

  constructor(context: Context, parts: OrdinaryParts) {
    const { settlements, authorizations, outbox } = parts
    const corrections = new Corrections(context, settlements)
    const doubted = new DoubtedApprovals(context, { settlements, corrections, authorizations })
    this.#context = context
    this.corrections = corrections
    this.doubted = doubted
    this.bankLink = new Redelivery(context, outbox)
    this.frozen = new FrozenTransfers(context, { outbox, settlements, corrections, doubted })
    this.bankWindUp = new BankWindUp(context, outbox, this.frozen)
    this.#lostPayments = new LostPayments(context, { ...parts, corrections, doubted })
    this.#lostBlocks = new LostBlocks(context, { ...parts, corrections })
  }

  findLost(digest: Digest, presented: Presented, vendor: Certificate): LostPayment | undefined {
    return this.#lostPayments.find(digest, presented, vendor)
  }

  checkNotReplayed(presented: Presented): void {
    checkNotReplayed(this.#context, presented, false)
  }

  mayBeApproved({ time }: PresentedPayment): boolean {
    return !this.isStoreChecked && time <= this.#context.uncheckedUpTo
  }

  checkUnanswered(payment: PresentedPayment): void {
    checkUnanswered(this.#context, payment)
  }

  get isStoreChecked(): boolean {
    return this.#context.uncheckedUpTo === 0
  }

  salesWindowEnd({ time }: PresentedPayment): number | undefined {
    const { store, salesWindow } = this.#context
    return time <= store.recoveredAt() ? salesWindow.end() : undefined
  }

  vouchFor(user: string): Promise<boolean> {
    return vouchFor(this.#context, user)
  }

  restoreLostBlocks(user: string): void {
    this.#lostBlocks.restore(user)
  }

  noteBlockAnswered(user: string): void {
    this.#lostBlocks.noteAnswered(user)
  }

  perhapsPaidAt({ time }: PresentedPayment): readonly string[] | undefined {
    return unaskedAbout(this.#context, time)
  }

  isFrozen(settlement: Settlement): boolean {
    return isFrozen(this.#context.home, settlement)
  }

  async endConflict(bank: string, open: Settlement, mark: string, putPaid: () => readonly WriteOp[]): Promise<boolean> {
    const paid = await this.frozen.paidAt(bank, open.payload).catch(() => undefined)
    if (!paid) return false
    if (await this.frozen.bookInstead(open, paid)) return true
    // A thief's transfer came first. Sending the order again would not help, and reconciling shows the difference.
    return this.bankLink.confirmUnlessLost(bank, mark, putPaid())
  }
}
