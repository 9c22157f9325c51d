// Transfers that wait for the operator, because the auditor cannot tell whether it owes them:
// - It would owe them only because of an approval, a transfer or a block under a key that is revoked by now. A lost store
//   may have signed that, or a thief.
// - A bank that a recovery has not asked may have paid for the same payment (unasked-banks.ts).
// - Their bank was removed before it had confirmed them.
// Approvals that were shown only after the revocation (doubted-approvals.ts) are listed and ruled on here as well.
//
// Limit: After a bank's key is revoked, an auditor resends all its orders. If one of the auditor's own keys was revoked
// too, some of its old transfers then show as frozen. `frozen pay` pays none of them twice.

import { toHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { amountText, type Knowledge } from '../../party/currency.ts'
import { consumedIn, withValues } from '../authorization/token-value.ts'
import type { AuditorContext } from '../context.ts'
import type { BlockOf, DoubtedApproval, Settlement } from '../settlement/money-tables.ts'
import type { Outbox } from '../settlement/outbox.ts'
import { wholeShareOf } from '../settlement/rules.ts'
import type { Settlements } from '../settlement/settlements.ts'
import { bookedOf, signedOf, transactionsOf } from '../store.ts'
import type { Corrections } from './corrections.ts'
import type { DoubtedApprovals } from './doubted-approvals.ts'
import { type LastPaid, lastPaid } from './last-statement.ts'
import { isShare, type Paid, paidTransfer, recallTransfers, standsFor } from './paid-transfers.ts'
import { unaskedBanksFor } from './unasked-banks.ts'

/** A frozen transfer as the operator sees it. Amounts in minor units. */
export interface FrozenTransfer {
  readonly payment: Digest
  readonly vendor: string
  readonly amount: bigint
  /** What the payment's tokens have brought; undefined while no decided block has it. */
  readonly received: bigint | undefined
  /** False for a doubted approval, which the books do not count as owed. */
  readonly isBooked: boolean
  /** Banks that may have paid for the payment without the auditor knowing. */
  readonly perhapsPaidAt: readonly string[] | undefined
}

/** `confirm`: the operator knows that a bank had paid the vendor before it was removed. */
export type Ruling = 'pay' | 'cancel' | 'confirm'

/** `paid_already`: a bank had carried out a transfer for the payment, so that one is booked. */
export type Ruled = 'released' | 'cancelled' | 'confirmed' | 'paid_already'

export type Fate = 'confirmed' | 'released' | 'unpaid' | 'left'
type Fates = Record<Fate, Pick<Payable, 'amount'>[]>

/** The operator's ruling, and what the last statements of removed banks show. */
interface Given {
  readonly ruling: Ruling
  readonly anyway: boolean
  readonly stated: LastPaid | undefined
  /** The bank whose statement the operator takes to be complete. */
  readonly believed?: string
}

type Row = Settlement | DoubtedApproval

const isBooked = (row: Row): row is Settlement => !('isCancelled' in row)

/** A block that has a payment, and what its tokens have brought there, in minor units. */
type Decided = BlockOf & { readonly received: bigint }

/** What a ruling is about: a frozen settlement, or a doubted approval with the terms that paying it would have. */
type Payable = Pick<
  Settlement,
  'payload' | 'vendor' | 'vendorName' | 'replacedKeys' | 'worth' | 'withholdingBp' | 'perhapsPaidAt'
> & {
  /** Where it is to be paid. */
  readonly bank: string
  readonly amount: bigint
}

interface FrozenTransferParts {
  readonly outbox: Outbox
  readonly settlements: Settlements
  readonly corrections: Corrections
  readonly doubted: DoubtedApprovals
}

export class FrozenTransfers {
  readonly #context: AuditorContext
  readonly #outbox: Outbox
  readonly #settlements: Settlements
  readonly #corrections: Corrections
  readonly #doubted: DoubtedApprovals
  /**
   * Transfers that `bookInstead` has ordered. Each is replaced no further, or a bank that refuses every order and shows
   * another transfer could keep the auditor busy for ever.
   */
  readonly #rebooked = new WeakSet<Paid>()

  constructor(context: AuditorContext, { outbox, settlements, corrections, doubted }: FrozenTransferParts) {
    this.#context = context
    this.#outbox = outbox
    this.#settlements = settlements
    this.#corrections = corrections
    this.#doubted = doubted
  }

  async list(): Promise<FrozenTransfer[]> {
    const rows = (await this.#rows()).map(row => ({ ...this.#payableOf(row), isBooked: isBooked(row) }))
    const decided = await this.#decided(rows.map(({ payload }) => payload))
    return rows.map(({ payload, vendorName, amount, isBooked, perhapsPaidAt }) => ({
      payment: payload,
      vendor: vendorName,
      amount,
      received: decided.get(payload)!.reduce<bigint | undefined>((sum = 0n, { received }) => sum + received, undefined),
      isBooked,
      perhapsPaidAt,
    }))
  }

  async #rows(): Promise<Row[]> {
    const doubted = await this.#doubted.list()
    return [...this.#outbox.frozen(), ...doubted]
  }

  #payableOf(row: Row): Payable {
    const { own, members } = this.#context.home
    if (!isBooked(row)) {
      const { bank, withholdingBp } = own
      return { ...row, bank, withholdingBp, amount: wholeShareOf(row.worth, withholdingBp) }
    }
    const { bank, amount } = row.transfer!.statement
    if (!members.hasEnded('bank', bank)) return { ...row, bank, amount }
    // Its bank was removed, so a lost store may have paid it again at the auditor's next bank.
    const unasked = unaskedBanksFor(this.#context, this.#context.store.payments.presented(row.payload)!.payment.time)
    return {
      ...row,
      bank,
      amount,
      perhapsPaidAt: [...new Set([...(row.perhapsPaidAt ?? []), ...(unasked ?? []), bank])],
    }
  }

  /**
   * Carries out the operator's ruling on a frozen transfer: sends it to its bank, cancels it, or books it as paid. It
   * first asks the banks, because a transfer that one has paid belongs in the books whatever the ruling. Throws
   * `not_found`, `too_early`, `conflict`, `certificate_dead`, and what asking a bank throws.
   * @param anyway continue even if another bank has been removed, does not answer, or shows a transfer that does not
   * fit
   */
  async rule(payment: Digest, ruling: Ruling, anyway = false): Promise<Ruled> {
    this.checkOwnBank()
    const { home, money } = this.#context
    const row = this.#outbox.frozen().find(({ payload }) => payload === payment) ?? money.doubtedApproval(payment)
    if (!row) throw notFrozen(payment)
    const { bank, perhapsPaidAt } = this.#payableOf(row)
    // The transfer may have been on its way to the bank when it was frozen.
    if (isBooked(row)) await this.#outbox.whenSentTo(bank)
    const stated = perhapsPaidAt && (await lastPaid(home, [payment]))
    const ruled = await this.#rule(row, { ruling, anyway, stated })
    // Wait for the bank: a command that has opened the store itself would otherwise close it before the order is sent.
    await this.#outbox.settled()
    return ruled
  }

  /** Throws `certificate_dead` if the auditor has no bank at which a ruling could be carried out. */
  checkOwnBank(): void {
    const { own, members } = this.#context.home
    if (members.hasEnded('bank', own.bank))
      throw new MupibError('certificate_dead', `${own.bank} was removed`, { hint: 'name another bank in config.json' })
  }

  /**
   * Rules on all frozen transfers that a removed bank may have paid, by its last statement. Returns them by outcome: a
   * bank has paid them (`confirmed`), no bank has (`released` with `pay`, otherwise `unpaid`), or another doubt remains
   * (`left`).
   */
  async ruleByStatement(bank: string, pay: boolean): Promise<Fates> {
    const rows = (await this.#rows()).filter(row => this.#payableOf(row).perhapsPaidAt?.includes(bank))
    const payments = rows.map(({ payload }) => payload)
    const stated = await lastPaid(this.#context.home, payments)
    const shown = stated.get(bank)
    if (!shown) throw new MupibError('not_found', `the last statement of ${bank} is gone`)
    const fateOf = async (row: Row): Promise<Fate> => {
      const paid = shown.get(row.payload)
      if (!paid && (!isBooked(row) || this.#context.guards.mayBeThiefs(row))) return 'left'
      if (!paid && !pay) return 'unpaid'
      try {
        const ruled = await this.#rule(row, { ruling: 'pay', anyway: false, stated, believed: bank })
        return ruled === 'released' ? ruled : 'confirmed'
      } catch (error) {
        if (!(error instanceof MupibError)) throw error
        if (['conflict', 'too_early', 'not_found'].includes(error.code)) return 'left'
        throw new MupibError(error.code, error.message, {
          hint: 'repeat this, or rule on the rest with "auditor frozen"',
        })
      }
    }
    const fates: Fates = { confirmed: [], released: [], unpaid: [], left: [] }
    for (const row of rows) {
      const fate = await fateOf(row)
      fates[fate].push(this.#context.money.settlement(row.payload)?.transfer?.statement ?? this.#payableOf(row))
    }
    await this.#outbox.settled()
    return fates
  }

  async #rule(row: Row, given: Given): Promise<Ruled> {
    const ruled = await (isBooked(row) ? this.#ruleOnBooked(row, given) : this.#ruleOnDoubted(row, given))
    this.#context.log({ kind: 'transfer_unfrozen', payload: row.payload, ruled })
    return ruled
  }

  /** Books what a bank has paid in place of an open transfer, if both give the vendor its share. Returns whether it does. */
  async bookInstead(open: Settlement, paid: Paid): Promise<boolean> {
    if (this.#rebooked.has(open.transfer!)) return false
    // The payment's worth and user are not known until its vendor has presented it.
    if (open.vendorName === '' || !isShare(paid, open)) return false
    const { store } = this.#context
    // No lost store has seen a payment from after the recovery, so only a thief can have signed the other transfer.
    if (store.payments.presented(open.payload)!.payment.time > store.recoveredAt()) return false
    this.#rebooked.add(paid)
    const blocks = await this.#blocksOf(open.payload)
    const removed = this.#outbox.removeTransfer(open)
    if (removed) await this.#context.write([removed, this.#corrections.replace(open, paid, blocks)])
    return true
  }

  async #ruleOnBooked(settlement: Settlement, given: Given): Promise<Ruled> {
    const payable = this.#payableOf(settlement)
    const { payload } = payable
    const paid = await this.#paidFor(payable, given)
    const ruled = this.#outcome(given.ruling, paid)
    // Look for the blocks only if their books change, because a wind-up may rule on thousands of transfers.
    const isAsBooked =
      paid && toHex(paid.statement.payee) === payable.vendor && paid.statement.amount === payable.amount
    const blocks = ruled === 'released' || isAsBooked ? [] : await this.#blocksOf(payload)
    // Another ruling may have come first.
    const removed = this.#outbox.removeTransfer(settlement)
    if (!removed) throw notFrozen(payload)
    const change =
      ruled === 'released' ? this.#corrections.release(settlement) : this.#corrections.replace(settlement, paid, blocks)
    await this.#context.write([removed, change])
    return ruled
  }

  async #ruleOnDoubted(doubted: DoubtedApproval, given: Given): Promise<Ruled> {
    const { payload: payment } = doubted
    const { ruling } = given
    const paid = ruling === 'cancel' ? undefined : await this.#checkPayable(this.#payableOf(doubted), given)
    const blocks = ruling === 'cancel' ? undefined : await this.#blocksOf(payment)
    // Another ruling may have come first.
    if (!this.#doubted.stopAwaiting(payment)) throw notFrozen(payment)
    await this.#context.write(blocks ? this.#doubted.pay(doubted, paid, blocks) : [this.#doubted.cancel(doubted)])
    return this.#outcome(ruling, paid)
  }

  #outcome(ruling: Ruling, paid: Paid | undefined): Ruled {
    if (!paid) return ruling === 'pay' ? 'released' : 'cancelled'
    return this.#context.home.members.hasEnded('bank', paid.statement.bank) ? 'confirmed' : 'paid_already'
  }

  /** Returns the transfer by which the vendor has its share already, if any. Throws `conflict` if a bank has paid another, or may have. */
  async #checkPayable(payable: Payable, given: Given): Promise<Paid | undefined> {
    this.#doubted.checkPayable(payable.payload)
    const paid = await this.#paidFor(payable, given)
    if (!paid || isShare(paid, payable) || this.#outcome(given.ruling, paid) === 'confirmed') return paid
    const hint = `it pays only once: cancel this one, and pay what you still owe ${payable.vendorName} by other means`
    throw new MupibError('conflict', paidText(this.#context.home, paid), { hint })
  }

  /**
   * Returns the transfer that was paid for a payable, if any. A bank says so, or the operator does in place of a removed
   * bank.
   */
  async #paidFor(payable: Payable, given: Given): Promise<Paid | undefined> {
    const { ruling, anyway, stated, believed } = given
    const paid = await this.#askBanks(payable, given)
    if (paid || ruling === 'cancel') return paid
    // Include the payable's own bank, which may have been removed during the ruling.
    const ended = [payable.bank, ...(payable.perhapsPaidAt ?? [])].filter(bank =>
      this.#context.home.members.hasEnded('bank', bank),
    )
    if (ruling === 'confirm') {
      if (ended.length === 0)
        throw new MupibError('conflict', 'no removed bank can have paid for this', { hint: 'pay or cancel it' })
      return this.#settlements.sign(
        payable.payload,
        payable.vendor,
        payable.amount,
        ended.find(bank => !stated?.has(bank)) ?? ended[0],
      )
    }
    const doubted = ended.find(bank => bank !== believed)
    if (!doubted || anyway) return undefined
    throw new MupibError('conflict', `${doubted} may have paid for this before it was removed`, {
      hint: `"auditor wind-up ${doubted}" goes by its last statement; or use "frozen confirm" if you know that it has, and --anyway if not`,
    })
  }

  /** Returns what a bank says that it has paid for a payable. Throws if one does not say. */
  async #askBanks(payable: Payable, { anyway, stated }: Given): Promise<Paid | undefined> {
    const { own, members } = this.#context.home
    const ordered = [payable.bank, own.bank]
    // Ask all banks, not only those in doubt: a lost store may have had the same ruling carried out at any of them.
    const others = payable.perhapsPaidAt ? members.all('bank').map(({ name }) => name) : []
    const hint = 'if you know that the vendor was not paid there, add --anyway'
    let doubt: MupibError | undefined
    for (const bank of new Set([...ordered, ...others]))
      try {
        const paid = stated?.get(bank)?.get(payable.payload) ?? (await this.paidAt(bank, payable.payload))
        if (paid && ((ordered.includes(bank) && !stated?.has(bank)) || this.#isCredible(paid, payable))) return paid
        if (paid) doubt ??= new MupibError('conflict', paidText(this.#context.home, paid), { hint })
      } catch (error) {
        if (bank === own.bank || !(error instanceof MupibError)) throw error
        doubt ??= new MupibError(error.code, `${bank} does not say whether it has paid: ${error.message}`, { hint })
      }
    if (doubt && !anyway) throw doubt
    return undefined
  }

  /**
   * Returns what one bank has paid for a payment. If a recovery has left that bank out, first has it refuse the lost
   * store's transfers from now on (`recallTransfers`). Throws what asking the bank throws.
   */
  async paidAt(bank: string, payment: Digest): Promise<Settlement['transfer']> {
    const { home, store } = this.#context
    // The name may come from a transfer that a thief has signed, so it need not be a bank's.
    if (!home.members.find('bank', bank) || home.members.hasEnded('bank', bank)) return undefined
    const unaskedUpTo = store.unaskedUpTo(bank)
    if (unaskedUpTo > 0) await recallTransfers(this.#outbox.caller, home, bank, unaskedUpTo)
    return paidTransfer(this.#outbox.caller, home, bank, payment)
  }

  /**
   * Returns whether to believe a bank that was not ordered to pay, or was removed. Such a bank can show any transfer
   * that a thief has signed.
   */
  #isCredible(paid: Paid, payable: Payable): boolean {
    const { bank, signer } = paid.statement
    const isRetired = this.#context.home.members.isRetired(signer, Date.now())
    return standsFor(paid, payable, payable) && (!isRetired || payable.perhapsPaidAt?.includes(bank) === true)
  }

  /** Returns the blocks whose books count the transfer, and all that were being decided during the search. */
  async #blocksOf(payment: Digest): Promise<BlockOf[]> {
    const user = toHex(this.#context.store.payments.presented(payment)!.payment.holder)
    const next = (): number => (this.#context.store.user(user)?.last.number ?? 0) + 1
    const first = next()
    const found = (await this.#decided([payment])).get(payment)!
    return [...found, ...Array.from({ length: next() - first + 1 }, (_, at) => ({ user, number: first + at }))]
  }

  /**
   * Finds the payments in the decided blocks that have tokens of the same publication. An approval does not name the
   * block that later takes its payment, and a thief may have put a payment into several.
   */
  async #decided(payments: readonly Digest[]): Promise<Map<Digest, Decided[]>> {
    const { money, store, home } = this.#context
    const found = new Map(payments.map((payment): [Digest, Decided[]] => [payment, []]))
    const [searched, read] = [new Set<string>(), new Set<string>()]
    for (const payment of payments) {
      const { holder, tokens } = store.payments.presented(payment)!.payment
      const [user, { bank, publication }] = [toHex(holder), tokens[0]!.group]
      if (searched.has(`${user} ${bank} ${publication}`)) continue
      searched.add(`${user} ${bank} ${publication}`)
      for (const { number } of await store.blocksWith(bank, publication, user)) {
        if (read.has(`${user} ${number}`) || !money.booksOf(user, number)) continue
        read.add(`${user} ${number}`)
        const stored = store.blockAnswer(user, number)!
        const transactions = withValues(home, store.block(user, number)!.record.record, transactionsOf(stored))
        const paidFor = new Set(bookedOf(stored, transactions))
        for (const verdict of signedOf(stored, transactions))
          found.get(verdict.payload)?.push({ user, number, received: paidFor.has(verdict) ? consumedIn(verdict) : 0n })
      }
    }
    return found
  }
}

const paidText = (home: Knowledge, { statement: { bank, amount, payee } }: Paid): string =>
  `${bank} has already paid ${amountText(home, amount)} to ${toHex(payee)} for this payment`

const notFrozen = (payment: Digest): MupibError =>
  new MupibError('not_found', `no transfer for payment ${payment} is frozen`, {
    hint: '"mupib auditor frozen list" lists them',
  })
