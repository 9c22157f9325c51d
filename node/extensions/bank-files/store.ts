// What the bank stores about its real account: statements, their wires, payees, batches and the operator's decisions.
// Reads are synchronous, except lists. Changes are returned as operations, for a `WireDraft`.
import { toLatin1 } from '../../../proto/bytes.ts'
import type { Account } from '../../bank/accounts/account-tables.ts'
import type { AccountId } from '../../bank/accounts/accounts.ts'
import { codec, column, table } from '../../party/table.ts'
import type { Database, WriteOp } from '../../platform/storage/database.ts'
import { payerRows } from './payer-index.ts'
import {
  type Batch,
  byAge,
  copyName,
  type Decision,
  type Gap,
  hashOf,
  type PayoutOrder,
  type StatementHead,
  statementName,
  type Wire,
} from './wire.ts'

/** Why a wire waits. `mupib help bank unmatched` explains each. */
export type WaitReason =
  | 'no_reference'
  | 'unknown_reference'
  | 'applicant'
  | 'sum'
  | 'returned'
  | 'sending_back'
  | 'unknown_payout'
  | 'payout_differs'
  | 'maybe_payout'
  | 'maybe_repeat'
  | 'late'

/**
 * How a wire was booked.
 * - `credited`: a credit has gone to the account of its reference, or to that of the key which replaced it.
 * - `payout_return`: a payout has come back, and its payee has got what arrived.
 * - `own`: the money is the operator's, such as a fee.
 * - `charged`: the operator has assigned a debit to an account.
 * - `paid`: a debit has paid payouts. The payees of those that were cancelled or paid before are charged.
 * - `reversal` and `reversed`: a debit, and the credit that it has undone.
 * - `sent_back`: a batch has paid a credit back to its sender.
 * - `split`: another file has brought the details of a sum, which are now wires of their own.
 * - `in_sum`: a detail of a sum that the operator has corrected as a whole.
 * - `confirms`: a statement's credit that a report has brought early. It moves no money, and lists leave it out.
 *
 * An account's statement shows a credit as `wire`, a returned payout as `payout_return`, and any charge as `chargeback`.
 */
export interface Booking {
  readonly as:
    | 'credited'
    | 'payout_return'
    | 'own'
    | 'charged'
    | 'paid'
    | 'reversal'
    | 'reversed'
    | 'sent_back'
    | 'split'
    | 'in_sum'
    | 'confirms'
  /** The payouts or the wires that it concerns. */
  readonly of?: readonly string[]
  /** The account that was charged. */
  readonly account?: AccountId | undefined
}

export interface StoredWire extends Wire {
  /**
   * The `statementName` of the first statement that has brought it, and its position there: `5d1e0c4b7a92f3e8-12.3` is the
   * third detail of entry 12.
   */
  readonly id: string
  /** Counts all wires from 1. */
  readonly number: number
  /** The payment reference in its texts; empty if there is none, or more than one. */
  readonly paymentReference: string
  /** Why the import has made it wait, and for `maybe_repeat` the booked wire that it may repeat. */
  readonly doubt?: 'late' | 'maybe_repeat'
  readonly rivals?: string
  /** The operator has said that another wire repeats it. */
  readonly hasMoved?: boolean
  /** A report has brought it (BW19). */
  readonly isEarly?: boolean
  /** Set while it waits. A waiting credit's money is in the own account `unmatched`. */
  readonly reason?: WaitReason | undefined
  /** The account that a credit went to. */
  readonly account?: AccountId | undefined
  /** The number of the last decision about it. */
  readonly decision?: number | undefined
  /** Absent while it waits, for a plain credit, and if 0.3.0 has booked it: `bookingOf` tells in all cases. */
  readonly booking?: Booking | undefined
  /** Its fingerprints from before other files added to its texts. */
  readonly formerPrints?: readonly string[]
  /** How often its booking was undone. */
  readonly undone?: number
  /** Set if it is a detail of a sum, and has come in another file than that. */
  readonly isDetail?: boolean
}

/** Statements that 0.3.0 has booked have only the head. */
export interface StoredStatement extends StatementHead {
  /** `Position.version` and `Position.decisions` when its import began. */
  readonly version?: number
  readonly decisions?: number
  /** The first and the last day of its wires. */
  readonly from?: string
  readonly to?: string
  /** For the last page that an import has brought, the names of all pages of its statement. Empty for its other pages. */
  readonly pages?: readonly string[]
  /** Its statement has a further page, which that import has not brought. */
  readonly hasMore?: boolean
  /** Its import was interrupted, or its date was wrong, and another statement has taken its place. */
  readonly isAbandoned?: boolean
  /** It is a report that has only credited early. */
  readonly isEarly?: boolean | undefined
}

export type NamedStatement = StoredStatement & Readonly<Record<'name' | 'from' | 'to', string>>

/** The entry that has a reference of the real bank: the id of its first wire, its day and amount, and its payment reference. */
export type Referenced = Readonly<Record<'id' | 'day' | 'amount' | 'customer', string>>

export interface StoredGap extends Gap {
  /** The number of batches that were made before it was recorded. */
  readonly batches: number
  /** The payouts that the operator has declared paid within it. */
  readonly paid?: readonly string[] | undefined
}

/** How a statement has repeated a booked wire. */
export interface Alias {
  readonly id: string
  /** `guess` if only the amount has fitted, and `entry` if only the sum of the wire's whole entry has. */
  readonly how?: 'guess' | 'entry' | undefined
  /** The statement's reference for it, if that is not the wire's. */
  readonly bankReference?: string | undefined
}

/** The details of one entry of a notification. */
export interface StoredDetails {
  readonly wires: readonly Wire[]
  readonly isUsed?: boolean
}

export const waitsForAccount = ({ reason }: StoredWire): boolean =>
  reason === 'applicant' || reason === 'unknown_reference'

export interface StoredPayout extends PayoutOrder {
  readonly batch: string
  /** Absent if a credit is sent back. */
  readonly account?: AccountId | undefined
  /** A statement has shown the debit. */
  readonly isDebited?: boolean
  /** How many debits have paid it, if that is more than one. */
  readonly debits?: number | undefined
  /** The credit that is sent back, if a restore has given that another id than `source`. */
  readonly credit?: string | undefined
  readonly isCancelled?: boolean
  readonly isReturned?: boolean
  /** A report has shown a debit that may have paid it: the report's id, its day, and when it was made. */
  readonly reported?: Pick<StatementHead, 'id' | 'closingDate' | 'made'>
}

export const isPending = ({ isDebited, isCancelled }: StoredPayout): boolean => !isDebited && !isCancelled

export interface StoredBatch extends Batch {
  /** Empty if the batch was restored from its file. */
  readonly name: string
  /** The journal's last entry and the last decision that the operator has reviewed with it. */
  readonly reviewed: { readonly entry: number; readonly decision: number }
  /** The same of the batch before. */
  readonly since: StoredBatch['reviewed']
  /** Its payouts to IBANs that no earlier batch had shown to the operator. */
  readonly toNewIbans: readonly string[]
}

/** Where a party's payouts go. It is stored under the party's name, so it outlasts a change of key. */
export interface Payee extends Pick<Account, 'role' | 'name'>, Pick<PayoutOrder, 'address' | 'bic'> {
  /** Empty if the party gets no more payouts. */
  readonly iban: string
  readonly holder: string
  /** What a payout leaves in the account. */
  readonly reserve: string
  /** When it was set, in milliseconds since 1970. */
  readonly time: number
  /** What the operator has to see before the next payout. */
  readonly news?: 'changed' | 'came_back' | undefined
}

/** The sums and counters of all tables. */
export interface Position {
  /** The first opening balance, the journal's last entry before it was imported, and whether the IBAN has changed since. */
  readonly first?: { readonly opening: string; readonly entry: number; readonly isOfOtherAccount?: boolean }
  /** The newest statement. Only 0.3.0 has counted in `booked` how far an import has come. */
  readonly last?: { readonly head: StatementHead; readonly booked: number }
  /** The import that has not finished: its first page and all of them, and how many wires are done. */
  readonly open?: { readonly name: string; readonly names?: readonly string[]; readonly booked: number } | undefined
  /** Counts the writes of statements. */
  readonly version?: number
  /** New wires before this day are late. */
  readonly day?: string
  /** The ids of the wires that the newest statements of their day lack (BW12). */
  readonly lacking?: readonly string[]
  /** The last day that has a wire of a statement. */
  readonly latest?: string
  /** Whether the real bank has used a reference for two entries (BW18). Absent until the references are remembered. */
  readonly references?: 'unique' | 'reused'
  /** The sum of the early credits that no statement has confirmed. `balance` lacks them. */
  readonly early?: string
  readonly gaps?: readonly StoredGap[]
  /** The bounds of every gap that the operator has accepted, also once it is filled. */
  readonly missed?: readonly Pick<Gap, 'from' | 'to'>[]
  /** The real account's balance after the last booked wire. */
  readonly balance: string
  /** The sum of the wires that are the operator's own, such as fees. */
  readonly own: string
  readonly wires: number
  readonly decisions: number
  readonly batches: number
  readonly lastBatch?: string
  /** The ids of the few batches before it, the newest first. */
  readonly earlierBatches?: readonly string[]
}

const text = codec.json<string>()
const position = table(0xd0, [], codec.json<Position>())
/** Name of a statement → its head. */
const statements = table(0xd1, [column.text], codec.json<StoredStatement>())
// 0.3.0 and 0.4.0 have left rows under 0xd2, which nothing reads.
/** Sign and the real bank's reference → the first booked entry that has them. */
const referenced = table(0xb8, [column.text], codec.json<Referenced>())
/** Payment reference and amount → ids of the early credits that no statement has confirmed. */
const early = table(0xb9, [column.text], codec.json<readonly string[]>())
const wires = table(0xd3, [column.text], codec.json<StoredWire>())
/** Number of a waiting wire → its id and amount. */
const waiting = table(0xd4, [column.number], codec.json<Pick<StoredWire, 'id' | 'amount'>>())
/** Number → id, for the few waiting wires that bear on payouts. */
const urgent = table(0xd5, [column.number], text)
/** Payment reference, number → id of a credit that waits for its account. */
const waitingByReference = table(0xd6, [column.terminatedText, column.number], text)
/** Payment reference, amount → id of the newest such credit, which a reversal would undo. Reference, id → the one before. */
const reversible = table(0xd7, [column.terminatedText, column.text], text)
const payouts = table(0xd8, [column.text], codec.json<StoredPayout>())
/** Id of a pending payout → its amount. */
const pending = table(0xd9, [column.text], text)
const batches = table(0xda, [column.text], codec.json<StoredBatch>())
/** Role, name → payee. */
const payees = table(0xdb, [column.terminatedText, column.text], codec.json<Payee>())
/** Account → what it could not cover when the bank took money back. */
const arrears = table(0xdc, [column.hex(32)], text)
const decisions = table(0xdd, [column.number], codec.json<Decision>())
/** The id that a wire would have got from a statement → the wire that it repeats, or only the id of that. */
const aliases = table(0xde, [column.text], codec.json<Alias | string>())
const aliasOf = (stored: Alias | string): Alias => (typeof stored === 'string' ? { id: stored } : stored)
/** Day, amount and, for a single payment, the real bank's reference → what notifications say about such entries. */
const details = table(0xdf, [column.text], codec.json<readonly StoredDetails[]>())

type Source = Pick<Database, 'get' | 'has' | 'iterate'>

export class WireStore {
  readonly #source: Source

  constructor(source: Source) {
    this.#source = source
  }

  /** Returns a store whose single reads see these unwritten changes, which are keyed in Latin-1. Its lists do not. */
  after(changes: ReadonlyMap<string, WriteOp>): WireStore {
    const get = (key: Uint8Array): Uint8Array | undefined => {
      const change = changes.get(toLatin1(key))
      return change ? (change.type === 'put' ? change.value : undefined) : this.#source.get(key)
    }
    return new WireStore({ get, has: key => get(key) !== undefined, iterate: range => this.#source.iterate(range) })
  }

  position(): Position {
    const stored = position.get(this.#source, []) ?? { balance: '0', own: '0', wires: 0, decisions: 0, batches: 0 }
    if (!stored.last || stored.last.booked === stored.last.head.wires) return stored
    const { head, booked } = stored.last
    return { ...stored, last: { head, booked: head.wires }, open: { name: statementName(head), booked } }
  }

  putPosition(now: Position): WriteOp {
    return position.put([], now)
  }

  statement(name: string): StoredStatement | undefined {
    return statements.get(this.#source, [name])
  }

  /** Returns the name that a statement has, or will get. Only the first of several copies gets the `statementName`. */
  nameOf(head: StatementHead, isEarly = false): string {
    const copy = copyName(head)
    for (let name = statementName(head); ; name = hashOf(name, copy).slice(0, 16)) {
      const known = this.statement(name)
      // A report that has credited early is booked once more if it has to stand in for a statement.
      if (!known || (copyName(known) === copy && !known.isAbandoned && (isEarly || !known.isEarly))) return name
    }
  }

  /** Returns whether the import of a page has finished. */
  isBooked(head: StatementHead, isEarly = false): boolean {
    const [name, { open }] = [this.nameOf(head, isEarly), this.position()]
    return this.statement(name) !== undefined && name !== open?.name && !open?.names?.includes(name)
  }

  /** Returns the statements that may have wires of these days, in the order of their import. */
  async statements(from = '', to = '9'): Promise<NamedStatement[]> {
    const named: NamedStatement[] = []
    for (const { key, value } of await statements.list(this.#source)) {
      const days = { from: value.from || value.openingDate, to: value.to ?? value.closingDate }
      if (days.to >= from && (value.from ?? '') <= to) named.push({ ...value, ...days, name: key[0] })
    }
    return named.sort((a, b) => (a.version ?? -1) - (b.version ?? -1) || byAge(a, b))
  }

  /** Yields the wires of the statement with a name, or all. They are in the order of their ids, from after an id on. */
  async *wiresOf(name = '', after = name): AsyncGenerator<StoredWire> {
    for await (const { value } of wires.scan(this.#source, { after: [after], before: [`${name}~`] })) yield value
  }

  /** Yields the wires of the statements that may have wires of these days. */
  async *wiresAround(from: string, to?: string): AsyncGenerator<StoredWire> {
    for (const { name } of await this.statements(from, to)) yield* this.wiresOf(name)
  }

  /** Returns the booked wire that a later statement has repeated under this id. */
  repeatedAs(id: string): StoredWire | undefined {
    const alias = aliasOf(aliases.get(this.#source, [id]) ?? '')
    return alias.how === 'entry' ? undefined : this.wire(alias.id)
  }

  /** Returns what a statement has repeated, each with the id that it would have got. */
  async repeatedBy(name: string): Promise<[string, Alias][]> {
    const rows = await aliases.list(this.#source, { after: [name], before: [`${name}~`] })
    return rows.map(({ key: [id], value }) => [id, aliasOf(value)])
  }

  putAlias(id: string, alias: Alias): WriteOp {
    return aliases.put([id], alias)
  }

  details(key: string): readonly StoredDetails[] {
    return details.get(this.#source, [key]) ?? []
  }

  putDetails(key: string, all: readonly StoredDetails[]): WriteOp {
    return details.put([key], all)
  }

  referenced(key: string): Referenced | undefined {
    return referenced.get(this.#source, [key])
  }

  putReferenced(key: string, entry: Referenced): WriteOp {
    return referenced.put([key], entry)
  }

  early(key: string): readonly string[] {
    return early.get(this.#source, [key]) ?? []
  }

  async allEarly(): Promise<StoredWire[]> {
    return (await early.list(this.#source)).flatMap(({ value }) => value.map(id => this.wire(id)!))
  }

  putEarly(key: string, ids: readonly string[]): WriteOp {
    return ids.length > 0 ? early.put([key], ids) : early.delete([key])
  }

  putStatement(name: string, head: StoredStatement): WriteOp {
    return statements.put([name], head)
  }

  wire(id: string): StoredWire | undefined {
    return wires.get(this.#source, [id])
  }

  /** Stores a wire, and puts it into the lists that its reason calls for. */
  putWire(wire: StoredWire): WriteOp[] {
    const before = this.wire(wire.id)
    const left = (before ? listingsOf(before) : []).map(({ key }): WriteOp => ({ type: 'delete', key }))
    return [wires.put([wire.id], wire), ...left, ...listingsOf(wire)]
  }

  /** Returns up to `limit` waiting wires after the one with a number, oldest first. */
  async waiting(after: number, limit: number): Promise<StoredWire[]> {
    return (await waiting.list(this.#source, { from: [after + 1], limit })).map(({ value }) => this.wire(value.id)!)
  }

  async *waitingAmounts(): AsyncGenerator<Pick<StoredWire, 'id' | 'amount'>> {
    for await (const { value } of waiting.scan(this.#source)) yield value
  }

  /** Returns the waiting debits, the credits to send back, and the credits that name an unknown payout, oldest first. */
  async urgent(): Promise<StoredWire[]> {
    return (await urgent.list(this.#source)).map(({ value }) => this.wire(value)!)
  }

  /** Returns the credits that wait for the account of a payment reference, oldest first. */
  async waitingUnder(reference: string): Promise<StoredWire[]> {
    return (await waitingByReference.list(this.#source, { under: [reference] })).map(({ value }) => this.wire(value)!)
  }

  /** Returns the newest credit with a reference and an amount that no debit has undone. */
  reversible(reference: string, amount: bigint): StoredWire | undefined {
    const creditAt = (key: string): StoredWire | undefined =>
      this.wire(reversible.get(this.#source, [reference, key]) ?? '')
    let credit = creditAt(String(amount))
    while (credit?.booking?.as === 'reversed') credit = creditAt(credit.id)
    return credit
  }

  putReversible({ id, paymentReference, amount, undone, decision }: StoredWire): WriteOp[] {
    const newest = reversible.get(this.#source, [paymentReference, amount])
    // A credit that is booked anew may be in the list already.
    if (newest !== undefined && (undone || decision || newest === id)) return []
    return [
      reversible.put([paymentReference, amount], id),
      ...(newest ? [reversible.put([paymentReference, id], newest)] : []),
    ]
  }

  payout(id: string): StoredPayout | undefined {
    return payouts.get(this.#source, [id])
  }

  /** Returns the payout with this id, or those of the batch with this id; undefined if there is neither. */
  payoutsOf(id: string): StoredPayout[] | undefined {
    const payout = this.payout(id)
    return payout ? [payout] : this.batch(id)?.payouts.map(order => this.payout(order.id)!)
  }

  async pendingPayouts(): Promise<StoredPayout[]> {
    return (await pending.list(this.#source)).map(({ key: [id] }) => this.payout(id)!)
  }

  putPayout(payout: StoredPayout): WriteOp[] {
    const { id, amount } = payout
    return [payouts.put([id], payout), isPending(payout) ? pending.put([id], amount) : pending.delete([id])]
  }

  batch(id: string): StoredBatch | undefined {
    return batches.get(this.#source, [id])
  }

  putBatch(batch: StoredBatch): WriteOp {
    return batches.put([batch.id], batch)
  }

  payee({ role, name }: Pick<Account, 'role' | 'name'>): Payee | undefined {
    return payees.get(this.#source, [role, name])
  }

  async payees(): Promise<Payee[]> {
    return (await payees.list(this.#source)).map(({ value }) => value)
  }

  putPayee(payee: Payee): WriteOp {
    return payees.put([payee.role, payee.name], payee)
  }

  arrearsOf(account: AccountId): bigint {
    return BigInt(arrears.get(this.#source, [account]) ?? 0)
  }

  async arrears(): Promise<{ account: AccountId; amount: bigint }[]> {
    return (await arrears.list(this.#source)).map(({ key: [account], value }) => ({ account, amount: BigInt(value) }))
  }

  putArrears(account: AccountId, amount: bigint): WriteOp {
    return amount > 0n ? arrears.put([account], String(amount)) : arrears.delete([account])
  }

  decision(number: number): Decision | undefined {
    return decisions.get(this.#source, [number])
  }

  async decisionsAfter(number: number): Promise<Decision[]> {
    return (await decisions.list(this.#source, { from: [number + 1] })).map(({ value }) => value)
  }

  putDecision(decision: Decision): WriteOp {
    return decisions.put([decision.number], decision)
  }
}

function listingsOf(wire: StoredWire): WriteOp[] {
  const { id, number, amount, reason, paymentReference } = wire
  if (!reason) return payerRows(wire)
  const listed = waiting.put([number], { id, amount })
  if (waitsForAccount(wire)) return [listed, waitingByReference.put([paymentReference, number], id)]
  const isUrgent = BigInt(amount) < 0n || reason === 'sending_back' || reason === 'unknown_payout'
  return isUrgent ? [listed, urgent.put([number], id)] : [listed]
}
