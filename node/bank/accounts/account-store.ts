// The bank's books on disk: accounts, balances, the journal, and what makes each event count once.

import { bytesOfHex, Reader, toHex, Writer } from '../../../proto/bytes.ts'
import { type Certificate, parseCertificate } from '../../../proto/certificates.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { signatureBytes } from '../../../proto/crypto/keys.ts'
import { assert, MupibError } from '../../../proto/errors.ts'
import { limits } from '../../../proto/limits.ts'
import type { Role } from '../../../proto/records.ts'
import { decodeStatement, type SignedStatement, type Transfer } from '../../../proto/statements.ts'
import { listRows, numberAt, put, putNumber } from '../../common/party/rows.ts'
import { actorKey, actorPrefixes, actorRange, numberOfKey } from '../../common/party/store-keys.ts'
import type { Database, WriteOp } from '../../common/storage/database.ts'
import {
  type AccountId,
  type BooksView,
  type Entry,
  type EntryKind,
  entryKinds,
  isOwnAccount,
  type JournalDraft,
} from './accounts.ts'

export const partyRoles = ['user', 'vendor', 'auditor'] as const satisfies readonly Role[]
export type PartyAccountRole = (typeof partyRoles)[number]

/** A party that has an account. */
export interface Account {
  /** Its public key in hex. */
  readonly key: AccountId
  readonly name: string
  readonly role: PartyAccountRole
  /** The certificate with which the account was opened. */
  readonly certificate: Uint8Array
  readonly openedAt: number
}

/** What was paid for a token block. */
export interface Redemption {
  readonly record: Digest
  readonly auditor: AccountId
  readonly user: AccountId
  /** The block's number in the auditor's sequence for the user. */
  readonly number: number
  readonly tokens: number
  readonly amount: bigint
  readonly time: number
}

/** A transfer as its auditor signed it. */
export interface KeptTransfer {
  readonly signed: SignedStatement<Transfer>
  readonly auditor: AccountId
  readonly entry: number
}

/** Longest name of an account, in bytes: a key in hex, or a channel's escrow. */
const accountBytesMax = 80

/** Longest reference, in bytes: the operator's text, or a digest in hex with an addition. */
export const referenceBytesMax = 256

const accountBytes = (account: AccountId): Uint8Array =>
  isOwnAccount(account) ? new TextEncoder().encode(account) : bytesOfHex(account)

const referenceKey = (kind: EntryKind, scope: AccountId | '', reference: string): Uint8Array =>
  actorKey(actorPrefixes.entryByReference, entryKinds[kind], accountBytes(scope), new TextEncoder().encode(reference))

const nameKey = (role: PartyAccountRole, name: string): Uint8Array =>
  actorKey(actorPrefixes.accountByName, partyRoles.indexOf(role), new TextEncoder().encode(name))

/** An amount that may be below zero. */
export const writeSigned = (writer: Writer, amount: bigint): Writer =>
  writer.boolean(amount < 0n).u64(amount < 0n ? -amount : amount)

export function readSigned(reader: Reader): bigint {
  const isNegative = reader.boolean()
  const amount = reader.amount(limits.amount)
  return isNegative ? -amount : amount
}

function encodeEntry({ kind, scope, reference, time, postings }: Entry): Uint8Array {
  const writer = new Writer(256).u8(entryKinds[kind]).text(scope).text(reference).u64(time).u8(postings.length)
  for (const { account, amount, balance } of postings) {
    writer.text(account)
    writeSigned(writeSigned(writer, amount), balance)
  }
  return writer.finish()
}

function decodeEntry(number: number, bytes: Uint8Array): Entry {
  const reader = new Reader(bytes)
  const tag = reader.u8()
  const kind = (Object.keys(entryKinds) as EntryKind[]).find(name => entryKinds[name] === tag)
  assert(kind, 'an entry of a known kind')
  const heading = {
    number,
    kind,
    scope: reader.text(accountBytesMax),
    reference: reader.text(referenceBytesMax),
    time: reader.u64(),
  }
  const postings = Array.from({ length: reader.u8() }, () => ({
    account: reader.text(accountBytesMax),
    amount: readSigned(reader),
    balance: readSigned(reader),
  }))
  reader.end()
  return { ...heading, postings }
}

function decodeAccount(key: AccountId, bytes: Uint8Array): Account {
  const reader = new Reader(bytes)
  const name = reader.text(limits.nameBytes)
  const role = partyRoles[reader.u8()]!
  const account = { key, name, role, certificate: reader.bytes(limits.certificateBytes), openedAt: reader.u64() }
  reader.end()
  return account
}

function decodeRedemption(record: Digest, bytes: Uint8Array): Redemption {
  const reader = new Reader(bytes)
  const parties = { record, auditor: reader.digest(), user: reader.digest() }
  const rest = { number: reader.u64(), tokens: reader.u32(), amount: reader.amount(limits.amount), time: reader.u64() }
  reader.end()
  return { ...parties, ...rest }
}

function decodeTransfer(auditor: AccountId, bytes: Uint8Array): KeptTransfer {
  const reader = new Reader(bytes)
  const signed = decodeStatement('transfer', reader.bytes(limits.recordBytes), reader.fixed(signatureBytes))
  const kept = { signed, auditor, entry: reader.u64() }
  reader.end()
  return kept
}

/** What a bank may have lost at some of its starts. */
export interface Starts {
  /** The earliest time at which the books ended, in milliseconds since 1970. An old copy lacks all later entries. */
  readonly booksUpTo: number
  /** Whether one of them was a recovery, so that the store is known to be old. */
  readonly hasRecovered: boolean
}

/** Rows of the books. Reads are synchronous; changes are returned as operations, so that an event is one write. */
export class AccountStore implements BooksView {
  readonly #database: Database

  constructor(database: Database) {
    this.#database = database
  }

  account(key: AccountId): Account | undefined {
    const row = this.#database.get(actorKey(actorPrefixes.account, key))
    return row && decodeAccount(key, row)
  }

  accountNamed(role: PartyAccountRole, name: string): AccountId | undefined {
    const row = this.#database.get(nameKey(role, name))
    return row && toHex(row)
  }

  /**
   * Returns the account for a party's certificate. Auditors keep their account when they change their key, because
   * their names belong to the ledger. Throws `conflict` if the key has somebody else's account.
   */
  accountOf({ name, role, facts }: Certificate): AccountId {
    const key = toHex(facts.publicKey)
    const account = role === 'auditor' ? (this.accountNamed(role, name) ?? key) : key
    const owner = this.account(account)
    if (!owner || (owner.role === role && owner.name === name)) return account
    throw new MupibError('conflict', `this key has the account of ${owner.role} ${owner.name}`, {
      field: 'certificate',
    })
  }

  /** Returns the newest account of whoever had this key; the key itself if none has replaced it. */
  heirOf(key: AccountId): AccountId {
    const row = this.#database.get(actorKey(actorPrefixes.heir, key))
    const heir = row && this.account(toHex(row))
    return heir ? this.accountNamed(heir.role, heir.name)! : key
  }

  /** Returns all keys of whoever had this one, the newest first. */
  keysOf(key: AccountId): AccountId[] {
    const heir = this.heirOf(key)
    const account = this.account(heir)
    const replaced = account ? parseCertificate(account.certificate).replacedKeys : []
    return [heir, ...replaced.filter(earlier => this.heirOf(earlier) === heir)]
  }

  putHeir(key: AccountId, heir: AccountId): WriteOp {
    return put(actorKey(actorPrefixes.heir, key), bytesOfHex(heir))
  }

  /** Returns where money for a key goes: a replaced key whose account only a lost store had cannot open it again. */
  payeeOf(key: AccountId): AccountId {
    return this.account(key) ? key : this.heirOf(key)
  }

  /** Returns all accounts, by key. */
  accounts(): Promise<Account[]> {
    const range = actorRange(actorPrefixes.account)
    return listRows(this.#database, range, (key, row) => decodeAccount(toHex(key.subarray(1)), row))
  }

  putAccount({ key, name, role, certificate, openedAt }: Account): WriteOp[] {
    const value = new Writer(512).text(name).u8(partyRoles.indexOf(role)).bytes(certificate).u64(openedAt).finish()
    return [
      put(actorKey(actorPrefixes.account, key), value),
      put(nameKey(role, name), bytesOfHex(key)),
      this.#putBalance(key, 0n),
    ]
  }

  #putBalance(account: AccountId, balance: bigint): WriteOp {
    return put(actorKey(actorPrefixes.balance, accountBytes(account)), writeSigned(new Writer(9), balance).finish())
  }

  balanceOf(account: AccountId): bigint | undefined {
    const row = this.#database.get(actorKey(actorPrefixes.balance, accountBytes(account)))
    return row && readSigned(new Reader(row))
  }

  lastEntry(): number {
    return numberAt(this.#database, actorKey(actorPrefixes.lastEntry)) ?? 0
  }

  entry(number: number): Entry | undefined {
    const row = this.#database.get(actorKey(actorPrefixes.entry, number))
    return row && decodeEntry(number, row)
  }

  entryOf(kind: EntryKind, scope: AccountId | '', reference: string): Entry | undefined {
    const number = numberAt(this.#database, referenceKey(kind, scope, reference))
    return number === undefined ? undefined : this.entry(number)
  }

  /** Yields the journal after the entry with this number, in order. */
  async *journal(after: number): AsyncIterable<Entry> {
    const range = { ...actorRange(actorPrefixes.entry), gte: actorKey(actorPrefixes.entry, after + 1) }
    for await (const [key, row] of this.#database.iterate(range)) yield decodeEntry(numberOfKey(key), row)
  }

  /** Returns the entries that change an account's balance, in order: at most `limit` after the one with a number. */
  entriesOf(account: AccountId, after: number, limit: number): Promise<Entry[]> {
    const gte = actorKey(actorPrefixes.posting, account, after + 1)
    const range = { ...actorRange(actorPrefixes.posting, account), gte, limit }
    return listRows(this.#database, range, key => this.entry(numberOfKey(key))!)
  }

  /** Stores everything that a draft changes. */
  putJournal(draft: JournalDraft): WriteOp[] {
    const operations = [...draft.balances].map(([account, balance]) => this.#putBalance(account, balance))
    for (const entry of draft.entries) {
      const { number, kind, scope, reference, postings } = entry
      operations.push(
        put(actorKey(actorPrefixes.entry, number), encodeEntry(entry)),
        putNumber(referenceKey(kind, scope, reference), number),
      )
      for (const { account } of postings)
        if (!isOwnAccount(account)) operations.push(put(actorKey(actorPrefixes.posting, account, number)))
    }
    if (draft.entries.length > 0) operations.push(putNumber(actorKey(actorPrefixes.lastEntry), draft.lastEntry()))
    return operations
  }

  /** Returns up to when an auditor had signed the transfers that it has recalled, in milliseconds since 1970. */
  recalledUpTo(auditor: AccountId): number {
    return numberAt(this.#database, actorKey(actorPrefixes.recalledUpTo, auditor)) ?? -1
  }

  putRecalledUpTo(auditor: AccountId, time: number): WriteOp {
    return putNumber(actorKey(actorPrefixes.recalledUpTo, auditor), time)
  }

  /** Stores that the bank started, and the time of the last entry in its books. */
  putStart(startedAt: number, isRecovery: boolean): WriteOp {
    const booksUpTo = this.entry(this.lastEntry())?.time ?? 0
    return put(
      actorKey(actorPrefixes.bankStarted, startedAt),
      new Writer(9)
        .u64(booksUpTo)
        .u8(isRecovery ? 1 : 0)
        .finish(),
    )
  }

  /**
   * Sums up the starts after one that the caller knows of, in milliseconds since 1970. If that one was another store's,
   * earlier recoveries count too: this store may have been tried out while the other went on.
   */
  async startsAfter(time: number): Promise<Starts> {
    const isOwn = this.#database.has(actorKey(actorPrefixes.bankStarted, time))
    let earliest = Number.POSITIVE_INFINITY
    let hasRecovered = false
    for await (const [key, row] of this.#database.iterate(actorRange(actorPrefixes.bankStarted))) {
      // rows of earlier versions end before this byte
      const isRecovery = row[8] === 1
      if (numberOfKey(key) <= time && (isOwn || !isRecovery)) continue
      earliest = Math.min(earliest, new Reader(row).u64())
      hasRecovered ||= isRecovery
    }
    return { booksUpTo: Number.isFinite(earliest) ? earliest : 0, hasRecovered }
  }

  redemption(record: Digest): Redemption | undefined {
    const row = this.#database.get(actorKey(actorPrefixes.redemption, record))
    return row && decodeRedemption(record, row)
  }

  /** Returns redemptions by their token block's digest, at most `limit`. */
  redemptions(limit: number): Promise<Redemption[]> {
    const range = { ...actorRange(actorPrefixes.redemption), limit }
    return listRows(this.#database, range, (key, row) => decodeRedemption(toHex(key.subarray(1)), row))
  }

  putRedemption({ record, auditor, user, number, tokens, amount, time }: Redemption): WriteOp {
    const value = new Writer(100).digest(auditor).digest(user).u64(number).u32(tokens).u64(amount).u64(time).finish()
    return put(actorKey(actorPrefixes.redemption, record), value)
  }

  transfer(auditor: AccountId, payload: Digest): KeptTransfer | undefined {
    const row = this.#database.get(actorKey(actorPrefixes.transfer, auditor, payload))
    return row && decodeTransfer(auditor, row)
  }

  putTransfer({ signed, auditor, entry }: KeptTransfer): WriteOp {
    const value = new Writer(512).bytes(signed.content).fixed(signed.signature, signatureBytes).u64(entry).finish()
    return put(actorKey(actorPrefixes.transfer, auditor, signed.statement.payload), value)
  }

  /**
   * Returns an auditor's transfers that were paid, ordered by the digests of their payments: at most `limit` after a
   * given one.
   */
  transfersOf(auditor: AccountId, after: Digest | undefined, limit: number): Promise<KeptTransfer[]> {
    const range = actorRange(actorPrefixes.transfer, auditor)
    const gte = after === undefined ? range.gte : actorKey(actorPrefixes.transfer, auditor, after, Uint8Array.of(0))
    return listRows(this.#database, { ...range, gte, limit }, (_, row) => decodeTransfer(auditor, row))
  }

  /** Returns the last of those that were signed before a time (milliseconds since 1970), at most `limit`. */
  async newestTransfersOf(auditor: AccountId, before: number, limit: number): Promise<KeptTransfer[]> {
    const few = await this.transfersOf(auditor, undefined, limit)
    // an auditor that has its account elsewhere only redeems here, and all of that would be read in vain
    if (few.length < limit)
      return few.filter(({ signed }) => signed.statement.time < before).sort((a, b) => b.entry - a.entry)
    const newest: KeptTransfer[] = []
    const range = { ...actorRange(actorPrefixes.posting, auditor), reverse: true }
    for await (const [key] of this.#database.iterate(range)) {
      const { kind, reference } = this.entry(numberOfKey(key))!
      const kept = kind === 'transfer' && this.transfer(auditor, reference)
      if (kept && kept.signed.statement.time < before && newest.push(kept) === limit) break
    }
    return newest
  }
}
