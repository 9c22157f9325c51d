// Has vendors refund some delivered purchases through their tills: whole, in part, or a part and then the rest. They
// repeat refunds, as they would after a lost answer, and that must change nothing, also if the bank was restored meanwhile.
import { setMaxListeners } from 'node:events'
import { atMost } from '../../node/platform/runtime/timers.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { MupibError } from '../../proto/errors.ts'
import { actorNamed, type NetworkFiles } from '../network/folders.ts'
import { SeededRandom } from '../shared/random.ts'
import { tillOperator } from './network-client.ts'
import { type Outcome, unlessBug } from './shopper.ts'

/** Without an amount, all that is left of the price. */
interface RefundRequest {
  readonly amount?: bigint
  readonly reference?: string
}

/** A purchase that its vendor has tried to refund. Amounts in minor units. */
export interface RefundedSale {
  readonly payment: Digest
  readonly vendor: string
  readonly requests: readonly RefundRequest[]
  /** What the buyer gets if the bank carries out all requests. */
  readonly asked: bigint
  /** The total refund that the bank confirmed at the end; 0 if it did not answer. */
  confirmed: bigint
}

/** How long the last repeats may take, in milliseconds. A till waits for longer if a payment is never redeemed. */
const repeatMs = 3_000

export class Refunder {
  readonly sales: RefundedSale[] = []
  /** Payment and place of each request that the bank has confirmed. */
  readonly #confirmed = new Set<string>()
  readonly #files: NetworkFiles
  readonly #share: number
  readonly #random: SeededRandom
  readonly #ending = new AbortController()
  readonly #underWay: Promise<unknown>[] = []

  constructor(files: NetworkFiles, share: number, seed: number) {
    this.#files = files
    this.#share = share
    this.#random = new SeededRandom(seed)
    setMaxListeners(0, this.#ending.signal)
  }

  /** Begins to refund a purchase of an honest user, if it is drawn. */
  see({ result, payment, purchase: { vendor, price } }: Outcome): void {
    if (result !== 'delivered' || !payment || this.#random.fraction() >= this.#share) return
    const part = { amount: BigInt(this.#random.between(1, Number(price))), reference: 'part' }
    const requests = this.#random.pick<RefundRequest[]>([[{}], [part], [part, part], [part, {}, {}]])
    const asked = requests.every(request => request === part) ? part.amount : price
    const sale = { payment, vendor, requests, asked, confirmed: 0n }
    this.sales.push(sale)
    this.#begin(this.#send(sale))
  }

  #begin(work: Promise<unknown>): void {
    // Avoid an unhandled rejection: `close` rethrows the failure.
    work.catch(() => {})
    this.#underWay.push(work)
  }

  /** Sends a sale's requests in order. Returns the sum of its refunds by the last answer; 0 if none came. */
  async #send({ payment, vendor, requests }: RefundedSale): Promise<bigint> {
    const { signal } = this.#ending
    let refunded = 0n
    for (const [at, request] of requests.entries())
      try {
        const till = tillOperator(this.#files, actorNamed(this.#files, vendor), { signal })
        const wasConfirmed = this.#confirmed.has(`${payment} ${at}`)
        const result = await till<{ refunded: string; state: string }>('POST', `/sales/${payment}/refunds`, request)
        if (wasConfirmed && result.state !== 'repeated')
          throw new MupibError('bug', `the bank had lost a confirmed refund of ${payment}`)
        this.#confirmed.add(`${payment} ${at}`)
        refunded = BigInt(result.refunded)
      } catch (error) {
        // Faults, an empty account or a buyer at another bank all fail a refund. The books show whether money has moved.
        unlessBug(error)
      }
    return refunded
  }

  /**
   * Repeats all refunds after the faults, and aborts those that still wait after `repeatMs`. Rethrows any bug that a
   * refund hit.
   */
  async finish(): Promise<void> {
    const repeats = this.sales.map(async sale => {
      sale.confirmed = await this.#send(sale)
    })
    this.#begin(Promise.all(repeats))
    await atMost(repeatMs, Promise.allSettled(repeats))
    await this.close()
  }

  async close(): Promise<void> {
    this.#ending.abort()
    await Promise.all(this.#underWay.splice(0))
  }
}
