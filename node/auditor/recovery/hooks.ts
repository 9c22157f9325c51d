// Puts the parts of recovery together, and takes the work that the path of an ordinary payment hands over (recovery-hooks.ts).
import type { Certificate } from '../../../proto/certificates.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { LedgerClient } from '../../party/ledger-client/types.ts'
import type { WriteOp } from '../../platform/storage/database.ts'
import type { Authorizations } from '../authorization/authorizations.ts'
import type { Presented } from '../authorization/payment-store.ts'
import type { Queues } from '../authorization/queues.ts'
import type { AuditorContext } from '../context.ts'
import type { AuditorRecoveryHooks, LostPayment } from '../recovery-hooks.ts'
import type { Settlement } from '../settlement/money-tables.ts'
import type { Outbox } from '../settlement/outbox.ts'
import type { Settlements } from '../settlement/settlements.ts'
import { BankWindUp } from './bank-wind-up.ts'
import { Corrections } from './corrections.ts'
import { DoubtedApprovals } from './doubted-approvals.ts'
import { FrozenTransfers } from './frozen-transfers.ts'
import { LostBlocks } from './lost-blocks.ts'
import { LostPayments } from './lost-payments.ts'
import { Redelivery } from './redelivery.ts'

/** The parts of the ordinary path that recovery works on. */
interface OrdinaryParts {
  readonly client: LedgerClient
  readonly authorizations: Authorizations
  readonly queues: Queues
  readonly settlements: Settlements
  readonly outbox: Outbox
}

export class AuditorRecovery implements AuditorRecoveryHooks {
  readonly corrections: Corrections
  readonly doubted: DoubtedApprovals
  readonly frozen: FrozenTransfers
  readonly bankWindUp: BankWindUp
  readonly bankLink: Redelivery
  readonly #lostPayments: LostPayments
  readonly #lostBlocks: LostBlocks

  constructor(context: AuditorContext, parts: OrdinaryParts) {
    const { settlements, authorizations, outbox } = parts
    const corrections = new Corrections(context, settlements)
    const doubted = new DoubtedApprovals(context, { settlements, corrections, authorizations })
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

  restoreLostBlocks(user: string): void {
    this.#lostBlocks.restore(user)
  }

  noteBlockAnswered(user: string): void {
    this.#lostBlocks.noteAnswered(user)
  }

  async endConflict(bank: string, open: Settlement, mark: string, putPaid: () => readonly WriteOp[]): Promise<boolean> {
    const paid = await this.frozen.paidAt(bank, open.payload).catch(() => undefined)
    if (!paid) return false
    if (await this.frozen.bookInstead(open, paid)) return true
    // A thief's transfer came first. Sending the order again would not help, and reconciling shows the difference.
    return this.bankLink.confirmUnlessLost(bank, mark, putPaid())
  }
}
