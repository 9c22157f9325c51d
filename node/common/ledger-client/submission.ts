// Submits one record and waits for its verdict. The record goes to every validator. f+1 are asked for the answer, so
// one of them is honest: a single one could hold it back. The others are asked if these stay silent or lie.

import type { Digest } from '../../../proto/crypto/hash.ts'
import type { SigningKey } from '../../../proto/crypto/keys.ts'
import { MupibError } from '../../../proto/errors.ts'
import { limits } from '../../../proto/limits.ts'
import { type SignedRecord, shareSignature } from '../../../proto/records.ts'
import { type ClientFrame, encodeClientFrame } from '../../../proto/wire/client-messages.ts'
import { type Backoff, createBackoff } from '../runtime/backoff.ts'
import { isPruned } from './answers.ts'
import { areOverdue, mayPass, Question, type RequestContext } from './requests.ts'
import { clientSettings } from './settings.ts'
import type { VerifiedAnswer } from './types.ts'
import type { ValidatorLink } from './validator-link.ts'

/** A claim has a deadline, and an outage leaves a long line of other records. A settlement has none. */
export const isUrgent = ({ record }: SignedRecord): boolean =>
  record.kind === 'channelClose' && record.claim.form !== 'settle'

export class Submission extends Question<VerifiedAnswer> {
  /** Its signature may be replaced until the first validator gets it. */
  record: SignedRecord
  /** The encoded frames by their two flags, so that validators share one copy of the record. */
  readonly #frames: Record<string, Uint8Array> = {}
  /** Who was asked for the answer, and since when. */
  readonly #asked = new Map<ValidatorLink, number>()
  readonly #refusals = new Map<ValidatorLink, MupibError>()
  /** Who has answered without the verdicts of the payments. */
  readonly #pruned = new Set<ValidatorLink>()
  /** The pauses after the first, which is fixed. */
  readonly #repeats: Backoff
  #repeatAt: number

  constructor(id: number, record: SignedRecord, context: RequestContext) {
    super(id, context)
    this.record = record
    const { repeatFirstMs, repeatCapMs } = clientSettings
    this.#repeatAt = context.now() + repeatFirstMs
    this.#repeats = createBackoff({ firstMs: 2 * repeatFirstMs, capMs: repeatCapMs, random: context.random })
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
    // P2: a quorum that has the record can vote at once. If the client reaches fewer, they gossip it to the others.
    const sentToAll = context.connected >= context.quorum
    const flags = `${answer} ${sentToAll}`
    this.#frames[flags] ??= encodeClientFrame({ id, type: 'submit', record: record.bytes, sentToAll, answer })
    link.send(this.#frames[flags], { key: id, mayWait: !isUrgent(record) })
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
    super.down(link)
    this.#replace(link)
  }

  override reset(): void {
    super.reset()
    this.#asked.clear()
    this.#refusals.clear()
    this.#pruned.clear()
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

/**
 * Signs records that are submitted together with as few signatures as possible: those of the client's own certificate
 * that are small enough. Validators then verify fewer.
 */
export function shareSignatures(
  submissions: readonly Submission[],
  certificate: Digest | undefined,
  key: SigningKey,
): void {
  const own = submissions.filter(
    ({ record: { record, bytes } }) => record.signer === certificate && bytes.length <= limits.recordBytes / 2,
  )
  // one that is left over keeps its own
  for (let from = 0; from + 1 < own.length; from += limits.sharedSignature) {
    const some = own.slice(from, from + limits.sharedSignature)
    for (const [i, record] of shareSignature(
      some.map(({ record }) => record),
      key,
    ).entries())
      some[i]!.record = record
  }
}
