// Gives money of a sale back. The bank moves it and keeps the record that counts; the till notes the bank's answer.

import { randomBytes } from 'node:crypto'
import { setTimeout as pause } from 'node:timers/promises'
import { MupibError } from '../../proto/errors.ts'
import {
  checkRefundOrder,
  type RefundOrder,
  type RefundResult,
  refundOrderToJson,
  refundResultFromJson,
} from '../../proto/payment/refund.ts'
import { longPollLimitMs } from '../common/http/client.ts'
import { isOutcomeUnknown, toMupibError } from '../common/runtime/errors.ts'
import { KeyedMutex } from '../common/runtime/mutex.ts'
import { callerTo } from './bank.ts'
import { isOpen } from './rules.ts'
import type { TillContext } from './sales.ts'
import type { Sale } from './store.ts'

/** Without an amount, all that is left of the price. */
export type RefundRequest = Omit<RefundOrder, 'payment'>

/** How often, and how far apart in milliseconds, the till asks a bank that has not redeemed the payment yet. */
const redemption = { attempts: 40, pauseMs: 250 }

/** Gives a request for an amount a random reference if it has none. Throws `bad_input`. */
export function withReference({ amount, reference }: RefundRequest): RefundRequest {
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
      if (!isOutcomeUnknown(code) || reference === undefined) throw cause
      const hint = `the money may have moved; repeat the refund with the reference ${reference}`
      throw new MupibError(code, message, { ...fields, reference, hint, cause })
    }
  }

  async #order({ digest }: Sale, order: RefundOrder): Promise<RefundResult> {
    const { home, signal } = this.#till
    const bank = callerTo(home, 'bank', home.own.bank, { signal })
    const auditor = callerTo(home, 'auditor', order.payment.auditor, { signal, limitMs: longPollLimitMs })
    for (let attempt = 1; ; attempt++) {
      try {
        return refundResultFromJson(await bank('POST', '/refunds', refundOrderToJson(order)))
      } catch (error) {
        if (toMupibError(error).code !== 'too_early' || attempt === redemption.attempts) throw error
      }
      if (attempt > 1) await pause(redemption.pauseMs)
      // A payment on credit may wait in its auditor's queue for weeks. If the auditor does not help, the bank's error stands.
      else await auditor('POST', `/payments/${digest}/verify`, {}).catch(() => {})
    }
  }
}
