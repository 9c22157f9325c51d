// Errors shared by several parts of a bank.
import { MupibError } from '../../proto/errors.ts'
import type { AccountId } from './accounts/accounts.ts'

export const noAccountError = (account: AccountId): MupibError =>
  new MupibError('no_account', `${account} has no account at this bank`, { hint: 'mupib bank open USER', account })

/** Creates a handler that rethrows errors, with a name in place of a key that has no account. The bank knows no name for it. */
export const naming =
  (key: AccountId, name: string) =>
  (error: unknown): never => {
    if (name === key || !(error instanceof MupibError) || error.code !== 'no_account' || !error.message.includes(key))
      throw error
    throw new MupibError('no_account', `${name} has no account at this bank`, {
      ...error.fields,
      hint: `mupib bank open ${name} (or the file of that party's certificate)`,
    })
  }

/** `needed` exceeds the balance. */
export const fundsError = (balance: bigint, needed: bigint, hint = 'mupib bank deposit USER AMOUNT'): MupibError =>
  new MupibError('insufficient_funds', `${needed} are needed and the account holds ${balance}`, {
    balance: balance.toString(),
    needed: needed.toString(),
    hint,
  })
