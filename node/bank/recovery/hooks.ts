// Connects the bank's ordinary work to its recovery. recovery.ts describes the strategy.
import type { BankContext } from '../context.ts'
import type { BankRecoveryHooks } from '../recovery-hooks.ts'
import { checkUnpledged, collectDebts, collectDebtsLater, collectFromAuditor, collectFromPayees } from './debts.ts'
import { deferRefund } from './lost-tokens.ts'

export const createRecoveryHooks = (context: BankContext): BankRecoveryHooks => ({
  checkUnpledged: (account, amount, purpose) => checkUnpledged(context, account, amount, purpose),
  deferRefund: (draft, holder, refund) => deferRefund(context, draft, holder, refund),
  collectDebts: accounts => collectDebts(context, accounts),
  collectDebtsLater: accounts => collectDebtsLater(context, accounts),
  afterTransfers: payees => collectFromPayees(context, payees),
  afterRedemption: auditor => collectFromAuditor(context, auditor),
})
