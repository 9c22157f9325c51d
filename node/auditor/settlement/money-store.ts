// The auditor's stored money: what vendors are paid for each payment, what banks owe for each block, and the books of
// the blocks.

import { bytesEqual, Reader, toHex, Writer } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { toJson } from '../../../proto/formatting.ts'
import { limits } from '../../../proto/limits.ts'
import { statementFromJson } from '../../../proto/payment/authorization.ts'
import type { SignedStatement, StatementJson, Transfer } from '../../../proto/statements.ts'
import { statementToJson } from '../../../proto/statements.ts'
import { decodeJson, drop, listRows, numberAt, put, putNumber } from '../../common/party/rows.ts'
import { actorKey, actorPrefixes, actorRange, numberOfKey, rangeAfter } from '../../common/party/store-keys.ts'
import type { Database, WriteOp } from '../../common/storage/database.ts'
import type { VendorTotals } from './rules.ts'

/** One of a user's blocks. */
export interface BlockOf {
  readonly user: string
  readonly number: number
}

/** What a vendor is paid for a payment. Amounts in minor units, keys in hex. */
export interface Settlement {
  readonly payload: Digest
  /** Empty for a payment of a lost store whose vendor has not brought it back. */
  readonly vendor: string
  /** Empty as well where only the bank knows it. */
  readonly vendorName: string
  /** The vendor's earlier keys in hex, for a payment of a lost store: that may have paid one of them. */
  readonly replacedKeys?: readonly string[] | undefined
  readonly worth: bigint
  /** ρ in basis points when it was settled. */
  readonly withholdingBp: number
  /** Its part of what the vendor is due, in ten-thousandths of a minor unit. */
  readonly due: bigint
  /** Milliseconds since 1970. */
  readonly time: number
  /** Set if the transfer is owed only because of something that a lost store or a thief has signed under this certificate. */
  readonly shownUnder?: Digest | undefined
  /** Other banks that may have paid for the payment (unasked-banks.ts). Set until the operator has ruled on it. */
  readonly perhapsPaidAt?: readonly string[] | undefined
  /** Absent if the running total yields no whole unit. */
  readonly transfer: SignedStatement<Transfer> | undefined
}

/** A payment that is settled only if the operator says so (doubted-approvals.ts). */
export interface DoubtedApproval
  extends Pick<Settlement, 'payload' | 'vendor' | 'vendorName' | 'replacedKeys' | 'worth' | 'perhapsPaidAt'> {
  readonly isCancelled: boolean
}

/** Names a transfer: each bank pays at most once for a payment. */
export type TransferAt = Pick<Transfer, 'payload' | 'bank'>

/** What one vendor is paid within a block. */
export interface VendorShare {
  readonly vendor: string
  readonly name: string
  readonly payments: number
  readonly paid: bigint
}

/** Books and risk of a decided block. In minor units; risk and gross loss in ten-thousandths of them. */
export interface KeptBlockBooks {
  readonly record: Digest
  readonly height: number
  readonly payments: number
  readonly settled: number
  readonly tokens: number
  readonly invalid: number
  readonly paid: bigint
  readonly margin: bigint
  readonly received: bigint
  readonly covered: bigint
  readonly risk: bigint
  readonly grossLoss: bigint
  readonly vendors: readonly VendorShare[]
}

/** Consumed tokens of a block for which a bank has to pay. */
export interface OpenRedemption {
  readonly user: string
  readonly number: number
  readonly bank: string
  readonly amount: bigint
  /** True if the bank has paid for it before and is asked again. */
  readonly wasPaid?: boolean
}

/** What a bank answered when it paid. */
export interface Redeemed {
  readonly bank: string
  readonly amount: bigint
  readonly time: number
}

/** In milliseconds since 1970; without an end by default. */
export interface TimeSpan {
  readonly from: number
  readonly before?: number
  /** Where its redemptions begin, if earlier ones have gone ahead of its transfers. */
  readonly redemptionsFrom?: number
}

export interface Confirmed {
  /** A transfer is named by the digest of its payment. */
  readonly order: Digest | OpenRedemption
  /** Milliseconds since 1970. */
  readonly time: number
  readonly forget: WriteOp
}

const encode = (value: unknown): Uint8Array => new TextEncoder().encode(toJson(value))

const bigintOf = (value: unknown): bigint => BigInt(String(value))

function readDoubted(row: Uint8Array): DoubtedApproval {
  // stores of earlier versions name only one bank
  const { formerBank, ...doubted } = decodeJson<DoubtedApproval & { formerBank?: string }>(row)
  return { ...(formerBank && { perhapsPaidAt: [formerBank] }), ...doubted, worth: bigintOf(doubted.worth) }
}

const redeemedKey = ({ user, number, bank }: Omit<OpenRedemption, 'amount'>): Uint8Array =>
  actorKey(actorPrefixes.redeemed, user, number, Buffer.from(bank))

/** Ends a name in a key with a zero byte, so that the range of `bank` leaves out `bank-2`. */
const ended = (name: string): Uint8Array => Buffer.from(`${name}\0`)

export class MoneyStore {
  readonly #database: Database

  constructor(database: Database) {
    this.#database = database
  }

  settlement(payload: Digest): Settlement | undefined {
    const row = this.#database.get(actorKey(actorPrefixes.settlement, payload))
    return row && this.#readSettlement(payload, row)
  }

  #readSettlement(payload: Digest, row: Uint8Array): Settlement {
    const { worth, due, transfer, ...rest } = decodeJson(row)
    return {
      ...(rest as unknown as Omit<Settlement, 'payload' | 'worth' | 'due' | 'transfer'>),
      payload,
      worth: bigintOf(worth),
      due: bigintOf(due),
      transfer: transfer === undefined ? undefined : statementFromJson('transfer', transfer as StatementJson),
    }
  }

  putSettlement({ payload, transfer, ...rest }: Settlement): WriteOp {
    const content = { ...rest, ...(transfer ? { transfer: statementToJson(transfer) } : {}) }
    return put(actorKey(actorPrefixes.settlement, payload), encode(content))
  }

  /** Yields the settlements as they are now, in order of their payloads: all, or those after one. */
  async *settlements(after?: Digest): AsyncGenerator<Settlement> {
    const range = actorRange(actorPrefixes.settlement)
    for await (const [key, row] of this.#database.iterate(after === undefined ? range : rangeAfter(range, after)))
      yield this.#readSettlement(toHex(key.subarray(1)), row)
  }

  /** Returns whether a settlement has ordered this transfer, or more for the same vendor. */
  isOrdered({ payload, bank, payee, amount }: Transfer): boolean {
    const own = this.settlement(payload)?.transfer?.statement
    return own?.bank === bank && own.amount >= amount && bytesEqual(own.payee, payee)
  }

  /**
   * Records a bank's transfers that a thief may have signed, in place of those that it listed before. They are no
   * settlements, so a vendor can still be owed for their payments.
   */
  async replaceStrays(bank: string, strays: readonly SignedStatement<Transfer>[]): Promise<WriteOp[]> {
    const keyOf = ({ payload }: Transfer) => actorKey(actorPrefixes.strayTransfer, payload, Buffer.from(bank))
    const dropped: WriteOp[] = []
    for await (const earlier of this.strays()) if (earlier.bank === bank) dropped.push(drop(keyOf(earlier)))
    return [...dropped, ...strays.map(stray => put(keyOf(stray.statement), encode(statementToJson(stray))))]
  }

  /** Yields those that no settlement has ordered since: all, or those after one. */
  async *strays(after?: TransferAt): AsyncGenerator<Transfer> {
    const all = actorRange(actorPrefixes.strayTransfer)
    const range = after ? rangeAfter(all, after.payload, Buffer.from(after.bank)) : all
    for await (const [, row] of this.#database.iterate(range)) {
      const { statement } = statementFromJson('transfer', decodeJson(row))
      if (!this.isOrdered(statement)) yield statement
    }
  }

  doubtedApproval(payload: Digest): DoubtedApproval | undefined {
    const row = this.#database.get(actorKey(actorPrefixes.doubtedApproval, payload))
    return row && readDoubted(row)
  }

  async *doubtedApprovals(): AsyncGenerator<DoubtedApproval> {
    for await (const [, row] of this.#database.iterate(actorRange(actorPrefixes.doubtedApproval)))
      yield readDoubted(row)
  }

  putDoubtedApproval(doubted: DoubtedApproval): WriteOp {
    return put(actorKey(actorPrefixes.doubtedApproval, doubted.payload), encode(doubted))
  }

  async vendorTotals(): Promise<Map<string, VendorTotals>> {
    const totals = new Map<string, VendorTotals>()
    for await (const [key, row] of this.#database.iterate(actorRange(actorPrefixes.vendorTotals))) {
      const { due, paid } = decodeJson(row)
      totals.set(toHex(key.subarray(1)), { due: bigintOf(due), paid: bigintOf(paid) })
    }
    return totals
  }

  putVendorTotals(vendor: string, totals: VendorTotals): WriteOp {
    return put(actorKey(actorPrefixes.vendorTotals, vendor), encode(totals))
  }

  /** Returns the payments whose transfers are open, by number. */
  async openTransfers(): Promise<Map<number, Digest>> {
    const open = new Map<number, Digest>()
    for await (const [key, row] of this.#database.iterate(actorRange(actorPrefixes.openTransfer)))
      open.set(numberOfKey(key), toHex(row.subarray(0, 32)))
    return open
  }

  putOpenTransfer(number: number, payload: Digest, wasConfirmed = false): WriteOp {
    const value = new Writer(33).digest(payload)
    return put(actorKey(actorPrefixes.openTransfer, number), (wasConfirmed ? value.u8(1) : value).finish())
  }

  /** Returns whether an open transfer is a repeat of one that its bank had confirmed. */
  wasConfirmed(number: number): boolean {
    return this.#database.get(actorKey(actorPrefixes.openTransfer, number))?.[32] === 1
  }

  dropOpenTransfer(number: number): WriteOp {
    return drop(actorKey(actorPrefixes.openTransfer, number))
  }

  /** Returns redemptions that are open, by number. */
  async openRedemptions(): Promise<Map<number, OpenRedemption>> {
    const open = new Map<number, OpenRedemption>()
    for await (const [key, row] of this.#database.iterate(actorRange(actorPrefixes.openRedemption))) {
      const { amount, ...rest } = decodeJson(row)
      const redemption = { ...(rest as unknown as OpenRedemption), amount: bigintOf(amount) }
      open.set(numberOfKey(key), { ...redemption, wasPaid: this.#database.has(redeemedKey(redemption)) })
    }
    return open
  }

  putOpenRedemption(number: number, redemption: OpenRedemption): WriteOp {
    return put(actorKey(actorPrefixes.openRedemption, number), encode(redemption))
  }

  dropOpenRedemption(number: number): WriteOp {
    return drop(actorKey(actorPrefixes.openRedemption, number))
  }

  /** Records that a bank has confirmed a transfer. Times are milliseconds since 1970. */
  putTransferred(payload: Digest, bank: string, time: number): WriteOp {
    return put(actorKey(actorPrefixes.confirmed, ended(bank), time, payload))
  }

  /** Records that the bank has paid. */
  putRedeemed({ user, number, bank, amount }: OpenRedemption, time: number): WriteOp[] {
    return [
      put(redeemedKey({ user, number, bank }), encode({ bank, amount, time } satisfies Redeemed)),
      putNumber(actorKey(actorPrefixes.confirmed, ended(bank), time, user, number), amount),
    ]
  }

  /** Returns orders that a bank has confirmed, by time: at most `limit`, which is 1 or more. Throws the signal's reason. */
  async confirmedIn(
    bank: string,
    { from, before = Number.MAX_SAFE_INTEGER }: TimeSpan,
    which: {
      readonly limit: number
      readonly reverse?: boolean
      readonly skips?: (order: Confirmed['order']) => boolean
    },
    signal?: AbortSignal,
  ): Promise<Confirmed[]> {
    const keyAt = (time: number): Uint8Array => actorKey(actorPrefixes.confirmed, ended(bank), time)
    const gte = keyAt(from)
    const found: Confirmed[] = []
    const range = { gte, lt: keyAt(before), reverse: which.reverse ?? false }
    for await (const [key, row] of this.#database.iterate(range)) {
      signal?.throwIfAborted()
      const isTransfer = row.length === 0
      const id = toHex(key.subarray(gte.length, gte.length + 32))
      const order = isTransfer
        ? id
        : { user: id, number: numberOfKey(key), bank, amount: new Reader(row).amount(limits.amount), wasPaid: true }
      if (which.skips?.(order)) continue
      found.push({ order, time: numberOfKey(key.subarray(0, gte.length)), forget: drop(key) })
      if (found.length === which.limit) break
    }
    return found
  }

  /** Returns when a bank confirmed the orders that it may have lost, and that are not open again yet. */
  unrepeated(bank: string): TimeSpan | undefined {
    const row = this.#database.get(actorKey(actorPrefixes.unrepeated, Buffer.from(bank)))
    return row && decodeJson<TimeSpan>(row)
  }

  putUnrepeated(bank: string, span: TimeSpan | undefined): WriteOp {
    const key = actorKey(actorPrefixes.unrepeated, Buffer.from(bank))
    return span ? put(key, encode(span)) : drop(key)
  }

  /** Records what a block cost because a bank had not published its tokens. */
  putBankLoss(user: string, number: number, bank: string, amount: bigint): WriteOp {
    return putNumber(actorKey(actorPrefixes.bankLoss, user, number, Buffer.from(bank)), amount)
  }

  /** Yields what banks have cost in this way. */
  async *bankLosses(): AsyncGenerator<{ readonly bank: string; readonly amount: bigint }> {
    for await (const [key, row] of this.#database.iterate(actorRange(actorPrefixes.bankLoss)))
      yield { bank: Buffer.from(key.subarray(41)).toString(), amount: new Reader(row).amount(limits.amount) }
  }

  /** Returns when a bank last started, according to its latest reply. */
  bankStart(bank: string): number | undefined {
    return numberAt(this.#database, actorKey(actorPrefixes.bankStart, Buffer.from(bank)))
  }

  putBankStart(bank: string, startedAt: number): WriteOp {
    return putNumber(actorKey(actorPrefixes.bankStart, Buffer.from(bank)), startedAt)
  }

  /** Returns for how many revoked certificates of a bank all orders were repeated. */
  bankRevocations(bank: string): number {
    return numberAt(this.#database, actorKey(actorPrefixes.bankRevocations, Buffer.from(bank))) ?? 0
  }

  putBankRevocations(bank: string, count: number): WriteOp {
    return putNumber(actorKey(actorPrefixes.bankRevocations, Buffer.from(bank)), count)
  }

  /** Returns what banks paid for a block. */
  async redeemed(user: string, number: number): Promise<Redeemed[]> {
    const redeemed: Redeemed[] = []
    for await (const [, row] of this.#database.iterate(actorRange(actorPrefixes.redeemed, user, number))) {
      const { amount, ...rest } = decodeJson(row)
      redeemed.push({ ...(rest as unknown as Redeemed), amount: bigintOf(amount) })
    }
    return redeemed
  }

  putBlockBooks(user: string, number: number, books: KeptBlockBooks): WriteOp {
    return put(actorKey(actorPrefixes.blockBooks, user, number), encode(books))
  }

  putStaleBooks(user: string, number: number, isStale: boolean): WriteOp {
    return (isStale ? put : drop)(actorKey(actorPrefixes.staleBooks, user, number))
  }

  /** Returns the blocks whose books have to be made again. */
  staleBooks(): Promise<BlockOf[]> {
    const range = actorRange(actorPrefixes.staleBooks)
    return listRows(this.#database, range, key => ({ user: toHex(key.subarray(1, 33)), number: numberOfKey(key) }))
  }

  /** Yields the books of one user or of all, in order of their keys, with each user's blocks in order. */
  async *blockBooks(user?: string, after?: BlockOf): AsyncGenerator<BlockOf & { books: KeptBlockBooks }> {
    const range = actorRange(actorPrefixes.blockBooks, ...(user === undefined ? [] : [user]))
    for await (const [key, row] of this.#database.iterate(after ? rangeAfter(range, after.user, after.number) : range))
      yield { user: toHex(key.subarray(1, 33)), number: numberOfKey(key), books: readBooks(decodeJson(row)) }
  }
}

function readBooks(row: Record<string, unknown>): KeptBlockBooks {
  const { paid, margin, received, covered, risk, grossLoss, vendors, ...rest } = row
  return {
    ...(rest as unknown as Pick<KeptBlockBooks, 'record' | 'height' | 'payments' | 'settled' | 'tokens' | 'invalid'>),
    paid: bigintOf(paid),
    margin: bigintOf(margin),
    received: bigintOf(received),
    covered: bigintOf(covered),
    risk: bigintOf(risk),
    grossLoss: bigintOf(grossLoss),
    vendors: (vendors as VendorShare[]).map(share => ({ ...share, paid: bigintOf(share.paid) })),
  }
}
