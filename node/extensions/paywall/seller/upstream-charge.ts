// Reads what an upstream says that a call with the price `upTo` has cost: `Mupib-Charge`, as a header or a trailer.
//
// The buyer never sees that field, and cannot send it. Its value is an amount such as `0.0003EUR`, `250micro` or `2`.
// - A header that is no amount gives the buyer 502, free of charge.
// - A trailer that is missing or is no amount adds nothing, and the proxy warns.
// - With both, the call costs their sum if `Trailer: Mupib-Charge` has announced the trailer, and else the header's
//   amount. An upstream should always announce it, because a proxy in between may drop a trailer.
import type { IncomingMessage } from 'node:http'
import type { Readable } from 'node:stream'
import type { Charges } from '../../tabs/paywall/charges.ts'

export const chargeField = 'mupib-charge'

/** How the proxy learns what a call with the price `upTo` costs. */
export interface CostReader {
  /** Whether the proxy has to go on reading after the buyer has left, because the cost is still to come. */
  readonly readsOn: boolean
  /** Returns the body for the buyer, and may change its headers. Has charged when that body ends. Throws for a faulty head. */
  read(answer: IncomingMessage, headers: Record<string, unknown>): Readable
  /** Charges for an answer that the proxy will not read to its end. */
  stop(): void
}

const announcesTrailer = ({ headers }: IncomingMessage): boolean =>
  (headers.trailer ?? '')
    .toLowerCase()
    .split(/\s*,\s*/)
    .includes(chargeField)

export const namesCharge = (answer: IncomingMessage): boolean =>
  answer.headers[chargeField] !== undefined || announcesTrailer(answer)

export class UpstreamCharge implements CostReader {
  readsOn = true
  readonly #charges: Charges
  readonly #warn: (message: string) => void

  constructor(charges: Charges, warn: (message: string) => void) {
    this.#charges = charges
    this.#warn = warn
  }

  read(answer: IncomingMessage): Readable {
    const { headers, headersDistinct } = answer
    const isAnnounced = announcesTrailer(answer)
    this.readsOn = headers['transfer-encoding'] !== undefined && (isAnnounced || headers[chargeField] === undefined)
    this.#charge(headersDistinct[chargeField])
    this.#charges.isDue = this.readsOn
    if (this.readsOn) answer.once('end', () => this.#chargeTrailer(answer.trailersDistinct[chargeField], isAnnounced))
    return answer
  }

  stop(): void {}

  #chargeTrailer(amounts: readonly string[] | undefined, isAnnounced: boolean): void {
    if (!amounts && isAnnounced) return void this.#warn('the announced trailer Mupib-Charge is missing')
    // A buyer who has left owes no more than one who has stayed.
    this.#charges.isDue = false
    try {
      this.#charge(amounts)
    } catch (error) {
      this.#warn(`${(error as Error).message}, so that trailer is not charged`)
    }
  }

  #charge(amounts: readonly string[] = []): void {
    for (const amount of amounts) {
      try {
        this.#charges.add(amount)
      } catch (cause) {
        throw new Error(`Mupib-Charge is ${JSON.stringify(amount)}, which is no amount such as 0.0003EUR`, { cause })
      }
    }
  }
}
