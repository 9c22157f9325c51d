// Auditors that genesis names and that no process runs: whoever has their keys hands records to the ledger directly.
import * as path from 'node:path'
import { connectLedger } from '../../node/client/client.ts'
import type { LedgerClient } from '../../node/client/types.ts'
import { readGenesis, readIdentity } from '../../node/config.ts'
import { assert } from '../../proto/errors.ts'
import { type Genesis, genesisHash } from '../../proto/genesis.ts'
import type { Digest } from '../../proto/hash.ts'
import type { SigningKey } from '../../proto/keys.ts'
import type { NetworkFiles } from '../network/folders.ts'

export interface GenesisClient {
  readonly name: string
  readonly ledger: LedgerClient
  readonly key: SigningKey
  /** What its records begin with. */
  readonly heading: { readonly network: Digest; readonly signer: Digest }
}

/** Fingerprint of a member's certificate in genesis. */
export function certificateOf(genesis: Genesis, name: string): Digest {
  const member = genesis.members.find(candidate => candidate.name === name)
  assert(member, `the genesis of an experiment names ${name}`)
  return member.certificate.fingerprint
}

/** Reads what a client signs with. */
export function genesisSigner(
  files: NetworkFiles,
  name: string,
  keyFile = path.join(files.clientsFolder, name, 'key.json'),
): Pick<GenesisClient, 'key' | 'heading'> & { readonly seed: Uint8Array; readonly genesis: Genesis } {
  const { seed, key } = readIdentity(keyFile)
  const genesis = readGenesis(files.genesisFile)
  return { seed, key, genesis, heading: { network: genesisHash(genesis), signer: certificateOf(genesis, name) } }
}

/** Connects a client to the validators of the peers file. */
export async function openGenesisClient(
  files: NetworkFiles,
  name: string,
  peersFile: string = files.peersFile,
): Promise<GenesisClient> {
  const { seed, genesis, ...signer } = genesisSigner(files, name)
  return { name, ...signer, ledger: await connectLedger({ genesis, seed, peersFile }) }
}
