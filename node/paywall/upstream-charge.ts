// Reads what an upstream says that a call with the price `upTo` has cost: `Mupib-Charge`, as a header or a trailer.
import type { IncomingMessage } from 'node:http'
import { refuseCharge } from './tabs/tab-call.ts'
import type { CallInfo } from './types.ts'

export const chargeField = 'mupib-charge'

/** Returns whether a call has the price `upTo`. On any other, `Mupib-Charge` has no effect. */
export const isCharging = (payment: CallInfo | undefined): payment is CallInfo =>
  payment !== undefined && payment.charge !== refuseCharge

export class UpstreamCharge {
  /** If false, the charge is final once the head has come. */
  readonly awaitsTrailer: boolean
  readonly #payment: CallInfo
  readonly #answer: IncomingMessage
  readonly #isAnnounced: boolean

  /** Charges what the head of the answer says, and at its end what the trailer says. Throws for a header that is no amount. */
  constructor(payment: CallInfo, answer: IncomingMessage, warn: (message: string) => void) {
    const { headers, headersDistinct } = answer
    const isChunked = headers['transfer-encoding'] !== undefined
    this.#payment = payment
    this.#answer = answer
    this.#isAnnounced = (headers.trailer ?? '')
      .toLowerCase()
      .split(/\s*,\s*/)
      .includes(chargeField)
    this.awaitsTrailer = isChunked && (this.#isAnnounced || headers[chargeField] === undefined)
    this.#charge(headersDistinct[chargeField])
    if (this.awaitsTrailer) answer.once('end', () => this.#chargeTrailer(warn))
  }

  /** If the trailer is no amount, or is announced and missing, the buyer has a response of unknown cost: the maximum. */
  #chargeTrailer(warn: (message: string) => void): void {
    const amounts = this.#answer.trailersDistinct[chargeField]
    try {
      if (!amounts && this.#isAnnounced) throw new Error('the announced trailer Mupib-Charge is missing')
      this.#charge(amounts)
    } catch (error) {
      this.#payment.charge(Math.ceil(this.#payment.price))
      warn(`${(error as Error).message}, so the call costs its maximum`)
    }
  }

  /** Silence counts as a charge of 0. Without any charge, a buyer who has left would owe the maximum. */
  #charge(amounts: readonly string[] = ['0']): void {
    for (const amount of amounts) {
      try {
        this.#payment.charge(amount)
      } catch (cause) {
        throw new Error(`Mupib-Charge is ${JSON.stringify(amount)}, which is no amount such as 0.0003EUR`, { cause })
      }
    }
  }
}
