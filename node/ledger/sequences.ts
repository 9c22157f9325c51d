// Where a sequence ends, and which record was decided under each of its numbers (A2, A4). Most records have a row each
// for that. From rules 5 on, token blocks share one in groups: a new row is the dearest thing that a small record adds.
import { bytesOfHex, concatBriefly, toHex } from '../../proto/bytes.ts'
import { type Digest, zeroDigest } from '../../proto/crypto/hash.ts'
import { passing } from '../../proto/memory/slab.ts'
import {
  getRow,
  groupRow,
  putRow,
  type RecordRow,
  recordRow,
  type Sequence,
  type SequenceRow,
  sequenceRow,
  type UserRow,
} from './rows.ts'
import type { StateDraft, StateReader } from './state.ts'

/** The numbers of a group end at a multiple of this. */
const groupRecords = 8

const noHead: SequenceRow = { number: 0, digest: zeroDigest }
const noDigests = new Uint8Array(0)

/** Returns the last decided record of a sequence; number 0 and zeros if there is none. */
export const headOf = (state: StateReader, sequence: Sequence): SequenceRow =>
  getRow(state, sequenceRow, sequence) ?? noHead

/** Returns the digest of the record with a number, which must not be beyond the sequence's head. */
export function digestAt(state: StateReader, sequence: Sequence, head: SequenceRow, number: number): Digest {
  if (number === head.number) return head.digest
  const groupEnd = Math.ceil(number / groupRecords) * groupRecords
  const [digests = noDigests, last] =
    groupEnd >= head.number ? [head.earlier, head.number - 1] : [getRow(state, groupRow, sequence, groupEnd), groupEnd]
  const at = digests.length - 32 * (last - number + 1)
  return at >= 0 ? toHex(digests.subarray(at, at + 32)) : getRow(state, recordRow, sequence, number)!.digest
}

/** Returns the number of a user's decided token blocks at all auditors. */
export const blocksOf = (state: StateReader, user: Uint8Array, { blocks, lastAuditor: member }: UserRow): number =>
  member === undefined ? blocks : blocks + headOf(state, { kind: 'tokenBlock', member, part: user }).number

/** Makes a record the last of its sequence, with a row of its own. */
export function putRecord(draft: StateDraft, sequence: Sequence, number: number, row: RecordRow): void {
  putRow(draft, sequenceRow, { number, digest: row.digest }, sequence)
  putRow(draft, recordRow, row, sequence, number)
}

/** Makes a record the last of its sequence. The head keeps the digests before it until their group is full. */
export function putGrouped(draft: StateDraft, sequence: Sequence, head: SequenceRow, digest: Digest): void {
  const digests =
    head.number === 0 ? noDigests : passing.copy(concatBriefly(head.earlier ?? noDigests, bytesOfHex(head.digest)))
  const isFull = head.number > 0 && head.number % groupRecords === 0
  if (isFull) putRow(draft, groupRow, digests, sequence, head.number)
  putRow(draft, sequenceRow, { number: head.number + 1, digest, earlier: isFull ? undefined : digests }, sequence)
}
