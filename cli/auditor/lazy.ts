// Gives commands the auditor's operations. They are loaded only when a command runs, so that `mupib --help` is quick.
import type { AuditorOperations } from '../../node/auditor/operations.ts'
import type { Invocation } from '../../node/platform/runtime/invocation.ts'

const loadExtensions = async () => (await import('../../node/extensions/auditor.ts')).auditorExtensions

/** Runs `work` on the auditor in a directory. Throws what `work` throws. */
export const withAuditor = async <T>(
  output: Invocation,
  work: (operations: AuditorOperations) => Promise<T>,
): Promise<T> => (await import('../../node/auditor/operations.ts')).withAuditor(output, work, loadExtensions)

/** Reads an argument that names a payment. Throws `bad_input`. */
export const digestOf = async (payment: string): Promise<string> =>
  (await import('../../proto/payment/payment.ts')).checkDigest(payment)
