// Answers the fetch requests of other validators. Everything sent was verified on arrival; damaged data is refused,
// never sent.
import type { HeldVotes } from '../../../consensus/types.ts'
import {
  type Block,
  encodeBlock,
  encodeProposal,
  encodeQuorumCertificate,
  encodeVote,
  type QuorumCertificate,
} from '../../../proto/chain.ts'
import type { Epochs } from '../../../proto/charter/epochs.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { encodeFinality, type Finality } from '../../../proto/finality.ts'
import { limits } from '../../../proto/limits.ts'
import { epochOfView } from '../../../proto/views.ts'
import type { FetchRequest, FetchResponse, FinalBlockBytes } from '../../../proto/wire/validator-messages.ts'
import type { ChainStore, StoredBlock } from '../replica/chain-store.ts'
import { proveBeforeSeal } from '../replica/seal.ts'

export interface ServePorts {
  readonly chain: ChainStore
  readonly epochs: Epochs
  recordBytes(digest: Digest): Uint8Array | undefined
  block(digest: Digest): Block | undefined
  certificates(view: number): readonly QuorumCertificate[]
  heldVotes(validator: number): HeldVotes | undefined
}

// Leaves room for the envelope.
const answerBytesMost = limits.fetchBytes - 64 * 1024

export async function serve(request: FetchRequest, ports: ServePorts): Promise<FetchResponse> {
  switch (request.type) {
    case 'records':
      return { type: 'records', records: records(request.digests, ports) }
    case 'block': {
      const block = ports.block(request.digest)
      return { type: 'block', block: block && encodeBlock(block) }
    }
    case 'certificates':
      return { type: 'certificates', certificates: ports.certificates(request.view).map(encodeQuorumCertificate) }
    case 'range':
      return range(request.fromHeight, request.bytes, ports)
    case 'heldVotes': {
      const held = ports.heldVotes(request.validator)
      if (!held) return { type: 'heldVotes', held: undefined }
      const proposal = held.proposal && encodeProposal(held.proposal)
      return { type: 'heldVotes', held: { view: held.view, votes: held.votes.map(encodeVote), proposal } }
    }
  }
}

function records(digests: readonly Digest[], ports: ServePorts): Uint8Array[] {
  const found: Uint8Array[] = []
  let bytes = 0
  for (const digest of digests) {
    const record = ports.recordBytes(digest)
    if (!record) continue
    bytes += record.length
    if (bytes > answerBytesMost) break
    found.push(record)
  }
  return found
}

const epochOf = ({ block }: StoredBlock): number => epochOfView(block.header.view)

/** Proves a block by the validators of its own epoch, because the asker knows no later ones. */
function proveInEpoch(stored: StoredBlock, { chain, epochs }: ServePorts): Finality {
  if (stored.finality) return stored.finality
  const seal = epochs.sealOf(epochOf(stored))
  return seal ? proveBeforeSeal(chain, stored.block.header.height, seal) : chain.finality(stored)
}

/**
 * Returns final blocks of one epoch from a height on: at least one, and more up to the requested bytes. Throws `pruned`
 * if the first one lacks a record.
 */
async function range(fromHeight: number, bytesWanted: number, ports: ServePorts): Promise<FetchResponse> {
  const { chain, recordBytes } = ports
  const blocks: FinalBlockBytes[] = []
  let bytes = 0
  let last: StoredBlock | undefined
  for await (const stored of chain.blocksFrom(Math.max(1, fromHeight), limits.fetchBlocks)) {
    if (last && epochOf(stored) !== epochOf(last)) break
    const records = stored.block.records.map(recordBytes)
    const lacking = stored.block.records[records.indexOf(undefined)]
    if (lacking && !last && chain.isPruned(lacking)) throw chain.prunedError(lacking)
    if (lacking) break
    const block = encodeBlock(stored.block)
    bytes += block.length + records.reduce((sum, record) => sum + record!.length + 8, 0)
    if (last && bytes > Math.min(bytesWanted, answerBytesMost)) break
    blocks.push({ block, records: records as Uint8Array[] })
    last = stored
  }
  const finality = last && proveInEpoch(last, ports)
  // The receiver needs one more step to prove the earlier blocks. Only a node that is itself catching up has none to
  // spare.
  if (!last || !finality || finality.steps.length === limits.finalitySteps)
    return { type: 'range', blocks: [], proof: undefined }
  return { type: 'range', blocks, proof: { outcome: last.outcome, finality: encodeFinality(finality) } }
}
