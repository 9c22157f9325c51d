// Words for the daily budget of the ledger in a bank's or an auditor's status.
import type { LedgerBudget } from '../../node/common/party/ledger-shares.ts'

/** Returns undefined for a service of an earlier version, which does not tell its budget. */
export function budgetText(budget: unknown): string | undefined {
  if (budget === undefined) return undefined
  const { bytesPerDay, purchasesPerSecond, refusals } = budget as LedgerBudget
  const refused = refusals > 0 ? `; ${refusals} request(s) refused for it since the start` : ''
  return `${bytesPerDay / 1e9} GB a day: about ${purchasesPerSecond} purchases a second, as a daily mean${refused}`
}
