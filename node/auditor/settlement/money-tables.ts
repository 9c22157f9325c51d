// The rows and tables of the auditor's money. money-store.ts reads and writes them.

import { bytesOfHex, Reader, toHex, Writer } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { limits } from '../../../proto/limits.ts'
import { statementFromJson } from '../../../proto/payment/authorization.ts'
import type { SignedStatement, StatementJson, Transfer } from '../../../proto/statements.ts'
import { statementToJson } from '../../../proto/statements.ts'
import { part, signedRow } from '../../party/signed-rows.ts'
import { type Codec, type Column, codec, column, packed, table } from '../../party/table.ts'
import type { VendorTotals } from './rules.ts'

/** One of a user's blocks. */
export interface BlockOf {
  readonly user: string
  readonly number: number
}

/** What a vendor is paid for a payment. Amounts in minor units, keys in hex. */
export interface Settlement {
  readonly payload: Digest
  /** The vendor's key. Empty for a payment of a lost store whose vendor is not known yet. */
  readonly vendor: string
  /**
   * Empty until the vendor of a lost store's payment has presented it again, even if a bank's transfer has revealed its
   * key.
   */
  readonly vendorName: string
  /** For a payment of a lost store: the vendor's earlier keys in hex, since that store may have paid one of them. */
  readonly replacedKeys?: readonly string[] | undefined
  readonly worth: bigint
  /** ρ in basis points when it was settled. */
  readonly withholdingBp: number
  /** What this payment adds to the vendor's due, in ten-thousandths of a minor unit. */
  readonly due: bigint
  /** Milliseconds since 1970. */
  readonly time: number
  /** Set if the transfer is owed only because of something that a lost store or a thief has signed under this certificate. */
  readonly shownUnder?: Digest | undefined
  /** Other banks that may have paid for the payment (unasked-banks.ts). Set until the operator has ruled on it. */
  readonly perhapsPaidAt?: readonly string[] | undefined
  /** Absent if the payment adds no whole minor unit to what the vendor is due. */
  readonly transfer: SignedStatement<Transfer> | undefined
}

/** A payment that is settled only if the operator says so (doubted-approvals.ts). */
export interface DoubtedApproval
  extends Pick<Settlement, 'payload' | 'vendor' | 'vendorName' | 'replacedKeys' | 'worth' | 'perhapsPaidAt'> {
  readonly isCancelled: boolean
}

/** What one vendor is paid within a block. */
export interface VendorShare {
  readonly vendor: string
  readonly name: string
  readonly payments: number
  readonly paid: bigint
}

/** Books and risk of a decided block. In minor units; risk and gross loss in ten-thousandths of them. */
export interface StoredBlockBooks {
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
export interface RedemptionReply {
  readonly bank: string
  readonly amount: bigint
  readonly time: number
}

/** In milliseconds since 1970; without an end by default. */
export interface TimeSpan {
  readonly from: number
  readonly before?: number
  /** Where the remaining redemptions begin, if earlier ones were redelivered ahead of the transfers. */
  readonly redemptionsFrom?: number
}

/** A row as JSON holds it, with its amounts as decimal text. */
type AsJson<T> = { readonly [Field in keyof T]: T[Field] extends bigint ? string : T[Field] }

type SettlementRow = Omit<Settlement, 'payload'>

type SettlementTerms = Omit<SettlementRow, 'vendor' | 'transfer'>

const amountsOf = ({ worth, due }: AsJson<SettlementTerms>): Pick<Settlement, 'worth' | 'due'> => ({
  worth: BigInt(worth),
  due: BigInt(due),
})

const settlementCodec = signedRow<SettlementRow, 'vendor' | 'transfer'>(
  { vendor: part.hex, transfer: part.statement('transfer') },
  codec.json<SettlementTerms, AsJson<SettlementTerms>>({
    to: row => ({ ...row, worth: String(row.worth), due: String(row.due), vendor: undefined, transfer: undefined }),
    from: json => ({ ...json, ...amountsOf(json) }),
  }),
  codec.json<SettlementRow, AsJson<Omit<SettlementRow, 'transfer'>> & { transfer?: StatementJson }>({
    from: json => ({
      ...json,
      ...amountsOf(json),
      transfer: json.transfer && statementFromJson('transfer', json.transfer),
    }),
  }),
)

const transferCodec = codec.json<SignedStatement<Transfer>, StatementJson>({
  to: statementToJson,
  from: json => statementFromJson('transfer', json),
})

const doubtedCodec = codec.json<DoubtedApproval, AsJson<DoubtedApproval> & { formerBank?: string }>({
  // Stores of earlier versions name a single bank, in `formerBank`.
  from: ({ formerBank, ...doubted }) => ({
    ...(formerBank && { perhapsPaidAt: [formerBank] }),
    ...doubted,
    worth: BigInt(doubted.worth),
  }),
})

const totalsCodec = codec.json<VendorTotals, AsJson<VendorTotals>>({
  from: ({ due, paid }) => ({ due: BigInt(due), paid: BigInt(paid) }),
})

const openTransferCodec: Codec<{ readonly payload: Digest; readonly wasConfirmed: boolean }> = {
  encode({ payload, wasConfirmed }) {
    const writer = new Writer(33).digest(payload)
    return (wasConfirmed ? writer.u8(1) : writer).finish()
  },
  decode: row => ({ payload: toHex(row.subarray(0, 32)), wasConfirmed: row[32] === 1 }),
}

const openRedemptionCodec = codec.json<OpenRedemption, AsJson<OpenRedemption>>({
  from: ({ amount, ...rest }) => ({ ...rest, amount: BigInt(amount) }),
})

const redeemedCodec = codec.json<RedemptionReply, AsJson<RedemptionReply>>({
  from: ({ amount, ...rest }) => ({ ...rest, amount: BigInt(amount) }),
})

const booksCodec = codec.json<
  StoredBlockBooks,
  AsJson<Omit<StoredBlockBooks, 'vendors'>> & { vendors: AsJson<VendorShare>[] }
>({
  from: ({ paid, margin, received, covered, risk, grossLoss, vendors, ...rest }) => ({
    ...rest,
    paid: BigInt(paid),
    margin: BigInt(margin),
    received: BigInt(received),
    covered: BigInt(covered),
    risk: BigInt(risk),
    grossLoss: BigInt(grossLoss),
    vendors: vendors.map(share => ({ ...share, paid: BigInt(share.paid) })),
  }),
})

const amountCodec: Codec<bigint> = {
  encode: amount => new Writer(8).u64(amount).finish(),
  decode: row => new Reader(row).amount(limits.amount),
}

/** A redemption has its amount, and a transfer an empty row. */
const confirmedCodec: Codec<bigint | undefined> = {
  encode: amount => (amount === undefined ? new Uint8Array(0) : amountCodec.encode(amount)),
  decode: row => (row.length === 0 ? undefined : amountCodec.decode(row)),
}

/** Names a transfer by its payment, and a redemption by its block. Only for the last column. */
const orderKey: Column<Digest | BlockOf> = {
  encode: order =>
    typeof order === 'string' ? bytesOfHex(order) : new Writer(40).digest(order.user).u64(order.number).finish(),
  decode(rest) {
    const reader = new Reader(rest)
    const id = reader.digest()
    return [reader.remaining === 0 ? id : { user: id, number: reader.u64() }, rest.length]
  },
}

const paymentKey = column.hex(32)
const userKey = column.hex(32)

/** payment digest → what the vendor is paid for it. */
export const settlements = table(0x29, [paymentKey], packed(settlementCodec))
/** vendor's public key → what the vendor is due, and what it was paid. */
export const vendorTotals = table(0x2a, [column.hex(32)], totalsCodec)
/** order number → the payment of a transfer that its bank has yet to confirm, and whether the bank had done so before. */
export const openTransfers = table(0x2b, [column.number], openTransferCodec)
/** order number → consumed tokens of a block that their bank has yet to pay for. */
export const openRedemptions = table(0x2c, [column.number], openRedemptionCodec)
/** user, block number, bank name → what the bank paid for the block's tokens. */
export const redeemed = table(0x2d, [userKey, column.number, column.text], redeemedCodec)
/** user, block number → the books and the risk of a decided block. */
export const blockBooks = table(0x2e, [userKey, column.number], packed(booksCodec))
/** bank name → when the bank last started, in milliseconds since 1970. */
export const bankStarts = table(0x46, [column.text], codec.number)
/** user, block number, bank name → the value of delivered tokens that the bank had signed but not published. */
export const bankLosses = table(0x48, [userKey, column.number, column.text], amountCodec)
/** bank name, time, order: the bank confirmed the order at that time. */
export const confirmed = table(0x4b, [column.terminatedText, column.number, orderKey], confirmedCodec)
/** user, block number: a settlement of the block changed after its books were made. */
export const staleBooks = table(0x4d, [userKey, column.number], codec.flag)
/** bank name → how many of its certificates were revoked when the auditor last redelivered all orders to it. */
export const bankRevocations = table(0x4e, [column.text], codec.number)
/** payment digest, bank name → a transfer under a revoked key that the bank has paid and no settlement orders. */
export const strays = table(0x4f, [paymentKey, column.text], transferCodec)
/** payment digest → the vendor that has shown an approval under a retired key, and whether the operator cancelled it. */
export const doubtedApprovals = table(0xa0, [paymentKey], doubtedCodec)
/** bank name → the span of time in which it confirmed the orders that have yet to be redelivered. */
export const unrepeated = table(0xa1, [column.text], codec.json<TimeSpan>())
