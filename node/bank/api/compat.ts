// The lists of all transfers and redemptions that release 4c72fac had in a bank's books.
import { toHex } from '../../../proto/bytes.ts'
import type { Json } from '../../../proto/formatting.ts'
import { isDigest } from '../../../proto/payment/payment.ts'
import { isoTime } from '../../../proto/time.ts'
import type { AccountStore } from '../accounts/account-store.ts'

/** The lists grow with every payment. Books with more entries omit them, because a partial list would look complete. */
const entriesMax = 10_000

/** Returns both lists as they were at the journal's entry with this number. */
export async function formerLists(accounts: AccountStore, lastEntry: number): Promise<Json> {
  const paid = lastEntry <= entriesMax ? await accounts.redemptions(entriesMax + 1) : undefined
  if (!paid || paid.length > entriesMax) return {}
  const transfers: Json[] = []
  for await (const { number, kind, scope: auditor, reference: payload, time } of accounts.journal(0)) {
    if (number > lastEntry) break
    // a damaged entry may name no order, which the books report as a fault
    const stored = kind === 'transfer' && [auditor, payload].every(isDigest) && accounts.transfer(auditor, payload)
    if (!stored) continue
    const { payee, amount } = stored.signed.statement
    transfers.push({ entry: number, time: isoTime(time), auditor, payload, payee: toHex(payee), amount })
  }
  // a redemption of no money has no entry
  const redemptions = paid
    .filter(({ record }) => (accounts.entryOf('redeem', '', record)?.number ?? 0) <= lastEntry)
    .sort((a, b) => a.time - b.time)
    .map(row => ({ ...row, time: isoTime(row.time) }))
  return { transfers, redemptions }
}
