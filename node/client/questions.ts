// Questions to all validators. If no proof can settle them, f+1 equal answers do.
import type { Digest } from '../../proto/hash.ts'
import type { RecordKind } from '../../proto/records.ts'
import { type ClientFrame, encodeClientFrame } from '../../proto/wire/codec.ts'
import { nextPause, Question, type RequestContext } from './requests.ts'
import { clientSettings } from './settings.ts'
import type { SequenceHead, VerifiedAnswer } from './types.ts'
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

/** Asks for the newest height that f+1 validators have reached. A liar among a quorum changes nothing. */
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

  /** Waits for a quorum, so that validators that are behind are outnumbered; accepts f+1 if no more come. */
  #trySettle(now: number): void {
    const { faults, quorum } = this.context
    if (this.#heights.size < (now >= this.gatherUntil ? faults + 1 : quorum)) return
    this.settle([...this.#heights.values()].sort((a, b) => b - a)[faults]!)
  }

  override tick(now: number): void {
    super.tick(now)
    this.#trySettle(now)
  }
}

/** Asks for the last record of a sequence, as f+1 validators report it. */
export class HeadQuestion extends Question<SequenceHead> {
  readonly #frame: Uint8Array
  readonly #heads = new Map<number, SequenceHead>()
  #attempt = 0
  #askAgainAt = Number.POSITIVE_INFINITY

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
    } else if (this.#askAgainAt === Number.POSITIVE_INFINITY) {
      this.#askAgain(this.context.now())
    }
  }

  /** Waits for a quorum, so that one lagging validator cannot hide the newest record; accepts f+1 if no more come. */
  #trySettle(now: number): void {
    const { faults, quorum } = this.context
    const heads = [...this.#heads.values()]
    const isLate = now >= this.gatherUntil
    // if a quorum agrees, the others are too few to confirm anything else, so a silent one delays nothing
    const isComplete =
      highestConfirmed(heads, quorum) !== undefined || this.context.links().every(link => this.#heads.has(link.index))
    if (isLate ? heads.length <= faults : heads.length < quorum || !isComplete) return
    const confirmed = highestConfirmed(heads, faults + 1)
    if (confirmed) {
      this.settle(confirmed)
    } else if (this.#askAgainAt === Number.POSITIVE_INFINITY) {
      // the answers differ while a block becomes final, but not a moment later
      this.#askAgain(now)
    }
  }

  #askAgain(now: number): void {
    const { retryFirstMs, retryCapMs } = clientSettings
    this.#askAgainAt = now + nextPause(this.#attempt, retryFirstMs, retryCapMs, this.context.random)
    this.#attempt += 1
  }

  override down(link: ValidatorLink): void {
    this.#heads.delete(link.index)
  }

  override tick(now: number): void {
    if (now >= this.#askAgainAt) {
      this.#askAgainAt = Number.POSITIVE_INFINITY
      this.#heads.clear()
      for (const link of this.context.links()) this.begin(link)
    } else if (now >= this.gatherUntil) {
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
