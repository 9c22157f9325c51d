// Books unspent tokens as expired, once auditors have had time to redeem those spent last. Their value is the bank's
// income, unless it credits their holders (expiry-credit.ts). A timer waits for the next publication that is due.
import { Alarm } from '../../common/runtime/timers.ts'
import type { Context } from '../context.ts'
import { creditExpired } from './expiry-credit.ts'

/** Auditors could not redeem while the bank was down. After a start they get up to this long for it, in milliseconds. */
const catchUpMs = 300_000

export class Expiry {
  /** Set it again after a publication became final. */
  readonly alarm = new Alarm({
    next: () => this.#nextDue(),
    ring: () => this.expireDue(Date.now()),
    onFailure: error => this.#context.stopOn(error),
  })
  readonly #context: Context

  /** The time before which nobody is credited; undefined once it has passed. */
  #creditsFrom: number | undefined

  constructor(context: Context) {
    this.#context = context
    const { creditsExpired, redemptionMs } = context.home.own
    if (creditsExpired) this.#creditsFrom = Date.now() + Math.min(redemptionMs, catchUpMs)
  }

  /**
   * Books the unspent tokens of every publication that is due at this time. Returns the numbers of those that had
   * some.
   */
  async expireDue(now: number): Promise<number[]> {
    const booked = await this.#book(now)
    if (now >= (this.#creditsFrom ?? 0)) this.#creditsFrom = undefined
    await this.#credit()
    return booked
  }

  /** Ends the hold that a recovery has put on the credits. Returns whether there was one. */
  async resumeCredits(): Promise<boolean> {
    const { tokens } = this.#context
    const wereHeld = tokens.areCreditsHeld()
    await this.#context.write([tokens.putCreditsHeld(false)])
    await this.#credit()
    return wereHeld
  }

  async #credit(): Promise<void> {
    // No auditor can redeem at a bank that was opened for a command.
    const { home, isForCommand } = this.#context
    if (home.own.creditsExpired && !isForCommand && this.#creditsFrom === undefined) await creditExpired(this.#context)
  }

  #book(now: number): Promise<number[]> {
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
        if (home.own.creditsExpired) draft.add(tokens.putUncredited(publication, true))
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
      if (records.answer('publication', publication))
        return Math.min(expiry + home.own.redemptionMs, this.#creditsFrom ?? Number.POSITIVE_INFINITY)
    return this.#creditsFrom
  }
}
