// All that the bank's bookings and its extensions need from recovery/, which repairs the books after the bank has lost its
// store or its key. Unless one of those has happened, no hook changes the books.
import type { AccountId, Occasion } from './accounts/accounts.ts'
import type { BooksDraft } from './accounts/books-draft.ts'

export interface BankRecoveryHooks {
  /**
   * Throws `insufficient_funds` if taking `amount` would leave the account with less than it owes for tokens and
   * channels of a lost store. The caller holds the `books` mutex, so no balance changes while the debts are read.
   */
  checkUnpledged(account: AccountId, amount: bigint, purpose: 'spending' | 'debit'): Promise<void>

  /** Books a refund for a holder who has no account in this store. The holder gets it when the account is opened. */
  deferRefund(draft: BooksDraft, holder: AccountId, refund: Occasion): void

  /** Collects debts from the owners of accounts that have got money. The caller holds the `books` mutex. */
  collectDebts(accounts: readonly AccountId[]): Promise<void>

  /** Does the same in the background, so that the caller need not wait for the mutex. */
  collectDebtsLater(accounts: readonly AccountId[]): void

  /** Collects debts from the vendors whom stored transfers have paid. The caller holds the `books` mutex. */
  afterTransfers(payees: readonly Uint8Array[]): Promise<void>

  /** Collects the debt of an auditor that a stored redemption has paid. The caller holds the `books` mutex. */
  afterRedemption(auditor: AccountId): Promise<void>
}
