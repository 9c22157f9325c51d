// Waits for the ledger on behalf of somebody who should rather hear that it is down.

import { MupibError } from '../../../proto/errors.ts'
import type { LedgerClient } from '../ledger-client/types.ts'
import { atMost } from '../runtime/timers.ts'

/** How long a command that opens a bank's or an auditor's store waits for the validators, in milliseconds. */
export const commandReachMs = 15_000

export const connectedValidators = (client: LedgerClient): number =>
  client.connections().filter(({ connected }) => connected).length

/** Waits until enough validators answer. Throws `unreachable` or `upgrade_needed` after `limitMs`. */
export async function reachLedger(client: LedgerClient, limitMs: number): Promise<void> {
  const ready = client.ready().then(() => true)
  if (await atMost(limitMs, ready)) return
  const tooOld = client.tooOld()
  if (tooOld.length > 0)
    throw new MupibError('upgrade_needed', `these validators run a release before 0.4.0: ${tooOld.join(', ')}`, {
      hint: 'restart them with this release',
    })
  const found = `${connectedValidators(client)} after ${limitMs / 1_000} s`
  throw new MupibError('unreachable', `too few validators answer: ${found}`, {
    hint: 'check that they run, that the peers file has their addresses, and that this key is admitted, not revoked or replaced by a charter, and its member not ended',
  })
}
