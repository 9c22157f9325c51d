// Loses what auditors answer to tills.
import { type MockInstance, onTestFinished, vi } from 'vitest'
import { MupibError } from '../../../proto/errors.ts'
import { Auditors } from '../../till/auditors.ts'

/** Lets every presentation reach its auditor and then time out, until the result is restored or the test ends. */
export function loseReplies(): MockInstance<Auditors['present']> {
  const { present } = Auditors.prototype
  const losing = vi.spyOn(Auditors.prototype, 'present').mockImplementation(async function (this: Auditors, sale) {
    await present.call(this, sale)
    throw new MupibError('timeout', 'the reply is lost')
  })
  onTestFinished(() => losing.mockRestore())
  return losing
}
