// Changes settlements outside the ordinary path: restores those of a lost store, and carries out rulings on frozen ones.
//
// Limit: If a thief has submitted a payment that the auditor had declined, the auditor repays the user when it recovers
// with its store and a new key. It does not do so for a payment that it declined as `store_lost`, or for a block that
// it adopted before the revocation. It can lose that money twice: if the user also buys on credit with those tokens, or
// if the auditor then loses its store. A thief of a later key can have any payment under the revoked key repaid.
import { toHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { SignedStatement, Transfer } from '../../../proto/statements.ts'
import type { AuditorContext, Change } from '../context.ts'
import type { BlockOf, Settlement } from '../settlement/money-tables.ts'
import { isRoundedShare, type VendorTotals, wholeShareOf } from '../settlement/rules.ts'
import type { Settlements } from '../settlement/settlements.ts'

/** What is known about a payment that a lost store had settled. */
interface RestoredPayment {
  readonly payload: Digest
  /** Public key in hex. */
  readonly vendor?: string
  readonly vendorName?: string
  readonly replacedKeys?: Settlement['replacedKeys']
  readonly worth: bigint
  readonly transfer?: SignedStatement<Transfer> | undefined
  /** A transfer that its bank may have paid. A new one goes to the same bank, which pays once for a payment. */
  readonly perhapsPaid?: Transfer | undefined
  /** True if the bank has carried out the transfer. */
  readonly isPaid?: boolean
  readonly shownUnder?: Settlement['shownUnder']
  readonly perhapsPaidAt?: Settlement['perhapsPaidAt']
}

/** What a ruling clears in a settlement. */
const undoubted = { shownUnder: undefined, perhapsPaidAt: undefined }

export class Corrections {
  readonly #context: AuditorContext
  readonly #settlements: Settlements

  constructor(context: AuditorContext, settlements: Settlements) {
    this.#context = context
    this.#settlements = settlements
  }

  /**
   * Restores a payment that a lost store had settled, from what is known so far: the ledger and the bank supply their
   * parts first, and the vendor its part later. The vendor is due the amount of the transfer that the auditor signed
   * then. If nobody has that transfer, the vendor is due its share rounded down, because the running total that decided
   * the rounding is lost.
   */
  restore(restored: RestoredPayment): Change {
    const { payload, vendor = '', vendorName = '', worth, transfer: shown, isPaid = false } = restored
    const { withholdingBp } = this.#context.home.own
    const before = this.#settlements.find(payload)
    const transfer = before?.transfer ?? shown ?? this.#signAgain(restored)
    const amount = transfer?.statement.amount ?? 0n
    const payee = transfer ? toHex(transfer.statement.payee) : vendor
    const isNew = transfer !== undefined && before?.transfer === undefined
    const due = amount * 10_000n
    // The lost store has signed the transfer when it settled the payment.
    const time = Math.min(before?.time ?? Date.now(), transfer?.statement.time ?? Infinity)
    const about = { payload, vendor: payee, vendorName, worth, withholdingBp, due, time }
    const shownUnder = before?.transfer ? undefined : (restored.shownUnder ?? before?.shownUnder)
    const others = restored.perhapsPaidAt?.filter(bank => bank !== transfer?.statement.bank) ?? []
    const perhapsPaidAt = isNew && !shown && !isPaid && others.length > 0 ? others : undefined
    const settlement = { ...about, transfer, shownUnder, perhapsPaidAt, replacedKeys: restored.replacedKeys }
    const { operations, done } = this.#settlements.amend(
      settlement,
      isNew ? this.#totalsWith(payee, amount) : undefined,
      isNew && !isPaid,
    )
    const paid =
      isNew && isPaid ? [this.#context.money.putTransferred(payload, transfer.statement.bank, Date.now())] : []
    return { operations: [...operations, ...paid], done }
  }

  /**
   * Signs a transfer in place of a lost one. Returns undefined if the vendor is not known yet, or its share rounds to
   * 0.
   */
  #signAgain({ payload, vendor, worth, perhapsPaid }: RestoredPayment): Settlement['transfer'] {
    const { withholdingBp } = this.#context.home.own
    const isFair = perhapsPaid && isRoundedShare(perhapsPaid.amount, worth, withholdingBp)
    const amount = isFair ? perhapsPaid.amount : wholeShareOf(worth, withholdingBp)
    if (!vendor || amount === 0n) return undefined
    return this.#settlements.sign(payload, perhapsPaid ? toHex(perhapsPaid.payee) : vendor, amount, perhapsPaid?.bank)
  }

  /**
   * Clears the doubts on a frozen transfer and orders it again. If its bank was removed, signs a new one for the
   * auditor's current bank.
   */
  release(frozen: Settlement): Change {
    const { bank, amount } = frozen.transfer!.statement
    const isStranded = this.#context.home.members.hasEnded('bank', bank)
    const transfer = isStranded ? this.#settlements.sign(frozen.payload, frozen.vendor, amount) : frozen.transfer
    return this.#settlements.amend({ ...frozen, ...undoubted, transfer }, undefined, true)
  }

  /**
   * Replaces a settlement's unpaid transfer, and corrects the vendor's totals and the books of `blocks`. If a bank has
   * `paid` another transfer for the payment, that one takes its place, and is ordered again in case the bank has lost
   * it (unless the bank was removed). Otherwise the auditor orders a transfer of 0, so that the bank remembers the
   * cancellation even if this store is lost.
   */
  replace(open: Settlement, paid: Settlement['transfer'], blocks: readonly BlockOf[]): Change {
    const { home, money } = this.#context
    const transfer = paid ?? this.#settlements.sign(open.payload, open.vendor, 0n)
    const { bank, amount, payee } = transfer.statement
    const vendor = toHex(payee)
    const ordered = open.transfer?.statement.amount ?? 0n
    const reduced = this.#settlements.putTotals(open.vendor, this.#totalsWith(open.vendor, -ordered))
    // Keep the fraction of a unit in the vendor's due, because later transfers may have paid it.
    const due = open.due + (amount - ordered) * 10_000n
    const settlement = { ...open, vendor, due, transfer, ...undoubted }
    const isOpen = !home.members.hasEnded('bank', bank)
    const { operations, done } = this.#settlements.amend(settlement, this.#totalsWith(vendor, amount), isOpen)
    return {
      operations: [
        reduced,
        ...operations,
        ...blocks.map(({ user, number }) => money.putStaleBooks(user, number, true)),
      ],
      done,
    }
  }

  /** Returns a vendor's totals with `amount` minor units added to both due and paid. */
  #totalsWith(vendor: string, amount: bigint): VendorTotals {
    const { due, paid } = this.#settlements.totalsOf(vendor)
    return { due: due + amount * 10_000n, paid: paid + amount }
  }
}
