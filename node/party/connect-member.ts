// A member's client of the ledger. It loads libp2p, which commands that only call a service must not.

import type { Digest } from '../../proto/crypto/hash.ts'
import { abandon } from '../platform/runtime/shut-down.ts'
import { connectLedger } from './ledger-client/client.ts'
import type { LedgerClient } from './ledger-client/types.ts'
import type { ActorHome } from './party-home.ts'
import type { PartyLog } from './party-log.ts'

/**
 * Connects a bank or an auditor to the validators, as the member that has all its certificates. The signal closes the
 * client. Throws like `connectLedger`.
 */
export async function connectMember(
  home: ActorHome,
  log: PartyLog,
  signal?: AbortSignal,
  mayDial?: () => boolean,
): Promise<LedgerClient> {
  const { genesis, epochs, seed, peersFile, members, name } = home
  const isOwn = (signer: Digest): boolean => members.ofCertificate(signer)?.name === name
  const client = await connectLedger({
    genesis,
    epochs,
    seed,
    peersFile,
    isOwn,
    log,
    mayDial,
    get fingerprint() {
      return home.fingerprint
    },
  })
  if (signal?.aborted) return abandon(signal.reason, client)
  signal?.addEventListener('abort', () => void client.close().catch(() => {}))
  return client
}
