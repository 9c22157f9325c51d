// A vendor's refund of a payment, as the bank's `POST /refunds` takes it and as the bank reports it to both sides.
import type { Digest } from '../crypto/hash.ts'
import { MupibError } from '../errors.ts'
import { FieldReader } from '../field-reader.ts'
import { limits } from '../limits.ts'
import { isoTime } from '../time.ts'
import { type PresentedPayment, presentedToJson } from './payment.ts'

/** Longest reference of a refund, in bytes. */
const refundReferenceBytesMax = 128

/** Refunds in one page of `GET /refunds`. */
export const refundsPerPage = 256

/** What a vendor asks its bank for. */
export interface RefundOrder {
  /** As its holder signed it. */
  readonly payment: PresentedPayment
  /** In minor units. By default, all of the price that has not been refunded yet. */
  readonly amount?: bigint | undefined
  /** Names the refund among those of its payment, so that a repeat changes nothing. An amount needs one. */
  readonly reference?: string | undefined
}

/** A refund in the bank's books. */
export interface Refund {
  /** Number of its entry in the bank's journal. */
  readonly entry: number
  /** Milliseconds since 1970. */
  readonly time: number
  readonly payment: Digest
  /** Empty if the vendor gave none. */
  readonly reference: string
  /** In minor units. */
  readonly amount: bigint
  /** Names of the two accounts. */
  readonly vendor: string
  readonly buyer: string
}

/** The bank's answer to an order. Amounts in minor units. */
export interface RefundResult extends Refund {
  /** `repeated` if nothing has moved now. The other fields then describe the earlier refund. */
  readonly state: 'refunded' | 'repeated'
  readonly price: bigint
  /** The sum of all refunds of the payment. */
  readonly refunded: bigint
  /** What the vendor's account holds now. */
  readonly balance: bigint
}

/** Checks the amount and the reference of an order. Throws `bad_input`. */
export function checkRefundOrder({ amount, reference }: Omit<RefundOrder, 'payment'>): void {
  if (amount !== undefined && amount <= 0n)
    throw new MupibError('bad_input', 'a refund is at least one minor unit', { field: 'amount' })
  if (reference === undefined) {
    if (amount === undefined) return
    throw new MupibError('bad_input', 'a refund of a given amount needs a reference', { field: 'reference' })
  }
  // Refuse look-alikes: "case 17 " would refund the money of "case 17" a second time.
  const isUnclear = /^$|^ | $|\p{Cc}|\p{Cf}|\p{Cs}|[^\S ]/u.test(reference)
  if (isUnclear || new TextEncoder().encode(reference).length > refundReferenceBytesMax)
    throw new MupibError('bad_input', `a reference is visible text of 1 to ${refundReferenceBytesMax} bytes`, {
      field: 'reference',
      hint: 'it has no space at its edge, and no character that cannot be seen',
    })
}

/** Returns the body of `POST /refunds`. */
export const refundOrderToJson = ({ payment, amount, reference }: RefundOrder): Record<string, unknown> => ({
  payment: presentedToJson(payment),
  ...(amount !== undefined && { amount: amount.toString() }),
  ...(reference !== undefined && { reference }),
})

export const refundToJson = ({ entry, time, payment, reference, amount, vendor, buyer }: Refund) => ({
  entry,
  time: isoTime(time),
  payment,
  reference,
  amount: amount.toString(),
  vendor,
  buyer,
})

export const refundResultToJson = (result: RefundResult) => ({
  ...refundToJson(result),
  state: result.state,
  price: result.price.toString(),
  refunded: result.refunded.toString(),
  balance: result.balance.toString(),
})

function readRefund(fields: FieldReader): Refund {
  const time = Date.parse(fields.text('time'))
  return {
    entry: fields.integer('entry', 1, Number.MAX_SAFE_INTEGER),
    time: time >= 0 ? time : fields.fail('time', 'a time'),
    payment: fields.hex('payment', 32),
    reference: fields.raw('reference') === '' ? '' : fields.text('reference'),
    amount: fields.amount('amount', limits.amount),
    vendor: fields.text('vendor'),
    buyer: fields.text('buyer'),
  }
}

/** Reads the reply to `POST /refunds`. Throws `malformed`. */
export function refundResultFromJson(value: unknown): RefundResult {
  const fields = new FieldReader(value, "the bank's refund", 'malformed')
  return {
    ...readRefund(fields),
    state: fields.text('state') === 'repeated' ? 'repeated' : 'refunded',
    price: fields.amount('price', limits.amount),
    refunded: fields.amount('refunded', limits.amount),
    balance: fields.amount('balance', limits.amount),
  }
}

/** Reads the reply to `GET /refunds`. More may follow a page of `refundsPerPage`. Throws `malformed`. */
export const refundsFromJson = (value: unknown): Refund[] =>
  new FieldReader(value, "the bank's refunds", 'malformed')
    .array('refunds', refundsPerPage)
    .map(row => readRefund(new FieldReader(row, 'a refund', 'malformed')))

/** The final answer to a refund of a payment that the bank will not redeem. */
export const invalidTokensError = (payment: Digest): MupibError =>
  new MupibError(
    'not_refundable',
    `the buyer's tokens have not paid for payment ${payment}, so there is nothing to give back`,
    {
      reason: 'invalid_tokens',
      hint: 'a token was forged, used for something else, or has expired',
    },
  )
