// Gives commands the auditor's operations. They are loaded only when a command runs, so that `mupib --help` is quick.
import type * as operations from '../../node/auditor/operations.ts'

/** Runs `work` on the auditor in a directory. Throws what `work` throws. */
export const withAuditor: typeof operations.withAuditor = async (output, work) =>
  (await import('../../node/auditor/operations.ts')).withAuditor(output, work)

/** Reads an argument that names a payment. Throws `bad_input`. */
export const digestOf = async (payment: string): Promise<string> =>
  (await import('../../proto/payment/payment.ts')).checkDigest(payment)
