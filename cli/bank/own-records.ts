// A bank's or an auditor's own records on the ledger: numbered, submitted, and decided in order. Each is on disk
// before it is submitted, and found again after a crash. sequence.ts has the rules.

import type { LedgerClient, VerifiedAnswer } from '../../node/client/types.ts'
import type { WriteOp } from '../../node/storage/database.ts'
import type { Turn } from '../../node/turn.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Digest } from '../../proto/hash.ts'
import type { LedgerRecord, SignedRecord } from '../../proto/records.ts'
import type { Refusal } from '../../proto/verdict.ts'
import { lostRecords } from '../shared/decided-records.ts'
import type { PartyLog } from '../shared/party-log.ts'
import {
  appendToSequence,
  checkAgainstLedger,
  decideInSequence,
  type Head,
  nextInSequence,
  type OwnSequence,
  oldCopyHint,
} from '../shared/sequence.ts'
import type { KeptAnswer, OwnRecordStore, SequenceKind } from './own-record-store.ts'

/** Updates the books after a decision, in the same write as the given operations. */
export interface DecisionBooks<K> {
  decided(kind: K, number: number, kept: KeptAnswer, operations: readonly WriteOp[]): Promise<void>
  /** Handles records that will never be on the ledger, in order: the first was refused, and the rest with it. */
  voided(kind: K, numbers: readonly number[], refused: Refused, operations: readonly WriteOp[]): Promise<void>
}

export interface Refused {
  readonly refusal: Refusal
  /** Time of the block that refused it, in milliseconds; 0 if no block did. */
  readonly time: number
}

/** What own records need from their owner. */
export interface OwnRecordsParts<K extends SequenceKind> {
  readonly client: LedgerClient
  readonly store: OwnRecordStore<K>
  /** Sequences change in these turns. */
  readonly turns: Turn
  readonly books: DecisionBooks<K>
  readonly write: (operations: readonly WriteOp[]) => Promise<void>
  readonly log: PartyLog
  /** Stops the owner, because it cannot continue. */
  readonly stopOn: (error: MupibError) => void
}

export class OwnRecords<K extends SequenceKind> {
  readonly #parts: OwnRecordsParts<K>
  readonly #sequences: Record<K, OwnSequence>
  /**
   * Submitted and undecided records. By digest, because a refused record's number is used again while answers to
   * later ones are still on their way.
   */
  readonly #deciding = new Map<Digest, Promise<KeptAnswer>>()

  constructor(sequences: Readonly<Record<K, OwnSequence>>, parts: OwnRecordsParts<K>) {
    this.#sequences = { ...sequences }
    this.#parts = parts
  }

  sequence(kind: K): OwnSequence {
    return this.#sequences[kind]
  }

  /**
   * Compares the sequences with the ledger. With `recover`, an old copy of a store continues from the ledger's last
   * record. Returns the ledger's last records as they were compared. Throws `store_behind`, `unreachable`.
   */
  async resume(recover: boolean): Promise<Record<K, Head>> {
    const kinds = Object.keys(this.#sequences) as K[]
    const heads = await Promise.all(kinds.map(kind => this.#parts.client.sequenceHead(kind)))
    for (const [i, kind] of kinds.entries()) {
      if (recover) await this.#goOnFrom(kind, heads[i]!)
      checkAgainstLedger(this.#sequences[kind], heads[i]!, `${kind} records that were signed here`)
    }
    return Object.fromEntries(kinds.map((kind, i) => [kind, heads[i]])) as Record<K, Head>
  }

  /**
   * Continues from the ledger's last record if that is unknown here: open records were decided, or their number belongs to
   * another.
   */
  async #goOnFrom(kind: K, head: Head): Promise<void> {
    const { open, decided } = this.#sequences[kind]
    if (head.number <= decided.number || open.some(({ digest }) => digest === head.digest)) return
    // That a record is not decided has no proof, but the head proves all that it descends from.
    const onLedger = new Map<Digest, VerifiedAnswer>()
    const isWanted = (number: number): boolean => open.length > 0 && number > decided.number
    for await (const { signed, decided: answer } of lostRecords(this.#parts.client, kind, head, isWanted))
      if (signed.record.number <= decided.number + open.length) onLedger.set(signed.digest, answer)
    for (const { number, digest } of open) {
      const found = onLedger.get(digest)
      if (!found) break
      await this.#conclude(kind, number, found)
    }
    const rest = this.#sequences[kind].open.map(({ number }) => number)
    if (rest.length > 0) await this.#void(kind, rest, { refusal: 'number_used', time: 0 })
    const found = await this.#parts.client.lookUp(head.digest)
    // so that the next start continues the sequence from here
    if (found) await this.#parts.write([this.#parts.store.putAnswer(kind, head.number, found)])
    this.#sequences[kind] = { decided: head, open: [] }
  }

  #void(kind: K, numbers: readonly number[], refused: Refused): Promise<void> {
    const { books, store } = this.#parts
    return books.voided(
      kind,
      numbers,
      refused,
      numbers.map(number => store.forget(kind, number)),
    )
  }

  /** Returns number and predecessor of the next record. Stay in one turn of the sequences until `append`. */
  next(kind: K): ReturnType<typeof nextInSequence> {
    return nextInSequence(this.#sequences[kind])
  }

  /** Adds a stored record with the next number. */
  append(kind: K, record: SignedRecord<LedgerRecord>): void {
    this.#sequences[kind] = appendToSequence(this.#sequences[kind], record.digest)
  }

  /** Submits the open records of a kind, up to a number, once each. Returns their results by number. */
  submitOpen(kind: K, upTo = Number.POSITIVE_INFINITY): Map<number, Promise<KeptAnswer>> {
    const open = this.#sequences[kind].open.filter(({ number }) => number <= upTo)
    return new Map(open.map(({ number }) => [number, this.submit(kind, number)]))
  }

  /**
   * Submits an open record once, after those before it, and stores the answer. Answers arrive in any order and are
   * stored in order of numbers, without a gap: a restart takes every record below the newest answer for decided.
   */
  submit(kind: K, number: number): Promise<KeptAnswer> {
    const { client, store, turns } = this.#parts
    const { decided: last, open } = this.#sequences[kind]
    const at = number - last.number - 1
    const digest = open[at]?.digest
    if (digest === undefined) throw new MupibError('bug', `${kind} ${number} is to be submitted and not open`)
    const known = this.#deciding.get(digest)
    if (known) return known
    const record = store.record(kind, number)
    if (record?.digest !== digest) throw new MupibError('bug', `${kind} ${number} is open and not stored`)
    const previous = open[at - 1]
    const before = previous && this.#untilClosed(kind, previous)
    const decided = client.submit(record).then(
      async answer => {
        await before
        return turns.run(() => this.#conclude(kind, number, answer))
      },
      async (error: unknown) => {
        // There is no certified refusal for a dead certificate that has used up its share; f+1 validators say so.
        if (!(error instanceof MupibError) || error.code !== 'certificate_dead') throw error
        await before
        return turns.run(() => this.#refuse(kind, number, digest, { refusal: 'certificate_dead', time: 0 }))
      },
    )
    this.#deciding.set(digest, decided)
    const forget = (): void => void this.#deciding.delete(digest)
    decided.then(forget, forget)
    return decided
  }

  /** Resolves once an open record is decided or void. Throws why it stays open, such as `stopped`. */
  #untilClosed(kind: K, { number, digest }: Head): Promise<unknown> {
    const closed = this.submit(kind, number).catch((error: unknown) => {
      if (this.#isOpen(kind, digest)) throw error
    })
    // its successor may fail first, and then never asks
    closed.catch(() => {})
    return closed
  }

  #isOpen(kind: K, digest: Digest): boolean {
    return this.#sequences[kind].open.some(head => head.digest === digest)
  }

  async #conclude(kind: K, number: number, answered: VerifiedAnswer): Promise<KeptAnswer> {
    const { digest, verdict, answer, time } = answered
    const { books, store } = this.#parts
    if (verdict.refusal !== undefined) return this.#refuse(kind, number, digest, { refusal: verdict.refusal, time })
    const kept: KeptAnswer = { digest, answer }
    const { sequence } = decideInSequence(this.#sequences[kind], digest, false)
    await books.decided(kind, number, kept, [store.putAnswer(kind, number, kept)])
    this.#sequences[kind] = sequence
    return kept
  }

  /** Everything after a refused record is refused with it, so the first refusal voids the rest. */
  async #refuse(kind: K, number: number, digest: Digest, refused: Refused): Promise<never> {
    if (this.#isOpen(kind, digest)) {
      if (refused.refusal === 'number_used') this.#stopBehind(kind, number)
      const { sequence, voided } = decideInSequence(this.#sequences[kind], digest, true)
      const numbers = voided.map(head => head.number)
      await this.#void(kind, numbers, refused)
      this.#sequences[kind] = sequence
    }
    const { refusal } = refused
    this.#parts.log({ kind: 'refused', record: digest, number, refusal })
    throw new MupibError(refusal, `the ledger refused ${kind} ${number}: ${refusal}`)
  }

  /**
   * The last record of a lost store was still undecided when this one started. Every further record would be refused as
   * well, so the open ones are left to the recovery.
   */
  #stopBehind(kind: K, number: number): never {
    const what = `the ledger holds another ${kind} ${number} than this store: it is an old copy, or the key is stolen`
    this.#parts.stopOn(new MupibError('store_behind', what, { hint: oldCopyHint }))
    throw new MupibError('stopped', `${kind} ${number} is not decided: its signer stops`)
  }
}
