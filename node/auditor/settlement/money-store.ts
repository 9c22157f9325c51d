// The auditor's stored money: what vendors are paid for each payment, what banks owe for each block, and the books of
// the blocks.

import { bytesEqual } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { SignedStatement, Transfer } from '../../../proto/statements.ts'
import type { Database, WriteOp } from '../../platform/storage/database.ts'
import type {
  BlockOf,
  DoubtedApproval,
  OpenRedemption,
  RedemptionReply,
  Settlement,
  StoredBlockBooks,
  TimeSpan,
} from './money-tables.ts'
import * as tables from './money-tables.ts'
import type { VendorTotals } from './rules.ts'

/** Names a transfer: each bank pays at most once for a payment. */
export type TransferAt = Pick<Transfer, 'payload' | 'bank'>

/** An order that a bank has confirmed. */
export interface Confirmed {
  /** A transfer is named by the digest of its payment. */
  readonly order: Digest | OpenRedemption
  /** Milliseconds since 1970. */
  readonly time: number
  /** Deletes the confirmation. */
  readonly forget: WriteOp
}

export class MoneyStore {
  readonly #database: Database

  constructor(database: Database) {
    this.#database = database
  }

  settlement(payload: Digest): Settlement | undefined {
    const row = tables.settlements.get(this.#database, [payload])
    return row && { ...row, payload }
  }

  putSettlement({ payload, ...row }: Settlement): WriteOp {
    return tables.settlements.put([payload], row)
  }

  /** Yields a snapshot of the settlements, ordered by payment digest: all, or those after one. */
  async *settlements(after?: Digest): AsyncGenerator<Settlement> {
    const rows = tables.settlements.scan(this.#database, { after: after === undefined ? undefined : [after] })
    for await (const { key, value } of rows) yield { ...value, payload: key[0] }
  }

  /** Returns whether a settlement has ordered this transfer, or a larger one at the same bank to the same vendor. */
  isOrdered({ payload, bank, payee, amount }: Transfer): boolean {
    const own = this.settlement(payload)?.transfer?.statement
    return own?.bank === bank && own.amount >= amount && bytesEqual(own.payee, payee)
  }

  /**
   * Replaces the list of a bank's stray transfers: those that a thief may have signed. A stray transfer is not a
   * settlement, so the auditor can still owe a vendor for the same payment.
   */
  async replaceStrays(bank: string, strays: readonly SignedStatement<Transfer>[]): Promise<WriteOp[]> {
    const dropped: WriteOp[] = []
    for await (const earlier of this.strays())
      if (earlier.bank === bank) dropped.push(tables.strays.delete([earlier.payload, bank]))
    return [...dropped, ...strays.map(stray => tables.strays.put([stray.statement.payload, bank], stray))]
  }

  /** Yields the stray transfers that no settlement has ordered since: all, or those after one. */
  async *strays(after?: TransferAt): AsyncGenerator<Transfer> {
    for await (const { value } of tables.strays.scan(this.#database, { after: after && [after.payload, after.bank] }))
      if (!this.isOrdered(value.statement)) yield value.statement
  }

  doubtedApproval(payload: Digest): DoubtedApproval | undefined {
    return tables.doubtedApprovals.get(this.#database, [payload])
  }

  async *doubtedApprovals(): AsyncGenerator<DoubtedApproval> {
    for await (const { value } of tables.doubtedApprovals.scan(this.#database)) yield value
  }

  putDoubtedApproval(doubted: DoubtedApproval): WriteOp {
    return tables.doubtedApprovals.put([doubted.payload], doubted)
  }

  async vendorTotals(): Promise<Map<string, VendorTotals>> {
    return new Map((await tables.vendorTotals.list(this.#database)).map(({ key: [vendor], value }) => [vendor, value]))
  }

  putVendorTotals(vendor: string, totals: VendorTotals): WriteOp {
    return tables.vendorTotals.put([vendor], totals)
  }

  /** Returns the payments whose transfers are open, by order number. */
  async openTransfers(): Promise<Map<number, Digest>> {
    const open = new Map<number, Digest>()
    for await (const { key, value } of tables.openTransfers.scan(this.#database)) open.set(key[0], value.payload)
    return open
  }

  putOpenTransfer(number: number, payload: Digest, wasConfirmed = false): WriteOp {
    return tables.openTransfers.put([number], { payload, wasConfirmed })
  }

  /** Returns whether an open transfer is the redelivery of one that its bank had confirmed. */
  wasConfirmed(number: number): boolean {
    return tables.openTransfers.get(this.#database, [number])?.wasConfirmed ?? false
  }

  dropOpenTransfer(number: number): WriteOp {
    return tables.openTransfers.delete([number])
  }

  /** Returns the open redemptions, by order number. */
  async openRedemptions(): Promise<Map<number, OpenRedemption>> {
    const open = new Map<number, OpenRedemption>()
    for await (const { key, value } of tables.openRedemptions.scan(this.#database)) {
      const wasPaid = tables.redeemed.has(this.#database, [value.user, value.number, value.bank])
      open.set(key[0], { ...value, wasPaid })
    }
    return open
  }

  putOpenRedemption(number: number, redemption: OpenRedemption): WriteOp {
    return tables.openRedemptions.put([number], redemption)
  }

  dropOpenRedemption(number: number): WriteOp {
    return tables.openRedemptions.delete([number])
  }

  /** Records that a bank has confirmed a transfer. Times are milliseconds since 1970. */
  putTransferred(payload: Digest, bank: string, time: number): WriteOp {
    return tables.confirmed.put([bank, time, payload], undefined)
  }

  /** Records that a bank has paid a redemption. */
  putRedeemed({ user, number, bank, amount }: OpenRedemption, time: number): WriteOp[] {
    return [
      tables.redeemed.put([user, number, bank], { bank, amount, time }),
      tables.confirmed.put([bank, time, { user, number }], amount),
    ]
  }

  /** Returns what banks paid for a block. */
  async redeemed(user: string, number: number): Promise<RedemptionReply[]> {
    return (await tables.redeemed.list(this.#database, { under: [user, number] })).map(({ value }) => value)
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
    const found: Confirmed[] = []
    const range = { from: [bank, from], before: [bank, before], reverse: which.reverse ?? false } as const
    for await (const { key, value: amount } of tables.confirmed.scan(this.#database, range)) {
      signal?.throwIfAborted()
      const [, time, named] = key
      const order = typeof named === 'string' ? named : { ...named, bank, amount: amount!, wasPaid: true }
      if (which.skips?.(order)) continue
      found.push({ order, time, forget: tables.confirmed.delete(key) })
      if (found.length === which.limit) break
    }
    return found
  }

  /** Returns the span of time in which a bank confirmed the orders that have yet to be redelivered to it. */
  unrepeated(bank: string): TimeSpan | undefined {
    return tables.unrepeated.get(this.#database, [bank])
  }

  putUnrepeated(bank: string, span: TimeSpan | undefined): WriteOp {
    return span ? tables.unrepeated.put([bank], span) : tables.unrepeated.delete([bank])
  }

  /** Records what a block cost the auditor because a bank had not published its tokens. */
  putBankLoss(user: string, number: number, bank: string, amount: bigint): WriteOp {
    return tables.bankLosses.put([user, number, bank], amount)
  }

  /** Yields every loss that `putBankLoss` has recorded. */
  async *bankLosses(): AsyncGenerator<{ readonly bank: string; readonly amount: bigint }> {
    for await (const { key, value } of tables.bankLosses.scan(this.#database)) yield { bank: key[2], amount: value }
  }

  /** Returns when a bank last started, according to its latest reply. */
  bankStart(bank: string): number | undefined {
    return tables.bankStarts.get(this.#database, [bank])
  }

  putBankStart(bank: string, startedAt: number): WriteOp {
    return tables.bankStarts.put([bank], startedAt)
  }

  /** Returns how many certificates of a bank were revoked when the auditor last redelivered all orders to it. */
  bankRevocations(bank: string): number {
    return tables.bankRevocations.get(this.#database, [bank]) ?? 0
  }

  putBankRevocations(bank: string, count: number): WriteOp {
    return tables.bankRevocations.put([bank], count)
  }

  booksOf(user: string, number: number): StoredBlockBooks | undefined {
    return tables.blockBooks.get(this.#database, [user, number])
  }

  putBlockBooks(user: string, number: number, books: StoredBlockBooks): WriteOp {
    return tables.blockBooks.put([user, number], books)
  }

  putStaleBooks(user: string, number: number, isStale: boolean): WriteOp {
    return isStale ? tables.staleBooks.put([user, number], true) : tables.staleBooks.delete([user, number])
  }

  /** Returns the blocks whose books have to be computed again. */
  async staleBooks(): Promise<BlockOf[]> {
    return (await tables.staleBooks.list(this.#database)).map(({ key: [user, number] }) => ({ user, number }))
  }

  /** Yields the books of one user's blocks or of all, ordered by user and block number. */
  async *blockBooks(user?: string, after?: BlockOf): AsyncGenerator<BlockOf & { books: StoredBlockBooks }> {
    const rows = tables.blockBooks.scan(this.#database, {
      under: user === undefined ? [] : [user],
      after: after && [after.user, after.number],
    })
    for await (const { key, value } of rows) yield { user: key[0], number: key[1], books: value }
  }
}
