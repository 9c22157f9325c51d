// All that withdrawals, returns, refunds and channels need from recovery/, which repairs the books after the bank has lost its
// store or its key. Unless one of those has happened, no hook changes the books.
import type { Digest } from '../../proto/crypto/hash.ts'
import type { EscrowChannel, SignedOpening } from '../common/channel/escrow/rules.ts'
import type { ChannelChange } from '../common/channel/escrow/tracker.ts'
import type { AccountId, Occasion } from './accounts/accounts.ts'
import type { BooksDraft } from './accounts/books-draft.ts'

export interface RecoveryHooks {
  /**
   * Throws `insufficient_funds` if taking `amount` would leave the account with less than it owes for tokens and
   * channels of a lost store. The caller holds the `books` mutex, so no balance changes while the debts are read.
   */
  checkUnpledged(account: AccountId, amount: bigint, purpose: 'spending' | 'debit'): Promise<void>

  /** Books a refund for a holder who has no account in this store. The holder gets it when the account is opened. */
  deferRefund(draft: BooksDraft, holder: AccountId, refund: Occasion): void

  /**
   * Decides about a channel that the ledger has opened and this store does not know. Returns undefined if this bank did
   * not sign it, and its file if a lost store may have. Otherwise throws `store_behind`.
   */
  restoreChannel(channel: Digest, opening: SignedOpening): EscrowChannel | undefined

  /** Books a change of a lost store's channel that has no escrow yet. Returns false for every other channel. */
  bookLostChannel(draft: BooksDraft, change: ChannelChange): boolean

  /** Collects debts from the owners of accounts that have got money. The caller holds the `books` mutex. */
  collectDebts(accounts: readonly AccountId[]): Promise<void>

  /** Collects debts from the parties whom these stored changes have paid. The caller holds the `books` mutex. */
  collectFromPayouts(changes: readonly ChannelChange[]): Promise<void>
}
