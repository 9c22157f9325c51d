// A member's client of the ledger. It loads libp2p, which commands that only call a service must not.
import { connectLedger } from '../../node/client/client.ts'
import type { LedgerClient } from '../../node/client/types.ts'
import type { Digest } from '../../proto/hash.ts'
import type { ActorHome } from './actor-home.ts'
import type { PartyLog } from './party-log.ts'

/** Connects a bank or an auditor to the validators, as the member that has all its certificates. Throws like `connectLedger`. */
export function connectMember(home: ActorHome, log: PartyLog): Promise<LedgerClient> {
  const { genesis, seed, peersFile, fingerprint, members, name } = home
  const isOwn = (signer: Digest): boolean => members.ofCertificate(signer)?.name === name
  return connectLedger({ genesis, seed, peersFile, fingerprint, isOwn, log })
}
