// Decides when stored publications go to the ledger. An operator may issue tokens now and publish them later, so the
// bank stores the number up to which publishing was requested.

import { commandReachMs } from '../../party/reach-ledger.ts'
import { atMost } from '../../platform/runtime/timers.ts'
import type { WriteOp } from '../../platform/storage/database.ts'
import { listPublications, type PublicationSummary } from '../accounts/statements.ts'
import type { BankContext } from '../context.ts'
import type { OwnRecords } from './own-records.ts'

export class Publisher {
  readonly #context: BankContext
  readonly #records: OwnRecords
  #upTo: number
  /** Resolves once `#upTo` is on disk. */
  #written: Promise<void> = Promise.resolve()
  /** Set while a refusal is being written. */
  #releasing: Promise<void> | undefined

  constructor(context: BankContext, records: OwnRecords) {
    this.#context = context
    this.#records = records
    this.#upTo = context.tokens.publishUpTo()
  }

  /** Submits again what was under way before the start. `onLedger` is the number of the ledger's last publication. */
  resume(onLedger: number): void {
    // An old copy may not know that a publication was ever submitted, although the ledger holds it.
    this.#upTo = Math.max(this.#upTo, onLedger)
    void this.#records.submitOpen('publication', this.#upTo)
  }

  /**
   * Submits the next unpublished publication if its certificate is no longer valid, so that the ledger refuses it now.
   * Otherwise new orders would follow it in the sequence, and be refused with it.
   */
  async voidDead(): Promise<void> {
    const { tokens, home } = this.#context
    const next = tokens.publication(this.#upTo + 1)?.record.record
    if (next && !home.members.isValid(next.signer, Date.now()))
      await atMost(commandReachMs, Promise.allSettled([this.publish(this.#upTo + 1)]))
  }

  /**
   * Submits the publications up to a number. Resolves once they are final, or if an earlier refusal has voided them.
   * Throws the ledger's refusal if it refuses one now.
   */
  async publish(upTo: number, via?: string): Promise<void> {
    // While a refusal is being written, `upTo` names a void publication. Storing it would publish the next one that
    // gets this number.
    if (upTo > this.#upTo && this.#releasing === undefined) {
      this.#upTo = upTo
      this.#written = this.#context.write([this.#context.tokens.putPublishUpTo(upTo)])
    }
    await this.#written
    // A refusal may have been written meanwhile, and have deleted records that the sequence still lists. Do not submit
    // those.
    await (upTo > this.#upTo ? this.#releasing : this.#records.submitOpen('publication', upTo, via))
  }

  /** Submits all open publications, and returns their numbers. */
  async publishAll(via?: string): Promise<number[]> {
    const numbers = this.#records.sequence('publication').open.map(({ number }) => number)
    await this.publish(numbers.at(-1) ?? 0, via)
    // a refusal that was being written at the start may have voided some
    return numbers.filter(number => number <= this.#records.sequence('publication').decided.number)
  }

  /**
   * After a refusal, withdraws the request to publish the numbers from `first` on, because new publications will get
   * them. `write` has to store the given operation together with the refusal.
   */
  release(first: number, write: (operation: WriteOp) => Promise<void>): Promise<void> {
    this.#upTo = Math.min(this.#upTo, first - 1)
    this.#releasing = write(this.#context.tokens.putPublishUpTo(this.#upTo)).then(() => {
      this.#releasing = undefined
    })
    return this.#releasing
  }

  /** Returns a page of the publications below a number. */
  list(before: number): Promise<PublicationSummary[]> {
    const { decided } = this.#records.sequence('publication')
    return listPublications(this.#context, { final: decided.number, submitted: this.#upTo }, before)
  }

  /** Counts the publications that are final, those that are not submitted, and those that wait for the ledger. */
  counts(): { publications: number; unpublished: number; undecided: number } {
    const { decided, open } = this.#records.sequence('publication')
    const unpublished = open.filter(({ number }) => number > this.#upTo).length
    return { publications: decided.number, unpublished, undecided: open.length - unpublished }
  }
}
