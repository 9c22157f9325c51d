// Keeps the consensus core informed of which pending records are work, which means that a leader could propose them. A
// record is work for one of two reasons, unless it is withheld for its signature checks:
//
//   its turn has come     every earlier number of its sequence is final or is work here
//   it is due a refusal   the ledger will refuse it whatever comes before it; it must still be proposed, so that its
//                         client gets a certified refusal
//
// A mistake in either direction costs liveness. If a record is work here but no leader can propose it, this node times out
// or proposes empty blocks without pause. If it is work only at other nodes, they time out alone. Asking the state about
// every waiting record after every commit would be too slow, because one client may hold thousands. So each method below
// handles one event, and looks only at the records that this event can change.

import type { Input } from '../../../consensus/types.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { SignedRecord } from '../../../proto/records.ts'
import type { Executor } from '../replica/executor.ts'
import type { Mempool, RecordSequence } from './mempool.ts'
import type { HeldRecord } from './selection.ts'

export interface WorkPorts {
  readonly executor: Executor
  readonly mempool: Mempool
  now(): number
  push(...inputs: readonly Input[]): void
}

/** Peers can cause announcements and empty blocks at will, so each makes this node look again at most this often, in milliseconds. */
const recheckMs = 1_000

export class Work {
  readonly #ports: WorkPorts
  /** Records that were found to be due a refusal. `recheckAfterEmptyBlock` notices if the reason has passed. */
  readonly #dueRefusal = new WeakSet<HeldRecord>()
  #announced = { since: 0, digests: new Set<Digest>() }
  #emptyBlockAt = Number.NEGATIVE_INFINITY

  constructor(ports: WorkPorts) {
    this.#ports = ports
  }

  /** Call this for a record that has arrived, or whose signature checks are done. */
  admit(signed: SignedRecord): void {
    const { executor, mempool, now } = this.#ports
    const sequence = this.advance(signed)
    if (!sequence || signed.record.number <= sequence.head.number + 1 || mempool.isReady(signed.digest)) return
    if (executor.final.isRefused(signed, now())) this.#markDueRefusal([signed.digest])
  }

  /** Marks the records whose turn has come in the sequence of `sample`. Returns that sequence, if its signer is known. */
  advance(sample: SignedRecord): RecordSequence | undefined {
    const sequence = this.#ports.executor.final.sequenceOf(sample)
    const records = sequence ? this.#ports.mempool.newlyReady(sequence.name, sequence.head) : []
    if (records.length > 0) this.#ports.push({ type: 'work', records })
    return sequence
  }

  /** Does the same for every sequence with a waiting record, whose signer or predecessor may have become known. */
  advanceAll(): void {
    const sequences = new Map<string, SignedRecord>()
    for (const { sequence, signed } of this.#ports.mempool.waiting()) sequences.set(sequence, signed)
    for (const sample of sequences.values()) this.advance(sample)
  }

  /**
   * The successors of a refused record are due a refusal, and other records beyond the gap that it leaves are no longer
   * work. This asks the state only once for each certificate.
   */
  recheckAfterRefusals(sequence: string, sample: SignedRecord, refused: ReadonlySet<Digest>): void {
    const { mempool } = this.#ports
    const isDead = this.#deathCheck()
    const following = new Set(refused)
    const held = [...mempool.ofSequence(sequence)].sort((a, b) => a.signed.record.number - b.signed.record.number)
    for (const { signed } of held) if (following.has(signed.record.previous)) following.add(signed.digest)
    const isDue = ({ signed }: HeldRecord): boolean => following.has(signed.digest) || isDead(signed)
    this.#dropBeyondGap(sequence, sample, each => isDue(each) || this.#dueRefusal.has(each))
    this.#markDueRefusal(held.filter(isDue).map(({ signed }) => signed.digest))
  }

  /** A waiting record whose certificate has died is due a refusal. */
  recheckAfterRevocations(): void {
    const isDead = this.#deathCheck()
    const waiting = [...this.#ports.mempool.waiting()].map(({ signed }) => signed)
    this.#markDueRefusal(waiting.filter(isDead).map(({ digest }) => digest))
  }

  /**
   * If a leader proposed nothing although this node has work, a record may no longer be due a refusal: its certificate
   * has become valid, or the clock here was corrected.
   */
  recheckAfterEmptyBlock(): void {
    const { mempool } = this.#ports
    if (performance.now() - this.#emptyBlockAt < recheckMs) return
    this.#emptyBlockAt = performance.now()
    const work = mempool.oldestWork(mempool.size).map(digest => mempool.get(digest)!)
    this.recheckGaps(new Map(work.map(({ sequence, signed }) => [sequence, signed])))
  }

  /**
   * Another validator has announced these records, so they may be due a refusal that no commit has revealed: a record
   * may follow a refused one of another sequence, or its certificate may have expired.
   */
  recheckAnnounced(digests: readonly Digest[]): void {
    const { executor, mempool, now } = this.#ports
    if (performance.now() - this.#announced.since > recheckMs)
      this.#announced = { since: performance.now(), digests: new Set() }
    for (const digest of digests) {
      const held = mempool.get(digest)
      if (!held || mempool.isReady(digest) || this.#announced.digests.has(digest)) continue
      this.#announced.digests.add(digest)
      if (executor.final.isRefused(held.signed, now())) this.#markDueRefusal([digest])
    }
  }

  /**
   * Drops from the work what lies beyond a gap in its sequence, unless the state says that it is due a refusal.
   * @param samples one record of each sequence
   */
  recheckGaps(samples: ReadonlyMap<string, SignedRecord>): void {
    const { executor, now } = this.#ports
    const isDue = ({ signed }: HeldRecord): boolean => executor.final.isRefused(signed, now())
    for (const [sequence, sample] of samples) this.#dropBeyondGap(sequence, sample, isDue)
  }

  #dropBeyondGap(sequence: string, sample: SignedRecord, isDueRefusal: (held: HeldRecord) => boolean): void {
    const { executor, mempool, push } = this.#ports
    const head = executor.final.sequenceOf(sample)?.head
    const cut = head ? mempool.noLongerReady(sequence, head, isDueRefusal) : []
    for (const digest of cut) this.#dueRefusal.delete(mempool.get(digest)!)
    if (cut.length > 0) push({ type: 'dropped', records: cut })
  }

  #markDueRefusal(digests: readonly Digest[]): void {
    const { mempool } = this.#ports
    // A record that was withheld may have left the mempool by now.
    for (const held of digests.flatMap(digest => mempool.get(digest) ?? [])) this.#dueRefusal.add(held)
    const records = digests.filter(digest => mempool.markReady(digest))
    if (records.length > 0) this.#ports.push({ type: 'work', records })
  }

  /** Returns a test for records of dead certificates, which asks the state once for each certificate. */
  #deathCheck(): (signed: SignedRecord) => boolean {
    const { executor, now } = this.#ports
    const known = new Map<Digest, boolean>()
    return ({ record: { signer } }) => known.getOrInsertComputed(signer, () => executor.final.isDead(signer, now()))
  }
}
