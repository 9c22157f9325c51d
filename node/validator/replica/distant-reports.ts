// Rule 12c of consensus/simplex.ts: gets reports of held votes (8a) from validators that this node cannot ask directly,
// and the views that a rejoin needs (8d) from all. Questions and reports travel like their signer's votes. A report signs
// the question's nonce, so whoever carries it can neither forge it nor replay what was true before this node lost its store.
import { randomBytes } from 'node:crypto'
import type { Machine } from '../../../consensus/machine.ts'
import { needsViews } from '../../../consensus/rejoin.ts'
import type { Core } from '../../../consensus/state.ts'
import type { HeldVotes } from '../../../consensus/types.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import {
  type HeldVotesReport,
  type SignedNotice,
  type SignedQuestion,
  signNotice,
  type ViewReport,
  verifyNotice,
} from '../../../proto/notices.ts'
import { createLru } from '../../platform/runtime/lru.ts'
import type { Roster } from '../roster.ts'

/** After so many view timeouts a node accepts a question with an earlier time, because its signer's clock may have been set back. */
const orderedTimeouts = 8

export interface DistantReportsPorts {
  readonly roster: Roster
  readonly core: Core
  readonly machine: Machine
  /** Returns the neighbours that want what a validator has signed, without the one from which it came. */
  subscribersOf(signer: number, origin: number): readonly number[]
  /** Sends a notice to one neighbour, or to all. */
  notify(bytes: Uint8Array, to?: number): void
  /** A validator has reported this about this node's key. Its own signature holds; those inside are unchecked. */
  reported(origin: number, from: number, held: HeldVotes | undefined): void
  /** A validator has reported that it had not voted beyond this view. */
  reportedView(origin: number, from: number, view: number): void
}

/** An asker's newest question, when it came, and whose reports have been passed on since. */
interface OpenQuestion {
  readonly question: SignedQuestion
  readonly at: number
  readonly reporters: Set<number>
}

export class DistantReports {
  readonly #ports: DistantReportsPorts
  readonly #open = new Map<number, OpenQuestion>()
  /** The latest time of each asker's recent nonces. A question is accepted once, so its replays cannot block a later one for ever. */
  readonly #latest = createLru<string, number>(1_024)
  /** Each kind of report has its own, or a liar could have a neighbour forward an old one in place of the other kind. */
  readonly #nonces = new Map<'report' | 'view', Digest>()
  #askedAt = 0

  constructor(ports: DistantReportsPorts) {
    this.#ports = ports
  }

  /**
   * Asks for held votes until enough have answered. A node that rejoins then asks for views until all have answered,
   * because a liar's report may never count. Returns whether it asked.
   */
  ask(): boolean {
    const { core } = this.#ports
    const { answered, quorum, signing } = core
    if ((signing === 'asking' || signing === 'suspended') && answered.size < quorum - 1) return this.#ask(answered)
    return needsViews(core) && this.#ask(core.reportedViews, { asksViews: true })
  }

  #ask(answered: { has(validator: number): boolean }, kind?: Pick<SignedQuestion, 'asksViews'>): boolean {
    const { epoch, config } = this.#ports.core
    const signer = config.self
    const validators = [...Array(config.validators).keys()].filter(index => index !== signer && !answered.has(index))
    if (validators.length === 0) return false
    const nonce = this.#nonces.getOrInsertComputed(kind ? 'view' : 'report', () => randomBytes(32).toString('hex'))
    this.#askedAt = Math.max(Date.now(), this.#askedAt + 1)
    this.#send({ type: 'question', ...kind, epoch, signer, nonce, time: this.#askedAt, validators })
    return true
  }

  #send(notice: SignedNotice): void {
    const { core, roster, notify } = this.#ports
    notify(signNotice(core.config.network, notice, roster.key))
  }

  /** Takes a question or a report from a neighbour. Throws `bad_signature`. */
  take(origin: number, notice: SignedNotice, bytes: Uint8Array): void {
    const { epoch, config } = this.#ports.core
    if (notice.epoch !== epoch || notice.signer === config.self) return
    if (notice.type === 'question') this.#takeQuestion(origin, notice, bytes)
    else if (notice.asker === config.self) this.#takeOwnReport(origin, notice, bytes)
    else this.#takeReport(origin, notice, bytes)
  }

  /** An asker may ask four times in a timeout. Its newest question comes first, so replays of old ones do not use that up. */
  #takeQuestion(origin: number, question: SignedQuestion, bytes: Uint8Array): void {
    const { self, validators, timing } = this.#ports.core.config
    const { signer: asker, nonce } = question
    const [open, now] = [this.#open.get(asker), performance.now()]
    if (open && now - open.at < timing.timeoutMs * (question.time > open.question.time ? 1 / 4 : orderedTimeouts))
      return
    if (question.time <= (this.#latest.get(`${asker} ${nonce}`) ?? -1)) return
    this.#forward(origin, question, bytes)
    this.#latest.set(`${asker} ${nonce}`, question.time)
    this.#open.set(asker, { question, at: now, reporters: new Set() })
    if (self < validators && question.validators.includes(self)) this.#answer(question)
  }

  #answer({ signer: asker, nonce, epoch, asksViews }: SignedQuestion): void {
    const { core, machine } = this.#ports
    const common = { epoch, signer: core.config.self, nonce, asker }
    const view = asksViews && machine.reportView?.(asker)
    if (!asksViews) this.#send({ type: 'report', ...common, held: machine.heldVotes(asker) })
    else if (view !== undefined) this.#send({ type: 'view', ...common, view })
  }

  #takeOwnReport(origin: number, report: HeldVotesReport | ViewReport, bytes: Uint8Array): void {
    const { core, reported, reportedView } = this.#ports
    const answered = report.type === 'view' ? core.reportedViews : core.answered
    if (report.nonce !== this.#nonces.get(report.type) || answered.has(report.signer)) return
    this.#verify(report, bytes)
    if (report.type === 'view') reportedView(origin, report.signer, report.view)
    else reported(origin, report.signer, report.held)
  }

  #takeReport(origin: number, report: HeldVotesReport | ViewReport, bytes: Uint8Array): void {
    const open = this.#open.get(report.asker)
    if (open?.question.nonce !== report.nonce || open.reporters.has(report.signer)) return
    // Otherwise one question in a full mesh would have each validator check the reports of all others.
    if (this.#ports.subscribersOf(report.signer, origin).length === 0) return
    this.#forward(origin, report, bytes)
    open.reporters.add(report.signer)
  }

  #forward(origin: number, notice: SignedNotice, bytes: Uint8Array): void {
    this.#verify(notice, bytes)
    for (const peer of this.#ports.subscribersOf(notice.signer, origin)) this.#ports.notify(bytes, peer)
  }

  #verify({ type, signer }: SignedNotice, bytes: Uint8Array): void {
    const { core, roster } = this.#ports
    const key = roster.epoch.keys[signer]
    if (!key || !verifyNotice(core.config.network, bytes, key))
      throw new MupibError('bad_signature', `a ${type} notice whose signature does not hold`)
  }
}
