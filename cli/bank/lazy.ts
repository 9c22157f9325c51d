// Gives commands the bank's operations. They are loaded only when a command runs, so that `mupib --help` is quick.

import { MupibError } from '../../proto/errors.ts'
import type * as operations from './operations.ts'

/** The bank's API tells every caller to repeat a booking that is not noted. Its operator has to restore the bank first. */
function sayIfBehind(error: unknown): never {
  if (!(error instanceof MupibError) || !error.fields.isStoreBehind) throw error
  throw new MupibError('store_behind', error.message, {
    hint: 'the bank has stopped. Send no money for this booking: restore the bank (docs/operating/recovery.md), and look at its books before you book this again',
  })
}

/** Runs `work` on the bank in a directory. Throws what `work` throws. */
export const withBank: typeof operations.withBank = async (output, work) =>
  (await import('./operations.ts')).withBank(output, work).catch(sayIfBehind)

export const withBooks: typeof operations.withBooks = async (output, options, work) =>
  (await import('./operations.ts')).withBooks(output, options, work).catch(sayIfBehind)

/** The option of the commands that use `withBooks`. */
export const offline: readonly [string, string] = [
  '--offline',
  'if no bank runs, do without the validators, as after its removal; a booking is not noted yet, and an old copy of the store goes unnoticed',
]

/** The same option of the commands that use `withBooksToPay`. */
export const offlineToPay = ['--offline', 'for a bank that was removed, which the validators no longer answer'] as const
