// Reads the rows of a bank's statement of the auditor's account. Amounts are in minor units.
import type { FieldReader } from '../../../proto/field-reader.ts'
import { limits } from '../../../proto/limits.ts'

/** What went on to a holder has a row of its own, with a negative amount. */
export type BookedRedemption = Readonly<Record<'record' | 'amount', string>>

/** It should be a digest. But a row that fits no order is a difference, and no reason to compare nothing. */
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
