// Words for the daily budget of the ledger in a bank's or an auditor's status.
import type { LedgerBudget } from '../../node/party/ledger-shares.ts'
import { counted } from '../../proto/formatting.ts'

/** `budget` is the field `ledgerBudget` of a status. */
export function budgetText(budget: unknown): string {
  const { bytesPerDay, purchasesPerSecond, refusals } = budget as LedgerBudget
  const refused = refusals > 0 ? `; ${refusals} request(s) refused for it since the start` : ''
  return `${bytesPerDay / 1e9} GB a day: about ${counted(purchasesPerSecond, 'purchase')} a second, as a daily mean${refused}`
}
