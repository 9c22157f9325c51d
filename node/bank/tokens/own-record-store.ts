// Stores the bank's own sequences: each record by its number, and the ledger's answer.

import { Reader, Writer } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { limits } from '../../../proto/limits.ts'
import { decodeRecord, type LedgerRecord, type RecordKind, type SignedRecord } from '../../../proto/records.ts'
import { decodeRecordAnswer, encodeRecordAnswer, type RecordAnswer } from '../../../proto/wire/client-messages.ts'
import { emptySequence, type OwnSequence } from '../../party/sequence.ts'
import { type Codec, codec, column, table } from '../../party/table.ts'
import type { Database, WriteOp } from '../../platform/storage/database.ts'
import { decodeIssued, publications } from './store.ts'

/** An answer that was verified on arrival. */
export interface OwnRecordAnswer {
  readonly digest: Digest
  readonly answer: RecordAnswer
}

/** Kinds of records that a bank signs. */
export const sequenceKinds = ['publication', 'return'] as const
export type SequenceKind = (typeof sequenceKinds)[number]

type RecordOf<K extends RecordKind> = SignedRecord<Extract<LedgerRecord, { kind: K }>>

const answerCodec: Codec<OwnRecordAnswer> = {
  encode: ({ digest, answer }) => new Writer(256).digest(digest).bytes(encodeRecordAnswer(answer)).finish(),
  decode(row) {
    const reader = new Reader(row)
    const stored = { digest: reader.digest(), answer: decodeRecordAnswer(reader.bytes(limits.clientFrameBytes)) }
    reader.end()
    return stored
  },
}

/** Number → the bank's record. */
const records = { publication: publications, return: table(0x12, [column.number], codec.bytes) }
/** Number → the ledger's answer to that record. */
const answers = {
  publication: table(0x11, [column.number], answerCodec),
  return: table(0x13, [column.number], answerCodec),
}

/** Reads the record in a row; a publication's row also has its tokens' signatures. */
const recordIn = (row: Uint8Array, kind: SequenceKind): SignedRecord =>
  kind === 'publication' ? decodeIssued(row).record : decodeRecord(row)

export class OwnRecordStore {
  readonly #database: Database

  constructor(database: Database) {
    this.#database = database
  }

  record<T extends SequenceKind>(kind: T, number: number): RecordOf<T> | undefined {
    const row = records[kind].get(this.#database, [number])
    return row && (recordIn(row, kind) as RecordOf<T>)
  }

  putReturn({ record, bytes }: RecordOf<'return'>): WriteOp {
    return records.return.put([record.number], bytes)
  }

  answer(kind: SequenceKind, number: number): OwnRecordAnswer | undefined {
    return answers[kind].get(this.#database, [number])
  }

  putAnswer(kind: SequenceKind, number: number, stored: OwnRecordAnswer): WriteOp {
    return answers[kind].put([number], stored)
  }

  /** Deletes a record that the ledger refused. Its number is used again. */
  forget(kind: SequenceKind, number: number): WriteOp {
    return records[kind].delete([number])
  }

  /** Returns the numbers of the last `limit` records below `before`, ascending. */
  async numbersBefore(kind: SequenceKind, before: number, limit: number): Promise<number[]> {
    const numbers: number[] = []
    for await (const { key } of records[kind].scan(this.#database, { before: [before], reverse: true, limit }))
      numbers.push(key[0])
    return numbers.reverse()
  }

  /** Restores the sequences. Records are decided in order, so the newest answer shows how far a sequence has come. */
  async sequences(): Promise<Record<SequenceKind, OwnSequence>> {
    const [issued, returned] = await Promise.all([this.#sequence('publication'), this.#sequence('return')])
    return { publication: issued, return: returned }
  }

  async #sequence(kind: SequenceKind): Promise<OwnSequence> {
    let sequence = emptySequence
    for await (const { key, value } of answers[kind].scan(this.#database, { reverse: true, limit: 1 }))
      sequence = { decided: { number: key[0], digest: value.digest }, open: [] }
    const open: OwnSequence['open'][number][] = []
    for await (const { key, value } of records[kind].scan(this.#database, { from: [sequence.decided.number + 1] }))
      open.push({ number: key[0], digest: recordIn(value, kind).digest })
    return { ...sequence, open }
  }
}
