// Recognizes a debit without ids by its amount. The real bank may carry out a batch twice, or after its cancellation.
import { isPending, type Position, type StoredPayout, type WireStore } from './store.ts'
import { sumOf, type Wire } from './wire.ts'

/** The newest first. */
export const recentBatchIds = ({ lastBatch, earlierBatches = [] }: Position): string[] =>
  lastBatch ? [lastBatch, ...earlierBatches] : []

/** Returns the ids of the recent batches and payouts that have exactly a debit's amount. */
export type DebitMatcher = (debit: Wire) => string[]

/** Returns the parts of a batch that a real bank may debit as one sum. */
const partsOf = (payouts: readonly StoredPayout[]): (readonly StoredPayout[])[] => [
  payouts,
  payouts.filter(isPending),
  payouts.filter(({ isCancelled }) => isCancelled),
  payouts.filter(({ isDebited }) => isDebited),
  payouts.filter(({ isDebited }) => !isDebited),
]

/** Reads the recent batches as they are now. */
export function debitMatcher(store: WireStore, position: Position): DebitMatcher {
  const rows = recentBatchIds(position).flatMap(id => {
    const { time, iban: own } = store.batch(id)!
    const [payouts, day] = [store.payoutsOf(id)!, new Date(time).toISOString().slice(0, 10)]
    // The other party of a sum may be a clearing account of the real bank, so only a single payout has to have its IBAN.
    const sums = partsOf(payouts).filter(part => part.length > 1)
    return [
      ...sums.map(part => ({ id, day, amount: `-${sumOf(part)}`, ibans: undefined })),
      ...payouts.map(({ id, amount, iban }) => ({ id, day, amount: `-${amount}`, ibans: [iban, own, ''] })),
    ]
  })
  const byAmount = new Map<string, typeof rows>()
  for (const row of rows) if (!byAmount.get(row.amount)?.push(row)) byAmount.set(row.amount, [row])
  return ({ amount, date, iban, isFee }) => {
    const fitting = (isFee ? [] : (byAmount.get(amount) ?? [])).filter(
      ({ day, ibans }) => (date || day) >= day && (!ibans || ibans.includes(iban)),
    )
    return [...new Set(fitting.map(({ id }) => id))]
  }
}
