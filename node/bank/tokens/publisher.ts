// Decides when stored publications go to the ledger. An operator may issue tokens now and publish them later, so
// the bank keeps the number up to which somebody has asked for that.

import { commandReachMs } from '../../common/party/reach-ledger.ts'
import { atMost } from '../../common/runtime/timers.ts'
import type { WriteOp } from '../../common/storage/database.ts'
import { listPublications, type PublicationSummary } from '../accounts/statements.ts'
import type { Context } from '../context.ts'
import type { OwnRecords } from './own-records.ts'

export class Publisher {
  readonly #context: Context
  readonly #records: OwnRecords
  #upTo: number
  /** Resolves once `#upTo` is on disk. */
  #written: Promise<void> = Promise.resolve()
  /** Set while a refusal is being written. */
  #releasing: Promise<void> | undefined

  constructor(context: Context, records: OwnRecords) {
    this.#context = context
    this.#records = records
    this.#upTo = context.tokens.publishUpTo()
  }

  /** Submits again what was under way before the start. `onLedger` is the number of the ledger's last publication. */
  resume(onLedger: number): void {
    // an old copy may lack the answer to a publication, and that it was ever submitted
    this.#upTo = Math.max(this.#upTo, onLedger)
    void this.#records.submitOpen('publication', this.#upTo)
  }

  /** Has the ledger refuse what a dead certificate has left unpublished, or it would refuse the next orders along with it. */
  async voidDead(): Promise<void> {
    const { tokens, home } = this.#context
    const next = tokens.tokenUse(this.#upTo + 1)
    if (next && !home.members.isValid(next.bank, Date.now()))
      await atMost(commandReachMs, Promise.allSettled([this.publish(this.#upTo + 1)]))
  }

  /** Submits the publications up to a number. Resolves once they are final, or void by an earlier refusal. Throws a new one. */
  async publish(upTo: number): Promise<void> {
    // during a refusal, the caller means a publication that is void, not the next one with its number
    if (upTo > this.#upTo && this.#releasing === undefined) {
      this.#upTo = upTo
      this.#written = this.#context.write([this.#context.tokens.putPublishUpTo(upTo)])
    }
    await this.#written
    // a refusal may have shared that batch, and have deleted records that the sequence still lists
    await (upTo > this.#upTo ? this.#releasing : this.#records.submitOpen('publication', upTo))
  }

  /** Does the same for all open publications, and returns their numbers. */
  async publishAll(): Promise<number[]> {
    const numbers = this.#records.sequence('publication').open.map(({ number }) => number)
    await this.publish(numbers.at(-1) ?? 0)
    // a refusal that was being written at the start may have voided some
    return numbers.filter(number => number <= this.#records.sequence('publication').decided.number)
  }

  /** Frees the numbers from `first` on: nobody has asked to publish what gets them next. `write` stores that with the refusal. */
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

  /** Counts the publications that are final, not submitted, and in between. */
  counts(): { publications: number; unpublished: number; undecided: number } {
    const { decided, open } = this.#records.sequence('publication')
    const unpublished = open.filter(({ number }) => number > this.#upTo).length
    return { publications: decided.number, unpublished, undecided: open.length - unpublished }
  }
}
