// The authority's records on disk. A record is written before it is submitted, so that after a crash the same bytes
// are sent again; a different record with the same number would be evidence against the authority. At most one of
// each kind waits. Decided ones are kept as a register.
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { bytesOfHex, isHex } from '../../proto/bytes.ts'
import { type Certificate, certificateToPem, parseCertificate } from '../../proto/certificates.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { MupibError } from '../../proto/errors.ts'
import { FieldReader } from '../../proto/field-reader.ts'
import { toJson } from '../../proto/formatting.ts'
import { limits } from '../../proto/limits.ts'
import { Members } from '../../proto/payment/members.ts'
import { decodeRecord, type Membership, type Revocation, type SignedRecord, verifyRecord } from '../../proto/records.ts'
import { readJson, removeFile, statOf, unlessMissing, writeAtomic, writeOnce } from '../platform/runtime/files.ts'
import { makeFolder } from '../platform/runtime/folders.ts'
import type { AuthorityFolder } from './home.ts'

export type AuthorityRecord = Membership | Revocation

/** A signed record, with the certificate that it admits. */
export interface StoredRecord {
  readonly signed: SignedRecord<AuthorityRecord>
  readonly certificate: Certificate | undefined
}

const pendingFile = (home: AuthorityFolder, kind: AuthorityRecord['kind']): string =>
  join(home.folder, `pending-${kind}.json`)
const decidedFolder = (home: AuthorityFolder): string => join(home.folder, 'records')

function content({ signed, certificate }: StoredRecord): string {
  const { kind, number } = signed.record
  const pem = certificate && certificateToPem(certificate)
  return `${toJson({ kind, number, digest: signed.digest, bytes: signed.bytes, certificate: pem }, 2)}\n`
}

function readStored(home: AuthorityFolder, file: string): StoredRecord {
  const fields = new FieldReader(readJson(file, 'bad_input'), file, 'bad_input')
  const text = fields.text('bytes')
  const foreign = (cause?: unknown): MupibError =>
    new MupibError('bad_input', `${file} holds no record of this authority`, {
      hint: 'it was damaged, or comes from another network',
      cause,
    })
  const decoded = <T>(decode: () => T): T => {
    try {
      return decode()
    } catch (cause) {
      throw foreign(cause)
    }
  }
  if (!isHex(text) || text.length > 2 * limits.recordBytes) fields.fail('bytes', 'a record in hex')
  const signed = decoded(() => decodeRecord(bytesOfHex(text)))
  const { record } = signed
  const isOurs = record.network === home.network && verifyRecord(signed, home.publicKey)
  if (!isOurs || (record.kind !== 'membership' && record.kind !== 'revocation')) throw foreign()
  const certificate = fields.has('certificate')
    ? decoded(() => parseCertificate(fields.text('certificate')))
    : undefined
  return { signed: { ...signed, record }, certificate }
}

/** Returns the record of a kind that was signed but whose answer is unknown here. */
export function readPending(home: AuthorityFolder, kind: AuthorityRecord['kind']): StoredRecord | undefined {
  return unlessMissing(() => readStored(home, pendingFile(home, kind)))
}

/** Stores a record before it is submitted. Throws `already_running` if another command has signed one meanwhile. */
export function keepPending(home: AuthorityFolder, record: StoredRecord): void {
  const { kind, number } = record.signed.record
  if (!writeOnce(pendingFile(home, kind), content(record), 0o600))
    throw new MupibError('already_running', 'another command of the authority is at work', { hint: 'repeat it then' })
  // another command may have begun and ended since this one asked the ledger for the next number
  if (statOf(join(decidedFolder(home), `${kind}-${number}.json`)) === undefined) return
  dropPending(home, record)
  throw new MupibError('already_running', `another command of the authority has just decided ${kind} ${number}`, {
    hint: 'repeat this one',
  })
}

/** Drops a record that waits no longer. Another command may have finished it and stored its own, which stays. */
export function dropPending(home: AuthorityFolder, { signed: { record, digest } }: StoredRecord): void {
  if (readPending(home, record.kind)?.signed.digest === digest) removeFile(pendingFile(home, record.kind))
}

/** Moves a decided record to the register, with its proof. Returns the proof's file. */
export function keepDecided(home: AuthorityFolder, record: StoredRecord, proof: string): string {
  const { kind, number } = record.signed.record
  const base = join(decidedFolder(home), `${kind}-${number}`)
  makeFolder(decidedFolder(home))
  writeAtomic(`${base}.proof.json`, proof)
  writeAtomic(`${base}.json`, content(record))
  dropPending(home, record)
  return `${base}.proof.json`
}

/** Stores the certificate beside a decided admission that does not carry it. */
export const addCertificate = (home: AuthorityFolder, record: StoredRecord): void =>
  writeAtomic(join(decidedFolder(home), `membership-${record.signed.record.number}.json`), content(record))

/** Returns the numbers of the records of a kind in the register, in ascending order. */
export function decidedNumbers(home: AuthorityFolder, kind: AuthorityRecord['kind']): number[] {
  const folder = decidedFolder(home)
  if (statOf(folder) === undefined) return []
  const numbers = readdirSync(folder).flatMap(name => {
    const [, of, number] = /^(\w+)-(\d+)\.json$/.exec(name) ?? []
    return of === kind ? [Number(number)] : []
  })
  return numbers.sort((a, b) => a - b)
}

/** Reads a record of the register. Throws `bad_input` if it is damaged. */
export function decidedRecord(home: AuthorityFolder, kind: AuthorityRecord['kind'], number: number): StoredRecord {
  try {
    return readStored(home, join(decidedFolder(home), `${kind}-${number}.json`))
  } catch (cause) {
    if (!(cause instanceof MupibError) || cause.code !== 'bad_input') throw cause
    const hint = 'delete that file: "revoke", "admit", "renew" and "end" fetch it from the ledger again'
    throw new MupibError('bad_input', cause.message, { hint, cause })
  }
}

const decidedRecords = (home: AuthorityFolder, kind: AuthorityRecord['kind']): StoredRecord[] =>
  decidedNumbers(home, kind).map(number => decidedRecord(home, kind, number))

/** Returns the memberships that this authority decided, oldest first. */
export const decidedMemberships = (
  home: AuthorityFolder,
): { record: Membership; certificate: Certificate | undefined }[] =>
  decidedRecords(home, 'membership').flatMap(({ signed: { record }, certificate }) =>
    record.kind === 'membership' ? [{ record, certificate }] : [],
  )

/** Returns the members and revocations as the register has them. */
export function registeredMembers(home: AuthorityFolder): Members {
  const members = new Members(home.genesis)
  for (const kind of ['membership', 'revocation'] as const)
    for (const { signed } of decidedRecords(home, kind)) members.apply(signed.record)
  return members
}

/** Returns the certificates that this authority revoked. */
export const revokedCertificates = (home: AuthorityFolder): Digest[] =>
  decidedRecords(home, 'revocation').flatMap(({ signed: { record } }) =>
    record.kind === 'revocation' ? [record.certificate] : [],
  )
