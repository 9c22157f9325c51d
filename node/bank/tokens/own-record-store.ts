// Stores the bank's own sequences: each record by its number, and the ledger's answer.

import { Reader, Writer } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { limits } from '../../../proto/limits.ts'
import { decodeRecord, type LedgerRecord, type RecordKind, type SignedRecord } from '../../../proto/records.ts'
import { decodeRecordAnswer, encodeRecordAnswer, type RecordAnswer } from '../../../proto/wire/client-messages.ts'
import { drop, listRows, put } from '../../common/party/rows.ts'
import { emptySequence, type OwnSequence } from '../../common/party/sequence.ts'
import { actorKey, actorPrefixes, actorRange, numberOfKey } from '../../common/party/store-keys.ts'
import type { Database, WriteOp } from '../../common/storage/database.ts'
import { decodeIssued } from './store.ts'

/** An answer that was verified on arrival. */
export interface KeptAnswer {
  readonly digest: Digest
  readonly answer: RecordAnswer
}

/** Kinds of records that a bank signs. */
export const sequenceKinds = ['publication', 'return'] as const
export type SequenceKind = (typeof sequenceKinds)[number]

type RecordOf<K extends RecordKind> = SignedRecord<Extract<LedgerRecord, { kind: K }>>

const answerPrefixes = {
  publication: actorPrefixes.publicationAnswer,
  return: actorPrefixes.returnAnswer,
} as const satisfies Record<SequenceKind, number>

function encodeKept({ digest, answer }: KeptAnswer): Uint8Array {
  return new Writer(256).digest(digest).bytes(encodeRecordAnswer(answer)).finish()
}

function decodeKept(bytes: Uint8Array): KeptAnswer {
  const reader = new Reader(bytes)
  const kept = { digest: reader.digest(), answer: decodeRecordAnswer(reader.bytes(limits.clientFrameBytes)) }
  reader.end()
  return kept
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
    const row = this.#database.get(actorKey(actorPrefixes[kind], number))
    return row && (recordIn(row, kind) as RecordOf<T>)
  }

  putReturn({ record, bytes }: RecordOf<'return'>): WriteOp {
    return put(actorKey(actorPrefixes.return, record.number), bytes)
  }

  answer(kind: SequenceKind, number: number): KeptAnswer | undefined {
    const row = this.#database.get(actorKey(answerPrefixes[kind], number))
    return row && decodeKept(row)
  }

  putAnswer(kind: SequenceKind, number: number, kept: KeptAnswer): WriteOp {
    return put(actorKey(answerPrefixes[kind], number), encodeKept(kept))
  }

  /** Deletes a record that the ledger refused. Its number is used again. */
  forget(kind: SequenceKind, number: number): WriteOp {
    return drop(actorKey(actorPrefixes[kind], number))
  }

  /** Returns the highest numbers below one, ascending. */
  async numbersBefore(kind: SequenceKind, before: number, limit: number): Promise<number[]> {
    const range = {
      ...actorRange(actorPrefixes[kind]),
      lt: actorKey(actorPrefixes[kind], before),
      reverse: true,
      limit,
    }
    return (await listRows(this.#database, range, numberOfKey)).reverse()
  }

  /** Restores the sequences. Records are decided in order, so the newest answer shows how far a sequence has come. */
  async sequences(): Promise<Record<SequenceKind, OwnSequence>> {
    const [publications, returns] = await Promise.all([this.#sequence('publication'), this.#sequence('return')])
    return { publication: publications, return: returns }
  }

  async #sequence(kind: SequenceKind): Promise<OwnSequence> {
    let sequence = emptySequence
    const newest = { ...actorRange(answerPrefixes[kind]), reverse: true, limit: 1 }
    for await (const [key, row] of this.#database.iterate(newest))
      sequence = { decided: { number: numberOfKey(key), digest: decodeKept(row).digest }, open: [] }
    const first = actorKey(actorPrefixes[kind], sequence.decided.number + 1)
    const open: OwnSequence['open'][number][] = []
    for await (const [key, row] of this.#database.iterate({ gte: first, lt: actorRange(actorPrefixes[kind]).lt }))
      open.push({ number: numberOfKey(key), digest: recordIn(row, kind).digest })
    return { ...sequence, open }
  }
}
