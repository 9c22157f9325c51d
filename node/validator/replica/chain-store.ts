// The final chain on disk: blocks with their proofs, their records, and the certified answer to each record. What
// follows from other rows is left out, and put back when it is read (docs/design/storage.md#derived-data-is-not-stored).
import { concatBytes, Reader, Writer } from '../../../proto/bytes.ts'
import { type Block, decodeBlock, encodeBlock } from '../../../proto/chain.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { decodeFinality, encodeFinality, type Finality } from '../../../proto/finality.ts'
import { type History, historyPath, restoreHistory } from '../../../proto/history.ts'
import { limits } from '../../../proto/limits.ts'
import {
  decodeHashedRecord,
  digestOfRecordBytes,
  hasPayments,
  type Publication,
  recordContent,
  type SignedRecord,
} from '../../../proto/records.ts'
import { decodeRecordVerdict } from '../../../proto/verdict.ts'
import type { Database, WriteOp } from '../../common/storage/database.ts'
import { CorruptionError, ofStore } from '../../common/storage/errors.ts'
import { newestFormatOperation } from '../../common/storage/format.ts'
import {
  answerKey,
  blockKey,
  charterKey,
  heightByDigestKey,
  historyKey,
  metaKey,
  numberOfKey,
  pendingRecordKey,
  prefixes,
  rangeOf,
  recordKey,
  stateRowKey,
} from '../../common/storage/keys.ts'
import { tokensIn } from '../../ledger/judgement.ts'
import { writeValidLeaves } from '../../ledger/leaf-writer.ts'
import type { Answer } from '../../ledger/leaves.ts'
import { type Horizon, prunedError } from '../../ledger/pruning.ts'
import { publishedHashes } from '../../ledger/publications.ts'

/** A final block as stored. */
export interface StoredBlock {
  readonly block: Block
  readonly outcome: Digest
  readonly verdictRoot: Digest
  readonly stateRoot: Digest
  readonly historyRoot: Digest
  /** Hash of each record's leaf, in order; the verdict root covers them. */
  readonly leafHashes: readonly Uint8Array[]
  /** Undefined for genesis, and if a later block proves this one final too. */
  readonly finality: Finality | undefined
}

/** Where a record was decided, and the leaves with the decision. */
export interface StoredAnswer extends Answer {
  readonly height: number
  readonly place: number
  /** True if the record's bytes and the leaves of its payments were dropped. */
  readonly isPruned?: boolean
}

/** A record that is not final. */
export interface PendingRecord {
  readonly digest: Digest
  /** True if only a proposal brought it. */
  readonly isProposedOnly: boolean
}

const tipKey = metaKey('tip')
const horizonKey = metaKey('horizon')
/** Stands for the number of payments' leaves in the answer to a pruned record. */
const prunedMark = 0xffff
/** Stands before an abridged publication. No kind of record has this number. */
const abridgedMark = 0xff

function encodeStored(stored: StoredBlock): Uint8Array {
  const writer = new Writer(1024)
    .bytes(encodeBlock(stored.block))
    .digest(stored.outcome)
    .digest(stored.verdictRoot)
    .digest(stored.stateRoot)
    .digest(stored.historyRoot)
    .u32(stored.leafHashes.length)
  for (const hash of stored.leafHashes) writer.fixed(hash, 32)
  writer.boolean(stored.finality !== undefined)
  if (stored.finality) writer.bytes(encodeFinality(stored.finality))
  return writer.finish()
}

function decodeStored(bytes: Uint8Array): StoredBlock {
  const reader = new Reader(bytes)
  const block = decodeBlock(reader.bytes(limits.frameBytes))
  const outcome = reader.digest()
  const verdictRoot = reader.digest()
  const stateRoot = reader.digest()
  const historyRoot = reader.digest()
  const leafHashes = Array.from({ length: reader.count(limits.proposalRecords) }, () => reader.fixed(32))
  const finality = reader.boolean() ? decodeFinality(reader.bytes(limits.frameBytes)) : undefined
  reader.end()
  return { block, outcome, verdictRoot, stateRoot, historyRoot, leafHashes, finality }
}

function encodeAnswer(answer: StoredAnswer): Uint8Array {
  const writer = new Writer(512).u64(answer.height).u32(answer.place).bytes(answer.leaf)
  if (answer.isPruned) return writer.u32(prunedMark).finish()
  if (answer.allValidFor) return writer.u32(0).text(answer.allValidFor).finish()
  writer.u32(answer.transactions.length)
  for (const leaf of answer.transactions) writer.bytes(leaf)
  return writer.finish()
}

function decodeAnswer(record: Digest, bytes: Uint8Array): StoredAnswer {
  const reader = new Reader(bytes)
  const height = reader.u64()
  const place = reader.u32()
  const leaf = reader.bytes(limits.recordBytes)
  const count = reader.count(prunedMark)
  if (count === prunedMark) return { record, height, place, leaf, transactions: [], isPruned: true }
  const transactions = Array.from({ length: count }, () => reader.bytes(limits.recordBytes))
  const allValidFor = reader.remaining > 0 ? reader.text(limits.nameBytes) : undefined
  reader.end()
  return { record, height, place, leaf, transactions, allValidFor }
}

/**
 * Returns operations that store a final block with its answers and what its parent adds to the history, and make it
 * the tip.
 */
export function finalBlockOperations(
  stored: StoredBlock,
  answers: readonly Answer[],
  completed: readonly Uint8Array[],
): WriteOp[] {
  const { height } = stored.block.header
  const operations: WriteOp[] = [
    { type: 'put', key: blockKey(height), value: encodeStored(stored), isLasting: true },
    { type: 'put', key: heightByDigestKey(stored.block.digest), value: new Writer(8).u64(height).finish() },
    { type: 'put', key: historyKey(height), value: concatBytes(...completed) },
    { type: 'put', key: tipKey, value: new Writer(8).u64(height).finish() },
  ]
  answers.forEach((answer, place) => {
    operations.push({
      type: 'put',
      key: answerKey(answer.record),
      value: encodeAnswer({ height, place, ...answer }),
      isLasting: true,
    })
    operations.push({ type: 'delete', key: pendingRecordKey(answer.record) })
  })
  return operations
}

/**
 * Returns operations that store a record's bytes and mark it as pending, and whether only a proposal brought it.
 * @param isLasting false if somebody could have it forgotten again and again, which would fill the disk
 */
export function heldRecordOperations(
  digest: Digest,
  bytes: Uint8Array,
  isProposedOnly = false,
  isLasting = !isProposedOnly,
): WriteOp[] {
  return [
    { type: 'put', key: recordKey(digest), value: bytes, isLasting },
    { type: 'put', key: pendingRecordKey(digest), value: new Writer(1).boolean(isProposedOnly).finish() },
  ]
}

/** Returns whether a record has hashes to leave out, once it is accepted and the state holds them. */
export const canBeAbridged = (signed: SignedRecord): signed is SignedRecord<Publication> =>
  signed.record.kind === 'publication' && signed.record.hashes.length > 32

/** Returns the operation that stores a publication with only its first hash, so that it can still be decoded. */
export function abridgingOperation({ digest, record, signature }: SignedRecord<Publication>): WriteOp {
  const content = recordContent({ ...record, hashes: record.hashes.subarray(0, 32) })
  const value = concatBytes(Uint8Array.of(abridgedMark), content, signature)
  return { type: 'put', key: recordKey(digest), value, isLasting: true }
}

/** Returns operations that delete a pending record that did not become final. */
export function forgottenRecordOperations(digest: Digest): WriteOp[] {
  return [
    { type: 'delete', key: recordKey(digest) },
    { type: 'delete', key: pendingRecordKey(digest) },
  ]
}

/** Returns operations that store a charter with its proof. They belong in the batch that commits its seal. */
export function charterOperations(epoch: number, certified: Uint8Array): WriteOp[] {
  return [{ type: 'put', key: charterKey(epoch), value: certified }, newestFormatOperation]
}

/** Returns operations that record how far a store is pruned. */
export function horizonOperations({ time, runningTime }: Horizon): WriteOp[] {
  const value = new Writer(16).u64(time).u64(runningTime).finish()
  return [{ type: 'put', key: horizonKey, value }, newestFormatOperation]
}

/** Reads the final chain. If something is missing that must be there, the store is damaged. */
export class ChainStore {
  /** How far the store is pruned; undefined for an archive. It changes only while the validator is stopped. */
  readonly horizon: Horizon | undefined
  readonly #database: Database
  #tip: StoredBlock | undefined

  constructor(database: Database) {
    this.#database = database
    const stored = database.get(horizonKey)
    const reader = stored && new Reader(stored)
    this.horizon = reader && { time: reader.u64(), runningTime: reader.u64() }
  }

  /** Returns what `charterOperations` stored, from epoch 1 on. */
  charters(): Uint8Array[] {
    const charters: Uint8Array[] = []
    for (;;) {
      const next = this.#database.get(charterKey(charters.length + 1))
      if (!next) return charters
      charters.push(next)
    }
  }

  /** Returns the height of the last final block; undefined for an empty store. */
  tipHeight(): number | undefined {
    const bytes = this.#database.get(tipKey)
    return bytes && new Reader(bytes).u64()
  }

  block(height: number): StoredBlock | undefined {
    const bytes = this.#database.get(blockKey(height))
    return bytes && ofStore(`block ${height}`, () => decodeStored(bytes))
  }

  /** Returns the block at a height up to the tip. Throws `store_corrupt` if it is missing. */
  mustHave(height: number): StoredBlock {
    const stored = this.block(height)
    if (!stored) throw new CorruptionError(`the store is damaged: block ${height} is missing`)
    return stored
  }

  heightOf(digest: Digest): number | undefined {
    const bytes = this.#database.get(heightByDigestKey(digest))
    return bytes && new Reader(bytes).u64()
  }

  /**
   * Returns the whole answer, for which the record's tokens may have to be hashed. That of a pruned record lacks the
   * leaves of its payments. Throws `store_corrupt`.
   */
  answer(record: Digest): StoredAnswer | undefined {
    const stored = this.#storedAnswer(record)
    const member = stored?.allValidFor
    if (!member) return stored
    return ofStore(`the answer to record ${record}`, () => {
      const bytes = this.recordBytes(record)
      const signed = bytes && decodeHashedRecord(bytes, record)
      const leaves = signed && hasPayments(signed) ? writeValidLeaves(tokensIn(signed, member)) : undefined
      if (leaves?.root !== decodeRecordVerdict(stored.leaf).transactionsRoot)
        throw new CorruptionError(`the store is damaged: record ${record} does not match its answer`)
      return { ...stored, transactions: leaves.encoded }
    })
  }

  /** Returns the answer without the leaves of its payments, which is cheaper and is never pruned. */
  decision(record: Digest): Pick<StoredAnswer, 'height' | 'place' | 'leaf'> | undefined {
    return this.#storedAnswer(record)
  }

  #storedAnswer(record: Digest): StoredAnswer | undefined {
    const bytes = this.#database.get(answerKey(record))
    return bytes && ofStore(`the answer to record ${record}`, () => decodeAnswer(record, bytes))
  }

  /** Returns whether the record is final. Cheaper than reading its answer. */
  isDecided(record: Digest): boolean {
    return this.#database.has(answerKey(record))
  }

  /** Returns whether the record is final and its bytes were dropped. */
  isPruned(record: Digest): boolean {
    return this.horizon !== undefined && this.#storedAnswer(record)?.isPruned === true
  }

  /** Creates the error for whoever asks for the bytes or payments of a pruned record. */
  prunedError(digest: Digest): Error {
    const { height } = this.#storedAnswer(digest)!
    return prunedError(`record ${digest}, which block ${height} decided`, this.horizon!, { digest, height })
  }

  /** Returns a final record as it was signed; undefined if it is not final. Throws `pruned`, `store_corrupt`. */
  finalRecord(digest: Digest): Uint8Array | undefined {
    if (this.isPruned(digest)) throw this.prunedError(digest)
    return this.isDecided(digest) ? this.recordBytes(digest) : undefined
  }

  /** Returns a pending or final record as it was signed; undefined also if it is pruned. Throws `store_corrupt`. */
  recordBytes(digest: Digest): Uint8Array | undefined {
    const bytes = this.#database.get(recordKey(digest))
    if (bytes?.[0] !== abridgedMark) return bytes
    return ofStore(`record ${digest}`, () => {
      const { record, signature } = decodeHashedRecord(bytes.subarray(1), digest)
      const state = { get: (key: Uint8Array) => this.#database.get(stateRowKey(key)) }
      const hashes = publishedHashes(state, record.signer, record.number)
      const whole = concatBytes(recordContent({ ...(record as Publication), hashes }), signature)
      // those rows were not read through the state tree
      if (digestOfRecordBytes(whole) !== digest)
        throw new CorruptionError(`the store is damaged: the state does not match publication ${digest}`)
      return whole
    })
  }

  /** Returns the records that were pending when the store was last written. */
  async pendingRecords(): Promise<PendingRecord[]> {
    const records: PendingRecord[] = []
    for await (const [key, value] of this.#database.iterate(rangeOf(prefixes.pendingRecord)))
      records.push({
        digest: Buffer.from(key.subarray(1)).toString('hex'),
        isProposedOnly: new Reader(value).boolean(),
      })
    return records
  }

  /** Yields stored blocks from a height on, oldest first. */
  async *blocksFrom(height: number, most: number): AsyncIterable<StoredBlock> {
    const range = { gte: blockKey(height), lt: rangeOf(prefixes.block).lt, limit: most }
    let expected = height
    for await (const [key, value] of this.#database.iterate(range)) {
      if (numberOfKey(key) !== expected++)
        throw new CorruptionError(`the store is damaged: block ${expected - 1} is missing`)
      yield ofStore(`block ${expected - 1}`, () => decodeStored(value))
    }
  }

  /** Returns the history of the block at a height up to the tip, which covers all blocks before it. */
  history(height: number): History {
    return restoreHistory(height, this.completedAt)
  }

  /** Returns the subtrees of the history that end right before the block at a height, smallest first. */
  readonly completedAt = (height: number): Uint8Array[] => {
    const bytes = this.#database.get(historyKey(height))
    if (!bytes) throw new CorruptionError(`the store is damaged: the history at block ${height} is missing`)
    return Array.from({ length: bytes.length / 32 }, (_, level) => bytes.subarray(32 * level, 32 * level + 32))
  }

  /** Proves a stored block final, by the nearest proof available, at worst the tip's. */
  finality(stored: StoredBlock): Finality {
    if (stored.finality) return stored.finality
    const { block, verdictRoot, stateRoot, finality } = this.#lastBlock()
    if (!finality) throw new CorruptionError('the store is damaged: nothing proves the newest block final')
    const { height } = block.header
    const path = historyPath(stored.block.header.height, height, this.completedAt)
    const step = { height, digest: block.digest, verdictRoot, stateRoot, path }
    return { ...finality, steps: [step, ...finality.steps] }
  }

  /** Returns the tip; cached, because it proves the answers to all records of a long run. */
  #lastBlock(): StoredBlock {
    const height = this.tipHeight()!
    if (this.#tip?.block.header.height !== height) this.#tip = this.mustHave(height)
    return this.#tip!
  }
}
