// Helps a bank or an auditor that has lost its store, or whose key was stolen. The till holds statements that auditors
// signed, and replays them: sales to an auditor (lost-sales.ts), and transfers to a bank (lost-transfers.ts).
// The news of members report each loss and revocation, and `replay` is called again until it succeeds.

import { statementToText } from '../../../proto/payment/authorization.ts'
import type { SignedStatement, Transfer } from '../../../proto/statements.ts'
import type { MemberNews } from '../../party/members/member-news.ts'
import type { TillContext, TillRecoveryHooks } from '../sales.ts'
import { itemOfSale, type Sale } from '../store.ts'
import { LostSales } from './lost-sales.ts'
import { LostTransfers } from './lost-transfers.ts'

export class TillRecovery implements TillRecoveryHooks {
  readonly #till: TillContext
  readonly #news: MemberNews
  readonly #answersStored: () => Promise<unknown>
  readonly #lostSales: LostSales
  readonly #lostTransfers: LostTransfers

  /** `answersStored` resolves once every answer that auditors have given so far is in the store. */
  constructor(till: TillContext, news: MemberNews, answersStored: () => Promise<unknown>) {
    const { home, store, auditors, checks, signal } = till
    this.#till = till
    this.#news = news
    this.#answersStored = answersStored
    this.#lostSales = new LostSales(home, store, auditors, {
      doubted: (sale, reason) => this.#logDifference('approval_doubted', sale, { reason }),
      revised: (before, sale) => this.#revise(before, sale),
    })
    this.#lostTransfers = new LostTransfers(home, checks, signal, store)
  }

  /** Watches every bank at which the vendor was ever paid. */
  followPayingBanks(): void {
    const { home, store } = this.#till
    for (const { name } of home.members.all('bank')) if (store.wasPaidAt(name)) this.#news.followBank(name)
  }

  /** An auditor pays at its own bank, which need not be the vendor's. The till has to hear of that bank's losses too. */
  async followBankOf({ statement: { bank } }: SignedStatement<Transfer>): Promise<void> {
    const { home, store, failStop } = this.#till
    if (store.wasPaidAt(bank) || !home.members.find('bank', bank)) return
    await failStop.guard(store.putPaidAt(bank))
    this.#news.followBank(bank)
  }

  /**
   * Shows an auditor what it had approved, or a bank what it may have paid, after it has lost its store or its key.
   * Throws if the replay is not complete.
   */
  async replay(name: string, recoveredAt: number): Promise<void> {
    const { home, store, failStop } = this.#till
    const { members } = home
    // Counted before the wait, so that a revocation during the wait leads to another replay.
    const revoked = members.revokedCount(name)
    // A replay skips open sales. So an answer from the lost store or from a thief must be stored before it begins.
    await this.#answersStored()
    const replay = members.find('bank', name)
      ? await this.#lostTransfers.replay(name, recoveredAt, revoked)
      : await this.#lostSales.replay(name, recoveredAt, revoked)
    await failStop.guard(store.putLoss(name, recoveredAt, replay))
  }

  async #revise({ authorization }: Sale, sale: Sale): Promise<void> {
    const { store, failStop } = this.#till
    // The write replaces the former authorization, so the log must have it first.
    this.#logDifference(sale.state, sale, { formerAuthorization: authorization && statementToText(authorization) })
    if (sale.transfer) await this.followBankOf(sale.transfer)
    await failStop.guard(store.putStatus(sale))
  }

  #logDifference(kind: string, sale: Sale, more: object): void {
    const { auditor, details } = sale.given.payment
    this.#till.log({ kind, payment: sale.digest, auditor, item: itemOfSale(sale), price: details.price, ...more })
  }
}
