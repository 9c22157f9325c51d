// Finds out whether a running network has a quorum, before a load books anything there.
import type { ValidatorConnection } from '../../node/party/ledger-client/types.ts'
import { commandReachMs, lostValidators, reachText } from '../../node/party/reach-ledger.ts'
import { unlessAborted } from '../../node/platform/runtime/interrupt.ts'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { faultsTolerated, quorumOf } from '../../proto/chain.ts'
import { MupibError } from '../../proto/errors.ts'
import { pause } from '../shared/waiting.ts'
import type { NetworkClient } from './network-client.ts'

/** Milliseconds between two questions to the bank. */
const askEveryMs = 250

const newestHeight = (peers: readonly ValidatorConnection[]): number =>
  Math.max(...peers.map(({ height }) => height ?? 0))

/**
 * Throws `unreachable` unless the bank reaches a quorum of validators, or sees a new block. A bank can work through f + 1
 * validators if those reach the others, and then only a new block shows that they do.
 */
export async function checkQuorum(
  { bank, files }: NetworkClient,
  progress: (line: string) => void,
  signal: AbortSignal,
): Promise<void> {
  // An idle ledger decides a block in each interval, but the next leader may be down.
  const end = performance.now() + 2 * readGenesis(files.genesisFile).timing.idleMs + commandReachMs
  for (let firstHeight: number | undefined; ; await pause(askEveryMs, signal)) {
    const { peers } = await unlessAborted(signal, bank<{ peers: ValidatorConnection[] }>('GET', '/status'))
    const reached = peers.length - lostValidators(peers).length
    if (reached >= quorumOf(peers.length)) return
    if (reached <= faultsTolerated(peers.length) || performance.now() > end)
      throw new MupibError('unreachable', `the bank finds no quorum, so nothing was booked: ${reachText(peers)}`, {
        hint: 'start the validators that are down; "mupib node status" on their hosts shows their state',
      })
    if (firstHeight === undefined) progress(`waiting for a new block: ${reachText(peers)}`)
    firstHeight ??= newestHeight(peers)
    if (newestHeight(peers) > firstHeight) return
  }
}
