// The interface through which banks, auditors and the authority use the ledger.
import type { Epochs } from '../../../proto/charter/epochs.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { RecordKind, SequenceHead, SignedRecord } from '../../../proto/records.ts'
import type { RecordVerdict, TransactionVerdict } from '../../../proto/verdict.ts'
import type { RecordAnswer } from '../../../proto/wire/client-messages.ts'

/** An event for the client's log; `kind` is stable. */
export interface ClientEvent {
  readonly kind: string
  readonly [field: string]: unknown
}

/** A certified answer that the client has verified with the keys of the present validators. */
export interface VerifiedAnswer {
  readonly digest: Digest
  readonly verdict: RecordVerdict
  /** One for each payment of a token block or return, in order. May be empty for a caller that wants no payments. */
  readonly transactions: readonly TransactionVerdict[]
  readonly height: number
  /** Time of the ledger block, in milliseconds since 1970. */
  readonly time: number
  /** The answer as received, from which proof files are made. */
  readonly answer: RecordAnswer
}

/** The next part of the ledger, as f+1 validators report it. */
export interface FollowedBatch {
  /** Everything up to here was delivered in this batch and earlier ones. */
  readonly height: number
  /** By height; may be empty. No proof fixes the order within a block, so a validator can change it. */
  readonly answers: readonly VerifiedAnswer[]
}

export interface ValidatorConnection {
  readonly name: string
  readonly connected: boolean
  /** True if its connection is open, but it has stopped answering. */
  readonly cutOff?: true
  /** The newest final height that it has reported. */
  readonly height: number | undefined
}

/** The one validator that gets a record and gossips it: its name, or `true` to let the client choose. */
export type Via = string | true

export interface Wanted {
  /** False if the caller needs only the record's own verdict, which validators never prune. */
  readonly payments?: boolean
}

export interface LedgerClient {
  /** Genesis and the charters that the client knows. It adds those that it learns. */
  readonly epochs: Epochs
  /** Calls `listener` whenever a new epoch is known, before any answer of it is delivered. */
  onEpoch(listener: () => void): void
  /**
   * Submits to every connected validator, and to each that connects later, until the record is decided. Resolves with
   * the verified answer, which may be a certified refusal. Safe to repeat with the same bytes. Rejects with a stable
   * code if validators refuse the bytes outright, or with `stopped` when the client closes. If the verdicts of its
   * payments are pruned, it waits for an archive. With `via`, the others get the record from the client only if that
   * validator fails to have it decided within half a timeout.
   */
  submit(record: SignedRecord, via?: Via): Promise<VerifiedAnswer>
  /** Fetches the verdicts of the payments if an answer lacks them. Waits for an archive like `submit`. */
  complete(answer: VerifiedAnswer): Promise<VerifiedAnswer>
  /**
   * The verified answer to a record if the ledger has decided it; undefined if f+1 validators do not know it as
   * decided, and no other shows it within two seconds after them. Rejects with `pruned` if it is decided, but nobody
   * who is connected has its payments.
   */
  lookUp(digest: Digest, wanted?: Wanted): Promise<VerifiedAnswer | undefined>
  /**
   * Verifies an answer that somebody has brought, so that money may move on it. Unless the present validators have
   * certified it, they are asked to prove its record anew. Rejects with `bad_proof`, and with `unreachable` if they
   * do not answer.
   */
  confirm(answer: RecordAnswer): Promise<VerifiedAnswer>
  /**
   * The bytes of a decided record as they travel, checked against the digest, which covers everything but the
   * signature at their end. Undefined where f+1 validators do not have them, and nobody who is connected does.
   * Rejects with `pruned` instead if one of them has pruned them.
   */
  recordBytes(digest: Digest): Promise<Uint8Array | undefined>
  /** Head of one of the own streams, confirmed by f+1 validators (the highest number so confirmed). */
  sequenceHead(kind: RecordKind, user?: Uint8Array): Promise<SequenceHead>
  /**
   * Verified answers of all final records of these kinds, block by block from a height on, until the signal aborts.
   * No proof fixes a record's place in its block, so do not rely on the order within one.
   * Whoever keeps the height of a batch after it has dealt with the batch may go on from the height after it. Throws
   * `stopped` when the client closes, and `pruned` like `lookUp`.
   */
  follow(
    fromHeight: number,
    kinds: readonly RecordKind[],
    signal: AbortSignal,
    wanted?: Wanted,
  ): AsyncIterable<FollowedBatch>
  /** The newest final height that f+1 validators have reached. */
  height(): Promise<number>
  /** The validators of the present epoch. */
  connections(): readonly ValidatorConnection[]
  /** Returns the names of the validators that run a release which this one cannot talk to. */
  tooOld(): string[]
  /** Resolves once `count` validators are connected (default f+1). */
  ready(count?: number): Promise<void>
  close(): Promise<void>
}
