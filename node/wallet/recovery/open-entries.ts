// Continues the orders, payments and returns that a crash or a missing answer has left open.
import { toMupibError } from '../../platform/runtime/errors.ts'
import { KeyedMutex } from '../../platform/runtime/mutex.ts'
import type { WalletContext, WalletRecoveryHooks } from '../context.ts'
import type { PaymentEntry, WalletEntry } from '../entries.ts'
import type { Outcome } from '../entry-runner.ts'
import type { Orders } from '../orders.ts'
import type { Payments } from '../payments.ts'
import { finishReturn } from '../returns.ts'
import { lacksReceipt } from '../rules.ts'
import { unconfirmed } from './old-copy.ts'
import { endStrandedPayment, takeBackTokens } from './unfinished-payments.ts'

export class OpenEntries {
  readonly #context: WalletContext
  readonly #orders: Orders
  readonly #payments: Payments
  readonly #recovery: WalletRecoveryHooks
  readonly #queues = new ResendQueues()

  constructor(context: WalletContext, orders: Orders, payments: Payments, recovery: WalletRecoveryHooks) {
    this.#context = context
    this.#orders = orders
    this.#payments = payments
    this.#recovery = recovery
  }

  /**
   * Continues these entries, and returns their outcomes in the same order. Small returns start first, because one that
   * is too large for the link times out, and all that wait behind it then fail too.
   */
  resume(entries: readonly WalletEntry[]): Promise<Outcome[]> {
    const sizeOf = (entry: WalletEntry): number => (entry.kind === 'return' ? entry.payment.tokens.length : 0)
    const bySize = entries.toSorted((a, b) => sizeOf(a) - sizeOf(b))
    const begun = new Map(bySize.map(entry => [entry, this.#resumeEntry(entry)]))
    return Promise.all(entries.map(entry => begun.get(entry)!))
  }

  #resumeEntry(entry: WalletEntry): Promise<Outcome> {
    switch (entry.kind) {
      case 'withdrawal':
        return this.#resend(entry, () => this.#orders.send(entry))
      case 'payment':
        return this.#resumePayment(entry)
      case 'return':
        return this.#resend(entry, () => finishReturn(this.#context, this.#recovery, entry))
    }
  }

  /** Orders and returns have separate queues, so that an order that always times out cannot delay expiring tokens. */
  #resend<T extends WalletEntry>(entry: T, send: () => Promise<T>): Promise<Outcome<T>> {
    const { state, runner } = this.#context
    return runner.run(entry, () => this.#queues.run(`${entry.kind} ${state.bankOf(entry)}`, send))
  }

  /**
   * Asks the vendor first, because it has the item. If the payment is still open then, asks the auditor, and after an
   * approval the vendor again, for the receipt. About a payment for an HTTP call, it asks only the auditor (U10).
   */
  async #resumePayment(entry: PaymentEntry): Promise<Outcome<PaymentEntry>> {
    const { home, runner } = this.#context
    const asked = await runner.run(entry, async () => (entry.isCall ? entry : this.#payments.askVendor(entry, false)))
    const hasEnded = home.members.hasEnded('auditor', entry.payment.auditor)
    if (lacksReceipt(asked.entry.state) && !hasEnded) {
      // The auditor may have lost its approval, and then the tokens come back.
      const isUnsold =
        entry.isCall || asked.problem?.code === 'not_found' || asked.entry.receipt?.statement.outcome === 'refused'
      const ruled = await runner.run(asked.entry, () => takeBackTokens(this.#context, asked.entry, isUnsold))
      // `too_early` comes before the vendor's problem: it tells the user that a later attempt can bring the tokens back.
      if (!lacksReceipt(ruled.entry.state) || ruled.problem?.code === 'too_early') return ruled
      return { ...ruled, problem: asked.problem ?? ruled.problem }
    }
    if (asked.entry.state !== 'open') return asked
    if (hasEnded) return runner.run(asked.entry, () => this.#endStranded(asked.entry))
    const ruled = await runner.run(asked.entry, () => this.#payments.inquire(asked.entry))
    const canGetReceipt = lacksReceipt(ruled.entry.state) && !asked.problem && !entry.isCall
    return canGetReceipt ? runner.run(ruled.entry, () => this.#payments.askVendor(ruled.entry, false)) : ruled
  }

  /**
   * Ends a payment whose auditor was removed. That may sign a return, so the store is checked first. If it turns out to
   * be an old copy, the tokens become unchecked instead.
   */
  async #endStranded(entry: PaymentEntry): Promise<PaymentEntry> {
    const { home, state } = this.#context
    const before = state.restoration?.restoredAt
    await this.#recovery.checkStore().catch((error: unknown) => {
      const canAnswer = !home.members.hasEnded('auditor', home.own.auditor)
      if (!canAnswer || state.restoration?.restoredAt !== before) return
      throw unconfirmed(error, 'try again later, or name another auditor in config.json')
    })
    return endStrandedPayment(this.#context, entry)
  }
}

/** Resends open requests to a bank one after the other. If they shared a slow link, all of them would time out. */
class ResendQueues {
  readonly #queues = new KeyedMutex<string>()
  readonly #lastTimeouts = new Map<string, unknown>()

  /**
   * Calls `send` once the earlier requests of its queue are done, and throws what it throws. If one of those requests
   * times out, throws that error without sending.
   */
  run<T>(queue: string, send: () => Promise<T>): Promise<T> {
    const before = this.#lastTimeouts.get(queue)
    return this.#queues.run(queue, async () => {
      if (this.#lastTimeouts.get(queue) !== before) throw this.#lastTimeouts.get(queue)
      return send().catch(error => {
        if (toMupibError(error).code === 'timeout') this.#lastTimeouts.set(queue, error)
        throw error
      })
    })
  }
}
