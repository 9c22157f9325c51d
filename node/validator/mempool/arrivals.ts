// When this validator first had each of its recent records, by which way, and from whom. The table is only in memory, and no
// rule depends on it.
import type { Digest } from '../../../proto/crypto/hash.ts'

/** A `fetch` follows an announcement or a proposal, or brings the final blocks that a validator has missed. */
export const ways = ['client', 'gossip', 'fetch'] as const
export type Way = (typeof ways)[number]

/** Who hands a record to this validator. With gossip that is the last hop, which need not be the first publisher. */
export interface RecordSender {
  readonly way: Way
  readonly peerId: string
}

interface Arrival extends RecordSender {
  /** By this validator's clock, in milliseconds since 1970. */
  readonly at: number
}

export const arrivalsKept = 20_000

export class Arrivals {
  /** First arrivals since the start, including those that the table has forgotten. */
  readonly counts: Record<Way, number> = { client: 0, gossip: 0, fetch: 0 }
  readonly #recent = new Map<Digest, Arrival>()
  /** Stands before the oldest entry. A new iterator would have to skip all deleted entries each time. */
  readonly #oldest = this.#recent.keys()

  /** Notes a checked record, unless it has arrived before. */
  note(digest: Digest, { way, peerId }: RecordSender, at: number): void {
    if (this.#recent.has(digest)) return
    this.counts[way]++
    this.#recent.set(digest, { way, peerId, at })
    if (this.#recent.size > arrivalsKept) this.#recent.delete(this.#oldest.next().value!)
  }

  of(digest: Digest): Arrival | undefined {
    return this.#recent.get(digest)
  }
}
