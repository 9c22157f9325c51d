// Transfers that the auditor owes only because of an approval, a transfer or a block under a key that is revoked by now.
// A lost store may have signed it, or a thief. Nothing tells them apart, so the operator has each paid or cancelled.
import { toHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Digest } from '../../proto/hash.ts'
import type { Context } from './context.ts'
import type { BlockOf, Settlement } from './money-store.ts'
import type { Outbox } from './outbox.ts'
import type { Settling } from './settling.ts'
import { bookedOf, signedOf, transactionsOf } from './store.ts'

/** A frozen transfer for people. Amounts in minor units. */
export interface FrozenTransfer {
  readonly payment: Digest
  readonly vendor: string
  readonly amount: bigint
  /** What the payment's tokens have brought; undefined while no decided block has it. */
  readonly received: bigint | undefined
}

export type Ruling = 'pay' | 'cancel'

/** `paid_already`: a bank had carried out a transfer for the payment, so that one is booked. */
export type Ruled = 'released' | 'cancelled' | 'paid_already'

/** A block that has a payment, and what its tokens have brought there, in minor units. */
type Decided = BlockOf & { readonly received: bigint }

export class FrozenTransfers {
  readonly #context: Context
  readonly #outbox: Outbox
  readonly #settling: Settling

  constructor(context: Context, outbox: Outbox, settling: Settling) {
    this.#context = context
    this.#outbox = outbox
    this.#settling = settling
  }

  async list(): Promise<FrozenTransfer[]> {
    const frozen = this.#outbox.frozen()
    const decided = await this.#decided(frozen)
    return frozen.map(({ payload, vendorName, transfer }) => ({
      payment: payload,
      vendor: vendorName,
      amount: transfer!.statement.amount,
      received: decided.get(payload)!.reduce<bigint | undefined>((sum = 0n, { received }) => sum + received, undefined),
    }))
  }

  /**
   * Has a frozen transfer sent to its bank after all, or takes it out of the books. Throws `not_found`, and what asking
   * the bank throws: what that has paid for the payment belongs in the books, whatever the ruling.
   */
  async rule(payment: Digest, ruling: Ruling): Promise<Ruled> {
    const settlement = this.#outbox.frozen().find(({ payload }) => payload === payment)
    if (!settlement) throw notFrozen(payment)
    const paid = await this.#outbox.paidFor(settlement)
    const ruled = paid ? 'paid_already' : ruling === 'pay' ? 'released' : 'cancelled'
    const blocks = ruled === 'released' ? undefined : await this.#blocksOf(settlement)
    // another ruling may have come first
    const taken = this.#outbox.takeOut(settlement)
    if (!taken) throw notFrozen(payment)
    const change = blocks ? this.#settling.replace(settlement, paid, blocks) : this.#settling.release(settlement)
    await this.#context.write([taken, change])
    this.#context.log({ kind: 'transfer_unfrozen', payload: payment, ruled })
    // a command that has opened the store itself would close it before the bank knows
    await this.#outbox.settled()
    return ruled
  }

  /** Returns the blocks whose books count the transfer, and all that were being decided during the search. */
  async #blocksOf(settlement: Settlement): Promise<BlockOf[]> {
    const user = this.#userOf(settlement)
    const next = (): number => (this.#context.store.user(user)?.last.number ?? 0) + 1
    const first = next()
    const found = (await this.#decided([settlement])).get(settlement.payload)!
    return [...found, ...Array.from({ length: next() - first + 1 }, (_, at) => ({ user, number: first + at }))]
  }

  #userOf({ payload }: Settlement): string {
    return toHex(this.#context.store.payments.presented(payload)!.payment.holder)
  }

  /** Finds the payments in the blocks of their users: an approval names no later block, and a thief may repeat them. */
  async #decided(frozen: readonly Settlement[]): Promise<Map<Digest, Decided[]>> {
    const { money, store } = this.#context
    const found = new Map(frozen.map(({ payload }): [Digest, Decided[]] => [payload, []]))
    for (const user of new Set(frozen.map(settlement => this.#userOf(settlement))))
      for await (const { number } of money.blockBooks(user)) {
        const kept = store.blockAnswer(user, number)!
        const transactions = transactionsOf(kept)
        const paidFor = new Set(bookedOf(kept, transactions))
        for (const verdict of signedOf(kept, transactions))
          found
            .get(verdict.payload)
            ?.push({ user, number, received: paidFor.has(verdict) ? this.#settling.consumedIn(verdict) : 0n })
      }
    return found
  }
}

const notFrozen = (payment: Digest): MupibError =>
  new MupibError('not_found', `no transfer for payment ${payment} is frozen`, {
    hint: '"mupib auditor frozen list" lists them',
  })
