// Questions to all validators. If no proof can settle them, f+1 equal answers do.
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { RecordKind, SequenceHead } from '../../../proto/records.ts'
import { type ClientFrame, encodeClientFrame } from '../../../proto/wire/client-messages.ts'
import { createRetryBackoff, Question, type RequestContext } from './requests.ts'
import type { VerifiedAnswer } from './types.ts'
import type { ValidatorLink } from './validator-link.ts'

/** Asks what happened to a record: a verified answer from anybody settles it, or "not decided" from f+1. */
export class RecordQuestion extends Question<VerifiedAnswer | undefined> {
  readonly #digest: Digest
  readonly #undecided = new Set<number>()

  constructor(id: number, digest: Digest, context: RequestContext) {
    super(id, context)
    this.#digest = digest
  }

  begin(link: ValidatorLink): void {
    link.send(encodeClientFrame({ id: this.id, type: 'queryRecord', digest: this.#digest }))
  }

  receive(link: ValidatorLink, frame: ClientFrame): void {
    if (frame.type === 'answer') {
      const answer = this.context.verified(link, frame.answer, this.#digest)
      if (answer) this.settle(answer)
    } else if (frame.type === 'received' && frame.digest === this.#digest && frame.state !== 'decided') {
      this.#undecided.add(link.index)
      this.#trySettle(this.context.now())
    } else {
      this.retries.later(link)
    }
  }

  #trySettle(now: number): void {
    if (this.isDenied(this.#undecided.size, ({ index }) => this.#undecided.has(index), now)) this.settle(undefined)
  }

  override tick(now: number): void {
    super.tick(now)
    this.#trySettle(now)
  }
}

/** Asks for the newest height that f+1 validators have reached. */
export class HeightQuestion extends Question<number> {
  readonly #heights = new Map<number, number>()

  begin(link: ValidatorLink): void {
    link.send(encodeClientFrame({ id: this.id, type: 'queryStatus' }))
  }

  receive(link: ValidatorLink, frame: ClientFrame): void {
    if (frame.type !== 'status') {
      this.retries.later(link)
      return
    }
    this.#heights.set(link.index, frame.status.height)
    this.#trySettle(this.context.now())
  }

  /**
   * A liar and a validator that is behind could pull the result down, so it waits for all, or for a quorum whose
   * highest f+1 agree. Accepts f+1 answers if no more come.
   */
  #trySettle(now: number): void {
    const { faults, quorum, validators } = this.context
    const heights = [...this.#heights.values()].sort((a, b) => b - a)
    const isAgreed = heights.length >= quorum && heights[0] === heights[faults]
    const isComplete = isAgreed || heights.length === validators
    if (isComplete || this.hasGathered(heights.length, now)) this.settle(heights[faults]!)
  }

  override tick(now: number): void {
    super.tick(now)
    this.#trySettle(now)
  }
}

/** What validators say about the last record of a sequence. */
export interface ReportedHeads {
  /** The highest that f+1 of them agree on. */
  readonly confirmed: SequenceHead
  /** Higher ones that fewer report, highest first. */
  readonly claimed: readonly SequenceHead[]
}

/** Asks for the last record of a sequence. */
export class HeadQuestion extends Question<ReportedHeads> {
  readonly #frame: Uint8Array
  readonly #heads = new Map<number, SequenceHead>()
  readonly #backoff = createRetryBackoff(this.context)
  #askAgainAt: number | undefined

  constructor(
    id: number,
    sequence: { readonly kind: RecordKind; readonly signer: Digest; readonly user: Uint8Array | undefined },
    context: RequestContext,
  ) {
    super(id, context)
    this.#frame = encodeClientFrame({ id, type: 'querySequence', ...sequence })
  }

  begin(link: ValidatorLink): void {
    link.send(this.#frame)
  }

  receive(link: ValidatorLink, frame: ClientFrame): void {
    if (frame.type === 'sequenceHead') {
      this.#heads.set(link.index, { number: frame.number, digest: frame.digest })
      this.#trySettle(this.context.now())
    } else {
      this.#askAgain(this.context.now())
    }
  }

  /** Waits for a quorum, so that one lagging validator cannot hide the newest record; accepts f+1 if no more come. */
  #trySettle(now: number): void {
    const { faults, quorum } = this.context
    const heads = [...this.#heads.values()]
    // if a quorum agrees, the others are too few to confirm anything else, so a silent one delays nothing
    const agreed = highestConfirmed(heads, quorum)
    const isLate = this.hasGathered(heads.length, now)
    if (!agreed && !isLate && !this.haveAllAnswered(({ index }) => this.#heads.has(index))) return
    const confirmed = highestConfirmed(heads, faults + 1)
    if (confirmed) {
      const claimed = heads.filter(({ number }) => number > confirmed.number)
      this.settle({ confirmed, claimed: claimed.sort((a, b) => b.number - a.number) })
    } else {
      // the answers differ while a block becomes final, but not a moment later
      this.#askAgain(now)
    }
  }

  #askAgain(now: number): void {
    this.#askAgainAt ??= now + this.#backoff.next()
  }

  override down(link: ValidatorLink): void {
    this.#heads.delete(link.index)
  }

  override tick(now: number): void {
    if (this.#askAgainAt !== undefined && now >= this.#askAgainAt) {
      this.#askAgainAt = undefined
      // earlier answers stay until they are replaced, or a liar could have those of honest validators forgotten
      for (const link of this.context.links()) this.begin(link)
    } else {
      this.#trySettle(now)
    }
  }
}

/** Returns the last record with the highest number that this many validators agree on. */
export function highestConfirmed(heads: readonly SequenceHead[], confirmations: number): SequenceHead | undefined {
  let best: SequenceHead | undefined
  for (const head of heads) {
    const alike = heads.filter(other => other.number === head.number && other.digest === head.digest).length
    if (alike >= confirmations && (best === undefined || head.number > best.number)) best = head
  }
  return best
}
