// Proofs at the end of an epoch. They are all by that epoch's validators: a proof by the next ones would be of no use to
// whoever has yet to learn who they are.
import type { FinalBlock } from '../../../consensus/types.ts'
import { toHex } from '../../../proto/bytes.ts'
import { encodeHeader, type QuorumCertificate } from '../../../proto/chain.ts'
import { encodeCertifiedCharter, type Seal } from '../../../proto/charter/epochs.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { merklePath } from '../../../proto/crypto/merkle.ts'
import { encodeFinality, type Finality } from '../../../proto/finality.ts'
import { earlierPath, type History, historyLeaf, historyPath, pathOfNextLeaf } from '../../../proto/history.ts'
import type { SignedRecord } from '../../../proto/records.ts'
import type { Answer } from '../../ledger/leaves.ts'
import type { ChainStore, StoredBlock } from './chain-store.ts'

/** A block that is not stored, with the parts of its outcome. */
export interface Closing extends FinalBlock {
  readonly result: { readonly verdictRoot: Digest; readonly stateRoot: Digest }
  readonly history: { readonly completed: readonly Uint8Array[] }
}

/** Proves a seal with this history by a certificate for itself or for the last of its closing blocks. */
export function proveSeal(history: History, closing: readonly Closing[], certificate: QuorumCertificate): Finality {
  const last = closing.at(-1)
  if (!last) return { steps: [], certificate }
  const completed = closing.map(block => block.history.completed)
  const { verdictRoot, stateRoot } = last.result
  const { digest, header } = last.block
  const path = pathOfNextLeaf(history, completed)
  return { steps: [{ height: header.height, digest, verdictRoot, stateRoot, path }], certificate }
}

/**
 * Proves a block below a seal by the seal's certificate, in one step even if that is a closing block's. Whoever syncs
 * up to this block needs the second step for the blocks before it.
 */
export function proveBeforeSeal(chain: ChainStore, height: number, seal: Seal): Finality {
  const { steps, certificate } = seal.finality
  const [closing, ...further] = steps
  if (closing) {
    const known = { index: seal.height, leaf: historyLeaf(seal.digest, seal.outcome), path: closing.path }
    const path = earlierPath(height, known, closing.height, chain.completedAt)
    return { steps: [{ ...closing, path }, ...further], certificate }
  }
  const { verdictRoot, stateRoot } = chain.mustHave(seal.height)
  const path = historyPath(height, seal.height, chain.completedAt)
  return { steps: [{ height: seal.height, digest: seal.digest, verdictRoot, stateRoot, path }], certificate }
}

/** Returns the charter of a seal with its proof. */
export function certifyCharter(
  seal: StoredBlock,
  records: readonly SignedRecord[],
  answers: readonly Answer[],
): Uint8Array {
  const { block, verdictRoot, stateRoot, historyRoot, leafHashes, finality } = seal
  const leafIndex = records.findIndex(({ record }) => record.kind === 'charter')
  return encodeCertifiedCharter(records[leafIndex]!.bytes, {
    header: encodeHeader(block.header),
    verdictRoot,
    stateRoot,
    historyRoot,
    recordLeaf: answers[leafIndex]!.leaf,
    leafIndex,
    leafCount: records.length,
    path: merklePath(leafHashes, leafIndex).map(toHex),
    transactionLeaves: [],
    finality: encodeFinality(finality!),
  })
}
