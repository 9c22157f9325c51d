// The wallet of every shipped program: the core, with payments for HTTP calls (paywall/buyer/) and tabs (tabs/buyer/).
// A program that opened the core alone would leave rejected calls counted against the user's budgets.

import { abandon } from '../platform/runtime/shut-down.ts'
import { type OpenedWallet, openWalletStore, WalletCore, type WalletOptions } from '../wallet/wallet.ts'
import { CallPayments } from './paywall/buyer/call-payments.ts'
import { dropStoredUrls } from './paywall/buyer/old-urls.ts'
import { oldSpendingRange, Spending } from './paywall/buyer/spending.ts'
import { keyedCallsRange, StoredCalls } from './paywall/buyer/stored-calls.ts'
import type { WalletTabs } from './tabs/buyer/wallet-tabs.ts'

export class FullWallet extends WalletCore {
  /** What counts against budgets, whether it was paid with tokens or on a tab. */
  readonly spending: Spending
  readonly storedCalls: StoredCalls
  /** Payments for HTTP calls. */
  readonly calls: CallPayments
  #tabs: Promise<WalletTabs> | undefined

  private constructor(opened: OpenedWallet) {
    super(opened)
    this.spending = new Spending(this.state)
    this.state.rowsAbout = (entry, wasOpen) => this.spending.count(entry, wasOpen)
    this.storedCalls = new StoredCalls(this.state.store.database)
    this.calls = new CallPayments(this.parts, this.spending, this.storedCalls, async (budget, amount) =>
      (await this.tabs()).freeBudget(budget, amount),
    )
  }

  /** Opens the store. Open entries wait for `recover`, except HTTP calls. Throws like `openWalletStore`. */
  static override async open(options: WalletOptions): Promise<FullWallet> {
    const opened = await openWalletStore(options, [oldSpendingRange(), keyedCallsRange])
    const { store } = opened.state
    await dropStoredUrls(store.database).catch(error => abandon(error, opened.news, store))
    return new FullWallet(opened)
  }

  /** Returns the wallet's tabs. The first call opens the channel store. Throws like opening a store, and `stopped`. */
  async tabs(): Promise<WalletTabs> {
    this.checkOpen()
    this.#tabs ??= import('./tabs/buyer/wallet-tabs.ts')
      .then(({ WalletTabs }) => WalletTabs.open(this.parts.context, this.spending))
      .catch(error => {
        // A command may have had the store open.
        this.#tabs = undefined
        throw error
      })
    return this.#tabs
  }

  protected override async closeExtensions(): Promise<void> {
    await (await this.#tabs?.catch(() => undefined))?.close()
  }
}
