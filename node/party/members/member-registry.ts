// Stores the authority's records, so that a party knows the members and the revoked certificates. The records can be
// passed on without trust, because each names the one before it (R1), and the ledger certified the last. Whoever
// passes them on can withhold only the newest. Also stores the charters, which say whose certificates count.
//
// A member is a name with all its certificates. Whatever a member signed or was owed under an earlier certificate
// remains good. Nothing new is accepted under a revoked or expired one. A revocation ends every certificate of the key
// (R7), and the member continues under its name with a new key.
//
// Why: A renewal keeps the key, so a thief could otherwise go on with another certificate. Nobody can tell when a thief
// signed something. So a statement under a revoked key counts only if the member itself presents it, using a valid key.
//
// Cost: Vendors cannot rely on what an auditor signed with a key that is now revoked.

import { Reader, Writer } from '../../../proto/bytes.ts'
import { decodeHeader } from '../../../proto/chain.ts'
import type { Epochs } from '../../../proto/charter/epochs.ts'
import { type Digest, zeroDigest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { Members } from '../../../proto/payment/members.ts'
import { verifyAnswer } from '../../../proto/proof.ts'
import {
  decodeRecord,
  type Membership,
  type Revocation,
  recordKinds,
  type SignedRecord,
} from '../../../proto/records.ts'
import { decodeRecordAnswer, encodeRecordAnswer, type RecordAnswer } from '../../../proto/wire/client-messages.ts'
import { Mutex } from '../../platform/runtime/mutex.ts'
import type { Database } from '../../platform/storage/database.ts'
import { noteCurrency } from '../currency-note.ts'
import { type Column, codec, column, table } from '../table.ts'

/** Sequences of the authority. */
export const authorityKinds = ['membership', 'revocation'] as const
export type AuthorityKind = (typeof authorityKinds)[number]

/** The last known record of a sequence; number 0 and zeros if there is none. */
export interface AuthorityHead {
  readonly number: number
  readonly digest: Digest
}

/** Consecutive records of one sequence, with the ledger's answer to the last. */
export interface AuthorityPage {
  readonly records: readonly Uint8Array[]
  readonly answer: RecordAnswer
}

/** A decided record, with the ledger's answer if it is known here. */
interface DecidedRecord {
  readonly bytes: Uint8Array
  readonly answer: RecordAnswer | undefined
}

/** After this many blocks without news, their height is written. A restart follows at most these again. */
const heightStep = 256
/** Records in a page from here: some 30 kB of revocations. A wallet waits two seconds for one, also on a slow link. */
const pageRecords = 64

const kindColumn: Column<AuthorityKind> = {
  encode: kind => Uint8Array.of(recordKinds[kind]),
  decode: ([byte]) => [byte === recordKinds.revocation ? 'revocation' : 'membership', 1],
}

/** By kind and number: a record of the authority, and the ledger's answer to it. */
const authorityRecords = table(0x70, [kindColumn, column.number], { encode: encodeRow, decode: decodeRow })
/** The height up to which a follower of the ledger knows all of those records. */
const authorityHeight = table(0x71, [], codec.number)
/** By the epoch that it begins: a certified charter. */
const charters = table(0x72, [column.number], { encode: (bytes: Uint8Array) => bytes, decode: bytes => bytes })

/** What a party knows of its network. A registry brings it up to date. */
interface Known {
  readonly members: Members
  readonly epochs: Epochs
  /** The party's folder, in which commands look for the currency. */
  readonly dir?: string
}

function encodeRow({ bytes, answer }: DecidedRecord): Uint8Array {
  const certified = answer ? encodeRecordAnswer(answer) : new Uint8Array(0)
  return new Writer(bytes.length + certified.length + 8).bytes(bytes).bytes(certified).finish()
}

function decodeRow(row: Uint8Array): DecidedRecord {
  const reader = new Reader(row)
  const [bytes, certified] = [reader.bytes(row.length), reader.bytes(row.length)]
  reader.end()
  return { bytes, answer: certified.length > 0 ? decodeRecordAnswer(certified) : undefined }
}

function readRecord(bytes: Uint8Array): SignedRecord<Membership | Revocation> {
  const signed = decodeRecord(bytes)
  const { record } = signed
  if (record.kind === 'membership' || record.kind === 'revocation') return { ...signed, record }
  throw new MupibError('malformed', `a ${record.kind} is no record of the authority`)
}

/** Checks that records from another party continue what is known of a sequence. Throws `bad_proof`, `malformed`. */
export function checkPage(page: AuthorityPage, kind: AuthorityKind, known: AuthorityHead, epochs: Epochs): void {
  let last = known
  for (const bytes of page.records) {
    const { record, digest } = readRecord(bytes)
    if (record.kind !== kind || record.number !== last.number + 1 || record.previous !== last.digest)
      throw new MupibError('bad_proof', `a ${kind} that does not follow on the one before it`)
    last = { number: record.number, digest }
  }
  checkAccepted(last.digest, page.answer, epochs)
}

function checkAccepted(record: Digest, answer: RecordAnswer, epochs: Epochs): void {
  const { verdict } = verifyAnswer(answer, epochs.network, epochs)
  if (verdict.record !== record || verdict.refusal !== undefined)
    throw new MupibError('bad_proof', 'the ledger did not accept this record of the authority')
}

/** Returns a single record of the authority, if the answer proves that the ledger has accepted it. Throws `bad_proof`, `malformed`. */
export function acceptedRecord(bytes: Uint8Array, answer: RecordAnswer, epochs: Epochs): Membership | Revocation {
  const { record, digest } = readRecord(bytes)
  checkAccepted(digest, answer, epochs)
  return record
}

/** Adds the stored charters to `epochs`, and returns how many there are. */
export async function loadCharters(epochs: Epochs, database: Database): Promise<number> {
  const rows = await charters.list(database)
  for (const { value } of rows) epochs.add(value)
  return rows.length
}

export class MemberRegistry {
  readonly members: Members
  readonly epochs: Epochs
  readonly #dir: string | undefined
  readonly #database: Database
  readonly #turn = new Mutex()
  readonly #listeners = new Set<() => void>()
  readonly #heads: Record<AuthorityKind, AuthorityHead> = {
    membership: { number: 0, digest: zeroDigest },
    revocation: { number: 0, digest: zeroDigest },
  }
  /** Numbers of the records that have ended members, by name. */
  readonly #ends = new Map<string, number>()
  /** Numbers of the records that have admitted certificates, by fingerprint. */
  readonly #admissions = new Map<Digest, number>()
  #storedEpoch = 0
  #height = 0
  #writtenHeight = 0

  private constructor({ members, epochs, dir }: Known, database: Database) {
    this.members = members
    this.epochs = epochs
    this.#dir = dir
    this.#database = database
  }

  /** Reads what is stored, and updates the members and epochs of `known`. */
  static async open(known: Known, database: Database): Promise<MemberRegistry> {
    const registry = new MemberRegistry(known, database)
    registry.#storedEpoch = await loadCharters(registry.epochs, database)
    registry.#writtenHeight = authorityHeight.get(database, []) ?? 0
    registry.#height = registry.#writtenHeight
    for await (const { value } of authorityRecords.scan(database)) {
      const { bytes, answer } = value
      registry.#apply(readRecord(bytes), answer)
    }
    registry.#noteCurrency()
    return registry
  }

  #noteCurrency(): void {
    if (this.#dir === undefined || this.#heads.membership.number === 0) return
    try {
      noteCurrency(
        { dir: this.#dir, genesis: this.epochs.genesis, members: this.members },
        this.#heads.membership.number,
      )
    } catch {
      // The folder may be read-only. Commands then show and take minor units, which are always right.
    }
  }

  /** Stores the charters that `epochs` has learnt since. Resolves once they are on disk. */
  keepCharters(): Promise<void> {
    return this.#turn.run(async () => {
      const fresh = this.epochs.charters.slice(this.#storedEpoch)
      if (fresh.length === 0) return
      const rows = fresh.map((charter, i) => charters.put([this.#storedEpoch + 1 + i], charter))
      await this.#database.write(rows)
      this.#storedEpoch += fresh.length
      for (const tell of this.#listeners) tell()
    })
  }

  #apply({ record, digest }: SignedRecord<Membership | Revocation>, answer: RecordAnswer | undefined): void {
    this.members.apply(record, answer && decodeHeader(answer.header).time)
    this.#heads[record.kind] = { number: record.number, digest }
    if (record.kind === 'membership' && record.action === 'end') this.#ends.set(record.name, record.number)
    else if (record.kind === 'membership') this.#admissions.set(record.certificate.fingerprint, record.number)
  }

  head(kind: AuthorityKind): AuthorityHead {
    return this.#heads[kind]
  }

  /** Height up to which everything on the ledger is known; 0 for a party that does not follow it. */
  get height(): number {
    return this.#height
  }

  /** Adds decided records that are not known yet. Resolves once they are on disk and in force. */
  take(decided: readonly DecidedRecord[], height = this.#height): Promise<void> {
    return this.#turn.run(async () => {
      const fresh = decided
        .map(({ bytes, answer }) => ({ signed: readRecord(bytes), answer }))
        .filter(({ signed: { record } }) => record.number > this.#heads[record.kind].number)
        // a validator can shuffle those of one block
        .sort((a, b) => a.signed.record.number - b.signed.record.number)
      if (fresh.length > 0 || height - this.#writtenHeight >= heightStep) {
        const rows = fresh.map(({ signed: { record, bytes }, answer }) =>
          authorityRecords.put([record.kind, record.number], { bytes, answer }),
        )
        await this.#database.write([...rows, authorityHeight.put([], height)])
        this.#writtenHeight = height
      }
      this.#height = height
      for (const { signed, answer } of fresh) this.#apply(signed, answer)
      if (fresh.some(({ signed }) => signed.record.kind === 'membership')) this.#noteCurrency()
      if (fresh.length > 0) for (const tell of this.#listeners) tell()
    })
  }

  /** Calls `listener` after each change, until the returned function is called. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /**
   * Returns the next records after a number; undefined if there are none. Only for a party that follows the ledger,
   * because it has every answer.
   */
  after(kind: AuthorityKind, number: number): AuthorityPage | undefined {
    const last = Math.min(this.#heads[kind].number, number + pageRecords)
    if (last <= number) return undefined
    const rows = Array.from(
      { length: last - number },
      (_, i) => authorityRecords.get(this.#database, [kind, number + 1 + i])!,
    )
    return { records: rows.map(({ bytes }) => bytes), answer: rows.at(-1)!.answer! }
  }

  /**
   * Returns the record that has revoked the key of a member's certificate, or else the one that has ended the member. A
   * bank's end comes first, because the bank needs that proof to pay out its accounts.
   */
  dismissalOf(certificate: Digest): DecidedRecord | undefined {
    const member = this.members.ofCertificate(certificate)
    if (!member) return undefined
    const revocation = member.role === 'bank' && member.hasEnded ? undefined : this.members.revocationOf(certificate)
    const number = revocation ?? this.#ends.get(member.name)
    if (number === undefined) return undefined
    return authorityRecords.get(this.#database, [revocation ? 'revocation' : 'membership', number])!
  }

  /** Returns the record that has admitted a member's certificate; undefined for one of genesis. */
  admissionOf(certificate: Digest): DecidedRecord | undefined {
    const number = this.#admissions.get(certificate)
    return number === undefined ? undefined : authorityRecords.get(this.#database, ['membership', number])
  }

  /** Resolves once nothing is being written any more. */
  close(): Promise<void> {
    return this.#turn.close()
  }
}
