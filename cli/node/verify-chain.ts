// Verifies the final chain in a store: every block against its parent and its certificate, every record and answer
// against its block.
import type { ChainStore, StoredBlock } from '../../node/validator/replica/chain-store.ts'
import {
  batchedIn,
  checkAnswer,
  checkBatched,
  checkFinal,
  checkRoots,
  checkSeal,
  damaged,
  reading,
} from '../../node/validator/snapshots/chain-checks.ts'
import { isDecision, Kept } from '../../node/validator/snapshots/kept.ts'
import { bytesEqual, concatBytes, toHex } from '../../proto/bytes.ts'
import { genesisBlock } from '../../proto/chain.ts'
import { Epochs } from '../../proto/charter/epochs.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import type { Genesis } from '../../proto/genesis.ts'
import { appendToHistory, emptyHistory, historyLeaf, historyRoot } from '../../proto/history.ts'
import { decodeHashedRecord, digestOfRecordBytes } from '../../proto/records.ts'

export interface ChainReport {
  readonly height: number
  readonly stateRoot: Digest
  /** The epoch of the next block. */
  readonly epoch: number
  readonly records: number
  /** Number of those records whose bytes are pruned. */
  readonly pruned: number
  /** Number of pending records. */
  readonly pending: number
}

/**
 * Walks the chain from genesis to the tip. Throws `store_corrupt` with the first block or record that a quorum did
 * not sign. `progress` is called for every valid block.
 * @param kept which records a pruned store must still have
 */
export async function verifyChain(
  chain: ChainStore,
  genesis: Genesis,
  progress: (height: number, tip: number) => void,
  kept = Kept.everything,
): Promise<ChainReport> {
  const height = chain.tipHeight() ?? damaged('the chain', 'it has no tip')
  const epochs = reading('the charters', () => new Epochs(genesis, chain.charters()))
  const first = reading('block 0', () => chain.mustHave(0))
  const { block, outcome } = genesisBlock(epochs.network, first.stateRoot, genesis.time)
  if (first.block.digest !== block.digest || first.outcome !== outcome) damaged('block 0', 'it is not of this genesis')
  let before = first
  let history = emptyHistory
  const counts = { records: 0, pruned: 0, decisions: 0, epoch: 0 }
  for (let at = 1; at <= height; at++) {
    const where = `block ${at}`
    const stored = reading(where, () => chain.mustHave(at))
    checkLink(stored, before, epochs.network, where)
    checkRoots(stored)
    const extended = appendToHistory(history, historyLeaf(before.block.digest, before.outcome))
    const completed = concatBytes(...reading(where, () => chain.completedAt(at)))
    if (
      toHex(historyRoot(extended)) !== stored.historyRoot ||
      !bytesEqual(concatBytes(...extended.completed), completed)
    )
      damaged(where, 'its history is not that of the blocks before it')
    history = extended
    // A block without a proof is made final by a later one that has one, so the tip must have one.
    if (stored.finality || at === height) checkFinal(stored, epochs)
    if (chain.heightOf(stored.block.digest) !== at) damaged(where, 'it is not found by its digest')
    checkRecords(chain, stored, { epochs, kept, counts })
    before = stored
    progress(at, height)
  }
  if (counts.epoch !== epochs.present.number) damaged('the charters', 'no block holds the newest one')
  const pending = await chain.pendingRecords()
  for (const { digest } of pending) checkBytes(chain, digest, 'a record that waits')
  const { records, pruned, epoch } = counts
  return { height, stateRoot: before.stateRoot, epoch, records, pruned, pending: pending.length }
}

function checkLink(stored: StoredBlock, before: StoredBlock, network: Digest, where: string): void {
  const { header } = stored.block
  const parent = before.block
  if (header.network !== network) damaged(where, 'it is of another network')
  if (header.parent !== parent.digest) damaged(where, 'its parent is not the block before it')
  if (header.height !== parent.header.height + 1) damaged(where, `it says that it is block ${header.height}`)
  if (header.view <= parent.header.view || header.time <= parent.header.time)
    damaged(where, 'view and time do not go on')
  if (header.parentOutcome !== before.outcome) damaged(where, 'it certifies another outcome of the block before it')
}

interface Walk {
  readonly epochs: Epochs
  readonly kept: Kept
  /** What the blocks so far hold. */
  readonly counts: { records: number; pruned: number; decisions: number; epoch: number }
}

function checkRecords(chain: ChainStore, stored: StoredBlock, { epochs, kept, counts }: Walk): void {
  const { header, records } = stored.block
  let isSeal = false
  for (const [place, digest] of records.entries()) {
    const what = `block ${header.height}, record ${digest}`
    if (!chain.isPruned(digest)) checkBytes(chain, digest, what)
    const answer = reading(what, () => chain.answer(digest)) ?? damaged(what, 'its answer is missing')
    const verdict = checkAnswer(answer, stored, place)
    for (const [index, block] of batchedIn(answer).entries())
      checkBatched(
        reading(what, () => chain.answer(block)) ?? damaged(what, `the answer to ${block} is missing`),
        answer,
        index,
      )
    if (isDecision(verdict)) counts.decisions++
    if (answer.isPruned && kept.hasRecord(verdict, header.time, counts.decisions))
      damaged(what, 'it is pruned too early')
    if (answer.isPruned) counts.pruned++
    isSeal ||= verdict.kind === 'charter'
  }
  checkSeal(stored, isSeal, epochs)
  counts.records += records.length
  if (isSeal) counts.epoch++
}

function checkBytes(chain: ChainStore, digest: Digest, where: string): void {
  const bytes = chain.recordBytes(digest) ?? damaged(where, `the bytes of ${digest} are missing`)
  if (digestOfRecordBytes(bytes) !== digest) damaged(where, `the bytes of ${digest} are others`)
  // Only decoding compares the token blocks of a batch with their digests.
  reading(where, () => decodeHashedRecord(bytes, digest))
}
