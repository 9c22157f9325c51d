// Certified answers to batches, for tests.
import { answersInBatch } from '../answer.ts'
import { toHex } from '../bytes.ts'
import { decodeHeader, headerDigest, outcomeOf } from '../chain.ts'
import type { Digest } from '../crypto/hash.ts'
import { merkleRoot } from '../crypto/merkle.ts'
import { encodeFinality } from '../finality.ts'
import { batchedLeafHash, decodeRecordVerdict, encodeRecordVerdict, recordLeafHash } from '../verdict.ts'
import type { RecordAnswer } from '../wire/client-messages.ts'
import { certify, digestOfName } from './fixtures.ts'

/**
 * Has three of four validators certify a token block anew, as the second of a batch whose first they refuse. The batch
 * is the only record of its block. Returns the answers to the batch and to that token block.
 */
export function inBatch(network: Digest, alone: RecordAnswer): { batch: RecordAnswer; block: RecordAnswer } {
  const { header, stateRoot, historyRoot, transactionLeaves } = alone
  const bare = { ...decodeRecordVerdict(alone.recordLeaf), user: undefined, transactions: 0 }
  const refused = encodeRecordVerdict({ ...bare, record: digestOfName('refused'), refusal: 'holder_mismatch' })
  const leaves = [refused, alone.recordLeaf]
  const recordLeaf = encodeRecordVerdict({
    ...bare,
    record: digestOfName('batch'),
    kind: 'tokenBatch',
    number: 1,
    transactions: leaves.length,
    transactionsRoot: toHex(merkleRoot(leaves.map(batchedLeafHash))),
  })
  const verdictRoot = toHex(recordLeafHash(recordLeaf))
  const read = decodeHeader(header)
  const outcome = outcomeOf(verdictRoot, stateRoot, historyRoot)
  const certificate = certify(
    network,
    { kind: 'finalize', view: read.view, digest: headerDigest(read), outcome },
    [0, 1, 2],
  )
  const finality = encodeFinality({ steps: [], certificate })
  const place = { leafIndex: 0, leafCount: 1, path: [] }
  const batch = {
    header,
    verdictRoot,
    stateRoot,
    historyRoot,
    finality,
    recordLeaf,
    ...place,
    transactionLeaves: leaves,
  }
  return { batch, block: { ...answersInBatch(batch)[1]!, transactionLeaves } }
}
