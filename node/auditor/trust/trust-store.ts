// The users' stored trust: γ and W of each, and the certified answers from which they follow.

import { Reader, toHex, Writer } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { limits } from '../../../proto/limits.ts'
import { type Rounding, roundings, type TrustModel, type TrustTerms, trustModels } from '../../../proto/records.ts'
import { decodeRecordAnswer, encodeRecordAnswer, type RecordAnswer } from '../../../proto/wire/client-messages.ts'
import { listRows, numberAt, put, putNumber } from '../../common/party/rows.ts'
import { actorKey, actorPrefixes, actorRange } from '../../common/party/store-keys.ts'
import type { Database, WriteOp } from '../../common/storage/database.ts'

/** A user's γ and W after `sequence` blocks. */
export interface KeptTrust {
  /** Number of the user's blocks at all auditors. */
  readonly sequence: number
  readonly gamma: number
  readonly blockSize: number
  /** The terms by which W was computed. */
  readonly terms: TrustTerms
}

/** What the certificate for a user's key says. */
export interface Person {
  readonly name: string
  /** Public keys in hex. */
  readonly replacedKeys: readonly string[]
}

export const writeTerms = (writer: Writer, { w0, model, rounding }: TrustTerms): Writer =>
  writer.u32(w0).u8(trustModels[model]).u8(roundings[rounding])

function named<T extends string>(table: Readonly<Record<T, number>>, number: number): T {
  for (const [name, tag] of Object.entries(table)) if (tag === number) return name as T
  throw new MupibError('store_corrupt', 'terms of an unknown kind in the store')
}

export const readTerms = (reader: Reader): TrustTerms => ({
  w0: reader.u32(),
  model: named<TrustModel>(trustModels, reader.u8()),
  rounding: named<Rounding>(roundings, reader.u8()),
})

const heightKey = actorKey(actorPrefixes.verdictsHeight)

export class TrustStore {
  readonly #database: Database

  constructor(database: Database) {
    this.#database = database
  }

  /** Returns the trust of a user with a decided block. */
  trustState(user: string): KeptTrust | undefined {
    const row = this.#database.get(actorKey(actorPrefixes.trust, user))
    if (!row) return undefined
    const reader = new Reader(row)
    const [sequence, gamma, blockSize] = [reader.u64(), reader.u64(), reader.u32()]
    const terms = readTerms(reader)
    reader.end()
    return { sequence, gamma, blockSize, terms }
  }

  /** Returns at most so many users with a decided block. */
  users(limit: number): Promise<string[]> {
    return listRows(this.#database, { ...actorRange(actorPrefixes.trust), limit }, key => toHex(key.subarray(1)))
  }

  putTrustState(user: string, { sequence, gamma, blockSize, terms }: KeptTrust): WriteOp {
    const writer = writeTerms(new Writer(32).u64(sequence).u64(gamma).u32(blockSize), terms)
    return put(actorKey(actorPrefixes.trust, user), writer.finish())
  }

  /** Returns what the ledger certified about a user's blocks, in order, without the payments. */
  steps(user: string): Promise<RecordAnswer[]> {
    return listRows(this.#database, actorRange(actorPrefixes.trustStep, user), (_, row) => decodeRecordAnswer(row))
  }

  /** Returns one of those; it must be stored. */
  step(user: string, sequence: number): RecordAnswer {
    return decodeRecordAnswer(this.#database.get(actorKey(actorPrefixes.trustStep, user, sequence))!)
  }

  putStep(user: string, sequence: number, answer: RecordAnswer): WriteOp {
    // a proof about the record as a whole needs none of its payments
    const value = encodeRecordAnswer({ ...answer, transactionLeaves: [] })
    return put(actorKey(actorPrefixes.trustStep, user, sequence), value)
  }

  /** By public key in hex. */
  async people(): Promise<Map<string, Person>> {
    const people = new Map<string, Person>()
    for await (const [key, row] of this.#database.iterate(actorRange(actorPrefixes.person))) {
      const reader = new Reader(row)
      const name = reader.text(limits.nameBytes)
      const replacedKeys = Array.from({ length: reader.count(row.length / 32) }, () => reader.digest())
      reader.end()
      people.set(toHex(key.subarray(1)), { name, replacedKeys })
    }
    return people
  }

  putPerson(user: string, { name, replacedKeys }: Person): WriteOp {
    const writer = new Writer(64 + 32 * replacedKeys.length).text(name).u32(replacedKeys.length)
    for (const key of replacedKeys) writer.digest(key)
    return put(actorKey(actorPrefixes.person, user), writer.finish())
  }

  height(): number {
    return numberAt(this.#database, heightKey) ?? 0
  }

  putHeight(height: number): WriteOp {
    return putNumber(heightKey, height)
  }
}
