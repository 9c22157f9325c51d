// Gets a wallet the tokens that a payment needs.
import { MupibError } from '../../proto/errors.ts'
import { limits } from '../../proto/limits.ts'
import { toMupibError } from '../common/runtime/errors.ts'
import { Mutex } from '../common/runtime/mutex.ts'
import type { RecoveryHooks, WalletContext } from './context.ts'
import type { Withdrawal } from './entries.ts'
import type { Orders } from './orders.ts'
import { returnToBank } from './returns.ts'
import { worthOf } from './rules.ts'

/** What a payment needs. Amounts in minor units. */
export interface Need {
  readonly price: bigint
  /** Milliseconds from the signature to the payment's deadline. */
  readonly deadlineMs: number
  /** What the wallet may withdraw if it holds too little; 0 for nothing. */
  readonly topUp: bigint
}

export class Funds {
  readonly #context: WalletContext
  readonly #orders: Orders
  readonly #recovery: RecoveryHooks
  /** Payments that lack tokens take turns, so that one withdrawal serves them all. */
  readonly #refilling = new Mutex()

  constructor(context: WalletContext, orders: Orders, recovery: RecoveryHooks) {
    this.#context = context
    this.#orders = orders
    this.#recovery = recovery
  }

  /** Calls `begin`, which signs a payment. If that lacks tokens, gets them and calls it again. Throws what either throws. */
  async pay<T>(need: Need, begin: () => Promise<T>): Promise<T> {
    const attempt = (): Promise<T | MupibError> =>
      begin().catch(error => (error?.code === 'insufficient_tokens' ? error : Promise.reject(error)))
    const first = await attempt()
    if (!(first instanceof MupibError)) return first
    if (need.topUp === 0n) throw first
    return this.#refilling.run(async () => {
      await this.#finishOrders()
      for (let seen = -1; ; ) {
        const result = await attempt()
        if (!(result instanceof MupibError)) return result
        // A second withdrawal helps only if other payments have taken the tokens of the first.
        if (seen === this.#context.state.pledges) throw result
        seen = this.#context.state.pledges
        await this.#topUp(need)
      }
    })
  }

  /** Fetches the tokens of orders that a crash has left open. The account may have paid for them already. */
  async #finishOrders(): Promise<void> {
    const { state, home } = this.#context
    const open = state.openEntries.filter(entry => entry.kind === 'withdrawal' && state.bankOf(entry) === home.own.bank)
    const stuck = (await this.#recovery.resume(open)).find(({ problem, isRefused }) => problem && !isRefused)
    if (stuck) throw stuck.problem
  }

  async #topUp({ price, deadlineMs, topUp }: Need): Promise<void> {
    const { state, home } = this.#context
    const deadline = Date.now() + deadlineMs
    // Tokens that are too old to pay would expire in a wallet that nobody looks after.
    await returnToBank(
      this.#context,
      this.#recovery,
      state.tokensIn('free').filter(({ group }) => group.payBy <= deadline),
    )
    const lacking = price - worthOf(state.tokensIn('free'))
    if (lacking <= 0n) return
    const wanted = topUp - (topUp % home.members.named('bank', home.own.bank).tokenValue)
    await this.withdraw(wanted > lacking ? wanted : BigInt(lacking)).catch(error => {
      if (toMupibError(error).code !== 'insufficient_funds' || wanted <= lacking) throw error
      return this.withdraw(lacking)
    })
  }

  /** Withdraws tokens for an amount. Throws `bad_input`, and like `Wallet.withdraw`. */
  async withdraw(amount: bigint): Promise<Withdrawal[]> {
    const { home, runner } = this.#context
    const { tokenValue } = home.members.named('bank', home.own.bank)
    if (amount <= 0n || amount % tokenValue !== 0n || amount / tokenValue > limits.publicationTokens)
      throw new MupibError('bad_input', `${amount} cannot be withdrawn in tokens worth ${tokenValue}`)
    const entry = await this.#orders.begin(Number(amount / tokenValue))
    const outcome = await runner.run(entry, () => this.#orders.send(entry, true))
    if (outcome.problem) throw outcome.problem
    return [outcome.entry]
  }
}
