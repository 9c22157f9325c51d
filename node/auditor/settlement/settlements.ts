// Turns decisions into money. An approved payment is settled: its vendor gets a transfer (message 4 in figure 1 of the
// first paper). A decided block is booked: its banks are asked to redeem the consumed tokens (message 10).

import { bytesOfHex, toHex } from '../../../proto/bytes.ts'
import { decodeHeader } from '../../../proto/chain.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { type SignedStatement, signStatement, type Transfer } from '../../../proto/statements.ts'
import { decodeRecordVerdict, type TokenVerdict } from '../../../proto/verdict.ts'
import { Mutex } from '../../platform/runtime/mutex.ts'
import { partsOf } from '../../platform/runtime/parts.ts'
import { inTurns } from '../../platform/runtime/timers.ts'
import type { WriteOp } from '../../platform/storage/database.ts'
import { type BankExposure, isBanksFault, type Worth } from '../authorization/exposure.ts'
import type { OpenPayment } from '../authorization/rules.ts'
import { consumedIn, type ValuedVerdict, withValues, worthIn } from '../authorization/token-value.ts'
import type { AuditorContext, Change } from '../context.ts'
import { bookedOf, type TakenPayment, transactionsOf } from '../store.ts'
import { rebook, saleBooking, verdictBooking } from './journal.ts'
import type { MoneyStore } from './money-store.ts'
import type { OpenRedemption, Settlement, VendorShare } from './money-tables.ts'
import { riskOf } from './risk.ts'
import {
  blockBooks,
  type DecidedPayment,
  emptyTotals,
  exactShareOf,
  settlePayment,
  type VendorTotals,
} from './rules.ts'

/** Accepts orders for banks once they are on disk. */
export interface Sender {
  /** Returns the next number for a transfer or a redemption. */
  next(kind: 'transfer' | 'redemption'): number
  addTransfer(number: number, settlement: Settlement): void
  addRedemption(number: number, redemption: OpenRedemption): void
}

/** What a block's books are computed from. */
interface DecidedBlock {
  readonly user: string
  readonly number: number
  readonly record: Digest
  readonly height: number
  /** When the ledger decided it, in milliseconds since 1970. Absent if that was just now. */
  readonly time?: number
  readonly transactions: readonly ValuedVerdict[]
  /** Further payments of the block, which the auditor had given up. Their money passes through to their holder. */
  readonly givenUp?: readonly ValuedVerdict[]
}

/** How many blocks' books are recomputed in one write. */
const bookedAtOnce = 8

export class Settlements {
  readonly #context: AuditorContext
  readonly #sender: Sender
  readonly #banks: BankExposure
  readonly #totals: Map<string, VendorTotals>
  /** Settlements that may be newer than those in the store. An ordinary one stays here until its block is booked. */
  readonly #recent = new Map<Digest, Settlement>()
  /** Those of `#recent` that are on disk. */
  readonly #written = new WeakSet<Settlement>()
  /** Two reports at once would both reverse the stale books of a block. */
  readonly #correcting = new Mutex()

  constructor(context: AuditorContext, sender: Sender, banks: BankExposure, totals: Map<string, VendorTotals>) {
    this.#context = context
    this.#sender = sender
    this.#banks = banks
    this.#totals = totals
  }

  /** Settles a payment: from now on its vendor is due the money. */
  settle({ digest: payload, payment: taken }: Pick<OpenPayment<TakenPayment>, 'digest' | 'payment'>): Change {
    const { worth, payment } = taken
    this.#context.journal.calendar.reached(payment.time)
    const { withholdingBp } = this.#context.home.own
    const vendor = toHex(taken.vendor)
    const { totals, transfer: amount } = settlePayment(this.totalsOf(vendor), worth, withholdingBp)
    const due = exactShareOf(worth, withholdingBp)
    const transfer = amount > 0n ? this.sign(payload, vendor, amount) : undefined
    const about = { payload, vendor, vendorName: payment.details.vendor, worth, withholdingBp, due, time: Date.now() }
    // An old copy may hold a payment that the lost store went on to settle, perhaps at another bank.
    const perhapsPaidAt = transfer && this.#context.guards.perhapsPaidAt(payment)
    return this.#put({ ...about, transfer, perhapsPaidAt }, totals, transfer !== undefined)
  }

  /** Returns whether a lost store had settled the payment and its vendor has not presented it again yet. */
  awaitsVendor(payload: Digest): boolean {
    return this.find(payload)?.vendorName === ''
  }

  isSettled(payload: Digest): boolean {
    return this.find(payload) !== undefined
  }

  /** Returns a payment's settlement, which may not be on disk yet. */
  find(payload: Digest): Settlement | undefined {
    return this.#recent.get(payload) ?? this.#context.money.settlement(payload)
  }

  /** Returns a payment's settlement as it is on disk. Only that may be shown to others. */
  stored(payload: Digest): Settlement | undefined {
    const recent = this.#recent.get(payload)
    return recent && this.#written.has(recent) ? recent : this.#context.money.settlement(payload)
  }

  totalsOf(vendor: string): VendorTotals {
    return this.#totals.get(vendor) ?? emptyTotals
  }

  /** Changes a vendor's totals in memory, and returns the row to write. */
  putTotals(vendor: string, totals: VendorTotals): WriteOp {
    this.#totals.set(vendor, totals)
    return this.#context.money.putVendorTotals(vendor, totals)
  }

  /** Signs a transfer of minor units to a key in hex. It is neither stored nor ordered. */
  sign(payload: Digest, vendor: string, amount: bigint, bank = this.#context.home.own.bank): SignedStatement<Transfer> {
    const { network, fingerprint: signer, key } = this.#context.home
    const heading = { network, signer, payload, time: Date.now() }
    return signStatement({ kind: 'transfer', ...heading, bank, payee: bytesOfHex(vendor), amount }, key)
  }

  /** Stores a settlement, with the vendor's totals if they change. If it is open, orders its transfer. */
  #put(settlement: Settlement, totals: VendorTotals | undefined, isOpen: boolean): Change {
    const { money } = this.#context
    const { payload, vendor } = settlement
    const before = this.find(payload)
    this.#recent.set(payload, settlement)
    const operations = [
      money.putSettlement(settlement),
      ...rebook(saleBooking(settlement), before && saleBooking(before)),
    ]
    if (totals) operations.push(this.putTotals(vendor, totals))
    const number = isOpen ? this.#sender.next('transfer') : undefined
    if (number !== undefined) operations.push(money.putOpenTransfer(number, payload))
    const done = (): void => {
      this.#written.add(settlement)
      if (number !== undefined) this.#sender.addTransfer(number, settlement)
    }
    return { operations, done }
  }

  /**
   * For recovery: stores a settlement whose block may be booked already, or may never be. Also stores the vendor's
   * `totals` if given, and orders the transfer if `isOpen`.
   */
  amend(settlement: Settlement, totals: VendorTotals | undefined, isOpen: boolean): Required<Change> {
    const { operations, done } = this.#put(settlement, totals, isOpen)
    return {
      operations,
      done: () => {
        this.#leaveToStore(settlement)
        done?.()
      },
    }
  }

  /** Forgets a settlement that is on disk by now, unless a newer one is being written. */
  #leaveToStore(settlement: Settlement): void {
    if (this.#recent.get(settlement.payload) === settlement) this.#recent.delete(settlement.payload)
  }

  /**
   * Books a decided block whose payments are settled, and asks the banks to pay for its tokens. Pass `lost` for a block
   * that a lost store had submitted.
   */
  book(decided: DecidedBlock, lost?: { readonly mayBeThiefs: boolean }): Change {
    const redemptions = this.#redemptionsOf(decided).map(redemption => this.#redeem(redemption, lost !== undefined))
    // Record no bank losses for a block that may be a thief's, who can make up unpublished tokens in any bank's name.
    const books = [...(lost?.mayBeThiefs ? [] : this.#putLosses(decided)), ...this.#putBooks(decided)]
    const settled = decided.transactions.flatMap(({ payload }) => this.#recent.get(payload) ?? [])
    return {
      operations: [...books, ...redemptions.flatMap(({ operations }) => operations)],
      done: () => {
        for (const settlement of settled) this.#leaveToStore(settlement)
        for (const { done } of redemptions) done?.()
      },
    }
  }

  #redeem(redemption: OpenRedemption, isOfLostStore: boolean): Change {
    const { home, money } = this.#context
    // A bank is removed only after everybody has settled with it, and it cannot confirm that again. So presume that it
    // paid the lost store.
    if (isOfLostStore && home.members.hasEnded('bank', redemption.bank))
      return { operations: money.putRedeemed(redemption, Date.now()) }
    this.#banks.add(redemption.bank, redemption.amount)
    const number = this.#sender.next('redemption')
    return {
      operations: [money.putOpenRedemption(number, redemption)],
      done: () => this.#sender.addRedemption(number, redemption),
    }
  }

  /** Yields the books of one user's blocks or of all, after `bookCorrections`. */
  async *blockBooks(...which: Parameters<MoneyStore['blockBooks']>): ReturnType<MoneyStore['blockBooks']> {
    await this.bookCorrections()
    yield* inTurns(this.#context.money.blockBooks(...which))
  }

  /**
   * Recomputes the books that a restored payment has made stale, and books the stray transfers that no settlement
   * orders. Doing that after each restored payment would take minutes for a large block.
   */
  bookCorrections(): Promise<void> {
    const { money, journal } = this.#context
    return this.#correcting.run(async () => {
      for (const part of partsOf(await money.staleBooks(), bookedAtOnce))
        await this.#context.write(part.map(stale => this.#recomputeBooks(stale.user, stale.number)))
      let [transfers, paid] = [0n, 0n]
      for await (const { amount } of money.strays()) [transfers, paid] = [transfers + 1n, paid + amount]
      const operations = journal.rowsToReach('theft', [transfers, paid])
      if (operations.length > 0) await this.#context.write([{ operations }])
    })
  }

  #recomputeBooks(user: string, number: number): Change {
    const { store, money, home } = this.#context
    const operations = [money.putStaleBooks(user, number, false)]
    const stored = store.blockAnswer(user, number)
    // Leave an open block marked as stale: its verdict may be on its way to the disk, with books from before the
    // change.
    if (!stored) return { operations: store.block(user, number) ? [] : operations }
    const { header, recordLeaf } = stored.answer
    const { record } = decodeRecordVerdict(recordLeaf)
    const transactions = withValues(
      home,
      store.block(user, number)!.record.record,
      bookedOf(stored, transactionsOf(stored)),
    )
    const { height, time } = decodeHeader(header)
    return { operations: [...operations, ...this.#putBooks({ user, number, record, height, time, transactions })] }
  }

  #putBooks({ user, number, record, height, time, transactions }: DecidedBlock): Change['operations'] {
    const settled = transactions.flatMap(verdict => {
      const settlement = this.find(verdict.payload)
      return settlement ? [{ settlement, verdict }] : []
    })
    const decided = settled.map(({ settlement, verdict }) => decidedPayment(settlement, verdict))
    const risks = settled.map(({ settlement, verdict }) =>
      riskOf(worthIn(verdict), worthIn(verdict) - consumedIn(verdict), settlement.withholdingBp),
    )
    const sum = (of: (each: (typeof risks)[number]) => bigint): bigint =>
      risks.reduce((all, each) => all + of(each), 0n)
    const tokens = transactions.flatMap(transaction => transaction.tokens)
    const books = {
      record,
      height,
      payments: transactions.length,
      settled: settled.length,
      tokens: tokens.length,
      invalid: tokens.filter(({ verdict }) => verdict !== '11').length,
      ...blockBooks(decided),
      risk: sum(({ risk }) => risk),
      grossLoss: sum(({ grossLoss }) => grossLoss),
      vendors: sharesOf(settled.map(({ settlement }) => settlement)),
    }
    const { money } = this.#context
    const before = money.booksOf(user, number)
    const bookings = rebook(verdictBooking(books, time), before && verdictBooking(before, time))
    return [money.putBlockBooks(user, number, books), ...bookings]
  }

  /**
   * Records the loss on delivered tokens that their bank had not published, and counts it against that bank's limit.
   */
  #putLosses({ user, number, transactions }: DecidedBlock): WriteOp[] {
    const delivered = transactions.filter(({ payload }) => this.find(payload))
    const lost = this.#worthByBank(delivered, isBanksFault)
    return [...lost].map(([bank, amount]) => {
      this.#banks.add(bank, amount)
      return this.#context.money.putBankLoss(user, number, bank, amount)
    })
  }

  #worthByBank(transactions: readonly ValuedVerdict[], counts: (token: TokenVerdict) => boolean): Worth {
    const worth = new Map<string, bigint>()
    for (const token of transactions.flatMap(({ tokens }) => tokens)) {
      const bank = counts(token) ? this.#context.home.members.bankOf(token.bank) : undefined
      if (bank) worth.set(bank.name, (worth.get(bank.name) ?? 0n) + token.value)
    }
    return worth
  }

  #redemptionsOf({ user, number, transactions, givenUp = [] }: DecidedBlock): OpenRedemption[] {
    const dueFor = (payments: typeof transactions) => this.#worthByBank(payments, ({ use }) => use === 'consumed')
    const due = dueFor(transactions)
    const banks = new Set([...due.keys(), ...dueFor(givenUp).keys()])
    return [...banks].map(bank => ({ user, number, bank, amount: due.get(bank) ?? 0n }))
  }
}

function sharesOf(settlements: readonly Settlement[]): VendorShare[] {
  const shares = new Map<string, VendorShare>()
  for (const { vendor, vendorName, transfer } of settlements) {
    const { payments, paid } = shares.get(vendor) ?? { payments: 0, paid: 0n }
    const amount = transfer?.statement.amount ?? 0n
    shares.set(vendor, { vendor, name: vendorName, payments: payments + 1, paid: paid + amount })
  }
  return [...shares.values()]
}

const decidedPayment = ({ worth, transfer }: Settlement, verdict: ValuedVerdict): DecidedPayment => ({
  worth,
  consumed: consumedIn(verdict),
  transfer: transfer?.statement.amount ?? 0n,
})
