// Checks that keep the auditor from contradicting an answer that an earlier store may have given, and from paying a
// vendor twice. In a healthy network every check passes. Those on payments are synchronous, so that nothing can happen
// between a check and its effect.
//
// A payment dated before the auditor's start is answered only in a request signed after the start. Otherwise a replay
// of the vendor's first request, which shows no authorization, could get a second and different answer.
//
// Limit: A recovered auditor may give a second, different answer if somebody replays a vendor's first request for a
// payment. That takes a vendor whose clock is ahead by more than the time for which the auditor was away, or a lost
// store whose clock was ahead. A vendor whose clock is behind waits that much longer for answers about earlier
// payments.
//
// Limit: An auditor that recovers while its clock is ahead declines all new payments (`store_lost`) until the true time
// has caught up. If the lost store's clock was ahead, a vendor can stop the auditor after each later start, by showing
// an authorization with such a date. That ends once the auditor has recovered after that date.
import { MupibError } from '../../../proto/errors.ts'
import type { PresentedPayment } from '../../../proto/payment/payment.ts'
import type { WriteOp } from '../../platform/storage/database.ts'
import type { Presented } from '../authorization/payment-store.ts'
import type { AuditorHome } from '../home.ts'
import type { Settlement } from '../settlement/money-tables.ts'
import type { AuditorStore } from '../store.ts'
import type { SalesWindow } from './sales-window.ts'
import { unaskedBanksFor } from './unasked-banks.ts'

/** What the guards use of the auditor's `AuditorContext`. */
interface GuardContext {
  readonly home: AuditorHome
  readonly store: AuditorStore
  readonly salesWindow: SalesWindow
  readonly startedAt: number
  write(changes: readonly { readonly operations: readonly WriteOp[] }[]): Promise<void>
}

export class Guards {
  /**
   * Until the auditor's bank has confirmed that the store is current, the store may be an old copy that lacks the
   * answers to payments up to this time, in milliseconds since 1970. After that it is 0. store-check.ts sets it.
   */
  uncheckedUpTo = 0
  readonly #context: GuardContext

  constructor(context: GuardContext) {
    this.#context = context
  }

  /** False while the store may be an old copy, because the auditor's bank has not yet answered. */
  get isStoreChecked(): boolean {
    return this.uncheckedUpTo === 0
  }

  /** Returns whether a lost store may have approved a payment that this store does not know. */
  mayBeApproved({ time }: PresentedPayment): boolean {
    return !this.isStoreChecked && time <= this.uncheckedUpTo
  }

  /** Call this before refusing a payment, which frees its tokens. Throws `too_early` if a lost store may have approved it. */
  checkUnanswered({ time }: PresentedPayment): void {
    if (time <= this.uncheckedUpTo)
      throw new MupibError('too_early', "the payment is not known here, and the auditor's store may be an old copy", {
        hint: `ask again when ${this.#context.home.own.bank} is back`,
      })
  }

  /**
   * Throws `too_early` for a request that was signed before this start, if an earlier store could have answered its payment.
   * Anybody may have recorded and replayed that request, and a new answer could contradict the lost one. A vendor that
   * really has no answer simply asks again.
   */
  checkNotReplayed({ payment, askedAt = Number.POSITIVE_INFINITY }: Presented, isLost = false): void {
    const { startedAt, home } = this.#context
    // No earlier store has seen a payment from after the start, so a vendor whose clock is behind need not wait with those.
    if (askedAt < startedAt && (isLost || payment.time <= startedAt + home.genesis.timing.driftMs))
      throw new MupibError('too_early', 'the request is from before the auditor started', { hint: 'ask again' })
  }

  /** For a payment from before the last recovery, returns until when its till may bring it back. Otherwise undefined. */
  salesWindowEnd({ time }: PresentedPayment): number | undefined {
    const { store, salesWindow } = this.#context
    return time <= store.recoveredAt() ? salesWindow.end() : undefined
  }

  /**
   * Returns whether the auditor can promise a user that tokens which it does not know are unused. The user may then spend
   * them again, so the promise is stored first, and no lost payment of this user goes into a block afterwards.
   */
  async vouchFor(user: string): Promise<boolean> {
    const { store, salesWindow } = this.#context
    if (!this.isStoreChecked || Date.now() <= salesWindow.end()) return false
    if (store.vouchedUpTo(user) < store.recoveredAt())
      await this.#context.write([{ operations: [store.putVouchedFor(user)] }])
    return true
  }

  /** Returns the other banks at which a lost store may have paid for a payment; undefined if there are none. */
  perhapsPaidAt({ time }: PresentedPayment): readonly string[] | undefined {
    return unaskedBanksFor(this.#context, time)
  }

  /** Returns whether an open transfer must wait for the operator's ruling (frozen-transfers.ts). */
  isFrozen(settlement: Settlement): boolean {
    const { transfer, vendorName, perhapsPaidAt } = settlement
    if (perhapsPaidAt) return true
    // A ruling needs the payment, and the auditor has that only once its vendor has presented it.
    if (this.#context.home.members.hasEnded('bank', transfer!.statement.bank) && vendorName !== '') return true
    // Otherwise a thief could order more than the account holds, and be paid the rest after the revocation.
    return this.mayBeThiefs(settlement)
  }

  /** Returns whether a transfer is owed only because of something signed under a key that has been revoked since. */
  mayBeThiefs({ shownUnder }: Settlement): boolean {
    return shownUnder !== undefined && this.#context.home.members.isRevoked(shownUnder)
  }
}
