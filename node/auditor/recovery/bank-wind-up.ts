// `auditor wind-up`: brings the books into line with a removed bank's last statement. Orders that the statement shows
// are booked as paid. Transfers that it lacks are paid at another bank only if the operator says so, because the
// removed bank could have left out anything.
//
// Limit: A recovery without a removed bank's last statement presumes that bank's transfers paid, and `wind-up` corrects
// this when the file turns up. The store does not record which transfers were only presumed paid, so `wind-up` assumes
// it of all that were marked paid after the bank's removal. That wrongly includes the bank's last real confirmations if
// a clock was ahead, and any doubted approval that the operator has confirmed.

import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { counted } from '../../../proto/formatting.ts'
import { Mutex } from '../../platform/runtime/mutex.ts'
import type { AuditorContext } from '../context.ts'
import { redeemedIn } from '../reports/statement-rows.ts'
import type { Confirmed } from '../settlement/money-store.ts'
import type { Outbox } from '../settlement/outbox.ts'
import type { Fate, FrozenTransfers } from './frozen-transfers.ts'
import { lastRows, orderIn } from './last-statement.ts'
import { standsFor } from './paid-transfers.ts'
import { reopenOrders } from './redelivery.ts'

/** Returns a number of orders, and their sum in minor units. */
const tally = (orders: readonly { readonly amount: bigint }[]) => ({
  count: orders.length,
  amount: String(orders.reduce((sum, { amount }) => sum + amount, 0n)),
})

export type WoundUp = Record<Fate | 'denied' | 'lost', ReturnType<typeof tally>>

/** Tells whether a bank's last statement shows an order. */
type IsShown = (order: Confirmed['order']) => boolean

export class BankWindUp {
  readonly #context: AuditorContext
  readonly #outbox: Outbox
  readonly #frozen: FrozenTransfers
  /** Two wind-ups at once would open the same transfer twice. */
  readonly #mutex = new Mutex()

  constructor(context: AuditorContext, outbox: Outbox, frozen: FrozenTransfers) {
    this.#context = context
    this.#outbox = outbox
    this.#frozen = frozen
  }

  /**
   * Returns what has become of the frozen transfers (`FrozenTransfers.ruleByStatement`), the transfers that the bank
   * had confirmed but the statement lacks (`denied`), and the redemptions that it never paid (`lost`). Idempotent, also
   * after a failure. Throws `conflict` if the bank was not removed, or if `pay` is set and any transfer is denied. Also
   * throws what `lastRows` and a ruling throw.
   */
  run(bank: string, pay: boolean): Promise<WoundUp> {
    return this.#mutex.run(async () => {
      const { endedAt } = this.#context.home.members.named('bank', bank)
      if (endedAt === undefined) throw new MupibError('conflict', `${bank} has not been removed`)
      this.#frozen.checkOwnBank()
      const { payments, isShown } = await this.#read(bank)
      const denied = await this.#deniedBy(bank, endedAt, payments)
      if (pay && denied.length > 0)
        throw new MupibError(
          'conflict',
          `the statement lacks ${counted(denied.length, 'transfer')} that ${bank} had confirmed`,
          {
            hint: 'get one from its newest store, or see "mupib auditor wind-up --help"',
          },
        )
      await this.#correctOrders(bank, endedAt, isShown)
      const { confirmed, released, unpaid, left } = await this.#frozen.ruleByStatement(bank, pay)
      const lost = this.#outbox.strandedRedemptions().filter(redemption => redemption.bank === bank)
      return {
        confirmed: tally(confirmed),
        released: tally(released),
        unpaid: tally(unpaid),
        left: tally(left),
        denied: tally(denied.map(payment => this.#context.money.settlement(payment)!.transfer!.statement)),
        lost: tally(lost),
      }
    })
  }

  /**
   * Reopens the orders that the auditor only presumed to be paid, unless the last statement shows them, and ends the open
   * redemptions that it shows. Whatever the bank confirmed before `endedAt` stays paid: the bank cannot withdraw its word.
   */
  async #correctOrders(bank: string, endedAt: number, isShown: IsShown): Promise<void> {
    const [context, outbox] = [this.#context, this.#outbox]
    await Promise.all([outbox.whenRedeemedAt(bank), outbox.whenSentTo(bank)])
    const which = { limit: Number.POSITIVE_INFINITY, skips: isShown }
    const presumed = await context.money.confirmedIn(bank, { from: endedAt }, which, outbox.caller.signal)
    await reopenOrders(context, outbox, bank, presumed, { wereConfirmed: false })
    const shown = outbox.openRedemptions().filter(redemption => redemption.bank === bank && isShown(redemption))
    await context.write([{ operations: shown.flatMap(redemption => outbox.markRedeemed(redemption)) }])
  }

  /** Returns the payments whose transfers the bank had confirmed, although its statement has not `listed` them. */
  async #deniedBy(bank: string, endedAt: number, listed: ReadonlyMap<Digest, boolean>): Promise<Digest[]> {
    const { money } = this.#context
    const isDenied = (order: Confirmed['order']): order is Digest => typeof order === 'string' && !listed.has(order)
    const which = { limit: Number.POSITIVE_INFINITY, skips: (order: Confirmed['order']) => !isDenied(order) }
    const orders = (await money.confirmedIn(bank, { from: 0, before: endedAt }, which)).map(({ order }) => order)
    for (const [number, payment] of await money.openTransfers())
      if (money.wasConfirmed(number) && money.settlement(payment)!.transfer!.statement.bank === bank)
        orders.push(payment)
    return orders.filter(isDenied)
  }

  /**
   * Reads the whole statement before anything is changed, so that a bad one has no effect. Returns its payments, each
   * with whether the vendor got the money.
   */
  async #read(bank: string): Promise<{ payments: ReadonlyMap<Digest, boolean>; isShown: IsShown }> {
    const { home, store, money } = this.#context
    const payments = new Map<Digest, boolean>()
    const redeemed = new Map<Digest, bigint>()
    for await (const row of lastRows(home, bank)) {
      const redemption = redeemedIn(row)
      if (redemption) {
        const { record, amount } = redemption
        redeemed.set(record, (redeemed.get(record) ?? 0n) + BigInt(amount))
      } else if (row.raw('kind') === 'transfer') {
        const paid = orderIn(row, home, bank)
        const own = money.settlement(paid.statement.payload)
        if (own?.transfer) payments.set(own.payload, standsFor(paid, own, own.transfer.statement))
      }
    }
    // A transfer counts as shown until its vendor has presented the payment again, because the operator could not rule
    // on it before.
    const isShown: IsShown = order =>
      typeof order === 'string'
        ? payments.get(order) || money.settlement(order)!.vendorName === ''
        : redeemed.get(store.block(order.user, order.number)!.record.digest) === order.amount
    return { payments, isShown }
  }
}
