// The first paper's purchase model (section 7.1). In each time slot, each user buys one product of one vendor with a
// fixed probability. With probability q, each token is a double spend; or, in the other reading, each transaction has
// one double-spent token.
import { SeededRandom } from '../shared/random.ts'

export interface PurchaseModel {
  /** Probability that a user buys in a slot (f). */
  readonly frequency: number
  /** The cost of each vendor's product, in tokens. A buyer chooses a vendor uniformly. */
  readonly costs: readonly number[]
  /** q. */
  readonly doubleSpendRate: number
  /**
   * Whether q is the probability for each token, or for each transaction, which then reuses one token (Proposition 2).
   */
  readonly per: 'token' | 'transaction'
}

export interface DrawnPurchase {
  readonly slot: number
  /** Numbered from 0, as vendors are. */
  readonly user: number
  readonly vendor: number
  readonly tokens: number
  /** How many tokens the buyer wants to reuse. It reuses fewer if it has not spent that many yet. */
  readonly doubleSpends: number
}

// Odd constants that keep the streams of neighbouring seeds and users apart; the generator scrambles the sum.
export const streamSeed = (seed: number, user: number): number =>
  (Math.imul(seed, 0x9e3779b1) + Math.imul(user + 1, 0x85ebca77)) >>> 0

/**
 * One user's purchases, slot by slot. What is drawn depends on seed and user alone, not on W, trust model or rate, so that runs with one seed
 * differ only by what is compared.
 */
export class PurchaseDraws {
  readonly #model: PurchaseModel
  readonly #user: number
  readonly #random: SeededRandom
  #slot = 0

  constructor(model: PurchaseModel, seed: number, user: number) {
    this.#model = model
    this.#user = user
    this.#random = new SeededRandom(streamSeed(seed, user))
  }

  /** What is bought in the next slot, if anything. */
  next(): DrawnPurchase | undefined {
    const slot = this.#slot++
    const { frequency, costs } = this.#model
    if (this.#random.fraction() >= frequency) return undefined
    const vendor = this.#random.between(0, costs.length - 1)
    const tokens = costs[vendor]!
    return { slot, user: this.#user, vendor, tokens, doubleSpends: this.#doubleSpends(tokens) }
  }

  #doubleSpends(tokens: number): number {
    const { doubleSpendRate, per } = this.#model
    let count = 0
    for (let draw = per === 'token' ? tokens : 1; draw > 0; draw--)
      if (this.#random.fraction() < doubleSpendRate) count++
    return count
  }
}

/** All purchases of so many users, slot by slot. */
export function drawPurchases(model: PurchaseModel, users: number, slots: number, seed: number): DrawnPurchase[] {
  const draws = Array.from({ length: users }, (_, user) => new PurchaseDraws(model, seed, user))
  const purchases: DrawnPurchase[] = []
  for (let slot = 0; slot < slots; slot++)
    for (const user of draws) {
      const purchase = user.next()
      if (purchase) purchases.push(purchase)
    }
  return purchases
}
