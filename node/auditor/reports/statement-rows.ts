// Reads the rows of a bank's statement of the auditor's account. Amounts are in minor units.
import type { FieldReader } from '../../../proto/field-reader.ts'
import { limits } from '../../../proto/limits.ts'

/** What a bank paid for a block. A part that it passed on to a holder has a row of its own, with a negative amount. */
export type BookedRedemption = Readonly<Record<'record' | 'amount', string>>

/**
 * Reads a row's reference. It should be a digest, but any short text is accepted: a row that fits no order should show
 * as a difference, and not end the comparison.
 */
export const referenceOf = (row: FieldReader): string =>
  /^[ -~]{1,256}$/.exec(row.text('reference'))?.[0] ?? row.fail('reference', 'a short text')

export const debitOf = (row: FieldReader): string =>
  /^(?:-|(?=0$))(\d{1,19})$/.exec(row.text('amount'))?.[1] ?? row.fail('amount', 'a debit')

/** Returns what a row of a statement pays for a block, if anything. Throws `malformed`. */
export function redeemedIn(row: FieldReader): BookedRedemption | undefined {
  const kind = row.raw('kind')
  if (kind === 'redeem') return { record: referenceOf(row), amount: String(row.amount('amount', limits.amount)) }
  return kind === 'repay' ? { record: referenceOf(row).split('/')[0]!, amount: `-${debitOf(row)}` } : undefined
}
