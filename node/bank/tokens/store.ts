// The bank's stored tokens: orders, publications with signatures and uses of their tokens, and returns.

import { bytesOfHex, Reader, toHex, Writer } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { signatureBytes } from '../../../proto/crypto/keys.ts'
import { type ErrorCode, errorCodes } from '../../../proto/errors.ts'
import { limits } from '../../../proto/limits.ts'
import { decodeRecord, type Publication, type SignedRecord } from '../../../proto/records.ts'
import { drop, listRows, numberAt, put, putNumber } from '../../common/party/rows.ts'
import { actorKey, actorPrefixes, actorRange, numberOfKey } from '../../common/party/store-keys.ts'
import type { Database, WriteOp } from '../../common/storage/database.ts'
import { readSigned, writeSigned } from '../accounts/account-store.ts'
import type { AccountId } from '../accounts/accounts.ts'
import { type HolderShare, orderBytes, type TokenOrder } from './rules.ts'
import type { TokenUse } from './token-use.ts'

/** An issued publication. */
export interface Issued {
  readonly record: SignedRecord<Publication>
  readonly shares: readonly HolderShare[]
  /** The bank's signature on each token, concatenated. */
  readonly signatures: Uint8Array
}

/** A paid order. */
export interface PaidOrder extends TokenOrder {
  /** In minor units. */
  readonly amount: bigint
  /** Number of the entry that paid for it; 0 if that was lost with a store. */
  readonly entry: number
  /** 0 until it is in one. */
  readonly publication: number
  /** Why the ledger refused its publication; the money was refunded. */
  readonly refusal: ErrorCode | undefined
  /** A lost store filled it under a name that this one has used for other tokens. */
  readonly isRenamed?: boolean
}

const sharesMax = limits.publicationTokens

function encodeIssued({ record, shares, signatures }: Issued): Uint8Array {
  const writer = new Writer(record.bytes.length + signatures.length + shares.length * 56 + 16)
    .bytes(record.bytes)
    .u32(shares.length)
  for (const { holder, order, start, count } of shares)
    writer.fixed(holder, 32).fixed(bytesOfHex(order), orderBytes).u32(start).u32(count)
  return writer.bytes(signatures).finish()
}

export function decodeIssued(bytes: Uint8Array): Issued {
  const reader = new Reader(bytes)
  const record = decodeRecord(reader.bytes(limits.recordBytes)) as SignedRecord<Publication>
  const count = reader.count(sharesMax)
  const shares: HolderShare[] = []
  for (let i = 0; i < count; i++) {
    const order = { holder: reader.fixed(32), order: toHex(reader.fixed(orderBytes)) }
    shares.push({ ...order, start: reader.u32(), count: reader.u32() })
  }
  const signatures = reader.bytes(limits.publicationTokens * signatureBytes)
  reader.end()
  return { record, shares, signatures }
}

function encodeOrder({ count, amount, entry, publication, refusal, isRenamed = false }: PaidOrder): Uint8Array {
  const writer = new Writer(64).u32(count).u64(amount).u64(entry).u64(publication)
  return writer
    .text(refusal ?? '')
    .boolean(isRenamed)
    .finish()
}

function decodeOrder(holder: AccountId, order: string, bytes: Uint8Array): PaidOrder {
  const reader = new Reader(bytes)
  const paid = {
    count: reader.u32(),
    amount: reader.amount(limits.amount),
    entry: reader.u64(),
    publication: reader.u64(),
  }
  const code = reader.text(64)
  // rows of earlier versions end here, and those renamed every order of a lost store
  const isRenamed = reader.remaining === 0 ? paid.entry === 0 : reader.boolean()
  reader.end()
  return { holder: bytesOfHex(holder), order, ...paid, isRenamed, refusal: errorCodes.find(known => known === code) }
}

/** Bytes of the bitmap of a publication's tokens. */
const usedBytesMax = Math.ceil(limits.publicationTokens / 8)

function decodeUse(bytes: Uint8Array): TokenUse {
  const reader = new Reader(bytes)
  const tokens = { bank: reader.digest(), value: reader.amount(limits.amount), expiry: reader.u64() }
  const counts = { issued: reader.u32(), redeemed: reader.u32(), returned: reader.u32(), expired: reader.u32() }
  const use = { ...tokens, counts, used: reader.bytes(usedBytesMax) }
  reader.end()
  return use
}

export class BankStore {
  readonly #database: Database

  constructor(database: Database) {
    this.#database = database
  }

  publication(number: number): Issued | undefined {
    const row = this.#database.get(actorKey(actorPrefixes.publication, number))
    return row && decodeIssued(row)
  }

  /** Returns the number up to which publications are to be submitted. */
  publishUpTo(): number {
    return numberAt(this.#database, actorKey(actorPrefixes.publishUpTo)) ?? 0
  }

  putPublication(issued: Issued): WriteOp {
    return put(actorKey(actorPrefixes.publication, issued.record.record.number), encodeIssued(issued))
  }

  putPublishUpTo(number: number): WriteOp {
    return putNumber(actorKey(actorPrefixes.publishUpTo), number)
  }

  order(holder: AccountId, order: string): PaidOrder | undefined {
    const row = this.#database.get(actorKey(actorPrefixes.order, holder, order))
    return row && decodeOrder(holder, order, row)
  }

  /** Returns the orders of an account. */
  ordersOf(holder: AccountId): Promise<PaidOrder[]> {
    const range = actorRange(actorPrefixes.order, holder)
    return listRows(this.#database, range, (key, row) => decodeOrder(holder, toHex(key.subarray(33)), row))
  }

  /** Stores an order. One that is neither published nor refused is open. */
  putOrder(paid: PaidOrder): WriteOp[] {
    const { holder, order, entry, publication, refusal } = paid
    const openKey = actorKey(actorPrefixes.openOrder, entry)
    const isOpen = publication === 0 && refusal === undefined
    return [
      put(actorKey(actorPrefixes.order, holder, order), encodeOrder(paid)),
      isOpen
        ? put(openKey, new Writer(48).fixed(holder, 32).fixed(bytesOfHex(order), orderBytes).finish())
        : drop(openKey),
    ]
  }

  /** Returns paid orders that are not in a publication, oldest first. */
  openOrders(): Promise<PaidOrder[]> {
    const range = actorRange(actorPrefixes.openOrder)
    return listRows(this.#database, range, (_, row) => this.order(toHex(row.subarray(0, 32)), toHex(row.subarray(32)))!)
  }

  tokenUse(publication: number): TokenUse | undefined {
    const row = this.#database.get(actorKey(actorPrefixes.tokenUse, publication))
    return row && decodeUse(row)
  }

  /** Returns something about the tokens of each publication, in order. */
  tokenUses<T>(read: (publication: number, use: TokenUse) => T): Promise<T[]> {
    return listRows(this.#database, actorRange(actorPrefixes.tokenUse), (key, row) =>
      read(numberOfKey(key), decodeUse(row)),
    )
  }

  putTokenUse(publication: number, { bank, value, expiry, counts, used }: TokenUse): WriteOp {
    const writer = new Writer(used.length + 68).digest(bank).u64(value).u64(expiry)
    writer.u32(counts.issued).u32(counts.redeemed).u32(counts.returned).u32(counts.expired)
    return put(actorKey(actorPrefixes.tokenUse, publication), writer.bytes(used).finish())
  }

  dropTokenUse(publication: number): WriteOp {
    return drop(actorKey(actorPrefixes.tokenUse, publication))
  }

  /** Notes that the publication's unspent tokens will have to be booked as expired. */
  putExpiring(expiry: number, publication: number): WriteOp {
    return put(actorKey(actorPrefixes.expiring, expiry, publication))
  }

  dropExpiring(expiry: number, publication: number): WriteOp {
    return drop(actorKey(actorPrefixes.expiring, expiry, publication))
  }

  /** Yields publications whose unspent tokens are not booked as expired yet, earliest expiry first. */
  async *expiring(): AsyncIterable<{ readonly expiry: number; readonly publication: number }> {
    for await (const [key] of this.#database.iterate(actorRange(actorPrefixes.expiring)))
      yield { expiry: numberOfKey(key.subarray(0, 9)), publication: numberOfKey(key) }
  }

  /** Returns whether a recovery has begun and not finished. */
  isRecovering(): boolean {
    return this.#database.has(actorKey(actorPrefixes.recovery))
  }

  putRecovering(isRecovering: boolean): WriteOp {
    const key = actorKey(actorPrefixes.recovery)
    return isRecovering ? put(key) : drop(key)
  }

  /** Returns a lost store's publications with tokens of unknown holders. */
  unclaimed(): Promise<number[]> {
    return listRows(this.#database, actorRange(actorPrefixes.unclaimed), numberOfKey)
  }

  putUnclaimed(publication: number): WriteOp {
    return put(actorKey(actorPrefixes.unclaimed, publication))
  }

  dropUnclaimed(publication: number): WriteOp {
    return drop(actorKey(actorPrefixes.unclaimed, publication))
  }

  /**
   * Returns what accounts owe for tokens that a lost store issued to them, in minor units; negative if they are owed
   * money for returned ones.
   */
  async debts(): Promise<Map<AccountId, bigint>> {
    const debts = new Map<AccountId, bigint>()
    for await (const [key, row] of this.#database.iterate(actorRange(actorPrefixes.debt)))
      debts.set(toHex(key.subarray(1)), readSigned(new Reader(row)))
    return debts
  }

  /** Returns one account's entry of `debts`, or 0. */
  debt(account: AccountId): bigint {
    const row = this.#database.get(actorKey(actorPrefixes.debt, account))
    return row ? readSigned(new Reader(row)) : 0n
  }

  putDebt(account: AccountId, amount: bigint): WriteOp {
    const key = actorKey(actorPrefixes.debt, account)
    return amount === 0n ? drop(key) : put(key, writeSigned(new Writer(9), amount).finish())
  }

  /** Returns the number of the return with this payment. */
  returnOf(payload: Digest): number | undefined {
    return numberAt(this.#database, actorKey(actorPrefixes.returnByPayload, payload))
  }

  putReturnOf(payload: Digest, number: number): WriteOp {
    return putNumber(actorKey(actorPrefixes.returnByPayload, payload), number)
  }

  dropReturnOf(payload: Digest): WriteOp {
    return drop(actorKey(actorPrefixes.returnByPayload, payload))
  }
}
