// The users' stored trust: γ and W of each, and the certified answers from which they follow.

import { Reader, Writer } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { limits } from '../../../proto/limits.ts'
import { type Rounding, roundings, type TrustModel, type TrustTerms, trustModels } from '../../../proto/records.ts'
import type { SignedPardon } from '../../../proto/trust/pardon.ts'
import { decodeRecordAnswer, encodeRecordAnswer, type RecordAnswer } from '../../../proto/wire/client-messages.ts'
import { type Codec, codec, column, table } from '../../party/table.ts'
import type { Database, WriteOp } from '../../platform/storage/database.ts'

/** A user's γ and W after `sequence` blocks. */
export interface StoredTrust {
  /** Number of the user's blocks at all auditors. */
  readonly sequence: number
  readonly gamma: number
  readonly blockSize: number
  /** The terms by which W was computed. */
  readonly terms: TrustTerms
  /** How many of the blocks are pardoned, and how much of γ. */
  readonly pardonedUpTo: number
  readonly pardoned: number
}

export interface StoredPardon extends SignedPardon {
  /** Only the operator gets to see it, so it is not signed. */
  readonly reason: string
  /** The signer's, in base64. */
  readonly certificate: string
}

/** What the certificate for a user's key says. */
export interface Person {
  readonly name: string
  /** Public keys in hex. */
  readonly replacedKeys: readonly string[]
  /** The epoch of the certificate's root. Absent for the roots of genesis. */
  readonly rootEpoch?: number
}

export const writeTerms = (writer: Writer, { w0, model, rounding }: TrustTerms): Writer =>
  writer.u32(w0).u8(trustModels[model]).u8(roundings[rounding])

function named<T extends string>(tags: Readonly<Record<T, number>>, number: number): T {
  for (const [name, tag] of Object.entries(tags)) if (tag === number) return name as T
  throw new MupibError('store_corrupt', 'terms of an unknown kind in the store')
}

export const readTerms = (reader: Reader): TrustTerms => ({
  w0: reader.u32(),
  model: named<TrustModel>(trustModels, reader.u8()),
  rounding: named<Rounding>(roundings, reader.u8()),
})

const trustCodec: Codec<StoredTrust> = {
  encode({ sequence, gamma, blockSize, terms, pardonedUpTo, pardoned }) {
    const writer = writeTerms(new Writer(48).u64(sequence).u64(gamma).u32(blockSize), terms)
    return (pardonedUpTo > 0 ? writer.u64(pardonedUpTo).u64(pardoned) : writer).finish()
  },
  decode(row) {
    const reader = new Reader(row)
    const trust = { sequence: reader.u64(), gamma: reader.u64(), blockSize: reader.u32(), terms: readTerms(reader) }
    const [pardonedUpTo, pardoned] = reader.remaining > 0 ? [reader.u64(), reader.u64()] : [0, 0]
    reader.end()
    return { ...trust, pardonedUpTo, pardoned }
  },
}

const personCodec: Codec<Person> = {
  encode({ name, replacedKeys, rootEpoch }) {
    const writer = new Writer(64 + 32 * replacedKeys.length).text(name).u32(replacedKeys.length)
    for (const key of replacedKeys) writer.digest(key)
    if (rootEpoch) writer.u16(rootEpoch)
    return writer.finish()
  },
  decode(row) {
    const reader = new Reader(row)
    const name = reader.text(limits.nameBytes)
    const replacedKeys = Array.from({ length: reader.count(row.length / 32) }, () => reader.digest())
    const ofRoot = reader.remaining > 0 && { rootEpoch: reader.u16() }
    reader.end()
    return { name, replacedKeys, ...ofRoot }
  },
}

const answerCodec: Codec<RecordAnswer> = { encode: encodeRecordAnswer, decode: decodeRecordAnswer }

/** user → γ and W after the user's blocks at all auditors. */
const trustStates = table(0x27, [column.hex(32)], trustCodec)
/** user, position among the user's blocks at all auditors → the ledger's certified answer to that block. */
const steps = table(0x28, [column.hex(32), column.number], answerCodec)
/** The ledger's height up to which trust is known. */
const knownHeight = table(0x40, [], codec.number)
/** user → the name in the user's certificate, and the keys that this key replaces. */
const people = table(0x41, [column.hex(32)], personCodec)
/** user → this auditor's pardons, oldest first. */
const pardons = table(0x63, [column.hex(32)], codec.json<readonly StoredPardon[]>())

export class TrustStore {
  readonly #database: Database

  constructor(database: Database) {
    this.#database = database
  }

  /** Returns the trust of a user with a decided block. */
  trustState(user: string): StoredTrust | undefined {
    return trustStates.get(this.#database, [user])
  }

  /** Returns up to `limit` users with a decided block. */
  async users(limit: number): Promise<string[]> {
    return (await trustStates.list(this.#database, { limit })).map(({ key: [user] }) => user)
  }

  putTrustState(user: string, trust: StoredTrust): WriteOp {
    return trustStates.put([user], trust)
  }

  /** Returns what the ledger certified about a user's blocks, in order, without the payments. */
  async steps(user: string): Promise<RecordAnswer[]> {
    return (await steps.list(this.#database, { under: [user] })).map(({ value }) => value)
  }

  /** Returns one step, which must be in the store. */
  step(user: string, sequence: number): RecordAnswer {
    return steps.get(this.#database, [user, sequence])!
  }

  putStep(user: string, sequence: number, answer: RecordAnswer): WriteOp {
    // A proof about the record as a whole needs none of its payments.
    return steps.put([user, sequence], { ...answer, transactionLeaves: [] })
  }

  /** Returns all known people, by public key in hex. */
  async people(): Promise<Map<string, Person>> {
    return new Map((await people.list(this.#database)).map(({ key: [user], value }) => [user, value]))
  }

  putPerson(user: string, person: Person): WriteOp {
    return people.put([user], person)
  }

  /** Returns all pardons, by the user's key. */
  async pardons(): Promise<Map<string, readonly StoredPardon[]>> {
    return new Map((await pardons.list(this.#database)).map(({ key: [user], value }) => [user, value]))
  }

  putPardons(user: string, all: readonly StoredPardon[]): WriteOp {
    return pardons.put([user], all)
  }

  height(): number {
    return knownHeight.get(this.#database, []) ?? 0
  }

  putHeight(height: number): WriteOp {
    return knownHeight.put([], height)
  }
}
