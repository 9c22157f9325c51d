// Recovery of a wallet after a crash, a restore from a backup, or the theft of a bank's key. The wallet has no log to
// replay: it asks the other parties, in this order.
// 1. If the store may be old, the bank lists its orders, and those that the store lacks are opened (missing-orders.ts).
// 2. A bank whose key was revoked is asked again about the tokens that were written off on its word (write-offs.ts).
// 3. Open orders, payments and returns are sent again (open-entries.ts).
// 4. If the store may be old, auditor and bank are asked for a payment or return that it lacks (old-copy.ts).
// 5. Auditor and bank are asked about every unchecked token (restored.ts).
// 6. If the store may be old and neither step 1 nor 4 has failed, tokens too old to pay with go back to the bank.
//
// Limit: Until a revocation reaches it, a wallet believes a thief who answers in a bank's or an auditor's place. `user
// recover` does not undo a thief's receipt, nor a thief's approval if the vendor stays silent or the auditor is
// removed. Nor does it replace unpublished tokens that an earlier release accepted. In these cases, have the auditor
// `flush`, move the wallet's `store` away, and run `user recover` and `user return --unchecked`.

import type { MupibError } from '../../../proto/errors.ts'
import { toMupibError } from '../../platform/runtime/errors.ts'
import { Mutex } from '../../platform/runtime/mutex.ts'
import type { WalletContext, WalletRecoveryHooks } from '../context.ts'
import type { KeyEpoch, ReturnEntry, WalletEntry } from '../entries.ts'
import type { Outcome } from '../entry-runner.ts'
import type { Orders } from '../orders.ts'
import type { Payments } from '../payments.ts'
import { returnToBank } from '../returns.ts'
import { checkBankServes } from '../state.ts'
import { type LeftAtBank, MissingOrders } from './missing-orders.ts'
import { refuseOldCopy, unconfirmed } from './old-copy.ts'
import { OpenEntries } from './open-entries.ts'
import { shrinkReturn } from './refused-returns.ts'
import { checkRestored, dropUsed } from './restored.ts'
import { reviewWriteOffs } from './write-offs.ts'

export interface Recovered {
  /** How far each open entry came. */
  readonly outcomes: readonly Outcome[]
  /** Why tokens are still unchecked, or why one of the other questions was not answered. */
  readonly problem: MupibError | undefined
  /** Tokens for which the bank says that the account has paid, although this wallet has not ordered them. */
  readonly unordered: number
}

export class WalletRecovery implements WalletRecoveryHooks {
  readonly #context: WalletContext
  readonly #missingOrders: MissingOrders
  readonly #openEntries: OpenEntries
  readonly #reviewing = new Mutex()
  /** The check that the store is no old copy, while it runs and after it has succeeded. */
  #storeCheck: Promise<void> | undefined

  constructor(context: WalletContext, orders: Orders, payments: Payments) {
    this.#context = context
    this.#missingOrders = new MissingOrders(context)
    this.#openEntries = new OpenEntries(context, orders, payments, this)
  }

  /** One success is enough, because a store can be replaced by an old copy only while the wallet is closed. */
  checkStore(): Promise<void> {
    this.#storeCheck ??= refuseOldCopy(this.#context).catch(error => {
      this.forgetStoreCheck()
      throw error
    })
    return this.#storeCheck
  }

  checkStoreForReturn(isAnyway: boolean): Promise<void> {
    const { state } = this.#context
    const before = state.restoration?.restoredAt
    return this.checkStore().catch(error => {
      // The error's code could come from the auditor. Only a new time of restore shows that the wallet itself has found
      // the store to be old.
      if (state.restoration?.restoredAt !== before) throw error
      if (isAnyway) return
      throw unconfirmed(error, 'if you are sure, add --anyway; tokens that you did spend count as spent twice')
    })
  }

  forgetStoreCheck(): void {
    this.#storeCheck = undefined
  }

  shrinkReturn(entry: ReturnEntry, epoch: KeyEpoch, refusal: MupibError): Promise<ReturnEntry | undefined> {
    return shrinkReturn(this.#context, entry, epoch, refusal)
  }

  resume(entries: readonly WalletEntry[]): Promise<Outcome[]> {
    return this.#openEntries.resume(entries)
  }

  /** Takes the steps at the top of this file. If one of them fails, the later ones still run. */
  async recover(mayBeOld: boolean): Promise<Recovered> {
    const { home, state, news } = this.#context
    const newsProblem = await (mayBeOld ? news.catchUp() : news.refresh()).then(() => undefined, toMupibError)
    const canAsk = mayBeOld && !home.members.hasEnded('bank', home.own.bank)
    const found = canAsk ? await this.#missingOrders.reopen().catch(toMupibError) : 0
    const [unordered, ordersProblem] = typeof found === 'number' ? [found] : [0, found]
    const reviewProblem = await this.#reviewing
      .run(() => reviewWriteOffs(this.#context))
      .then(() => undefined, toMupibError)
    const outcomes = await this.#openEntries.resume(state.openEntries)
    // An earlier check did not ask the bank about the tokens that have just arrived or become free.
    if (outcomes.length > 0) this.forgetStoreCheck()
    // Recovering a payment can start a return, and a return for change ends with orders; finish those too.
    const started = state.openEntries
      .filter(entry => entry.kind === 'return' || (entry.kind === 'withdrawal' && entry.isChange))
      .filter(({ number }) => !outcomes.some(({ entry }) => entry.number === number))
    outcomes.push(...(await this.#openEntries.resume(started)))
    const storeProblem = mayBeOld ? await this.checkStore().then(() => undefined, toMupibError) : undefined
    const problem = await this.checkRestored().then(returns => void outcomes.push(...returns), toMupibError)
    // Unless the store is known to be current, some of these tokens might be spent already.
    if (mayBeOld && !ordersProblem && !storeProblem) outcomes.push(...(await this.#returnLate()))
    return { outcomes, unordered, problem: problem ?? ordersProblem ?? storeProblem ?? reviewProblem ?? newsProblem }
  }

  /** Returns tokens that are too old to pay with. Those that recovery has just obtained may be about to expire. */
  async #returnLate(): Promise<readonly Outcome[]> {
    const { state } = this.#context
    const late = state.tokensOf(state.runsIn('free').filter(({ group }) => group.payBy <= Date.now()))
    return returnToBank(this.#context, this, late)
  }

  /**
   * Asks auditor and bank about the tokens of a restored wallet (U6), and returns to the bank those that must not be
   * spent. Throws `too_early`, and if one of them does not answer.
   */
  async checkRestored(): Promise<readonly Outcome<ReturnEntry>[]> {
    const { state } = this.#context
    if (!state.restoration) return []
    const stranded = await checkRestored(this.#context, state.restoration)
    const unchanged = stranded.filter(token => state.isUnchanged(token))
    return returnToBank(this.#context, this, unchanged)
  }

  /**
   * Returns all unchecked tokens without asking the auditor, who could otherwise hold them back until they expire (U6).
   * A token that does wait in the auditor's queue is then spent twice, and the user is charged for it. Throws what
   * asking the bank throws.
   */
  async returnUnchecked(): Promise<readonly Outcome<ReturnEntry>[]> {
    const { home, state, news } = this.#context
    // A restored store knows only the certificates in genesis.
    await news.refresh()
    checkBankServes(home)
    await dropUsed(this.#context)
    return returnToBank(this.#context, this, state.tokensIn('unchecked'))
  }

  /**
   * Lets `recover` fetch tokens that the bank's operator, or a thief of its key, has ordered. Another program may have
   * spent some of them, so if there are any, the wallet continues as after a restore (U6). Throws what asking the bank
   * throws.
   */
  async adoptUnordered(): Promise<void> {
    const { state, news } = this.#context
    await news.catchUp()
    if ((await this.#missingOrders.reopen()) > 0) await state.treatAsRestored(Date.now())
  }

  leftAtFormerBanks(): Promise<LeftAtBank[]> {
    return this.#missingOrders.leftAtFormerBanks()
  }
}
