// Transfers that the auditor owes only because a vendor has shown something signed under a key that is revoked by now.
// A lost store may have signed it, or a thief. Nothing tells them apart, so the operator has each paid or cancelled.
import { toHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Digest } from '../../proto/hash.ts'
import type { Context } from './context.ts'
import type { BlockOf, Settlement } from './money-store.ts'
import type { Outbox } from './outbox.ts'
import type { Settling } from './settling.ts'
import { signedOf } from './store.ts'

/** A frozen transfer for people. Amounts in minor units. */
export interface FrozenTransfer {
  readonly payment: Digest
  readonly vendor: string
  readonly amount: bigint
  /** What the payment's tokens have brought; undefined while no decided block has it. */
  readonly received: bigint | undefined
}

export type Ruling = 'pay' | 'cancel'

/** `paid_already`: the bank had carried it out before it was frozen, so there was nothing to cancel. */
export type Ruled = 'released' | 'cancelled' | 'paid_already'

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
      received: decided.get(payload)?.received,
    }))
  }

  /**
   * Has a frozen transfer sent to its bank after all, or takes it out of the books for good. Throws `not_found`, and
   * what asking the bank throws: one that it has carried out must stay in the books.
   */
  async rule(payment: Digest, ruling: Ruling): Promise<Ruled> {
    const settlement = this.#outbox.frozen().find(({ payload }) => payload === payment)
    if (!settlement) throw notFrozen(payment)
    const isCancelled = ruling === 'cancel' && !(await this.#outbox.isPaid(settlement))
    const blocks = isCancelled ? await this.#blocksOf(settlement) : []
    // another ruling may have come first
    const taken = this.#outbox.takeOut(settlement)
    if (!taken) throw notFrozen(payment)
    const change = isCancelled ? this.#settling.cancel(settlement, blocks) : this.#settling.release(settlement)
    await this.#context.write([taken, change])
    const ruled = isCancelled ? 'cancelled' : ruling === 'pay' ? 'released' : 'paid_already'
    this.#context.log({ kind: 'transfer_unfrozen', payload: payment, ruled })
    return ruled
  }

  /** Returns the block whose books count the transfer, or else all that were being decided during the search. */
  async #blocksOf(settlement: Settlement): Promise<BlockOf[]> {
    const user = this.#userOf(settlement)
    const next = (): number => (this.#context.store.user(user)?.last.number ?? 0) + 1
    const first = next()
    const found = (await this.#decided([settlement])).get(settlement.payload)
    return found ? [found] : Array.from({ length: next() - first + 1 }, (_, at) => ({ user, number: first + at }))
  }

  #userOf({ payload }: Settlement): string {
    return toHex(this.#context.store.payments.presented(payload)!.payment.holder)
  }

  /** Finds the payments in the blocks of their users. An approval names no block that came after it. */
  async #decided(frozen: readonly Settlement[]): Promise<Map<Digest, BlockOf & { received: bigint }>> {
    const { money, store } = this.#context
    const wanted = new Set(frozen.map(({ payload }) => payload))
    const found = new Map<Digest, BlockOf & { received: bigint }>()
    for (const user of new Set(frozen.map(settlement => this.#userOf(settlement))))
      for await (const { number } of money.blockBooks(user))
        for (const verdict of signedOf(store.blockAnswer(user, number)!))
          if (wanted.delete(verdict.payload))
            found.set(verdict.payload, { user, number, received: this.#settling.consumedIn(verdict) })
    return found
  }
}

const notFrozen = (payment: Digest): MupibError =>
  new MupibError('not_found', `no transfer for payment ${payment} is frozen`, {
    hint: '"mupib auditor frozen list" lists them',
  })
