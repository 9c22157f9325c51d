// Books unspent tokens as the bank's income after they expire, once auditors have had time to redeem those spent
// last. A timer waits for the next publication that is due.
import { Alarm } from '../../common/runtime/timers.ts'
import type { Context } from '../context.ts'

export class Expiry {
  /** Set it again after a publication became final. */
  readonly alarm = new Alarm({
    next: () => this.#nextDue(),
    ring: () => this.expireDue(Date.now()),
    onFailure: error => this.#context.stopOn(error),
  })
  readonly #context: Context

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
        // Skip a publication that the ledger has not decided, because the ledger may still refuse it.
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

  async #nextDue(): Promise<number | undefined> {
    const { tokens, records, home } = this.#context
    for await (const { expiry, publication } of tokens.expiring())
      if (records.answer('publication', publication)) return expiry + home.own.redemptionMs
    return undefined
  }
}
