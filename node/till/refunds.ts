// Gives money of a sale back. The bank moves it and keeps the record that counts; the till notes the bank's answer.

import { randomBytes } from 'node:crypto'
import { setTimeout as pause } from 'node:timers/promises'
import { MupibError } from '../../proto/errors.ts'
import {
  checkRefundOrder,
  invalidTokensError,
  type Refund,
  type RefundOrder,
  type RefundResult,
  refundOrderToJson,
  refundResultFromJson,
  refundsFromJson,
  refundsPerPage,
} from '../../proto/payment/refund.ts'
import { auditorRequests } from '../party/requests/auditor.ts'
import { bankRequests } from '../party/requests/bank.ts'
import { longPollLimitMs, silentMs } from '../platform/http/client.ts'
import { isOutcomeUnknown, toMupibError } from '../platform/runtime/errors.ts'
import { KeyedMutex } from '../platform/runtime/mutex.ts'
import { atMost } from '../platform/runtime/timers.ts'
import { callerTo } from './bank.ts'
import { isOpen } from './rules.ts'
import type { TillContext } from './sales.ts'
import type { Sale } from './store.ts'

/** Without an amount, all that is left of the price. */
export type RefundRequest = Omit<RefundOrder, 'payment'>

/** How often, and how far apart in milliseconds, the till asks a bank that has not redeemed the payment yet. */
const redemption = { attempts: 40, pauseMs: 250 }

/**
 * In milliseconds: how often the till asks the bank for refunds whose answer it has missed, how long a reader of events
 * waits for that, and how long after a call its refund may still be booked.
 */
const missed = { everyMs: 5_000, waitMs: 2_000, lateMs: 600_000 }

/** A page of refunds with the longest references. */
const pageBytesMax = 256 * 1_024

/** Gives a request for an amount a random reference if it has none. Throws `bad_input`. */
function withReference({ amount, reference }: RefundRequest): RefundRequest {
  const request = {
    amount,
    reference: reference ?? (amount === undefined ? undefined : randomBytes(8).toString('hex')),
  }
  checkRefundOrder(request)
  return request
}

export class Refunds {
  readonly #till: TillContext
  readonly #ofSale = new KeyedMutex<string>()
  /** Until the bank has answered after this time, it may have refunds that the store lacks. A crash may have left some. */
  #unsureUntil: number | undefined = 0
  #askAt = 0
  #asking: Promise<unknown> = Promise.resolve()
  /** The entry of the last refund that the bank has listed. */
  #listedUpTo = 0

  constructor(till: TillContext) {
    this.#till = till
  }

  /**
   * Has the bank refund a sale. Idempotent for the same reference. Throws `not_refundable`, `too_early`,
   * `insufficient_funds`, `conflict`, and what a call throws; the error then names the reference to repeat with.
   */
  async refund(sale: Sale, request: RefundRequest): Promise<RefundResult> {
    const { store, failStop } = this.#till
    if (isOpen(sale.state)) throw new MupibError('too_early', 'the auditor has not decided this payment yet')
    if (sale.state === 'refused')
      throw new MupibError('not_refundable', 'this payment was declined, so the buyer has paid nothing', {
        reason: 'declined',
      })
    const { amount, reference } = withReference(request)
    try {
      return await this.#ofSale.run(sale.digest, async () => {
        const result = await this.#order(sale, { payment: sale.given.payment, amount, reference })
        await failStop.guard(store.putRefund(sale.digest, result))
        return result
      })
    } catch (cause) {
      const { code, message, fields } = toMupibError(cause)
      if (isOutcomeUnknown(code)) [this.#unsureUntil, this.#askAt] = [performance.now() + missed.lateMs, 0]
      if (!isOutcomeUnknown(code) || reference === undefined) throw cause
      const hint = `the money may have moved; repeat the refund with the reference ${reference}`
      throw new MupibError(code, message, { ...fields, reference, hint, cause })
    }
  }

  /** Notes the refunds that the bank has booked without the till hearing of it. If the bank is away, a later call does. */
  async noteMissed(): Promise<void> {
    const now = performance.now()
    if (this.#unsureUntil !== undefined && now >= this.#askAt) {
      this.#askAt = now + missed.everyMs
      const { log } = this.#till
      this.#asking = this.#noteListed(now).catch(error => log({ kind: 'bank_failed', code: toMupibError(error).code }))
    }
    await atMost(missed.waitMs, this.#asking)
  }

  async #noteListed(begun: number): Promise<void> {
    const { home, signal } = this.#till
    const bank = callerTo(home, 'bank', home.own.bank, { signal, limitMs: silentMs, replyBytesMax: pageBytesMax })
    for (let isFull = true; isFull;) {
      const page = refundsFromJson(await bank(bankRequests.refunds({ after: this.#listedUpTo })))
      for (const refund of page) await this.#ofSale.run(refund.payment, () => this.#noteIfNew(refund))
      const last = page.at(-1)?.entry ?? 0
      isFull = page.length === refundsPerPage && last > this.#listedUpTo
      this.#listedUpTo = Math.max(this.#listedUpTo, last)
    }
    if (begun >= (this.#unsureUntil ?? 0)) this.#unsureUntil = undefined
  }

  async #noteIfNew(refund: Refund): Promise<void> {
    const { store, failStop } = this.#till
    const sale = store.sale(refund.payment)
    const { total = '0', each = [] } = sale?.refunds ?? {}
    if (!sale || each.some(({ reference }) => reference === refund.reference)) return
    // The answer to a later refund has brought a total that includes this one.
    const sum = each.reduce((all, { amount }) => all + BigInt(amount), refund.amount)
    await failStop.guard(
      store.putRefund(sale.digest, { ...refund, refunded: sum > BigInt(total) ? sum : BigInt(total) }),
    )
  }

  async #order({ digest }: Sale, order: RefundOrder): Promise<RefundResult> {
    const { home, signal } = this.#till
    const bank = callerTo(home, 'bank', home.own.bank, { signal })
    const auditor = callerTo(home, 'auditor', order.payment.auditor, { signal, limitMs: longPollLimitMs })
    for (let attempt = 1; ; attempt++) {
      try {
        return refundResultFromJson(await bank(bankRequests.refund({ body: refundOrderToJson(order) })))
      } catch (error) {
        if (toMupibError(error).code !== 'too_early' || attempt === redemption.attempts) throw error
      }
      if (attempt > 1) await pause(redemption.pauseMs)
      else {
        // A payment on credit may wait in its auditor's queue for weeks. If the auditor does not help, the bank's error stands.
        const verified = await auditor(auditorRequests.verify({ digest, body: {} })).catch(() => {})
        if (Object(verified).isInvalid === true) throw invalidTokensError(digest)
      }
    }
  }
}
