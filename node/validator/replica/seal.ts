// Proofs at the end of an epoch. They are all by that epoch's validators: a proof by the next ones would be of no use to
// whoever has yet to learn who they are.
//
// A proof has at most two steps, and nobody stores a closing block. So the path from an earlier block to a closing
// block is derived from the seal's own path.
//
// An epoch ends at its seal. The block that accepts a charter is the seal. The old validators may build only empty
// closing blocks on it. Once the seal or any closing block is final, they commit the chain up to the seal and discard
// the closing blocks. The new validators then build on the seal (rule 11).
//
// Why: Simplex sometimes finalizes a block only through a later one, so the seal needs descendants. Validators need not
// agree on which descendant came last, so no descendant may stay in the chain. Ending the epoch at a height fixed in
// advance would make its time unpredictable, because a network decides between six blocks a minute and a hundred a
// second.
//
// Cost: Records wait from the seal until the new epoch's first block. A discarded block still has a valid certificate,
// so a verifier must never believe an epoch's certificate for a block above that epoch's seal.
import { toHex } from '../../../proto/bytes.ts'
import { encodeHeader, type QuorumCertificate } from '../../../proto/chain.ts'
import { encodeCertifiedCharter, type Seal } from '../../../proto/charter/epochs.ts'
import { merklePath } from '../../../proto/crypto/merkle.ts'
import { encodeFinality, type Finality } from '../../../proto/finality.ts'
import { earlierPath, historyLeaf, historyPath, pathOfNextLeaf } from '../../../proto/history.ts'
import type { ChainStore, StoredBlock } from './chain-store.ts'
import type { ExecutedBlock } from './executed-block.ts'

/** Proves a seal by a certificate for itself or for the last of its closing blocks. */
export function proveSeal(
  seal: ExecutedBlock,
  closing: readonly ExecutedBlock[],
  certificate: QuorumCertificate,
): Finality {
  const last = closing.at(-1)
  if (!last) return { steps: [], certificate }
  const completed = closing.map(block => block.history.completed)
  const { verdictRoot, stateRoot } = last.result
  const { digest, header } = last.block
  const path = pathOfNextLeaf(seal.history, completed)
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
export function certifyCharter(seal: StoredBlock, { records, result }: ExecutedBlock): Uint8Array {
  const { block, verdictRoot, stateRoot, historyRoot, leafHashes, finality } = seal
  const leafIndex = records.findIndex(({ record }) => record.kind === 'charter')
  return encodeCertifiedCharter(records[leafIndex]!.bytes, {
    header: encodeHeader(block.header),
    verdictRoot,
    stateRoot,
    historyRoot,
    recordLeaf: result.answers[leafIndex]!.leaf,
    leafIndex,
    leafCount: records.length,
    path: merklePath(leafHashes, leafIndex).map(toHex),
    transactionLeaves: [],
    finality: encodeFinality(finality!),
  })
}
