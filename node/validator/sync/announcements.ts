// Makes sure that records reach every validator. They arrive from their client or by gossip; whatever stays undecided
// is announced, and whoever lacks it fetches it.
//
// Most records reach everybody in one of these two ways. So a validator announces only records that stay undecided for
// longer than others did.
import type { Digest } from '../../../proto/crypto/hash.ts'
import { limits } from '../../../proto/limits.ts'
import type { SignedRecord } from '../../../proto/records.ts'
import type { Mempool } from '../mempool/mempool.ts'

/** Names of the gossip topics. */
export const topics = { publications: 'publications', blocks: 'blocks' } as const

export interface AnnouncementPorts {
  readonly mempool: Mempool
  /** The shortest timeout of a view, in milliseconds. */
  readonly timeoutMs: number
  publish(topic: string, bytes: Uint8Array): void
  /** Announces digests of pending records to one validator, or to all. */
  announce(digests: readonly Digest[], to?: number): void
}

const pauseMsLeast = 50
const pauseMsMost = 2_000
/** A leader needs only some work. Under load everybody has the oldest records, and would fetch newer ones a second time. */
const stalledMost = 16

export class Announcements {
  readonly #ports: AnnouncementPorts
  #timer: NodeJS.Timeout | undefined
  #isStopped = false
  /**
   * How long a record must be pending before it is announced. Most reach everybody, so this is about as long as
   * records take to become final.
   */
  #patienceMs = pauseMsLeast
  /** Pause until the next announcement. Doubles while nothing becomes final. */
  #pauseMs = pauseMsLeast
  /** What was pending when the timer was set. */
  #waiting: readonly Digest[] = []
  #announced: ReadonlySet<Digest> = new Set()
  /** Runs out if there is work and nothing becomes final. */
  #stall: NodeJS.Timeout | undefined
  #hasNewWork = false

  constructor(ports: AnnouncementPorts) {
    this.#ports = ports
  }

  /** Gossips a record to all other validators. Those that miss it hear of it in an announcement. */
  gossip({ record, bytes }: SignedRecord): void {
    this.#ports.publish(
      record.kind === 'tokenBlock' || record.kind === 'tokenBatch' ? topics.blocks : topics.publications,
      bytes,
    )
  }

  /** Call this if something is pending. Announces it unless it soon becomes final. */
  pending(): void {
    const { mempool } = this.#ports
    if (this.#timer || this.#isStopped || mempool.size === 0) return
    this.#waiting = mempool.toAnnounce(limits.announceDigests)
    this.#timer = setTimeout(() => {
      this.#timer = undefined
      const undecided = this.#waiting.filter(digest => mempool.get(digest))
      this.#announce(undecided)
      this.#announced = new Set(undecided)
      this.#pauseMs = Math.min(this.#pauseMs * 2, pauseMsMost)
      this.pending()
    }, this.#pauseMs)
  }

  /**
   * Call this when records became work. If the leader lacks them, the view times out, so they cannot wait for the pauses
   * above, which any client can make long. Announces the oldest, within half a timeout in which nothing becomes final.
   */
  work(): void {
    const { mempool, timeoutMs } = this.#ports
    this.#hasNewWork = this.#stall !== undefined
    if (this.#stall || this.#isStopped) return
    const work = mempool.oldestWork(stalledMost)
    if (work.length === 0) return
    this.#stall = setTimeout(() => {
      this.#stall = undefined
      this.#announce(work.filter(digest => mempool.isReady(digest)))
      if (this.#hasNewWork) this.work()
    }, timeoutMs / 4)
  }

  /**
   * Call this when records became final. If most of them had been announced, that was too early: others fetched what
   * was already on its way to them.
   */
  progress(records: readonly { readonly digest: Digest }[]): void {
    const announced = records.filter(({ digest }) => this.#announced.has(digest)).length
    if (announced * 2 > records.length) this.#patienceMs = Math.min(this.#patienceMs * 2, pauseMsMost)
    else if (announced === 0) this.#patienceMs = Math.max(this.#patienceMs / 2, pauseMsLeast)
    this.#pauseMs = this.#patienceMs
    clearTimeout(this.#stall)
    this.#stall = undefined
    this.work()
  }

  #announce(digests: readonly Digest[], to?: number): void {
    if (digests.length > 0) this.#ports.announce(digests, to)
  }

  /** Call this when a link comes up. Its peer may not know about any record that is pending here. */
  linkUp(peer: number): void {
    this.#announce(this.#ports.mempool.toAnnounce(limits.announceDigests), peer)
  }

  /** Stops the timer. Records that still arrive while the validator stops must not start it again. */
  stop(): void {
    this.#isStopped = true
    clearTimeout(this.#timer)
    clearTimeout(this.#stall)
  }
}
