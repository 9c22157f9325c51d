// The fast path: under a heavy honest load, a validator does not pre-execute token blocks as they arrive. Pre-execution
// finds the records whose signatures must be checked before the vote, and valid tokens need no check. So while large
// blocks without an invalid token become final, a validator defers it. A leader still pre-executes its whole proposal
// (proposer.ts).
//
// Three rules keep false tokens from stalling views:
//
// - Every validator still pre-executes a random sample. So all of them notice a flood of false tokens as it arrives,
//   suspend the fast path, and begin their checks together.
// - If a leader finds that a deferred record needs more than a few checks, it withholds the record until its next turn
//   at least. The other validators find those checks as they lead meanwhile.
// - If no large block becomes final for half a timeout, the fast path ends, and the validator pre-executes what it has
//   deferred. So no validator times out over a record that the leader withholds.
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { SignedRecord } from '../../../proto/records.ts'
import { sum } from '../../platform/runtime/lists.ts'
import type { Commit } from '../replica/executor.ts'
import type { Mempool } from './mempool.ts'
import { TimeSlicer } from './time-slicer.ts'

/** A commit of so many tokens or so many batched token blocks, none invalid, begins or prolongs the fast path. */
export const largeCommitTokens = 1_600
const largeCommitBlocks = 64

/** On the fast path, this share of the records is still pre-executed. */
const sampleShare = 1 / 14
/** After a record was withheld, the fast path stays off for so many milliseconds. */
export const suspensionMs = 30_000

export class FastPath {
  readonly #mempool: Mempool
  readonly #lastsMs: number
  readonly #preExecute: (signed: SignedRecord) => void
  /** Records that are not pre-executed yet, oldest first. */
  readonly #deferred = new Set<Digest>()
  /** Thousands may be left when the fast path ends, and pre-executing them at once would hold up the votes. */
  readonly #slices = new TimeSlicer(4)
  /** Set while the fast path is on, and ends it. */
  #timer: NodeJS.Timeout | undefined
  /** The fast path does not begin before this time, by `performance.now()`. */
  #suspendedUntil = 0

  /**
   * @param timeoutMs the shortest timeout of a view
   * @param pre-execute gets each deferred record that still waits when the fast path ends, and must not throw
   */
  constructor(mempool: Mempool, timeoutMs: number, preExecute: (signed: SignedRecord) => void) {
    this.#mempool = mempool
    this.#lastsMs = timeoutMs / 2
    this.#preExecute = preExecute
  }

  /** Returns whether a record that has just arrived may become work without a pre-execution. */
  defers({ record: { kind }, digest }: SignedRecord): boolean {
    if (!this.#timer || (kind !== 'tokenBatch' && kind !== 'tokenBlock') || Math.random() < sampleShare) return false
    this.#deferred.add(digest)
    return true
  }

  isDeferred(digest: Digest): boolean {
    return this.#deferred.has(digest)
  }

  /** Call this if a record needs no pre-execution any more. */
  forget(digest: Digest): void {
    this.#deferred.delete(digest)
  }

  /** Call this if a record is withheld for its checks. Similar ones may have been deferred, or may follow. */
  suspend(): void {
    this.#suspendedUntil = Math.max(this.#suspendedUntil, performance.now() + suspensionMs)
    this.#end()
  }

  /** Call this after each commit, once its records have left the mempool. */
  committed({ records, verdicts }: Pick<Commit, 'records' | 'verdicts'>): void {
    const isLarge =
      verdicts['11'] >= largeCommitTokens ||
      sum(records.map(({ answer }) => answer.blocks?.length ?? 0)) >= largeCommitBlocks
    for (const digest of this.#deferred) if (!this.#mempool.get(digest)) this.forget(digest)
    const hasInvalidToken = verdicts['01'] + verdicts['10'] + verdicts['00'] > 0
    if (hasInvalidToken) this.#end()
    else if (isLarge && performance.now() >= this.#suspendedUntil) {
      clearTimeout(this.#timer)
      this.#timer = setTimeout(() => this.#end(), this.#lastsMs).unref()
    }
  }

  #end(): void {
    if (!this.#timer) return
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#slices.add('deferred', () => this.#preExecuteOldest())
  }

  /** Returns true if nothing is left to pre-execute for now. */
  #preExecuteOldest(): boolean {
    const [digest] = this.#deferred
    if (digest === undefined || this.#timer) return true
    this.forget(digest)
    const held = this.#mempool.get(digest)
    if (held) this.#preExecute(held.signed)
    return false
  }

  stop(): void {
    this.#suspendedUntil = Number.POSITIVE_INFINITY
    this.#deferred.clear()
    this.#end()
    this.#slices.stop()
  }
}
