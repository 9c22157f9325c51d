// What the parts of a wallet share, and the one interface through which they reach recovery/.
import type { MupibError } from '../../proto/errors.ts'
import type { MemberNews } from '../party/members/member-news.ts'
import type { Counterparties } from './counterparties.ts'
import type { KeyEpoch, ReturnEntry, WalletEntry } from './entries.ts'
import type { EntryRunner, Outcome } from './entry-runner.ts'
import type { WalletHome } from './home.ts'
import type { WalletState } from './state.ts'

export interface WalletContext {
  readonly home: WalletHome
  readonly state: WalletState
  readonly parties: Counterparties
  readonly news: MemberNews
  readonly runner: EntryRunner
  /** Aborts when the wallet closes. */
  readonly ending: AbortSignal
}

/** All that an ordinary payment or return needs from recovery/. A withdrawal needs nothing. */
export interface WalletRecoveryHooks {
  /**
   * Resolves once the wallet knows that its store is no old copy. Only the first call asks auditor and bank; later ones
   * reuse its success. Throws `store_behind`, and what asking the auditor throws.
   */
  checkStore(): Promise<void>
  /** Like `checkStore`, but with `isAnyway` it throws only if the store was found to be an old copy. */
  checkStoreForReturn(isAnyway: boolean): Promise<void>
  /** Continues these open entries, and returns their outcomes in the same order. Never throws. */
  resume(entries: readonly WalletEntry[]): Promise<Outcome[]>
  /** Makes the next check ask auditor and bank again. */
  forgetStoreCheck(): void
  /**
   * Removes the used or damaged tokens from a return that the bank has refused (U5). Returns the smaller return, which
   * is already finished if no token is left, or undefined if no token explains the refusal.
   */
  shrinkReturn(entry: ReturnEntry, epoch: KeyEpoch, refusal: MupibError): Promise<ReturnEntry | undefined>
}
