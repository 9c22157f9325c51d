// Estimates how many purchases a second the auditor's daily budget of the ledger allows.
import { type LedgerBudget, tokensOfPurchase } from '../../common/party/ledger-shares.ts'
import type { Context } from '../context.ts'

/** The bytes of a token block's record: its head with one group and the signature, each payment, and each token. */
const blockBytes = { head: 320, payment: 108, token: 69 } as const

/** Returns the budget for blocks of W0 tokens. */
export function ledgerBudgetOf({ home, shares }: Context): LedgerBudget {
  const payments = Math.ceil(home.own.terms.w0 / tokensOfPurchase)
  const tokens = payments * tokensOfPurchase
  return shares.budget(blockBytes.head + payments * blockBytes.payment + tokens * blockBytes.token, tokens)
}
