// The secret with which a member's operator reads amounts and ledger pages. It is made beside the member's key, so it
// passes through nobody else's hands.
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { writeOnce } from '../../node/platform/runtime/files.ts'

/** Keeps a token that the folder already has. */
export function writeMetricsToken(folder: string): void {
  writeOnce(join(folder, 'metrics.token'), `${randomBytes(32).toString('hex')}\n`, 0o600)
}
