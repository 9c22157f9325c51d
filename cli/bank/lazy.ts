// Gives commands the bank's operations. They are loaded only when a command runs, so that `mupib --help` is quick.
import type * as operations from '../../node/bank/api/operations.ts'

/** Runs `work` on the bank in a directory. Throws what `work` throws. */
export const withBank: typeof operations.withBank = async (output, work) =>
  (await import('../../node/bank/api/operations.ts')).withBank(output, work)

export const withBooks: typeof operations.withBooks = async (output, options, work) =>
  (await import('../../node/bank/api/operations.ts')).withBooks(output, options, work)
