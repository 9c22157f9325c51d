// Gives commands the bank's operations. They are loaded only when a command runs, so that `mupib --help` is quick.
import type * as operations from '../../node/bank/api/operations.ts'

/** Runs `work` on the bank in a directory. Throws what `work` throws. */
export const withBank: typeof operations.withBank = async (output, work) =>
  (await import('../../node/bank/api/operations.ts')).withBank(output, work)

export const withBooks: typeof operations.withBooks = async (output, options, work) =>
  (await import('../../node/bank/api/operations.ts')).withBooks(output, options, work)

/** The option of the commands that use `withBooks`. */
export const offline = [
  '--offline',
  'if no bank runs, do without the validators, as after its removal; a booking is not noted yet, and an old copy of the store goes unnoticed',
] as const
