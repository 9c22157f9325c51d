// Submits one record and waits for its verdict. f+1 validators are asked for the answer, so one of them is honest: a
// single one could hold it back. The others are asked if these stay silent or lie. The record takes one of two ways (P2):
//
// - To every validator. While the client reaches no quorum, it asks those that it does reach to gossip the record.
// - To one validator, the carrier, which gossips it. The others are asked for the answer by digest. If the carrier
//   refuses, disconnects, or lets half a timeout pass, the record goes to every validator after all.

import { Uint8ArrayList } from 'uint8arraylist'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { SignedRecord } from '../../../proto/records.ts'
import { type ClientFrame, encodeClientFrame, submitPieces } from '../../../proto/wire/client-messages.ts'
import { type Backoff, createBackoff } from '../../platform/runtime/backoff.ts'
import { isPruned } from './answers.ts'
import { areOverdue, mayPass, Question, type RequestContext } from './requests.ts'
import { clientSettings } from './settings.ts'
import type { ClientEvent, VerifiedAnswer, Via } from './types.ts'
import type { ValidatorLink } from './validator-link.ts'

/** A claim has a deadline, and an outage leaves a long line of other records. A settlement has none. */
export const isUrgent = ({ record }: SignedRecord): boolean =>
  record.kind === 'channelClose' && record.claim.form !== 'settle'

/** What submissions need from the client. */
export interface SubmissionContext extends RequestContext {
  /** Half a timeout of genesis, in milliseconds. */
  readonly patienceMs: number
  /** Whether a quorum is connected, and not cut off. */
  readonly reachesQuorum: boolean
  /** Has the open submissions gossiped, unless the client reaches a quorum. */
  readonly checkReach: () => void
  /** Returns the open submission of a record. */
  submission(digest: Digest): Submission | undefined
  log(event: ClientEvent): void
}

/**
 * Returns the validator that is named, or else the one whose last record was decided soonest, unless it has failed lately.
 * So one that keeps records back for just under the deadline gets no second one. Undefined if there is none.
 */
function carrierFor(via: Via, context: SubmissionContext): ValidatorLink | undefined {
  if (via !== true) return context.links().find(({ name }) => name === via)
  const isFit = (link: ValidatorLink): boolean =>
    link.avoidedUntil <= context.now() && !link.isCutOff && !link.isDistrusted
  return context
    .links()
    .filter(isFit)
    .sort((a, b) => a.carriedMs - b.carriedMs)[0]
}

export class Submission extends Question<VerifiedAnswer> {
  readonly record: SignedRecord
  declare protected readonly context: SubmissionContext
  /** The only validator that gets the record from the client; undefined if all do. */
  #carrier: ValidatorLink | undefined
  readonly #begunAt: number
  readonly #deadline: NodeJS.Timeout | undefined
  /** True if validators were last told that the record needs no gossip. */
  #isSentToAll = false
  /** Who was asked for the answer, and since when. */
  readonly #asked = new Map<ValidatorLink, number>()
  readonly #refusals = new Map<ValidatorLink, MupibError>()
  /** Who has answered without the verdicts of the payments. */
  readonly #pruned = new Set<ValidatorLink>()
  /** The pauses after the first, which is fixed. */
  readonly #repeats: Backoff
  #repeatAt: number

  constructor(id: number, record: SignedRecord, context: SubmissionContext, via?: Via) {
    super(id, context)
    this.record = record
    const { repeatFirstMs, repeatCapMs } = clientSettings
    this.#begunAt = context.now()
    this.#repeatAt = this.#begunAt + repeatFirstMs
    this.#repeats = createBackoff({ firstMs: 2 * repeatFirstMs, capMs: repeatCapMs, random: context.random })
    this.#carrier = via === undefined ? undefined : carrierFor(via, context)
    if (this.#carrier) this.#deadline = setTimeout(() => this.#dropCarrier('late'), context.patienceMs)
    else this.#hurryPredecessors()
  }

  begin(link: ValidatorLink): void {
    // the other frame would take the place of an unsent one that asks
    if (this.#needsMore || this.#asked.has(link)) this.#ask(link)
    else this.#send(link, { answer: false })
  }

  get #needsMore(): boolean {
    return this.#asked.size <= this.context.faults
  }

  #ask(link: ValidatorLink): void {
    this.#asked.set(link, this.context.now())
    this.#send(link, { answer: true })
  }

  #send(link: ValidatorLink, { answer }: { readonly answer: boolean }): void {
    const { id, record, context } = this
    const placing = { key: id, mayWait: !isUrgent(record) }
    if (this.#carrier && link !== this.#carrier) {
      if (answer) link.send(encodeClientFrame({ id, type: 'watchRecord', digest: record.digest }), placing)
      return
    }
    // P2: a quorum that has the record can vote at once. If the client reaches fewer, they gossip it to the others.
    const sentToAll = !this.#carrier && context.reachesQuorum
    this.#isSentToAll = sentToAll
    link.probe(context.patienceMs, context.checkReach)
    const pieces = submitPieces({ id, type: 'submit', record: record.bytes, sentToAll, answer })
    link.send(new Uint8ArrayList(...pieces), placing)
  }

  /** Call this when the client no longer reaches a quorum. Repeats a record that was sent as needing no gossip. */
  askForGossip(): void {
    if (this.#isSentToAll) for (const link of this.retries.ready()) if (!link.isCutOff) this.begin(link)
  }

  /** Gives up on the carrier, and avoids it for a while, so that a faulty one delays no further records. */
  #dropCarrier(reason: string): void {
    if (!this.#carrier) return
    const { context, record } = this
    // While an earlier record is undecided, the delay may be the fault of that one's carrier.
    if (reason !== 'late' || !this.#previous) {
      this.#carrier.avoidedUntil = context.now() + clientSettings.avoidMs
      context.log({ kind: 'carrier_failed', validator: this.#carrier.name, record: record.digest, reason })
    }
    this.#hurryPredecessors()
    this.#sendToOthers()
  }

  #sendToOthers(): void {
    const carrier = this.#carrier
    this.#carrier = undefined
    for (const link of this.retries.ready()) if (link !== carrier) this.begin(link)
  }

  get #previous(): Submission | undefined {
    return this.context.submission(this.record.record.previous)
  }

  /** A record that goes to all must not wait for earlier ones of its sequence that a single validator holds. */
  #hurryPredecessors(): void {
    const carried: Submission[] = []
    for (let earlier = this.#previous; earlier; earlier = earlier.#previous) {
      if (!earlier.#carrier) break
      carried.push(earlier)
    }
    for (const earlier of carried.reverse()) earlier.#sendToOthers()
  }

  /** Asks all validators that can be asked and were not asked yet. */
  #askOthers(): void {
    for (const link of this.retries.ready()) if (!this.#asked.has(link)) this.#ask(link)
  }

  /** Asks the best other validator in place of one that will not answer. */
  #replace(link: ValidatorLink): void {
    if (!this.#asked.delete(link) || !this.#needsMore) return
    const other = this.retries.ready().find(one => !this.#asked.has(one) && !this.#refusals.has(one))
    if (other) this.#ask(other)
  }

  receive(link: ValidatorLink, frame: ClientFrame): void {
    if (frame.type === 'answer') {
      const answer = this.context.verified(link, frame.answer, this.record.digest)
      if (answer) {
        link.isLate = false
        if (isPruned(answer)) this.#pruned.add(link)
        // A liar can leave out the payments. If that ended the submission, the client would have to poll the others for them.
        if (isPruned(answer) && this.#pruned.size <= this.context.faults) this.#askOthers()
        else this.settle(answer)
      } else {
        if (!link.isDistrusted) this.retries.later(link)
        this.#askOthers()
      }
    } else if (frame.type === 'error') {
      const { code, message, hint, retryAfterMs } = frame
      if (link === this.#carrier) this.#dropCarrier(code)
      this.#refused(link, new MupibError(code, message, hint === undefined ? {} : { hint }), retryAfterMs)
    }
  }

  #refused(link: ValidatorLink, error: MupibError, retryAfterMs: number | undefined): void {
    // A liar and validators that are behind, one after the other, could otherwise stop a member that has just been renewed.
    const isBehind = error.code === 'unknown_signer' && this.record.record.signer === this.context.fingerprint
    if (mayPass(error.code) || isBehind) {
      this.retries.later(link, retryAfterMs)
    } else {
      this.#refusals.set(link, error)
      if (this.#isConfirmed(error)) {
        // Validators that were asked by digest would wait for this record until their sessions end.
        if (this.#deadline)
          for (const each of this.context.links()) each.send(encodeClientFrame({ id: this.id, type: 'cancel' }))
        this.fail(error)
        return
      }
    }
    this.#replace(link)
  }

  /**
   * Callers act on the code of a refusal, so it takes f+1 with the same one: otherwise a liar could choose it. A
   * validator that is behind does not know a new certificate yet, so that refusal takes a quorum.
   */
  #isConfirmed({ code }: MupibError): boolean {
    const { faults, quorum } = this.context
    const alike = [...this.#refusals.values()].filter(refusal => refusal.code === code)
    return alike.length >= (code === 'unknown_signer' ? quorum : faults + 1)
  }

  override down(link: ValidatorLink): void {
    if (link === this.#carrier) this.#dropCarrier('disconnected')
    super.down(link)
    this.#replace(link)
  }

  override reset(): void {
    super.reset()
    this.#carrier = undefined
    this.#asked.clear()
    this.#refusals.clear()
    this.#pruned.clear()
  }

  protected override settle(answer: VerifiedAnswer): void {
    clearTimeout(this.#deadline)
    if (this.#carrier) this.#carrier.carriedMs = this.context.now() - this.#begunAt
    super.settle(answer)
  }

  override stop(error: Error): void {
    clearTimeout(this.#deadline)
    super.stop(error)
  }

  override tick(now: number): void {
    if (areOverdue(this.#asked, now)) {
      for (const link of this.#asked.keys()) link.isLate = true
      this.#askOthers()
    }
    super.tick(now)
    if (now < this.#repeatAt) return
    this.#repeatAt = now + this.#repeats.next()
    for (const link of this.retries.ready()) this.#ask(link)
  }
}
