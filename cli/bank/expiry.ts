// Books unspent tokens as the bank's income after they expire, once auditors have had time to redeem those spent
// last. A timer waits for the next publication that is due.
import { timerMsUntil } from '../shared/timers.ts'
import type { Context } from './context.ts'

export class Expiry {
  readonly #context: Context
  #timer: NodeJS.Timeout | undefined
  #isStopped = false

  constructor(context: Context) {
    this.#context = context
  }

  /**
   * Books the unspent tokens of every publication that is due at this time. Returns the numbers of those that had
   * some.
   */
  expireDue(now: number): Promise<number[]> {
    return this.#context.books.run(async () => {
      const { tokens, records, home, log } = this.#context
      const draft = this.#context.draft()
      const booked: number[] = []
      for await (const { expiry, publication } of tokens.expiring()) {
        if (expiry + home.own.redemptionMs > now) break
        // not on the ledger, and its tokens may never be
        if (!records.answer('publication', publication)) continue
        draft.add(tokens.dropExpiring(expiry, publication))
        const count = draft.expire(publication, now)
        if (count === 0) continue
        booked.push(publication)
        log({ kind: 'expired', publication, tokens: count })
      }
      await this.#context.write(draft.operations)
      return booked
    })
  }

  /** Waits for the next publication that will be due. Call it again after a publication became final. */
  async arm(): Promise<void> {
    const { tokens, records, home } = this.#context
    let due: number | undefined
    for await (const { expiry, publication } of tokens.expiring()) {
      if (!records.answer('publication', publication)) continue
      due = expiry + home.own.redemptionMs
      break
    }
    clearTimeout(this.#timer)
    if (due === undefined || this.#isStopped) return
    this.#timer = setTimeout(() => void this.#expire(due), timerMsUntil(due))
    this.#timer.unref()
  }

  /** Most timers only look at the clock, and need not take their turn at the books. */
  async #expire(due: number): Promise<void> {
    try {
      if (Date.now() >= due) await this.expireDue(Date.now())
      await this.arm()
    } catch (error) {
      // a failed write stops the bank by itself
      if (!this.#isStopped) this.#context.log({ kind: 'expiry_failed', reason: String(error) })
    }
  }

  stop(): void {
    this.#isStopped = true
    clearTimeout(this.#timer)
  }
}
