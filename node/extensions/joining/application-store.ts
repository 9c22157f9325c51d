// The bank's stored applications, and the keys that payment references stand for. Reads are synchronous. Changes are
// returned as operations, and the caller holds the `books` mutex until it has written them.
//
// Limit: For `namesPerIban`, all transfers whose statement names no sender count as those of one IBAN. As long as the
// real bank has named the sender of no new user at all, nothing limits how many users one person can have admitted.
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { Wish } from '../../../proto/joining/application.ts'
import { nameOfKey, paymentReference } from '../../../proto/joining/payment-reference.ts'
import type { AccountStore } from '../../bank/accounts/account-store.ts'
import type { AccountId } from '../../bank/accounts/accounts.ts'
import { codec, column, table } from '../../party/table.ts'
import type { Database, WriteOp } from '../../platform/storage/database.ts'

/** A key that waits for its certificate and its account. */
export interface StoredApplication {
  readonly key: AccountId
  readonly role: 'user' | 'vendor'
  readonly name: string
  /** True if the key is to replace that of an existing account with this name. */
  readonly replaces: boolean
  /** The applicant's, in hex. */
  readonly signature: string
  /** Counts the bank's applications, from 1. */
  readonly number: number
  /** In milliseconds since 1970. */
  readonly appliedAt: number
}

type NamedKey = Readonly<Record<'role' | 'name' | 'key', string>>

export const wishOf = ({ replaces, role, name }: StoredApplication): Wish => ({
  purpose: replaces ? 'replace' : 'join',
  role,
  name,
})

/**
 * An unpaid application gives way once so many newer ones have come, which bounds them to some 25 MB. Refusing the newer
 * ones instead would let a flood shut everybody out for two weeks.
 */
export const unpaidMax = 50_000

/** The first transfer that came under a reference. */
export interface FirstTransfer {
  /** The sender's; empty if the statement names none. */
  readonly iban: string
  /** When the bank booked it, in milliseconds since 1970. */
  readonly time: number
}

/** Whom money under a reference is for: an open account, or an applicant whose money has to wait. */
export type Addressee = { readonly account: AccountId } | { readonly application: StoredApplication }

/** Payment reference → the application, until its account is open. */
const applications = table(0xc0, [column.text], codec.json<StoredApplication>())
/** Number of an application → its reference, while nobody has paid for it. */
const unpaid = table(0xc1, [column.number], codec.json<string>())
const lastApplication = table(0xc2, [], codec.number)
/** Payment reference → the key, which has an account or an heir. */
const keys = table(0xc3, [column.text], codec.hex)
/** Payment reference → its first transfer. Only for applicants, and for users who were admitted by that transfer. */
const firstTransfers = table(0xc4, [column.text], codec.json<FirstTransfer>())
/** Sender's IBAN, time, payment reference: the first transfer of a new user. */
const usersByIban = table(0xc5, [column.terminatedText, column.number, column.text], codec.flag)
/** Has its row once `keys` has all accounts that an earlier version opened. */
const allKeys = table(0xc6, [], codec.flag)

export class ApplicationStore {
  readonly #database: Database
  readonly #accounts: AccountStore
  readonly #network: Digest

  constructor(database: Database, accounts: AccountStore, network: Digest) {
    this.#database = database
    this.#accounts = accounts
    this.#network = network
  }

  referenceOf(key: AccountId): string {
    return paymentReference(this.#network, key)
  }

  application(reference: string): StoredApplication | undefined {
    return applications.get(this.#database, [reference])
  }

  /** Yields all applications, with their references. */
  async *applications(): AsyncIterable<readonly [string, StoredApplication]> {
    for await (const { key, value } of applications.scan(this.#database)) yield [key[0], value]
  }

  /** Yields the payment references of all applicants and accounts. */
  async *references(): AsyncIterable<string> {
    for (const rows of [applications, keys]) for await (const { key } of rows.scan(this.#database)) yield key[0]
  }

  /** Returns whether a key's reference leads to an account. */
  isOpened(key: AccountId): boolean {
    return keys.has(this.#database, [this.referenceOf(key)])
  }

  /** Returns whom money under a reference is for. The account is the newest of the key's owner. */
  addressee(reference: string): Addressee | undefined {
    const key = keys.get(this.#database, [reference])
    if (key !== undefined) return { account: this.#accounts.heirOf(key) }
    const application = this.application(reference)
    return application && { application }
  }

  firstTransfer(reference: string): FirstTransfer | undefined {
    return firstTransfers.get(this.#database, [reference])
  }

  /** Returns whether a new user has paid, and is among the first `count` for whom the same IBAN has paid. */
  async isAmongFirst(reference: string, count: number): Promise<boolean> {
    const first = this.firstTransfer(reference)
    if (!first) return false
    // If the real bank never names a sender, all users would count as those of one IBAN.
    if (first.iban === '' && (await usersByIban.list(this.#database, { after: [''], limit: 1 })).length === 0)
      return true
    const before = [first.iban, first.time, reference] as const
    return (await usersByIban.list(this.#database, { under: [first.iban], before, limit: count })).length < count
  }

  /** Returns the IBAN whose transfer admitted the user of this name; undefined if the user did not join in that way. */
  admittingIban(name: string): string | undefined {
    const newest = this.#accounts.accountNamed('user', name)
    const first = newest && this.#accounts.keysOf(newest).find(key => nameOfKey(this.#network, 'user', key) === name)
    return (first && this.firstTransfer(this.referenceOf(first))?.iban) || undefined
  }

  /**
   * Notes that a transfer came under a reference, which makes an application paid. Call it only once for each
   * reference in one write. Vendors can work out an account's reference, so a transfer to an open account admits nobody.
   */
  putTransfer(reference: string, transfer: FirstTransfer): WriteOp[] {
    const application = this.application(reference)
    if (!application) return []
    // Whoever replaces a key may first have paid from another account than the one that the operator asks for.
    const isProof = application.replaces && transfer.iban === this.admittingIban(application.name)
    if (this.firstTransfer(reference) && !isProof) return []
    return [...this.#putFirst(application, transfer), unpaid.delete([application.number])]
  }

  /** Stores which transfer has admitted a key, or that none has, as the note of its account says. */
  putAdmission(party: NamedKey, transfer: FirstTransfer | undefined): WriteOp[] {
    return [...this.#dropFirst(this.referenceOf(party.key)), ...(transfer ? this.#putFirst(party, transfer) : [])]
  }

  #dropFirst(reference: string): WriteOp[] {
    const first = this.firstTransfer(reference)
    return first ? [firstTransfers.delete([reference]), usersByIban.delete([first.iban, first.time, reference])] : []
  }

  #putFirst(party: NamedKey, transfer: FirstTransfer): WriteOp[] {
    const reference = this.referenceOf(party.key)
    const counted = this.#isNewUser(party) ? [usersByIban.put([transfer.iban, transfer.time, reference], true)] : []
    return [firstTransfers.put([reference], transfer), ...counted]
  }

  #isNewUser({ role, name, key }: NamedKey): boolean {
    return role === 'user' && name === nameOfKey(this.#network, role, key)
  }

  /** Stores a new application, and drops the one that has to give way. `paidFrom` is the sender of a transfer that waits. */
  putApplication(applied: Omit<StoredApplication, 'number'>, paidFrom?: string): WriteOp[] {
    const number = (lastApplication.get(this.#database, []) ?? 0) + 1
    const reference = this.referenceOf(applied.key)
    const oldest = number > unpaidMax ? unpaid.get(this.#database, [number - unpaidMax]) : undefined
    return [
      ...(oldest === undefined ? [] : this.dropApplication(oldest)),
      applications.put([reference], { ...applied, number }),
      ...(paidFrom === undefined
        ? [unpaid.put([number], reference)]
        : this.#putFirst(applied, { iban: paidFrom, time: applied.appliedAt })),
      lastApplication.put([], number),
    ]
  }

  /** Forgets an application that is unpaid, or whose money was sent back. Its applicant can apply again. */
  dropApplication(reference: string): WriteOp[] {
    const application = this.application(reference)
    if (!application) return []
    return [applications.delete([reference]), unpaid.delete([application.number]), ...this.#dropFirst(reference)]
  }

  /** Forgets the unpaid applications from before a time, in milliseconds since 1970. */
  async dropUnpaidBefore(time: number): Promise<WriteOp[]> {
    const rows = await unpaid.list(this.#database)
    return rows.flatMap(({ value }) => (this.application(value)!.appliedAt < time ? this.dropApplication(value) : []))
  }

  /** Gives references to the accounts that an earlier version has opened. Empty if that is done. */
  async putAllOpened(): Promise<WriteOp[]> {
    if (allKeys.has(this.#database, [])) return []
    const opened = (await this.#accounts.accounts()).filter(({ role }) => role !== 'auditor')
    return [...opened.flatMap(({ key }) => this.putOpened(key)), allKeys.put([], true)]
  }

  /** Ends a key's application, if it has one, and lets its reference lead to its account. Empty if that is done. */
  putOpened(key: AccountId): WriteOp[] {
    const reference = this.referenceOf(key)
    if (keys.has(this.#database, [reference])) return []
    const application = this.application(reference)
    const ended = application ? [applications.delete([reference]), unpaid.delete([application.number])] : []
    return [keys.put([reference], key), ...ended]
  }
}
