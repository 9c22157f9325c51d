// One user's account at a simulated auditor, using the real auditor's rules for trust and risk. The ledger is reduced
// to one rule: a reused token is a duplicate and is charged to the user. Every other token is valid, and is consumed
// unless its payment is pending in a block with an invalid token.

import {
  createUserState,
  type OpenBlock,
  type PaymentFacts,
  type QueueEffect,
  step,
  type UserEvent,
  type UserState,
} from '../../node/auditor/authorization/rules.ts'
import { type BlockRisk, blockRisk } from '../../node/auditor/settlement/risk.ts'
import { zeroDigest } from '../../proto/crypto/hash.ts'
import { applyBlock, type CurveTerms, initialTrust, type TrustState } from '../../proto/trust/trust.ts'
import type { TokenVerdict, TransactionVerdict } from '../../proto/verdict.ts'
import { spentAgainCount } from './double-spend.ts'

/** A purchase as the account keeps it. */
export interface AccountPurchase {
  readonly tokens: number
  /**
   * How many of the tokens are reused, altered or forged. The ledger will find them invalid and charge them to the
   * user.
   */
  readonly invalid: number
  answer: 'approved' | 'declined' | undefined
  hasWaited: boolean
  reason: string | undefined
}

/** A block's verdict, as far as a simulation counts it; risk and loss in ten-thousandths of a token's value. */
export interface DecidedBlock extends BlockRisk {
  readonly tokens: number
}

/** How the auditor treats a user. */
export interface AccountRules {
  readonly terms: CurveTerms
  /** ρ in basis points. */
  readonly withholdingBp: number
  /** Share of W in basis points at which a queue is checked early; 10,000 checks at W alone. */
  readonly earlyBp: number
}

export class Account {
  readonly #rules: AccountRules
  readonly #purchases: AccountPurchase[] = []
  #state: UserState<AccountPurchase>
  #trustState: TrustState
  /** Tokens that delivered payments were the first to spend. */
  #spent = 0
  #exposure = 0
  #largestExposure = 0

  constructor(rules: AccountRules) {
    this.#rules = rules
    this.#trustState = initialTrust(rules.terms)
    const early = rules.earlyBp < wholeBp ? { shareBp: rules.earlyBp } : undefined
    const { w0 } = rules.terms
    const limit = { amount: BigInt(w0), w0 }
    this.#state = createUserState({ number: 0, digest: zeroDigest }, this.#trustState.blockSize, limit, early)
  }

  get trustState(): TrustState {
    return this.#trustState
  }

  /**
   * The most tokens that were ever accepted for delivered goods but not yet decided. The auditor could have lost that
   * many at once.
   */
  get largestExposure(): number {
    return this.#largestExposure
  }

  /**
   * Presents a payment of `tokens` tokens. Up to `doubleSpends` of them are reused, and `bad` are altered or forged.
   */
  buy(tokens: number, doubleSpends: number, bad = 0): AccountPurchase {
    const invalid = bad + spentAgainCount(this.#spent, doubleSpends, tokens)
    const purchase: AccountPurchase = { tokens, invalid, answer: undefined, hasWaited: false, reason: undefined }
    const digest = String(this.#purchases.push(purchase) - 1)
    const never = Number.MAX_SAFE_INTEGER
    const worth = new Map([['bank', BigInt(tokens)]])
    const facts: PaymentFacts = { tokens, worth, groups, deadline: never, payBy: never }
    this.#apply({ type: 'present', digest, facts, payment: purchase, now: 0 })
    this.#noteExposure()
    return purchase
  }

  /** Decides the open block, and every block that follows from it, until none is open. */
  decide(onBlock: (block: DecidedBlock) => void): void {
    for (let block = this.#state.block; block; block = this.#state.block) onBlock(this.#decideBlock(block))
  }

  #decideBlock({ pending, payments, tokens }: OpenBlock<AccountPurchase>): DecidedBlock {
    const purchases = payments.map(({ payment }) => payment)
    const charged = sum(purchases, ({ invalid }) => invalid)
    const isReleased = pending && charged > 0
    const transactions = purchases.map((purchase, at) =>
      verdictOn(purchase, at, isReleased && at === purchases.length - 1),
    )
    this.#trustState = applyBlock(this.#rules.terms, this.#trustState, charged)
    this.#apply({ type: 'decided', digest: zeroDigest, transactions, now: 0 })
    const settled = purchases.filter(({ answer }) => answer === 'approved')
    this.#exposure -= sum(settled, purchase => purchase.tokens)
    this.#apply({ type: 'trust', blockSize: this.#trustState.blockSize, now: 0 })
    this.#noteExposure()
    return { tokens, ...blockRisk(settled, { tokenValue: 1n, withholdingBp: this.#rules.withholdingBp }) }
  }

  #apply(event: UserEvent<AccountPurchase>): void {
    const { state, effects } = step(this.#state, event)
    this.#state = state
    for (const effect of effects) this.#note(effect)
  }

  #note(effect: QueueEffect<AccountPurchase>): void {
    if (effect.type === 'settle') {
      const { tokens, invalid } = effect.payment.payment
      this.#spent += tokens - invalid
      this.#exposure += tokens
    }
    if (effect.type !== 'answer') return
    const purchase = this.#purchases[Number(effect.digest)]!
    const { answer, reason } = effect.answer
    if (answer === 'pending') {
      purchase.hasWaited = true
      return
    }
    purchase.answer = answer
    purchase.reason = reason
  }

  #noteExposure(): void {
    this.#largestExposure = Math.max(this.#largestExposure, this.#exposure)
  }
}

const wholeBp = 10_000
const groups: readonly string[] = ['tokens']

const sum = <T>(items: readonly T[], of: (item: T) => number): number =>
  items.reduce((total, item) => total + of(item), 0)

const place = { bank: zeroDigest, publication: 1, index: 0 } as const
const valid = { ...place, verdict: '11', reason: 'valid', charged: false, firstUse: undefined } as const
const consumed: TokenVerdict = { ...valid, use: 'consumed' }
const released: TokenVerdict = { ...valid, use: 'released' }
const duplicate: TokenVerdict = {
  ...place,
  verdict: '10',
  reason: 'duplicate',
  use: 'none',
  charged: true,
  firstUse: { record: zeroDigest, transaction: 0, payload: zeroDigest },
}

function verdictOn({ tokens, invalid }: AccountPurchase, index: number, isReleased: boolean): TransactionVerdict {
  const good = isReleased ? released : consumed
  return {
    index,
    payload: zeroDigest,
    signature: new Uint8Array(64),
    pending: isReleased,
    tokens: Array<TokenVerdict>(tokens).fill(good).fill(duplicate, 0, invalid),
  }
}
