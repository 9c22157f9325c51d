// Numbers the bank's publications and returns, submits them to the ledger, and stores the answers in order. Each record
// is on disk before it is submitted, so a restart submits it again. node/party/sequence.ts has the rules.
//
// A publication of tokens goes to one validator, which gossips it. Notes and returns go to all, because bookings and
// refunds wait for them; a note takes its undecided predecessors along.
//
// So a lost store may leave a publication with a single validator, which can release it at any time. Nobody has its
// tokens, because the bank hands them out only once it is final. If the restored bank has had another one decided under
// that number, the ledger refuses the old one, and nothing changes. If the old one wins, the ledger refuses the new one
// and the bank stops, and a recovery charges the old one's orders. No money has left the bank in between (BN2, BN11).
//
// Limit: A bank on an old copy of its store may reuse the number of a publication or a return that the ledger has not
// decided yet. It stops if the ledger decides the lost store's record first. Validators keep the two records as evidence.

import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { isNote, type LedgerRecord, type SequenceHead, type SignedRecord } from '../../../proto/records.ts'
import type { Refusal } from '../../../proto/verdict.ts'
import { lostRecords } from '../../party/decided-records.ts'
import type { LedgerClient, VerifiedAnswer } from '../../party/ledger-client/types.ts'
import {
  appendToSequence,
  checkAgainstLedger,
  decideInSequence,
  nextInSequence,
  type OwnSequence,
  oldCopyHint,
} from '../../party/sequence.ts'
import type { WriteOp } from '../../platform/storage/database.ts'
import type { BankContext } from '../context.ts'
import { type OwnRecordAnswer, type SequenceKind, sequenceKinds } from './own-record-store.ts'

/** Updates the books after a decision, in the same write as the given operations. */
export interface DecisionHandler {
  decided(kind: SequenceKind, number: number, stored: OwnRecordAnswer, operations: readonly WriteOp[]): Promise<void>
  /** Handles records that will never be on the ledger, in order: the first was refused, and the rest with it. */
  voided(
    kind: SequenceKind,
    numbers: readonly number[],
    refusal: Refusal,
    operations: readonly WriteOp[],
  ): Promise<void>
}

type RecordsContext = Pick<BankContext, 'records' | 'sequences' | 'write' | 'log' | 'stopOn'>

export class OwnRecords {
  readonly #context: RecordsContext
  readonly #client: LedgerClient
  readonly #handler: DecisionHandler
  readonly #sequences: Record<SequenceKind, OwnSequence>
  /**
   * Submitted and undecided records. By digest, because a refused record's number is used again while answers to
   * later ones are still on their way.
   */
  readonly #deciding = new Map<Digest, Promise<OwnRecordAnswer>>()
  /**
   * For each record, a promise for it and all before it. Callers share these, or memory would grow quadratically during
   * an outage of the ledger.
   */
  readonly #decidingUpTo = new Map<Digest, Promise<void>>()
  /** The lowest number of a publication that was signed since the start. */
  #firstSigned = Number.POSITIVE_INFINITY

  constructor(
    context: RecordsContext,
    client: LedgerClient,
    handler: DecisionHandler,
    sequences: Readonly<Record<SequenceKind, OwnSequence>>,
  ) {
    this.#context = context
    this.#client = client
    this.#handler = handler
    this.#sequences = { ...sequences }
  }

  sequence(kind: SequenceKind): OwnSequence {
    return this.#sequences[kind]
  }

  /** Whether the ledger has accepted a publication that was signed since the start. It accepts none of a lost store after that. */
  get hasPublished(): boolean {
    return this.#sequences.publication.decided.number >= this.#firstSigned
  }

  /**
   * Compares the sequences with the ledger. With `recover`, an old copy of a store continues from the ledger's last
   * record. Returns the ledger's last records as they were compared. Throws `store_behind`, `unreachable`.
   */
  async resume(recover: boolean): Promise<Record<SequenceKind, SequenceHead>> {
    const heads = await Promise.all(sequenceKinds.map(kind => this.#client.sequenceHead(kind)))
    for (const [i, kind] of sequenceKinds.entries()) {
      if (recover) await this.#continueFromLedger(kind, heads[i]!)
      checkAgainstLedger(this.#sequences[kind], heads[i]!, `${kind} records that were signed here`)
    }
    return Object.fromEntries(sequenceKinds.map((kind, i) => [kind, heads[i]])) as Record<SequenceKind, SequenceHead>
  }

  /**
   * Moves an old copy's sequence to the ledger's last record, if the copy does not know that record. The copy's open
   * records that the ledger holds are stored as decided. The others are void, because the lost store has reused their
   * numbers.
   */
  async #continueFromLedger(kind: SequenceKind, head: SequenceHead): Promise<void> {
    const { open, decided } = this.#sequences[kind]
    if (head.number <= decided.number || open.some(({ digest }) => digest === head.digest)) return
    // Validators cannot prove that a record is absent. So follow the digests back from the head, which proves every
    // record before it.
    const onLedger = new Map<Digest, VerifiedAnswer>()
    const isWanted = (number: number): boolean => open.length > 0 && number > decided.number
    for await (const { signed, decided: answer } of lostRecords(this.#client, kind, head, isWanted))
      if (signed.record.number <= decided.number + open.length) onLedger.set(signed.digest, answer)
    for (const { number, digest } of open) {
      const found = onLedger.get(digest)
      if (!found) break
      await this.#conclude(kind, number, found)
    }
    const rest = this.#sequences[kind].open.map(({ number }) => number)
    if (rest.length > 0) await this.#void(kind, rest, 'number_used')
    const found = await this.#client.lookUp(head.digest)
    // Store the head's answer, so that the next start continues the sequence from there.
    if (found) await this.#context.write([this.#context.records.putAnswer(kind, head.number, found)])
    this.#sequences[kind] = { decided: head, open: [] }
  }

  #void(kind: SequenceKind, numbers: readonly number[], refusal: Refusal): Promise<void> {
    const forgotten = numbers.map(number => this.#context.records.forget(kind, number))
    return this.#handler.voided(kind, numbers, refusal, forgotten)
  }

  /** Returns number and predecessor of the next record. Hold the `sequences` mutex until `append`. */
  next(kind: SequenceKind): ReturnType<typeof nextInSequence> {
    return nextInSequence(this.#sequences[kind])
  }

  /** Adds a stored record with the next number. */
  append(kind: SequenceKind, record: SignedRecord<LedgerRecord>): void {
    this.#sequences[kind] = appendToSequence(this.#sequences[kind], record.digest)
    if (kind === 'publication') this.#firstSigned = Math.min(this.#firstSigned, record.record.number)
  }

  /**
   * Submits the open records of a kind, up to a number, once each. Resolves when all are decided; throws if one fails.
   * `via` names the validator that is to gossip publications of tokens.
   */
  submitOpen(kind: SequenceKind, upTo = Number.POSITIVE_INFINITY, via?: string): Promise<void> {
    const { decided, open } = this.#sequences[kind]
    const wanted = open.slice(0, Math.max(0, upTo - decided.number))
    const known = wanted.findLastIndex(({ digest }) => this.#decidingUpTo.has(digest))
    let all = known < 0 ? Promise.resolve() : this.#decidingUpTo.get(wanted[known]!.digest)!
    for (const { number, digest } of wanted.slice(known + 1)) {
      const forget = (): void => void this.#decidingUpTo.delete(digest)
      all = Promise.all([all, this.submit(kind, number, via)]).then(forget)
      all.catch(forget)
      this.#decidingUpTo.set(digest, all)
    }
    return all
  }

  /**
   * Submits an open record once, after those before it, and stores the answer. Answers arrive in any order and are
   * stored in order of numbers, without a gap: a restart takes every record below the newest answer for decided.
   */
  submit(kind: SequenceKind, number: number, via?: string): Promise<OwnRecordAnswer> {
    const { records, sequences: mutex } = this.#context
    const { decided: last, open } = this.#sequences[kind]
    const at = number - last.number - 1
    const digest = open[at]?.digest
    if (digest === undefined) throw new MupibError('bug', `${kind} ${number} is to be submitted and not open`)
    const known = this.#deciding.get(digest)
    if (known) return known
    const record = records.record(kind, number)
    if (record?.digest !== digest) throw new MupibError('bug', `${kind} ${number} is open and not stored`)
    const previous = open[at - 1]
    const before = previous && this.#untilClosed(kind, previous)
    const hasTokens = record.record.kind === 'publication' && !isNote(record.record)
    const decided = this.#client.submit(record, hasTokens ? (via ?? true) : undefined).then(
      async answer => {
        await before
        return mutex.run(() => this.#conclude(kind, number, answer))
      },
      async (error: unknown) => {
        // A dead certificate that has used up its share of the ledger gets no certified refusal. The client throws this
        // code once f+1 validators have reported it.
        if (!(error instanceof MupibError) || error.code !== 'certificate_dead') throw error
        await before
        return mutex.run(() => this.#refuse(kind, number, digest, 'certificate_dead'))
      },
    )
    this.#deciding.set(digest, decided)
    const forget = (): void => void this.#deciding.delete(digest)
    decided.then(forget, forget)
    return decided
  }

  /** Resolves once an open record is decided or void. Throws why it stays open, such as `stopped`. */
  #untilClosed(kind: SequenceKind, { number, digest }: SequenceHead): Promise<unknown> {
    const closed = this.submit(kind, number).catch((error: unknown) => {
      if (this.#isOpen(kind, digest)) throw error
    })
    // The next record may fail before it awaits this promise, which must not become an unhandled rejection.
    closed.catch(() => {})
    return closed
  }

  #isOpen(kind: SequenceKind, digest: Digest): boolean {
    return this.#sequences[kind].open.some(head => head.digest === digest)
  }

  async #conclude(kind: SequenceKind, number: number, answered: VerifiedAnswer): Promise<OwnRecordAnswer> {
    const { digest, verdict, answer } = answered
    if (verdict.refusal !== undefined) return this.#refuse(kind, number, digest, verdict.refusal)
    const stored: OwnRecordAnswer = { digest, answer }
    const { sequence } = decideInSequence(this.#sequences[kind], digest, false)
    await this.#handler.decided(kind, number, stored, [this.#context.records.putAnswer(kind, number, stored)])
    this.#sequences[kind] = sequence
    return stored
  }

  /** Everything after a refused record is refused with it, so the first refusal voids the rest. */
  async #refuse(kind: SequenceKind, number: number, digest: Digest, refusal: Refusal): Promise<never> {
    if (this.#isOpen(kind, digest)) {
      if (refusal === 'number_used') this.#stopAsOldCopy(kind, number)
      const { sequence, voided } = decideInSequence(this.#sequences[kind], digest, true)
      const numbers = voided.map(head => head.number)
      await this.#void(kind, numbers, refusal)
      this.#sequences[kind] = sequence
    }
    this.#context.log({ kind: 'refused', record: digest, number, refusal })
    throw new MupibError(refusal, `the ledger refused ${kind} ${number}: ${refusal}`)
  }

  /**
   * Stops the bank, because the ledger holds another record under this number. That happens if a lost store's last
   * record was decided after this store started, or if the key is stolen. The ledger would refuse all further records
   * too, so the open ones are left for a recovery.
   */
  #stopAsOldCopy(kind: SequenceKind, number: number): never {
    const what = `the ledger holds another ${kind} ${number} than this store: it is an old copy, or the key is stolen`
    this.#context.stopOn(new MupibError('store_behind', what, { hint: oldCopyHint }))
    throw new MupibError('stopped', `${kind} ${number} is not decided: its signer stops`)
  }
}
