// The work that the path of an ordinary payment hands to recovery/, because a store was lost, a key was stolen or a bank
// was removed. recovery/hooks.ts implements this. The checks that only read are in `AuditorContext.guards`.
import type { Certificate } from '../../proto/certificates.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import type { Peer } from '../platform/http/client.ts'
import type { HttpCall } from '../platform/http/request.ts'
import type { WriteOp } from '../platform/storage/database.ts'
import type { Presented, StoredPayment } from './authorization/payment-store.ts'
import type { Settlement } from './settlement/money-tables.ts'

export interface AuditorRecoveryHooks {
  /**
   * Returns a presented payment as lost if an earlier store may have answered it, and its vendor has not presented it since.
   * Throws `rate_limited`.
   */
  findLost(digest: Digest, presented: Presented, vendor: Certificate): LostPayment | undefined

  /** Restores the user's blocks that the ledger has and the store lacks. */
  restoreLostBlocks(user: string): void
  /** Call this after the ledger has answered a user's block, since a lost block may have waited for that. */
  noteBlockAnswered(user: string): void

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
  order<Result>(peer: Peer, call: HttpCall): Promise<Reply<Result>>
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
