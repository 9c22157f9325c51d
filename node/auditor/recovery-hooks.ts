// All that the path of an ordinary payment asks of recovery/: what to do because a store was lost, a key was stolen or a
// bank was removed. In a healthy network every guard passes and every lookup finds nothing. The guards on payments are
// synchronous, so that nothing can happen between a check and its effect. recovery/hooks.ts implements this.
import type { Certificate } from '../../proto/certificates.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import type { PresentedPayment } from '../../proto/payment/payment.ts'
import type { Peer } from '../common/http/client.ts'
import type { WriteOp } from '../common/storage/database.ts'
import type { Presented, StoredPayment } from './authorization/payment-store.ts'
import type { Settlement } from './settlement/money-tables.ts'

export interface RecoveryHooks {
  /**
   * Returns a presented payment as lost if an earlier store may have answered it, and its vendor has not presented it since.
   * Throws `rate_limited`.
   */
  findLost(digest: Digest, presented: Presented, vendor: Certificate): LostPayment | undefined
  /** Throws `too_early` for a request that may be the replay of one that an earlier store has answered. */
  checkNotReplayed(presented: Presented): void
  /** Returns whether a lost store may have approved a payment that this store does not know. */
  mayBeApproved(payment: PresentedPayment): boolean
  /** Call this before refusing a payment, which frees its tokens. Throws `too_early` if `mayBeApproved`. */
  checkUnanswered(payment: PresentedPayment): void
  /** False while the store may be an old copy, because the auditor's bank has not yet answered. */
  readonly isStoreChecked: boolean
  /** For a payment from before the last recovery, returns until when its till may bring it back. Otherwise undefined. */
  salesWindowEnd(payment: PresentedPayment): number | undefined
  /** Returns whether the auditor can promise a user that no lost payment will consume the user's tokens. */
  vouchFor(user: string): Promise<boolean>

  /** Restores the user's blocks that the ledger has and the store lacks. */
  restoreLostBlocks(user: string): void
  /** Call this after the ledger has answered a user's block, since a lost block may have waited for that. */
  noteBlockAnswered(user: string): void

  /** Returns the other banks at which a lost store may have paid for a payment; undefined if there are none. */
  perhapsPaidAt(payment: PresentedPayment): readonly string[] | undefined
  /** Returns whether an open transfer must wait for the operator's ruling. */
  isFrozen(settlement: Settlement): boolean
  /**
   * Ends a transfer in whose place the bank has paid another. Returns false if the transfer stays open.
   * @param mark `bankLink.markOf` when the transfer was sent
   * @param putPaid returns the rows that book the transfer as paid
   */
  endConflict(bank: string, open: Settlement, mark: string, putPaid: () => readonly WriteOp[]): Promise<boolean>
  readonly bankLink: BankLink
}

/** A payment that an earlier store may have answered. */
export interface LostPayment {
  /** True if there is proof that the earlier store approved it. Otherwise the auditor declines it. */
  readonly isApproved: boolean
  /** Returns the user's certificate, which may have expired or been revoked since the payment. Throws if it is bad. */
  checkUser(): Certificate
  /** Throws `too_early` if the auditor cannot answer it yet. */
  checkAnswerable(): void
  /** Stores the payment with its answer. Throws `rate_limited`. */
  restore(payment: StoredPayment): void
}

/** Carries orders to banks. If a reply shows that a bank has lost orders that it had confirmed, they are opened again. */
export interface BankLink {
  /** Sends orders. Pass the reply to `confirm`. Throws what calling the bank throws, and `malformed`. */
  order<Result>(peer: Peer, path: string, body: object): Promise<Reply<Result>>
  /**
   * Writes what a reply confirms, and then calls `end` to close those orders. Throws `unreachable` if the bank has
   * restarted since that reply.
   */
  confirm(peer: Peer, reply: Reply<unknown>, operations: readonly WriteOp[], end?: () => void): Promise<void>
  /** Returns the time under which to record what a bank confirms now, in milliseconds since 1970. */
  confirmedAt(bank: string): number
  /** Returns a text that changes whenever the bank may have lost orders. */
  markOf(bank: string): string
}

export interface Reply<Result> {
  /** When the bank started, in milliseconds since 1970. */
  readonly startedAt: number
  /** The bank's start as it was known when the request left. */
  readonly expected: number
  /** How many of the bank's certificates were revoked when the request left. */
  readonly revoked: number
  readonly results: readonly Result[]
}
