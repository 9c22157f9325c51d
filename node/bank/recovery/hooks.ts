// Connects the bank's ordinary work to its recovery. recovery.ts describes the strategy.
import type { Context } from '../context.ts'
import type { RecoveryHooks } from '../recovery-hooks.ts'
import { checkUnpledged, collectDebts, collectFromPayouts } from './debts.ts'
import { bookLostChannel, restoreChannel } from './lost-channels.ts'
import { deferRefund } from './lost-tokens.ts'

export const createRecoveryHooks = (context: Context): RecoveryHooks => ({
  checkUnpledged: (account, amount, purpose) => checkUnpledged(context, account, amount, purpose),
  deferRefund: (draft, holder, refund) => deferRefund(context, draft, holder, refund),
  restoreChannel: (channel, opening) => restoreChannel(context, channel, opening),
  bookLostChannel: (draft, change) => bookLostChannel(context, draft, change),
  collectDebts: accounts => collectDebts(context, accounts),
  collectFromPayouts: changes => collectFromPayouts(context, changes),
})
