// A change to the books and to the tables of the real account, as one write. Whoever uses it holds the `books` mutex.
import { toLatin1 } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { createAmount } from '../../../proto/money.ts'
import { type AccountId, depositsMax, type WireKind, wireEvent } from '../../bank/accounts/accounts.ts'
import type { BooksDraft } from '../../bank/accounts/books-draft.ts'
import type { WriteOp } from '../../platform/storage/database.ts'
import type { WireContext } from './context.ts'
import { type DebitMatcher, debitMatcher } from './recent-batches.ts'
import {
  isPending,
  type Position,
  type StoredPayout,
  type StoredWire,
  type WireStore,
  waitsForAccount,
} from './store.ts'
import { PayoutIds, type Wire } from './wire.ts'

export class WireDraft {
  readonly context: WireContext
  /** Single reads see this draft's changes. */
  readonly store: WireStore
  readonly ids: PayoutIds
  readonly #books: BooksDraft
  readonly #changes = new Map<string, WriteOp>()
  readonly #credited = new Set<AccountId>()
  /** Both by payment reference. */
  readonly #transfers = new Map<string, WriteOp[]>()
  readonly #withdrawn = new Set<string>()
  readonly #wires = new Map<string, StoredWire>()
  readonly #payouts = new Map<string, StoredPayout>()
  readonly #time = Date.now()
  #pending: readonly StoredPayout[] = []
  #matcher: DebitMatcher | undefined
  #position: Position

  constructor(context: WireContext) {
    this.context = context
    this.store = context.wires.after(this.#changes)
    this.ids = new PayoutIds(context.home)
    this.#books = context.draft()
    this.#position = context.wires.position()
  }

  get position(): Position {
    return this.#position
  }

  update(changes: Partial<Position>): void {
    this.#position = { ...this.#position, ...changes }
  }

  add(...operations: readonly WriteOp[]): void {
    for (const operation of operations) this.#changes.set(toLatin1(operation.key), operation)
  }

  putWire(wire: StoredWire): void {
    this.#wires.set(wire.id, wire)
    this.add(...this.store.putWire(wire))
  }

  /** Returns a wire that this draft has stored. */
  wire(id: string): StoredWire | undefined {
    return this.#wires.get(id)
  }

  /** The payouts that were pending at the last `loadPending`. Whoever books a debit calls that first. */
  get pending(): readonly StoredPayout[] {
    return this.#pending
  }

  async loadPending(): Promise<void> {
    const stored = (await this.context.wires.pendingPayouts()).filter(({ id }) => !this.#payouts.has(id))
    this.#pending = [...stored, ...this.#payouts.values()].filter(isPending)
    this.#matcher = undefined
  }

  /** Returns the ids of the recent batches and payouts that have exactly a debit's amount, in whichever state they are. */
  recentLike(debit: Wire): string[] {
    this.#matcher ??= debitMatcher(this.store, this.#position)
    return this.#matcher(debit)
  }

  putPayout(payout: StoredPayout): void {
    this.#payouts.set(payout.id, payout)
    this.add(...this.store.putPayout(payout))
  }

  /** Counts money that has moved on the real account as the operator's own. */
  addOwn(amount: bigint): void {
    if (amount !== 0n) this.update({ own: String(BigInt(this.#position.own) + amount) })
  }

  /** Books an entry. Throws `too_large`, and `conflict` if its reference is taken. */
  move(kind: WireKind, reference: string, amount: bigint, from: AccountId, to: AccountId): void {
    const { outcome } = this.#books.post(
      wireEvent(kind, { reference, time: this.#time, amount: createAmount(amount) }, from, to),
    )
    if (outcome === 'too_large' || (from === 'cash' && -this.#books.balanceOf('cash') > depositsMax))
      throw new MupibError('too_large', 'more money than the books can hold')
    if (outcome !== 'booked') throw new MupibError('conflict', `${reference} cannot be booked: ${outcome}`)
    if (to !== 'cash' && to !== 'unmatched') this.#credited.add(to)
  }

  /** Takes up to `amount` from the accounts of all keys of a party, and returns what is missing. */
  take(kind: WireKind, reference: string, amount: bigint, account: AccountId): bigint {
    let missing = amount
    for (const [key, part] of this.#books.partsFrom(this.context.accounts.keysOf(account), amount)) {
      this.move(kind, reference, part, key, 'cash')
      missing -= part
    }
    return missing
  }

  /** Takes money that has already left the real account. What the party cannot cover now, it owes as arrears. */
  charge(kind: WireKind, reference: string, amount: bigint, account: AccountId): void {
    const missing = this.take(kind, reference, amount, account)
    if (missing > 0n) this.add(this.store.putArrears(account, this.store.arrearsOf(account) + missing))
  }

  /** Tells the applications that money has come under a reference. */
  noteTransfer(reference: string, iban: string): void {
    const operations = this.#transfers.has(reference)
      ? []
      : this.context.applications.putTransfer(reference, { iban, time: this.#time })
    if (operations.length > 0) this.#transfers.set(reference, operations)
  }

  /** Notes that a credit no longer waits for an applicant. An application ends with its last credit. */
  noteWithdrawn(credit: StoredWire): void {
    if (waitsForAccount(credit)) this.#withdrawn.add(credit.paymentReference)
  }

  /** Writes everything, and then collects what the credited accounts owe from a lost store. */
  async write(): Promise<void> {
    const { context } = this
    for (const reference of this.#withdrawn) {
      if (await this.#isWaitedFor(reference)) continue
      this.#transfers.delete(reference)
      this.add(...context.applications.dropApplication(reference))
    }
    for (const operations of this.#transfers.values()) this.add(...operations)
    const own = [this.store.putPosition(this.#position)]
    await context.write([...this.#books.operations, ...this.#changes.values(), ...own])
    if (this.#credited.size > 0) await context.recovery.collectDebts([...this.#credited])
  }

  /** Returns whether a credit will wait for the account of a reference once this draft is written. */
  async #isWaitedFor(reference: string): Promise<boolean> {
    const wires = [...(await this.store.waitingUnder(reference)), ...this.#wires.values()]
    return wires.some(wire => wire.paymentReference === reference && waitsForAccount(wire))
  }
}

/** Takes the arrears of all accounts, as far as they now have money. */
export async function collectArrears(context: WireContext): Promise<void> {
  const owed = await context.wires.arrears()
  if (owed.length === 0) return
  const draft = new WireDraft(context)
  for (const { account, amount } of owed) {
    const reference = `arrears after entry ${context.accounts.lastEntry()}, for ${account}`
    draft.add(draft.store.putArrears(account, draft.take('chargeback', reference, amount, account)))
  }
  await draft.write()
}
