// Keeps one kind of message of one view from one validator, whoever sends it. Losing single messages at random seldom
// does that, because certificates are passed on. So validators come to differ in which blocks they have, and in which
// of them they know to be final.
import type { Random } from '../../../consensus/random.ts'
import type { Message } from '../../../consensus/types.ts'
import type { FilterRates } from './scenario.ts'

function kindOf(message: Message): keyof FilterRates {
  if (message.type === 'proposal') return 'proposal'
  if (message.type === 'vote') return message.vote.kind
  return message.certificate.kind === 'finalize' ? 'finalization' : message.certificate.kind
}

export class MessageFilter {
  readonly #rates: FilterRates
  readonly #timeoutMs: number
  readonly #random: Random
  /**
   * By kind, view and validator. The filter must let go in time, or the chain would stop at the first view that needs
   * such a message.
   */
  readonly #closedUntil = new Map<string, number>()

  constructor(rates: FilterRates, timeoutMs: number, random: Random) {
    this.#rates = rates
    this.#timeoutMs = timeoutMs
    this.#random = random
  }

  /** Returns whether a message reaches a validator; without one, whether that validator can fetch. `now` in milliseconds. */
  passes(message: Message | undefined, view: number, validator: number, now: number): boolean {
    const kind = message ? kindOf(message) : 'data'
    const name = `${kind} ${view} ${validator}`
    const closedUntil = this.#closedUntil.getOrInsertComputed(name, () => now + this.#drawMs(kind))
    return now >= closedUntil
  }

  #drawMs(kind: keyof FilterRates): number {
    return this.#random.chance(this.#rates[kind]) ? this.#timeoutMs * this.#random.pick([0.25, 1.5, 4]) : 0
  }
}
