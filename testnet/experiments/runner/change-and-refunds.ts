// The accounts that only runs with refunds or denominations have: what buyers got back, and what wallets ordered as
// change.
import { sumOf } from '../../../node/auditor/reports/audit.ts'
import { groupBy } from '../../../node/platform/runtime/lists.ts'
import { type NetworkClient, statementAt } from '../../load/network-client.ts'
import type { RefundedSale } from '../../load/refunder.ts'
import type { WalletShopper } from '../../load/wallet-shopper.ts'
import type { MoneySeen } from '../history.ts'

type Account = MoneySeen['books'][number]

/**
 * Compares the buyers' statements with the refunds: each got at least what the bank confirmed, and at most what its
 * vendor asked for.
 */
export async function refundAccounts(
  { banks }: NetworkClient,
  buyers: readonly WalletShopper[],
  sales: readonly RefundedSale[],
): Promise<Account[]> {
  if (sales.length === 0) return []
  const keys = [...new Set(buyers.map(({ key }) => key))]
  const statements = await Promise.all(keys.flatMap(key => [...banks.values()].map(bank => statementAt(bank, key))))
  const rows = statements.flatMap(({ rows }) => rows).filter(({ kind }) => kind === 'vendor_refund')
  const byPayment = groupBy(rows, ({ reference }) => reference.slice(0, 64))
  let due = 0n
  let fault: string | undefined
  for (const { payment, asked, confirmed } of sales) {
    const got = sumOf((byPayment.get(payment) ?? []).map(({ amount }) => amount))
    due += got
    if (got > asked || got < confirmed)
      fault ??= `payment ${payment} was refunded ${got}, with ${asked} asked for and ${confirmed} confirmed`
  }
  const all = sumOf(rows.map(({ amount }) => amount))
  return [{ name: 'buyers have got what vendors refunded', left: `${due}`, right: `${all}`, fault }]
}

/** Compares what each wallet returned for change with what it ordered in exchange. */
export async function changeAccounts(users: readonly WalletShopper[]): Promise<Account[]> {
  const accounts: Account[] = []
  for (const user of users) {
    const { given, ordered } = await user.change()
    const name = `${user.name} has ordered as change what it gave back`
    if (given > 0n) accounts.push({ name, left: `${given}`, right: `${ordered}`, fault: undefined })
  }
  return accounts
}
