// Auditors that genesis names but that have no process. Loads use their keys to submit records directly to the ledger.
import * as path from 'node:path'
import { layOutTokens } from '../../node/ledger/form.ts'
import { BlockBatcher } from '../../node/party/ledger-client/batcher.ts'
import { connectLedger } from '../../node/party/ledger-client/client.ts'
import type { LedgerClient, VerifiedAnswer } from '../../node/party/ledger-client/types.ts'
import { readGenesis, readIdentity } from '../../node/platform/runtime/network-files.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import type { SigningKey } from '../../proto/crypto/keys.ts'
import { assert } from '../../proto/errors.ts'
import { type Genesis, genesisHash } from '../../proto/genesis.ts'
import type { HolderPayment } from '../../proto/payment/payment.ts'
import { type SignedRecord, signRecord, type TokenBlock } from '../../proto/records.ts'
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

/** Submits a token block as an auditor does: in a batch if the ledger's rules have batches. */
export async function submitInBatch(
  { name, ledger, key, heading }: GenesisClient,
  block: SignedRecord<TokenBlock>,
): Promise<VerifiedAnswer> {
  const batcher = new BlockBatcher(ledger, { name, key, fingerprint: heading.signer })
  return batcher.withPayments(block, await batcher.submit(block))
}

/** Signs a block of one payment that follows `last`. Only a user's first block names W0. */
export function signBlock(
  { heading, key }: Pick<GenesisClient, 'heading' | 'key'>,
  payment: HolderPayment & { readonly holder: Uint8Array },
  last: { readonly number: number; readonly digest: Digest },
  { w0, pending }: { readonly w0: number; readonly pending: boolean },
): SignedRecord<TokenBlock> {
  const terms = last.number === 0 ? ({ w0, model: 'neutral', rounding: 'floor' } as const) : undefined
  const place = { number: last.number + 1, previous: last.digest, user: payment.holder }
  return signRecord({ kind: 'tokenBlock', ...heading, ...place, ...layOutTokens([payment]), pending, terms }, key)
}
