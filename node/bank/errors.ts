// Errors shared by several parts of a bank.

import { MupibError } from '../../proto/errors.ts'
import { amountText, type Knowledge } from '../party/currency.ts'
import type { AccountId } from './accounts/accounts.ts'

export const noAccountError = (account: AccountId): MupibError =>
  new MupibError('no_account', `${account} has no account at this bank`, { hint: 'mupib bank open USER', account })

/** `needed` exceeds the balance. */
export const fundsError = (
  home: Knowledge,
  balance: bigint,
  needed: bigint,
  hint = 'mupib bank deposit USER AMOUNT',
): MupibError =>
  new MupibError(
    'insufficient_funds',
    `${amountText(home, needed)} are needed and the account holds ${amountText(home, balance)}`,
    {
      balance: balance.toString(),
      needed: needed.toString(),
      hint,
    },
  )
