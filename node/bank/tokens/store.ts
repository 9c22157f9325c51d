// The bank's stored tokens: orders, publications with signatures and uses of their tokens, and returns.

import { bytesOfHex, Reader, toHex, Writer } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { signatureBytes } from '../../../proto/crypto/keys.ts'
import { type ErrorCode, errorCodes } from '../../../proto/errors.ts'
import { limits } from '../../../proto/limits.ts'
import { decodeRecord, type Publication, type SignedRecord } from '../../../proto/records.ts'
import { type Codec, codec, column, table } from '../../party/table.ts'
import type { Database, WriteOp } from '../../platform/storage/database.ts'
import { signedAmount } from '../accounts/account-tables.ts'
import type { AccountId } from '../accounts/accounts.ts'
import { type HolderShare, orderBytes, type TokenOrder, type ValuedOrder } from './rules.ts'
import type { TokenUse } from './token-use.ts'

/** An issued publication. */
export interface IssuedPublication {
  readonly record: SignedRecord<Publication>
  readonly shares: readonly HolderShare[]
  /** The bank's signature on each token, concatenated. */
  readonly signatures: Uint8Array
}

/** A paid order. */
export interface PaidOrder extends ValuedOrder {
  /** In minor units. */
  readonly amount: bigint
  /** Number of the entry that paid for it; 0 if that was lost with a store. */
  readonly entry: number
  /** Number of its publication; 0 until it is in one. */
  readonly publication: number
  /** Why the ledger refused its publication; the money was refunded. */
  readonly refusal: ErrorCode | undefined
  /**
   * True if a recovery gave the order a new name, because this store had filled an order of the same name with other
   * tokens.
   */
  readonly isRenamed?: boolean
}

const sharesMax = limits.publicationTokens

function encodeIssued({ record, shares, signatures }: IssuedPublication): Uint8Array {
  const writer = new Writer(record.bytes.length + signatures.length + shares.length * 56 + 16)
    .bytes(record.bytes)
    .u32(shares.length)
  for (const { holder, order, start, count } of shares)
    writer.fixed(holder, 32).fixed(bytesOfHex(order), orderBytes).u32(start).u32(count)
  return writer.bytes(signatures).finish()
}

export function decodeIssued(bytes: Uint8Array): IssuedPublication {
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

/** An order without what its key says. */
type OrderRow = Omit<PaidOrder, 'holder' | 'order'>

function encodeOrder({ count, amount, entry, publication, refusal, isRenamed = false }: OrderRow): Uint8Array {
  const writer = new Writer(64).u32(count).u64(amount).u64(entry).u64(publication)
  return writer
    .text(refusal ?? '')
    .boolean(isRenamed)
    .finish()
}

function decodeOrder(bytes: Uint8Array): OrderRow {
  const reader = new Reader(bytes)
  const paid = {
    count: reader.u32(),
    amount: reader.amount(limits.amount),
    entry: reader.u64(),
    publication: reader.u64(),
  }
  const code = reader.text(64)
  // Rows of earlier versions end here. Those versions renamed every order of a lost store.
  const isRenamed = reader.remaining === 0 ? paid.entry === 0 : reader.boolean()
  reader.end()
  return {
    ...paid,
    value: paid.amount / BigInt(paid.count),
    isRenamed,
    refusal: errorCodes.find(known => known === code),
  }
}

/** Bytes of the bitmap of a publication's tokens. */
const usedBytesMax = Math.ceil(limits.publicationTokens / 8)

function encodeUse({ bank, value, expiry, counts, used }: TokenUse): Uint8Array {
  const writer = new Writer(used.length + 68).digest(bank).u64(value).u64(expiry)
  writer.u32(counts.issued).u32(counts.redeemed).u32(counts.returned).u32(counts.expired)
  return writer.bytes(used).finish()
}

function decodeUse(bytes: Uint8Array): TokenUse {
  const reader = new Reader(bytes)
  const tokens = { bank: reader.digest(), value: reader.amount(limits.amount), expiry: reader.u64() }
  const counts = { issued: reader.u32(), redeemed: reader.u32(), returned: reader.u32(), expired: reader.u32() }
  const use = { ...tokens, counts, used: reader.bytes(usedBytesMax) }
  reader.end()
  return use
}

/** Number → an `IssuedPublication`. The rows are large, so they stay bytes until a reader calls `decodeIssued`. */
export const publications = table(0x10, [column.number], codec.bytes)
/** The number up to which publications are to be submitted. */
const publishUpTo = table(0x14, [], codec.number)
/** Holder, name of the order → the paid order. */
const orders = table(0x1b, [column.hex(32), column.hex(orderBytes)], { encode: encodeOrder, decode: decodeOrder })
/** Number of the entry that paid for an order → its holder and name, while the order is in no publication. */
const openOrders = table(0x1c, [column.number], {
  encode: ({ holder, order }: Pick<TokenOrder, 'holder' | 'order'>) =>
    new Writer(48).fixed(holder, 32).fixed(bytesOfHex(order), orderBytes).finish(),
  decode: row => ({ holder: row.subarray(0, 32), order: toHex(row.subarray(32)) }),
})
/** Publication → what its tokens share, and which of them are used. */
const tokenUses = table(0x1d, [column.number], { encode: encodeUse, decode: decodeUse })
/** Expiry, publication: its unspent tokens are not booked as expired yet. */
const expiring = table(0x1e, [column.number, column.number], codec.flag)
/** Digest of the holder's payment → number of the return. */
const returnsByPayload = table(0x1f, [column.hex(32)], codec.number)
/** Publication: a lost store issued it, and the holders of its tokens are unknown, or it is a note that is not read. */
const holderless = table(0x35, [column.number], codec.flag)
/** Account → what it owes for tokens that a lost store had issued to it, or that were used after their expiry credit. */
const debts = table(0x38, [column.hex(32)], signedAmount)
/** Has its row from the start of a recovery until its end. */
const recovering = table(0x45, [], codec.flag)
/** Publication: its tokens have expired, and not all holders have their credit yet. */
const uncredited = table(0xc7, [column.number], codec.flag)
/** Has its row from the start of a recovery until the operator confirms that all auditors have redeemed again. */
const creditsHeld = table(0xc8, [], codec.flag)

/** Earlier versions wrote an empty row, which reads as 0. */
const recoveryTimeCodec: Codec<number> = {
  encode: codec.number.encode,
  decode: row => (row.length > 0 ? codec.number.decode(row) : 0),
}

/** The time of the last recovery. If set, the store was an old copy once. */
const recovered = table(0x3f, [], recoveryTimeCodec)

export class BankStore {
  readonly #database: Database

  constructor(database: Database) {
    this.#database = database
  }

  publication(number: number): IssuedPublication | undefined {
    const row = publications.get(this.#database, [number])
    return row && decodeIssued(row)
  }

  putPublication(issued: IssuedPublication): WriteOp {
    return publications.put([issued.record.record.number], encodeIssued(issued))
  }

  publishUpTo(): number {
    return publishUpTo.get(this.#database, []) ?? 0
  }

  putPublishUpTo(number: number): WriteOp {
    return publishUpTo.put([], number)
  }

  order(holder: AccountId, order: string): PaidOrder | undefined {
    const row = orders.get(this.#database, [holder, order])
    return row && { holder: bytesOfHex(holder), order, ...row }
  }

  async ordersOf(holder: AccountId): Promise<PaidOrder[]> {
    const rows = await orders.list(this.#database, { under: [holder] })
    return rows.map(({ key: [, order], value }) => ({ holder: bytesOfHex(holder), order, ...value }))
  }

  /** Stores an order. It is listed as open until it joins a publication or is refused. */
  putOrder(paid: PaidOrder): WriteOp[] {
    const { holder, order, entry, publication, refusal } = paid
    const isOpen = publication === 0 && refusal === undefined
    return [
      orders.put([toHex(holder), order], paid),
      isOpen ? openOrders.put([entry], paid) : openOrders.delete([entry]),
    ]
  }

  /** Returns paid orders that are not in a publication, oldest first. */
  async openOrders(): Promise<PaidOrder[]> {
    const open: PaidOrder[] = []
    for await (const { value } of openOrders.scan(this.#database))
      open.push(this.order(toHex(value.holder), value.order)!)
    return open
  }

  tokenUse(publication: number): TokenUse | undefined {
    return tokenUses.get(this.#database, [publication])
  }

  /** Maps the use of each publication with `read`, in order, so that their bitmaps are never all in memory. */
  async tokenUses<T>(read: (publication: number, use: TokenUse) => T): Promise<T[]> {
    const list: T[] = []
    for await (const { key, value } of tokenUses.scan(this.#database)) list.push(read(key[0], value))
    return list
  }

  putTokenUse(publication: number, use: TokenUse): WriteOp {
    return tokenUses.put([publication], use)
  }

  dropTokenUse(publication: number): WriteOp {
    return tokenUses.delete([publication])
  }

  /** Yields publications whose unspent tokens are not booked as expired yet, earliest expiry first. */
  async *expiring(): AsyncIterable<{ readonly expiry: number; readonly publication: number }> {
    for await (const { key } of expiring.scan(this.#database)) yield { expiry: key[0], publication: key[1] }
  }

  putExpiring(expiry: number, publication: number): WriteOp {
    return expiring.put([expiry, publication], true)
  }

  dropExpiring(expiry: number, publication: number): WriteOp {
    return expiring.delete([expiry, publication])
  }

  async uncredited(): Promise<number[]> {
    return (await uncredited.list(this.#database)).map(({ key }) => key[0])
  }

  putUncredited(publication: number, isUncredited: boolean): WriteOp {
    return isUncredited ? uncredited.put([publication], true) : uncredited.delete([publication])
  }

  areCreditsHeld(): boolean {
    return creditsHeld.has(this.#database, [])
  }

  putCreditsHeld(areHeld: boolean): WriteOp {
    return areHeld ? creditsHeld.put([], true) : creditsHeld.delete([])
  }

  /** Returns the number of the return with this payment. */
  returnOf(payload: Digest): number | undefined {
    return returnsByPayload.get(this.#database, [payload])
  }

  putReturnOf(payload: Digest, number: number): WriteOp {
    return returnsByPayload.put([payload], number)
  }

  dropReturnOf(payload: Digest): WriteOp {
    return returnsByPayload.delete([payload])
  }

  /** Returns whether a recovery has begun and not finished. */
  isRecovering(): boolean {
    return recovering.has(this.#database, [])
  }

  putRecovering(isRecovering: boolean): WriteOp {
    return isRecovering ? recovering.put([], true) : recovering.delete([])
  }

  /** Returns whether the store was an old copy once. */
  isRecovered(): boolean {
    return recovered.has(this.#database, [])
  }

  /** Returns the time of the last recovery, in milliseconds since 1970; 0 without one, or if an earlier version made it. */
  recoveredAt(): number {
    return recovered.get(this.#database, []) ?? 0
  }

  putRecovered(time: number): WriteOp {
    return recovered.put([], time)
  }

  /** Returns a lost store's publications with tokens of unknown holders. */
  async holderless(): Promise<number[]> {
    return (await holderless.list(this.#database)).map(({ key }) => key[0])
  }

  isHolderless(publication: number): boolean {
    return holderless.has(this.#database, [publication])
  }

  putHolderless(publication: number): WriteOp {
    return holderless.put([publication], true)
  }

  dropHolderless(publication: number): WriteOp {
    return holderless.delete([publication])
  }

  /**
   * Returns what accounts owe for tokens that a lost store issued to them, in minor units. A debt is negative if the bank
   * owes the account a refund for returned tokens.
   */
  async debts(): Promise<Map<AccountId, bigint>> {
    return new Map((await debts.list(this.#database)).map(({ key, value }) => [key[0], value]))
  }

  /** Returns one account's entry of `debts`, or 0. */
  debt(account: AccountId): bigint {
    return debts.get(this.#database, [account]) ?? 0n
  }

  putDebt(account: AccountId, amount: bigint): WriteOp {
    return amount === 0n ? debts.delete([account]) : debts.put([account], amount)
  }
}
