// A client's open requests. A request has the same id at every validator, starts at each connected one, and starts
// again at each that connects later, until it is settled.
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { ClientFrame, RecordAnswer } from '../../../proto/wire/client-messages.ts'
import { type Backoff, createBackoff } from '../../platform/runtime/backoff.ts'
import { clientSettings } from './settings.ts'
import type { VerifiedAnswer } from './types.ts'
import type { ValidatorLink } from './validator-link.ts'

/** What requests need from the client. */
export interface RequestContext {
  /** Connected validators; those that are silent, late or sent something false come last. */
  links(): readonly ValidatorLink[]
  /** Connected standbys. */
  standbys(): readonly ValidatorLink[]
  /** Byzantine validators that the present epoch tolerates. */
  readonly faults: number
  readonly quorum: number
  readonly validators: number
  /** Of the client's own certificate. */
  readonly fingerprint: Digest | undefined
  /** Monotonic milliseconds. */
  now(): number
  random(): number
  /**
   * Verifies an answer, which may lack its payments. Returns undefined if it is false, and distrusts its sender. Does
   * the same without distrust if earlier validators have certified it, as all answers are until a new epoch has a block.
   */
  verified(link: ValidatorLink, answer: RecordAnswer, digest: Digest | undefined): VerifiedAnswer | undefined
  /** Asks this validator last from now on, because it sent something false. */
  distrust(link: ValidatorLink, reason: string): void
  /** Ends the request. */
  settle(request: LedgerRequest): void
}

export interface LedgerRequest {
  readonly id: number
  /** True if it also goes to standbys. */
  readonly asksStandbys?: boolean
  /** Sends the request to a connected validator. */
  begin(link: ValidatorLink): void
  receive(link: ValidatorLink, frame: ClientFrame): void
  /** The session ended, so its answers will not come. */
  down(link: ValidatorLink): void
  /** A new epoch has begun, so the validators' earlier answers count no longer. The client then begins it at the new ones. */
  reset(): void
  /** Called regularly while the request is open. */
  tick(now: number): void
  /** The client closes. */
  stop(error: Error): void
}

/** Temporary refusals: the same bytes may be accepted later. */
const passing = new Set([
  'rate_limited',
  'budget_spent',
  'stopped',
  'timeout',
  'disk_full',
  'too_many_files',
  'store_write_failed',
  'needs_rejoin',
  'outcome_differs',
  'too_early',
  'bug',
])

export const mayPass = (code: string): boolean => passing.has(code)

export const prunedError = (digest: Digest): MupibError =>
  new MupibError('pruned', `record ${digest} is decided, but the validators that answer have pruned it`, {
    hint: 'start an archive, which is a node that never prunes, and put its address into the peers file',
    digest,
  })

/** Creates the pauses before a validator is asked again. */
export function createRetryBackoff({ random }: RequestContext): Backoff {
  return createBackoff({ firstMs: clientSettings.retryFirstMs, capMs: clientSettings.retryCapMs, random })
}

/** Validators that could not answer now, and when to ask each again. */
export class ValidatorRetries {
  readonly #context: RequestContext
  readonly #pauses = new Map<ValidatorLink, { backoff: Backoff; at: number | undefined }>()

  constructor(context: RequestContext) {
    this.#context = context
  }

  /** @param afterMs the pause that the validator has asked for */
  later(link: ValidatorLink, afterMs = 0): void {
    const backoff = this.#pauses.get(link)?.backoff ?? createRetryBackoff(this.#context)
    this.#pauses.set(link, { backoff, at: this.#context.now() + afterMs + backoff.next() })
  }

  /** Forgets a validator that disconnected; the request restarts when it is back. */
  forget(link: ValidatorLink): void {
    this.#pauses.delete(link)
  }

  clear(): void {
    this.#pauses.clear()
  }

  /** Connected validators that can be asked now. */
  ready(): ValidatorLink[] {
    const now = this.#context.now()
    return this.#context.links().filter(link => (this.#pauses.get(link)?.at ?? now) <= now)
  }

  /** Those whose pause is over; each is named once. */
  due(now: number): ValidatorLink[] {
    const due: ValidatorLink[] = []
    for (const [link, pause] of this.#pauses) {
      if (pause.at === undefined || now < pause.at) continue
      pause.at = undefined
      due.push(link)
    }
    return due
  }
}

/** A request with one result. By default it begins again at a validator whose pause is over. */
export abstract class Question<T> implements LedgerRequest {
  readonly id: number
  readonly #answer = Promise.withResolvers<T>()
  readonly answered = this.#answer.promise
  protected readonly context: RequestContext
  protected readonly retries: ValidatorRetries
  #gatherUntil: number | undefined

  constructor(id: number, context: RequestContext) {
    this.id = id
    this.context = context
    this.retries = new ValidatorRetries(context)
  }

  /** Returns whether f+1 answers have to do. The time for more runs only while there are so many: nobody may have been connected before. */
  protected hasGathered(answers: number, now: number): boolean {
    if (answers <= this.context.faults) this.#gatherUntil = undefined
    else this.#gatherUntil ??= now + clientSettings.gatherMs
    return now >= (this.#gatherUntil ?? Number.POSITIVE_INFINITY)
  }

  abstract begin(link: ValidatorLink): void
  abstract receive(link: ValidatorLink, frame: ClientFrame): void

  protected settle(result: T): void {
    this.context.settle(this)
    this.#answer.resolve(result)
  }

  /** Ends the question with an error. */
  fail(error: Error): void {
    this.context.settle(this)
    this.stop(error)
  }

  /**
   * Returns whether enough validators deny having something. It takes f+1, and either the timeout or the answers of
   * all connected ones, at least a quorum: a liar and one that is behind may well connect and answer first.
   */
  protected isDenied(denials: number, hasAnswered: (link: ValidatorLink) => boolean, now: number): boolean {
    return denials > this.context.faults && (this.hasGathered(denials, now) || this.haveAllAnswered(hasAnswered))
  }

  /** Returns whether a quorum is connected, and all connected validators have answered. */
  protected haveAllAnswered(hasAnswered: (link: ValidatorLink) => boolean): boolean {
    const links = this.context.links()
    return links.length >= this.context.quorum && links.every(hasAnswered)
  }

  down(link: ValidatorLink): void {
    this.retries.forget(link)
  }

  reset(): void {
    this.retries.clear()
    this.#gatherUntil = undefined
  }

  tick(now: number): void {
    for (const link of this.retries.due(now)) this.begin(link)
  }

  stop(error: Error): void {
    this.#answer.reject(error)
  }
}

/** Returns whether all that were asked, each at its time, have had long enough. Marks those that have fallen silent. */
export function areOverdue(asked: ReadonlyMap<ValidatorLink, number>, now: number): boolean {
  let isOverdue = asked.size > 0
  for (const [link, since] of asked) {
    if (now - Math.max(link.heardAt, since) >= clientSettings.silenceMs) link.isSilent = true
    else if (now - since < clientSettings.answerMs) isOverdue = false
  }
  return isOverdue
}
