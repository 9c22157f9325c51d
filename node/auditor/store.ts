// The auditor's stored queues: each user's state, payments that no block has decided, and every block with the
// ledger's answer.

import { bytesOfHex, Reader, toHex, Writer } from '../../proto/bytes.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { limits } from '../../proto/limits.ts'
import type { PresentedPayment } from '../../proto/payment/payment.ts'
import type { SequenceHead } from '../../proto/records.ts'
import { decodeRecord, type SignedRecord, type TokenBlock, type TrustTerms } from '../../proto/records.ts'
import { decodeTransactionVerdict, type TransactionVerdict } from '../../proto/verdict.ts'
import { decodeRecordAnswer, encodeRecordAnswer, type RecordAnswer } from '../../proto/wire/client-messages.ts'
import { drop, listRows, put, putNumber } from '../common/party/rows.ts'
import { actorKey, actorPrefixes, actorRange, numberOfKey } from '../common/party/store-keys.ts'
import type { Database, WriteOp } from '../common/storage/database.ts'
import { PaymentStore } from './authorization/payment-store.ts'
import type { OpenPayment } from './authorization/rules.ts'
import { readTerms, writeTerms } from './trust/trust-store.ts'

/** A token block as it was closed. */
export interface KeptBlock {
  readonly record: SignedRecord<TokenBlock>
  /** Sequences of its payments. */
  readonly sequences: readonly number[]
}

/** The ledger's answer to a block, and the milliseconds since its submission. */
export interface KeptBlockAnswer {
  readonly answer: RecordAnswer
  readonly latencyMs: number
  /** Places of the payments that lack their holder's signature. Only a thief's block has any. */
  readonly unsigned?: readonly number[]
  /** Places of payments whose tokens the auditor has given up, and the block has consumed. Their holder gets the money. */
  readonly givenUp?: readonly number[]
}

/** Tells the two kinds of places apart in the store. */
const givenUpBit = 2 ** 31

/** An auditor's state for one user. */
export interface KeptUser {
  readonly terms: TrustTerms
  readonly last: SequenceHead
  /** Position of this auditor's last block among the user's blocks of all auditors; 0 if there is none. */
  readonly lastSequence: number
}

interface Recovery {
  /** Milliseconds since 1970. */
  readonly at: number
  /** False from when the store is found to be behind until the recovery is through. */
  readonly isComplete: boolean
}

export interface LostBlock {
  readonly user: string
  readonly number: number
  readonly digest: Digest
}

/** What the queue and the books need to know about a payment. */
export interface TakenPayment {
  readonly payment: PresentedPayment
  /** The vendor's public key. */
  readonly vendor: Uint8Array
  /** In minor units. */
  readonly worth: bigint
}

/** An open payment as stored; its facts follow from it. */
export type KeptOpenPayment = Omit<OpenPayment<TakenPayment>, 'facts'>

export class AuditorStore {
  readonly database: Database
  readonly payments: PaymentStore

  constructor(database: Database) {
    this.database = database
    this.payments = new PaymentStore(database)
  }

  /** Survives a power loss once it resolves. Concurrent writes share a sync. */
  write(operations: readonly WriteOp[]): Promise<void> {
    return this.database.write(operations, { sync: true })
  }

  close(): Promise<void> {
    return this.database.close()
  }

  user(user: string): KeptUser | undefined {
    const row = this.database.get(actorKey(actorPrefixes.user, user))
    if (!row) return undefined
    const reader = new Reader(row)
    const last = { number: reader.u64(), digest: reader.digest() }
    const lastSequence = reader.u64()
    // a flag of earlier versions, whose stores stay readable
    reader.boolean()
    const terms = readTerms(reader)
    reader.end()
    return { last, lastSequence, terms }
  }

  putUser(user: string, { last, lastSequence, terms }: KeptUser): WriteOp {
    const writer = new Writer(64).u64(last.number).digest(last.digest).u64(lastSequence).boolean(false)
    return put(actorKey(actorPrefixes.user, user), writeTerms(writer, terms).finish())
  }

  block(user: string, number: number): KeptBlock | undefined {
    const row = this.database.get(actorKey(actorPrefixes.block, user, number))
    if (!row) return undefined
    const reader = new Reader(row)
    const record = decodeRecord(reader.bytes(limits.recordBytes)) as SignedRecord<TokenBlock>
    const sequences: number[] = []
    for (let count = reader.count(limits.blockTransactions); count > 0; count--) sequences.push(reader.u64())
    reader.end()
    return { record, sequences }
  }

  blockAnswer(user: string, number: number): KeptBlockAnswer | undefined {
    const row = this.database.get(actorKey(actorPrefixes.blockAnswer, user, number))
    if (!row) return undefined
    const reader = new Reader(row)
    const kept = { latencyMs: reader.u64() / 1_000, answer: decodeRecordAnswer(reader.bytes(limits.clientFrameBytes)) }
    const places: number[] = []
    while (reader.remaining > 0) places.push(reader.u32())
    const givenUp = places.filter(place => place >= givenUpBit).map(place => place - givenUpBit)
    return { ...kept, unsigned: places.filter(place => place < givenUpBit), givenUp }
  }

  putOpenPayment(user: string, { sequence, digest, payment }: KeptOpenPayment): WriteOp {
    const value = new Writer(80).digest(digest).fixed(payment.vendor, 32).u64(payment.worth).finish()
    return put(actorKey(actorPrefixes.openPayment, user, sequence), value)
  }

  dropOpenPayment(user: string, sequence: number): WriteOp {
    return drop(actorKey(actorPrefixes.openPayment, user, sequence))
  }

  /** Returns the users with open payments. To look for those of any other, LevelDB skips every deleted row that follows. */
  async usersWithOpenPayments(): Promise<Set<string>> {
    const range = actorRange(actorPrefixes.openPayment)
    return new Set(await listRows(this.database, range, key => toHex(key.subarray(1, -8))))
  }

  /** Returns a user's payments that no block has decided, in order. */
  async openPayments(user: string): Promise<KeptOpenPayment[]> {
    const open: KeptOpenPayment[] = []
    for await (const [key, row] of this.database.iterate(actorRange(actorPrefixes.openPayment, user))) {
      const reader = new Reader(row)
      const digest = reader.digest()
      const [vendor, worth] = [reader.fixed(32), reader.amount(limits.amount)]
      reader.end()
      const { payment } = this.payments.presented(digest)!
      open.push({ sequence: numberOfKey(key), digest, payment: { payment, vendor, worth } })
    }
    return open
  }

  /** Stores the block, and where to find each publication's tokens. */
  putBlock(user: string, { record, sequences }: KeptBlock): WriteOp[] {
    const { number, groups } = record.record
    const writer = new Writer(record.bytes.length + 16 + sequences.length * 8).bytes(record.bytes).u32(sequences.length)
    for (const sequence of sequences) writer.u64(sequence)
    const names = new Set(groups.map(({ bank, publication }) => `${bank}/${publication}`))
    return [
      put(actorKey(actorPrefixes.block, user, number), writer.finish()),
      ...[...names].map(name => put(this.#publicationKey(name, user, number))),
    ]
  }

  #publicationKey(name: string, user: string, number: number): Uint8Array {
    const [bank, publication] = name.split('/')
    return actorKey(actorPrefixes.blockByPublication, bank!, Number(publication), user, number)
  }

  putLostBlock(user: string, number: number, digest: Digest): WriteOp {
    return put(actorKey(actorPrefixes.lostBlock, user, number), bytesOfHex(digest))
  }

  dropLostBlock({ user, number }: LostBlock): WriteOp {
    return drop(actorKey(actorPrefixes.lostBlock, user, number))
  }

  /** Returns own blocks that the ledger has and this store lacks, by user and number. */
  lostBlocks(): Promise<LostBlock[]> {
    const range = actorRange(actorPrefixes.lostBlock)
    return listRows(this.database, range, (key, digest) => ({
      user: toHex(key.subarray(1, 33)),
      number: numberOfKey(key),
      digest: toHex(digest),
    }))
  }

  /** Returns when the auditor last started without all that an earlier store held; undefined before its first start. */
  recovery(): Recovery | undefined {
    const row = this.database.get(actorKey(actorPrefixes.recovery))
    const reader = row && new Reader(row)
    return reader && { at: reader.u64(), isComplete: reader.boolean() }
  }

  /** Returns the time, in milliseconds since 1970, up to which an earlier store may have answered payments. */
  recoveredAt(): number {
    return this.recovery()?.at ?? 0
  }

  putRecovery({ at, isComplete }: Recovery): WriteOp {
    return put(actorKey(actorPrefixes.recovery), new Writer(9).u64(at).boolean(isComplete).finish())
  }

  /** Returns the time, in milliseconds since 1970, up to which a bank may have paid for payments that this store lacks. */
  unaskedUpTo(bank: string): number {
    const row = this.database.get(actorKey(actorPrefixes.unaskedBank, Buffer.from(bank)))
    if (!row) return 0
    // stores of earlier versions have no time there
    return row.length > 0 ? new Reader(row).u64() : this.recoveredAt()
  }

  /** It stays even if the bank answers a later recovery, which passes over payments that have a final answer by then. */
  putUnasked(bank: string, upTo: number): WriteOp {
    return putNumber(actorKey(actorPrefixes.unaskedBank, Buffer.from(bank)), Math.max(upTo, this.unaskedUpTo(bank)))
  }

  /** Returns whether tills have not had their time yet after the last recovery (sales-window.ts). */
  awaitsSales(): boolean {
    return this.database.has(actorKey(actorPrefixes.awaitsSales))
  }

  putAwaitsSales(awaits: boolean): WriteOp {
    return (awaits ? put : drop)(actorKey(actorPrefixes.awaitsSales))
  }

  /** Returns when the auditor first started without an answer of its bank, if none has come since. In milliseconds since 1970. */
  uncheckedSince(): number | undefined {
    const row = this.database.get(actorKey(actorPrefixes.uncheckedSince))
    return row && new Reader(row).u64()
  }

  putUncheckedSince(time: number | undefined): WriteOp {
    const key = actorKey(actorPrefixes.uncheckedSince)
    return time === undefined ? drop(key) : put(key, new Writer(8).u64(time).finish())
  }

  /** Returns the time of the last recovery after which this user was told that tokens are unused; 0 if there was none. */
  vouchedUpTo(user: string): number {
    const row = this.database.get(actorKey(actorPrefixes.vouched, user))
    return row ? new Reader(row).u64() : 0
  }

  putVouchedFor(user: string): WriteOp {
    return put(actorKey(actorPrefixes.vouched, user), new Writer(8).u64(this.recoveredAt()).finish())
  }

  /** Deletes a block that the ledger refused. Its number is used again. */
  dropBlock(user: string, number: number): WriteOp {
    return drop(actorKey(actorPrefixes.block, user, number))
  }

  putBlockAnswer(user: string, number: number, kept: KeptBlockAnswer): WriteOp {
    const { answer, latencyMs, unsigned = [], givenUp = [] } = kept
    const value = new Writer(256).u64(Math.round(latencyMs * 1_000)).bytes(encodeRecordAnswer(answer))
    for (const place of unsigned) value.u32(place)
    for (const place of givenUp) value.u32(givenUpBit + place)
    return put(actorKey(actorPrefixes.blockAnswer, user, number), value.finish())
  }

  /** Returns all users who have ever paid here. */
  users(): Promise<string[]> {
    return listRows(this.database, actorRange(actorPrefixes.user), key => toHex(key.subarray(1)))
  }

  /** Returns users and numbers of the blocks with tokens of a publication. */
  blocksWith(bank: Digest, publication: number): Promise<{ user: string; number: number }[]> {
    const range = actorRange(actorPrefixes.blockByPublication, bytesOfHex(bank), publication)
    return listRows(this.database, range, key => ({ user: toHex(key.subarray(41, 73)), number: numberOfKey(key) }))
  }
}

/** Decodes the verdicts in a block's answer. */
export const transactionsOf = ({ answer }: KeptBlockAnswer) => answer.transactionLeaves.map(decodeTransactionVerdict)

/** Returns those of them that their holder has signed. The others bring no money, and their tokens can be used again. */
export function signedOf(
  kept: KeptBlockAnswer,
  transactions: readonly TransactionVerdict[] = transactionsOf(kept),
): TransactionVerdict[] {
  const unsigned = new Set(kept.unsigned)
  return transactions.filter((_, place) => !unsigned.has(place))
}

/** Returns those whose tokens bring the auditor money. */
export function bookedOf(kept: KeptBlockAnswer, transactions?: readonly TransactionVerdict[]): TransactionVerdict[] {
  const givenUp = new Set(kept.givenUp)
  return signedOf(kept, transactions).filter(({ index }) => !givenUp.has(index))
}
