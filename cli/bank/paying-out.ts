// Opens the books for a debit or a payout. Only the validators can tell that a store is an old copy, which shows money
// that has left since. So `--offline` is only for a bank that was removed, and that they no longer answer.

import { openBankHome } from '../../node/bank/home.ts'
import { runningService } from '../../node/party/party-home.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Output } from '../terminal/output.ts'
import { withBank, withBooks } from './lazy.ts'
import type { BooksOperations } from './operations.ts'

/** Like `withBooks`. Throws `refused` for `offline` without proof that the bank was removed. */
export async function withBooksToPay<T>(
  output: Output,
  options: { readonly offline?: boolean },
  work: (operations: BooksOperations) => Promise<T>,
): Promise<T> {
  if (!options.offline || runningService(output.dir, 'bank')) return withBank(output, work)
  const { withStore } = await import('../../node/extensions/bank.ts')
  const { isProvedRemoved } = await import('../../node/party/members/dismissal.ts')
  if (!(await withStore(openBankHome(output.dir), ({ home }) => isProvedRemoved(home))))
    throw new MupibError('refused', 'without the validators, money leaves only a bank that is proved to be removed', {
      hint: 'start the validators, and leave --offline out; if the bank was removed, start an auditor or another bank that services.json lists',
    })
  return withBooks(output, options, work)
}
