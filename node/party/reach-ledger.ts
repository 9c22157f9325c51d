// Waits for the ledger on behalf of somebody who should rather hear that it is down.

import { setTimeout } from 'node:timers/promises'
import { faultsTolerated, quorumOf } from '../../proto/chain.ts'
import { MupibError } from '../../proto/errors.ts'
import { atMost } from '../platform/runtime/timers.ts'
import type { LedgerClient, ValidatorConnection } from './ledger-client/types.ts'
import type { PartyLog } from './party-log.ts'

/** How long a command that opens a bank's or an auditor's store waits for the validators, in milliseconds. */
export const commandReachMs = 15_000

export const connectedValidators = (client: LedgerClient): number =>
  client.connections().filter(({ connected }) => connected).length

/** How long somebody waits for the ledger before hearing why, or for a named validator, in milliseconds. */
export const explainAfterMs = 3_000

/** Returns the names of the validators that do not answer a client. */
export const lostValidators = (peers: readonly ValidatorConnection[]): string[] =>
  peers.filter(({ connected, cutOff }) => !connected || cutOff).map(({ name }) => name)

/** Tells somebody who waits for the ledger in vain how many validators answer, how many it takes, and why. */
export function reachText(peers: readonly ValidatorConnection[]): string {
  const lost = lostValidators(peers)
  const [reached, faults] = [peers.length - lost.length, faultsTolerated(peers.length)]
  const found = `${reached} of ${peers.length} validators answer${lost.length > 0 ? ` (not ${lost.join(', ')})` : ''}`
  if (reached >= quorumOf(peers.length))
    return `${found}; that is enough, but they have not decided yet: "mupib node status" shows whether they vote and reach each other`
  if (reached > faults)
    return `${found}; the ledger decides only while ${quorumOf(peers.length)} vote and reach each other, so that no two groups can decide differently`
  const why = faults > 0 ? `, because ${faults} may lie about where the ledger stands` : ''
  return `${found}; it takes ${faults + 1}${why}`
}

/** Waits until enough validators answer, however long that takes, and logs what it lacks whenever that changes. */
export async function awaitLedger(client: LedgerClient, log: PartyLog): Promise<void> {
  const ready = client.ready().then(() => true)
  for (let told = ''; !(await atMost(explainAfterMs, ready));) {
    const message = reachText(client.connections())
    if (message !== told) log({ kind: 'validators_needed', message })
    told = message
  }
}

/** Waits until the validator that `--via` names is connected, if it names one. Throws `bad_input`, `unreachable`. */
export async function reachValidator(client: LedgerClient, via: string | undefined): Promise<void> {
  if (via === undefined) return
  for (const end = performance.now() + explainAfterMs; performance.now() < end; await setTimeout(50)) {
    const peers = client.connections()
    const peer = peers.find(({ name }) => name === via)
    if (peer?.connected) return
    const hint = `the validators are ${peers.map(({ name }) => name).join(', ')}`
    if (!peer) throw new MupibError('bad_input', `no validator is called ${via}`, { field: 'via', hint })
  }
  throw new MupibError('unreachable', `validator ${via} is not connected, so nothing was sent`, {
    hint: 'name another one, or leave out --via',
  })
}

/** Waits until enough validators answer. Throws `unreachable` or `upgrade_needed` after `limitMs`. */
export async function reachLedger(client: LedgerClient, limitMs: number): Promise<void> {
  const ready = client.ready().then(() => true)
  if (await atMost(limitMs, ready)) return
  const tooOld = client.tooOld()
  if (tooOld.length > 0)
    throw new MupibError('upgrade_needed', `these validators run a release before 0.4.0: ${tooOld.join(', ')}`, {
      hint: 'restart them with this release',
    })
  throw new MupibError('unreachable', `after ${limitMs / 1_000} s, ${reachText(client.connections())}`, {
    hint: 'check that they run, that the peers file has their addresses, and that this key is admitted, not revoked or replaced by a charter, and its member not ended',
  })
}
