// The tokens of a user who cheats. It signs payments that no wallet would sign: with tokens that were spent before (even
// in a payment still in flight), altered tokens and forged ones.
import { randomInt } from 'node:crypto'
import { bytesOfHex } from '../../proto/bytes.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import type { SigningKey } from '../../proto/crypto/keys.ts'
import { MupibError } from '../../proto/errors.ts'
import { type HolderPayment, type PaymentHeading, paymentDigest } from '../../proto/payment/payment.ts'
import type { LooseToken } from '../../proto/token.ts'
import { groupDigest, signPayload, signToken } from '../../proto/token.ts'
import { tokensSpentAgain } from '../paper/double-spend.ts'
import type { Behaviour, Purchase } from './trace/trace.ts'

/** A signed payment with its digest. */
export interface LoosePayment extends HolderPayment {
  readonly digest: Digest
}

/** A payment, and those of its tokens that it is the first to spend. */
export interface MadePayment {
  readonly payment: LoosePayment
  readonly taken: readonly LooseToken[]
}

/**
 * Returns a purchase with what its payment really did. A purse can spend again only what it has spent before, so a
 * user's first double spend is honest. And no vendor presents a purse's payment twice.
 */
export function asMade(purchase: Purchase, { payment, taken }: MadePayment): Purchase {
  const { doubleSpends = payment.tokens.length, ...plain } = purchase
  const again = payment.tokens.length - taken.length
  if (again === 0) return { ...plain, behaviour: 'honest' }
  return purchase.behaviour === 'double-spend' && again < doubleSpends ? { ...plain, doubleSpends: again } : purchase
}

// Higher than any bank's publication numbers, so that forged tokens belong to no publication.
const forgedPublicationMin = 2 ** 40

export class Purse {
  readonly key: SigningKey
  readonly #network: Digest
  readonly #free: LooseToken[] = []
  /** Tokens of payments that are in flight or delivered, newest last. */
  #spent: LooseToken[] = []
  readonly #spentAgain = new Set<LooseToken>()

  constructor(network: Digest, key: SigningKey) {
    this.#network = network
    this.key = key
  }

  get balance(): number {
    return this.#free.length
  }

  /** The token that was spent last. */
  get spentLast(): LooseToken | undefined {
    return this.#spent.at(-1)
  }

  /** Adds tokens. */
  add(tokens: readonly LooseToken[]): void {
    this.#free.push(...tokens)
  }

  /** Removes tokens. Throws `insufficient_tokens`. */
  take(count: number): LooseToken[] {
    const { length } = this.#free
    if (length < count) throw new MupibError('insufficient_tokens', `${count} tokens are needed and ${length} are free`)
    return this.#free.splice(0, count)
  }

  /** Signs a payment of `count` tokens; `bad` of them are spent again (by default all) or forged (by default one). */
  pay(behaviour: Behaviour, count: number, heading: PaymentHeading, bad?: number): MadePayment {
    const { tokens, taken } = this.#tokensFor(behaviour, count, bad)
    this.#spent.push(...taken)
    return { payment: this.sign(tokens, heading), taken }
  }

  /** Recovers the tokens of a declined payment, except those that another payment has spent since. */
  returnTokens({ taken }: MadePayment): void {
    const back = new Set(taken.filter(token => !this.#spentAgain.has(token)))
    this.#spent = this.#spent.filter(token => !back.has(token))
    this.#free.push(...back)
  }

  #tokensFor(
    behaviour: Behaviour,
    count: number,
    bad: number | undefined,
  ): { tokens: readonly LooseToken[]; taken: readonly LooseToken[] } {
    switch (behaviour) {
      case 'honest':
      case 'replay': {
        const taken = this.take(count)
        return { tokens: taken, taken }
      }
      case 'double-spend': {
        const again = tokensSpentAgain(this.#spent, bad ?? count, count)
        for (const token of again) this.#spentAgain.add(token)
        const taken = this.take(count - again.length)
        return { tokens: [...again, ...taken], taken }
      }
      case 'altered': {
        const taken = this.take(count)
        const model = taken.pop()!
        this.#free.unshift(model)
        return { tokens: [...taken, alter(model)], taken }
      }
      case 'forged': {
        const taken = this.take(count)
        const models = taken.splice(0, bad ?? 1)
        this.#free.unshift(...models)
        return { tokens: [...models.map(model => this.forge(model)), ...taken], taken }
      }
    }
  }

  /** Makes a token of a publication that does not exist, signed by the holder instead of the bank. */
  forge({ group }: LooseToken): LooseToken {
    const made = { ...group, publication: forgedPublicationMin + randomInt(2 ** 30) }
    return { group: made, index: 0, signature: signToken(groupDigest(bytesOfHex(this.#network), made), 0, this.key) }
  }

  sign(tokens: readonly LooseToken[], heading: PaymentHeading): LoosePayment {
    const digest = paymentDigest(this.#network, { ...heading, tokens })
    return { ...heading, tokens, digest, signature: signPayload(digest, this.key) }
  }
}

const dayMs = 86_400_000

/** Extends a token's life by a day, which invalidates the bank's signature. */
export function alter(token: LooseToken): LooseToken {
  const { payBy, expiry } = token.group
  return { ...token, group: { ...token.group, payBy: payBy + dayMs, expiry: expiry + dayMs } }
}
