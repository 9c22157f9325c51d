// Returns tokens that no vendor would take, so that their money goes back to the account.
//
// Tokens become too old to pay with (U14). A wallet with one value spends its oldest tokens first, but with denominations,
// a value that no price needs would stay in stock until its money is lost. And a dishonest bank, or a thief of its key, can
// publish tokens with false signatures (U15).
import type { LooseToken } from '../../proto/token.ts'
import { atMost } from '../platform/runtime/timers.ts'
import type { WalletContext, WalletRecoveryHooks } from './context.ts'
import type { WalletEntry } from './entries.ts'
import { returnToBank } from './returns.ts'
import type { OwnToken } from './rules.ts'
import { isUnsigned } from './state.ts'

/** The least time between two looks at all tokens, in milliseconds. */
const intervalMs = 600_000

/** How long a payment waits for the return, in milliseconds. A silent bank must not block the wallet. */
const waitMsMax = 3_000

const isLate = ({ group }: Pick<OwnToken, 'group'>): boolean => group.payBy <= Date.now() && Date.now() < group.expiry

export class UnfitTokens {
  readonly #context: WalletContext
  readonly #recovery: WalletRecoveryHooks
  #lookedAt = 0
  #returningUnsigned: Promise<void> | undefined

  constructor(context: WalletContext, recovery: WalletRecoveryHooks) {
    this.#context = context
    this.#recovery = recovery
  }

  /**
   * Returns late tokens to the bank, and repeats such returns that are still open. The caller has checked that the store
   * is no old copy. Throws only if a write fails.
   */
  async returnLate(): Promise<void> {
    if (Math.abs(Date.now() - this.#lookedAt) < intervalMs) return
    this.#lookedAt = Date.now()
    if (this.#late().length + this.#openReturns(isLate).length === 0) return
    await this.#atBank(() =>
      Promise.all([
        this.#recovery.resume(this.#openReturns(isLate)),
        returnToBank(this.#context, this.#recovery, this.#late()),
      ]),
    )
  }

  /**
   * Calls `begin`, which signs a payment. If that finds a token that the bank has not signed, returns all such tokens and
   * calls it again. The caller has checked that the store is no old copy.
   */
  withoutUnsigned<T>(begin: () => Promise<T>): Promise<T> {
    return begin().catch(async error => {
      if (error?.code !== 'bad_signature') throw error
      // A large wallet takes seconds to check, so concurrent payments share that work.
      this.#returningUnsigned ??= this.#returnUnsigned().finally(() => {
        this.#returningUnsigned = undefined
      })
      await this.#returningUnsigned
      return begin()
    })
  }

  #returnUnsigned(): Promise<void> {
    const { home, state } = this.#context
    return this.#atBank(() => {
      const unsigned = state.tokensIn('free').filter(token => isUnsigned(home, token))
      return returnToBank(this.#context, this.#recovery, unsigned)
    })
  }

  /**
   * Finishes the open returns of unsigned tokens, and returns whether there were any. Throws why one stays open. A top-up
   * calls this first, or a bank that takes nothing back could turn the whole account into such tokens.
   */
  async finishUnsigned(): Promise<boolean> {
    const { home, state } = this.#context
    const open = this.#openReturns(token => isUnsigned(home, token))
    const outcomes = await this.#recovery.resume(open.filter(entry => state.bankOf(entry) === home.own.bank))
    for (const { problem } of outcomes) if (problem) throw problem
    return outcomes.length > 0
  }

  async #atBank(send: () => Promise<unknown>): Promise<void> {
    const { news, ending } = this.#context
    // Learn of revocations first. Otherwise the thief of a revoked key could answer as the bank, and confirm a return.
    await atMost(
      waitMsMax,
      news.refresh().then(() => (ending.aborted ? undefined : send())),
    )
  }

  #late(): OwnToken[] {
    const { state } = this.#context
    return state.tokensOf(state.runsIn('free').filter(isLate))
  }

  #openReturns(holds: (token: LooseToken) => boolean): WalletEntry[] {
    return this.#context.state.openEntries.filter(entry => entry.kind === 'return' && entry.payment.tokens.some(holds))
  }
}
