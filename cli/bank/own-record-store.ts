// Stores a bank's or an auditor's own sequences: each record by its number, and the ledger's answer.
import type { Database, WriteOp } from '../../node/storage/database.ts'
import { Reader, Writer } from '../../proto/bytes.ts'
import type { Digest } from '../../proto/hash.ts'
import { limits } from '../../proto/limits.ts'
import { decodeRecord, type LedgerRecord, type RecordKind, type SignedRecord } from '../../proto/records.ts'
import { decodeRecordAnswer, encodeRecordAnswer, type RecordAnswer } from '../../proto/wire/client-messages.ts'
import { drop, listRows, put } from '../shared/rows.ts'
import { emptySequence, type OwnSequence } from '../shared/sequence.ts'
import { actorKey, actorPrefixes, actorRange, numberOfKey } from '../shared/store-keys.ts'

/** An answer that was verified on arrival. */
export interface KeptAnswer {
  readonly digest: Digest
  readonly answer: RecordAnswer
}

/** Kinds with one sequence here; token blocks have one for each user. */
export type SequenceKind = 'publication' | 'return'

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

export class OwnRecordStore<K extends SequenceKind> {
  readonly #database: Database
  readonly #recordIn: (row: Uint8Array, kind: K) => SignedRecord

  /** `recordIn` extracts a record from its row, if the row contains more. */
  constructor(database: Database, recordIn: (row: Uint8Array, kind: K) => SignedRecord = decodeRecord) {
    this.#database = database
    this.#recordIn = recordIn
  }

  record<T extends K>(kind: T, number: number): RecordOf<T> | undefined {
    const row = this.#database.get(actorKey(actorPrefixes[kind], number))
    return row && (this.#recordIn(row, kind) as RecordOf<T>)
  }

  /** Stores a record whose row is just its bytes. */
  putRecord({
    record,
    bytes,
  }: SignedRecord<Extract<LedgerRecord, { kind: Exclude<SequenceKind, 'publication'> }>>): WriteOp {
    return put(actorKey(actorPrefixes[record.kind], record.number), bytes)
  }

  answer(kind: K, number: number): KeptAnswer | undefined {
    const row = this.#database.get(actorKey(answerPrefixes[kind], number))
    return row && decodeKept(row)
  }

  putAnswer(kind: K, number: number, kept: KeptAnswer): WriteOp {
    return put(actorKey(answerPrefixes[kind], number), encodeKept(kept))
  }

  /** Deletes a record that the ledger refused. Its number is used again. */
  forget(kind: K, number: number): WriteOp {
    return drop(actorKey(actorPrefixes[kind], number))
  }

  /** Returns the numbers of all records of a kind, ascending. */
  numbers(kind: K): Promise<number[]> {
    return listRows(this.#database, actorRange(actorPrefixes[kind]), numberOfKey)
  }

  /** Restores the sequences. Records are decided in order, so the newest answer shows how far a sequence has come. */
  async sequences(kinds: readonly K[]): Promise<Record<K, OwnSequence>> {
    const sequences = await Promise.all(kinds.map(async kind => [kind, await this.#sequence(kind)] as const))
    return Object.fromEntries(sequences) as Record<K, OwnSequence>
  }

  async #sequence(kind: K): Promise<OwnSequence> {
    let sequence = emptySequence
    const newest = { ...actorRange(answerPrefixes[kind]), reverse: true, limit: 1 }
    for await (const [key, row] of this.#database.iterate(newest))
      sequence = { decided: { number: numberOfKey(key), digest: decodeKept(row).digest }, open: [] }
    const first = actorKey(actorPrefixes[kind], sequence.decided.number + 1)
    const open: OwnSequence['open'][number][] = []
    for await (const [key, row] of this.#database.iterate({ gte: first, lt: actorRange(actorPrefixes[kind]).lt }))
      open.push({ number: numberOfKey(key), digest: this.#recordIn(row, kind).digest })
    return { ...sequence, open }
  }
}
