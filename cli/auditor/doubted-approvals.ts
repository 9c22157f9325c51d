// Approvals that a vendor shows under a revoked or expired key, for payments that the auditor has given up. A lost store
// may have signed them, but whoever has that key can sign more at any time. So they change neither the answer nor the
// books until the operator has them paid (frozen-transfers.ts).
import { toHex } from '../../proto/bytes.ts'
import type { Certificate } from '../../proto/certificates.ts'
import type { Digest } from '../../proto/hash.ts'
import type { Authorizations } from './authorizations.ts'
import type { Change, Context } from './context.ts'
import type { BlockOf, DoubtedApproval } from './money-store.ts'
import type { Settling } from './settling.ts'

/** A thief's vendor must not make the list too long to be sent. */
export const listedOfVendorMax = 1_000

export class DoubtedApprovals {
  readonly #context: Context
  readonly #settling: Settling
  readonly #authorizations: Authorizations
  /** Those that are being written. */
  readonly #recent = new Map<Digest, DoubtedApproval>()

  constructor(context: Context, settling: Settling, authorizations: Authorizations) {
    this.#context = context
    this.#settling = settling
    this.#authorizations = authorizations
  }

  /** Returns whether there is anything to note about an approval of this payment. */
  isNew(payload: Digest): boolean {
    return !this.#known(payload) && !this.#settling.isSettled(payload)
  }

  /** `worth` is the payment's, in minor units. */
  note(payload: Digest, { name, facts }: Certificate, worth: bigint): Change {
    this.#context.log({ kind: 'approval_doubted', payload, vendor: name })
    return this.#put({ payload, vendor: toHex(facts.publicKey), vendorName: name, worth, isCancelled: false })
  }

  /** Returns the one for a payment, if it awaits a ruling. */
  open(payload: Digest): DoubtedApproval | undefined {
    const doubted = this.#known(payload)
    return doubted && !doubted.isCancelled && !this.#settling.isSettled(payload) ? doubted : undefined
  }

  /** Returns those that await a ruling, up to a limit for each vendor. */
  async list(): Promise<DoubtedApproval[]> {
    const byVendor = new Map<string, DoubtedApproval[]>()
    for await (const doubted of this.#context.money.doubtedApprovals()) {
      const listed = byVendor.get(doubted.vendorName) ?? []
      byVendor.set(doubted.vendorName, listed)
      if (listed.length < listedOfVendorMax && this.open(doubted.payload)) listed.push(doubted)
    }
    return [...byVendor.values()].flat()
  }

  /** Approves and settles the payment, which these blocks may hold. It goes into no other: its user may have the tokens back. */
  pay(doubted: DoubtedApproval, blocks: readonly BlockOf[]): Change[] {
    return [
      this.#authorizations.rule(doubted.payload, { answer: 'approved' }),
      this.#settling.restore(doubted),
      { operations: blocks.map(({ user, number }) => this.#context.money.putStaleBooks(user, number, true)) },
    ]
  }

  /** The bank is not told: a recovery would take even a transfer of nothing for an approval. */
  cancel(doubted: DoubtedApproval): Change {
    return this.#put({ ...doubted, isCancelled: true })
  }

  #known(payload: Digest): DoubtedApproval | undefined {
    return this.#recent.get(payload) ?? this.#context.money.doubtedApproval(payload)
  }

  #put(doubted: DoubtedApproval): Change {
    this.#recent.set(doubted.payload, doubted)
    const done = (): void => {
      if (this.#recent.get(doubted.payload) === doubted) this.#recent.delete(doubted.payload)
    }
    return { operations: [this.#context.money.putDoubtedApproval(doubted)], done }
  }
}
