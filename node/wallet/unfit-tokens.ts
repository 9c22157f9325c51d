// Returns tokens that no vendor would take, so that their money goes back to the account.
//
// Tokens become too old to pay with (U14). A wallet with one value spends its oldest tokens first, but with denominations,
// a value that no price needs would stay in stock until its money is lost. And a dishonest bank, or a thief of its key, can
// publish tokens with false signatures (U15).
import { atMost } from '../common/runtime/timers.ts'
import type { RecoveryHooks, WalletContext } from './context.ts'
import type { Entry } from './entries.ts'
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
  readonly #recovery: RecoveryHooks
  #lookedAt = 0

  constructor(context: WalletContext, recovery: RecoveryHooks) {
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
    if (this.#late().length + this.#openReturns().length === 0) return
    await this.#atBank(() =>
      Promise.all([
        this.#recovery.resume(this.#openReturns()),
        returnToBank(this.#context, this.#recovery, this.#late()),
      ]),
    )
  }

  /** Returns all free tokens that their bank has not signed. Called and fails like `returnLate`. */
  async returnUnsigned(): Promise<void> {
    const { home, state } = this.#context
    await this.#atBank(() => {
      const unsigned = state.tokensIn('free').filter(token => isUnsigned(home, token))
      return returnToBank(this.#context, this.#recovery, unsigned)
    })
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
    return this.#context.state.tokensIn('free').filter(isLate)
  }

  #openReturns(): Entry[] {
    return this.#context.state.openEntries.filter(entry => entry.kind === 'return' && entry.payment.tokens.some(isLate))
  }
}
