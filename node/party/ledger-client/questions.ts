// Questions to all validators. If no proof can settle them, f+1 equal answers do.
//
// Limit: Where no proof exists, a client believes f + 1 validators who agree. So a liar and a validator that is behind
// can together report an old height, or deny a decided record, if no other validator answers within two seconds. With
// two validators that are behind, they succeed at once. If only one other validator answers, the liar and the validator
// that is behind can also hide a member's newest record. This works only for a record that the member signed under a
// certificate which it has since replaced.
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { MupibError } from '../../../proto/errors.ts'
import type { RecordKind, SequenceHead } from '../../../proto/records.ts'
import { type ClientFrame, encodeClientFrame } from '../../../proto/wire/client-messages.ts'
import { isPruned } from './answers.ts'
import { createRetryBackoff, prunedError, Question, type RequestContext } from './requests.ts'
import type { VerifiedAnswer } from './types.ts'
import type { ValidatorLink } from './validator-link.ts'

/** What a question about a record has to bring. */
export interface RecordWish {
  readonly payments: boolean
  /** True if an answer without its payments has already proved that the record is decided. */
  readonly isDecided?: boolean
  /** If given, the question tells it once that nobody has the payments, and goes on asking rather than failing. */
  readonly onPruned?: (error: MupibError) => void
}

/**
 * Asks what happened to a record: a verified answer from anybody settles it, or "not decided" from f+1. An answer whose
 * payments are pruned still proves that the record is decided, so it outweighs any denial.
 */
export class RecordQuestion extends Question<VerifiedAnswer | undefined> {
  readonly asksStandbys = true
  readonly #digest: Digest
  readonly #wish: RecordWish
  readonly #undecided = new Set<ValidatorLink>()
  readonly #pruned = new Set<ValidatorLink>()
  #isDecided: boolean
  #hasTold = false

  constructor(id: number, digest: Digest, wish: RecordWish, context: RequestContext) {
    super(id, context)
    this.#digest = digest
    this.#wish = wish
    this.#isDecided = wish.isDecided ?? false
  }

  begin(link: ValidatorLink): void {
    link.send(encodeClientFrame({ id: this.id, type: 'queryRecord', digest: this.#digest }))
  }

  receive(link: ValidatorLink, frame: ClientFrame): void {
    if (frame.type === 'answer') {
      const answer = this.context.verified(link, frame.answer, this.#digest)
      if (answer && this.#wish.payments && isPruned(answer)) this.#notePruned(link)
      else if (answer) this.settle(answer)
      else if (!link.isDistrusted) this.retries.later(link)
    } else if (frame.type === 'received' && frame.digest === this.#digest && frame.state !== 'decided') {
      if (this.#isDecided) this.retries.later(link)
      else if (link.role === 'validator') this.#undecided.add(link)
      this.#trySettle(this.context.now())
    } else {
      this.retries.later(link)
    }
  }

  #notePruned(link: ValidatorLink): void {
    this.#isDecided = true
    if (link.role === 'validator') this.#pruned.add(link)
    // Those that denied it were behind, and one of them may be an archive.
    for (const behind of this.#undecided) this.retries.later(behind)
    this.#undecided.clear()
    this.#trySettle(this.context.now())
  }

  #trySettle(now: number): void {
    if (!this.#isDecided) {
      if (this.isDenied(this.#undecided.size, link => this.#undecided.has(link), now)) this.settle(undefined)
    } else if (this.hasGathered(this.#pruned.size, now) && !this.#hasTold) {
      this.#hasTold = true
      if (this.#wish.onPruned) this.#wish.onPruned(prunedError(this.#digest))
      else this.fail(prunedError(this.#digest))
    }
  }

  override reset(): void {
    super.reset()
    this.#undecided.clear()
    this.#pruned.clear()
  }

  override tick(now: number): void {
    super.tick(now)
    this.#trySettle(now)
  }
}

/** Asks for the newest height that f+1 validators have reached. */
export class HeightQuestion extends Question<number> {
  readonly #heights = new Map<ValidatorLink, number>()

  begin(link: ValidatorLink): void {
    link.send(encodeClientFrame({ id: this.id, type: 'queryStatus' }))
  }

  receive(link: ValidatorLink, frame: ClientFrame): void {
    if (frame.type !== 'status') {
      this.retries.later(link)
      return
    }
    this.#heights.set(link, frame.status.height)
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

  override reset(): void {
    super.reset()
    this.#heights.clear()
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
  readonly unconfirmed: readonly SequenceHead[]
}

/** Asks for the last record of a sequence. */
export class HeadQuestion extends Question<ReportedHeads> {
  readonly #frame: Uint8Array
  readonly #heads = new Map<ValidatorLink, SequenceHead>()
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
      this.#heads.set(link, { number: frame.number, digest: frame.digest })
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
    if (!agreed && !isLate && !this.haveAllAnswered(link => this.#heads.has(link))) return
    const confirmed = highestConfirmed(heads, faults + 1)
    if (confirmed) {
      const unconfirmed = heads.filter(({ number }) => number > confirmed.number)
      this.settle({ confirmed, unconfirmed: unconfirmed.sort((a, b) => b.number - a.number) })
    } else {
      // the answers differ while a block becomes final, but not a moment later
      this.#askAgain(now)
    }
  }

  #askAgain(now: number): void {
    this.#askAgainAt ??= now + this.#backoff.next()
  }

  override down(link: ValidatorLink): void {
    this.#heads.delete(link)
  }

  override reset(): void {
    super.reset()
    this.#heads.clear()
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
