// A till's background work with relays (banks and auditors): it follows the news of its channels, has its claims
// submitted, and reports evidence. Each task is retried, with pauses, until it succeeds or the relay is removed.
//
// A claim is offered to the relays in turn. If one is silent for a tenth of the window, or two seconds at most, the
// next is asked as well.
//
// Limit: A till that was away for a whole dispute window goes on serving a settled channel until a bank or an auditor
// tells it of the settlement. When a till decides whether it still has money to claim, and so may not start without
// `channels`, it ignores that outages extend windows.
//
// Limit: A till with a new key may go on submitting a claim of the old key for a channel that is already settled.
//
// Limit: A thief of a bank's key can make a till end its channels early. The thief can also swallow the till's reports
// of clients' misconduct, which the till sends again only at its next start.

import type { ChannelClaim } from '../../../../proto/channel/claims.ts'
import type { Misconduct } from '../../../../proto/channel/misconduct.ts'
import type { ChannelTerms } from '../../../../proto/channel/terms.ts'
import { concernsRoot } from '../../../../proto/charter/roots.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import type { MupibError } from '../../../../proto/errors.ts'
import type { PartyLog } from '../../../party/party-log.ts'
import { PeerTimeLimiter } from '../../../platform/p2p/time-shares.ts'
import { type BackoffOptions, createBackoff } from '../../../platform/runtime/backoff.ts'
import { toMupibError } from '../../../platform/runtime/errors.ts'
import { KeyedMutex } from '../../../platform/runtime/mutex.ts'
import { retryUntil } from '../../../platform/runtime/retry.ts'
import { windowPartMs } from '../limits.ts'
import type { ChannelLedger, Relay } from '../relays.ts'
import type { CertifiedStatus, ChannelStore } from '../store.ts'

export interface WatcherOptions {
  readonly ledger: ChannelLedger
  readonly store: ChannelStore
  /** The till's present public key. A relay reports only the channels of the key that asks. */
  readonly key: Uint8Array
  readonly ending: AbortSignal
  /** Returns the shortest dispute window of a channel that the till has or would accept. */
  readonly windowMs: () => number
  /** Gets what the ledger certified, in any order and more than once. */
  readonly learn: (certified: CertifiedStatus) => Promise<void>
  readonly isSettled: (channel: Digest) => boolean
  /** Returns the open channels whose money this bank holds. */
  readonly openAt: (bank: string) => Iterable<readonly [Digest, ChannelTerms]>
  /** Called with the error if the store failed, which ends everything. */
  readonly fail: (error: unknown) => void
  readonly log: PartyLog
}

/** Proof that the client of a channel has cheated. */
export interface Evidence {
  readonly channel: Digest
  readonly terms: ChannelTerms
  readonly misconduct: Misconduct
}

/** Refusals after which evidence is not reported again. */
const refusedForGood: readonly string[] = ['bad_proof', 'no_account', 'wrong_network', 'wrong_role', 'malformed']

/**
 * Time between two reports of evidence to a bank. A report uses a fifth of the till's rate limit per second there, and
 * claims need the rest.
 */
const reportsApartMs = 1_000
/**
 * Reports that may be sent together after a quiet time, so that the bank knows cheats before they open their next
 * channel.
 */
const reportsAtOnce = 4

const pauseMs = { min: 200, max: 30_000 }

/** Caps the pauses at a small part of the dispute window, so that little of it is lost once a relay is back. */
const pausesWithin = (windowMs = Number.POSITIVE_INFINITY): BackoffOptions => ({
  firstMs: pauseMs.min,
  capMs: windowPartMs(windowMs, pauseMs),
})

export class ChannelWatcher {
  /**
   * Banks that refused the till's certificate in the last call. For a till that was down when it was revoked, this is
   * the only sign of the revocation.
   */
  readonly shutOutBy = new Set<string>()
  readonly #options: WatcherOptions
  readonly #running = new Map<string, Promise<void>>()
  /** Order and pace the reports to each bank, by its fingerprint. */
  readonly #reports = new KeyedMutex<Digest>()
  readonly #reportTime = new PeerTimeLimiter(1, (reportsAtOnce - 1) * reportsApartMs)

  constructor(options: WatcherOptions) {
    this.#options = options
  }

  /** Follows the news of this channel's bank and of every auditor, each from the height that it last reported. */
  follow(terms: ChannelTerms): void {
    for (const relay of this.#options.ledger.relaysOf(terms))
      this.#run(`news of ${relay.name}`, () => this.#follow(relay))
  }

  /** Keeps asking relays to submit a claim, until the channel is settled by this claim or another. */
  submitClaim(channel: Digest, terms: ChannelTerms, claim: ChannelClaim): void {
    this.#run(`${claim.form} ${channel}`, () => this.#submitClaim(channel, terms, claim))
  }

  /** Reports evidence to the bank until it is accepted or refused. */
  report(evidence: Evidence): void {
    this.#run(`evidence ${evidence.channel}`, () => this.#report(evidence))
  }

  /**
   * Reports the evidence that was stored before the till started, because the bank may never have got it, or may have
   * lost it. The newest channels come first. Only one piece at a time queues for each bank, so new evidence does not
   * wait for all of them.
   */
  reportAgain(evidence: readonly Evidence[]): void {
    const newestFirst = evidence.toSorted((a, b) => b.terms.openBy - a.terms.openBy)
    for (const bank of new Set(evidence.map(({ terms }) => terms.bank)))
      this.#run(`old evidence for ${bank}`, async () => {
        for (const one of newestFirst) if (one.terms.bank === bank) await this.#report(one)
      })
  }

  /** Resolves once all tasks have ended. `ending` must have aborted. */
  async stopped(): Promise<void> {
    await Promise.all(this.#running.values())
  }

  #run(name: string, work: () => Promise<void>): void {
    if (this.#running.has(name)) return
    const done = work()
      .catch(error => {
        if (!this.#options.ending.aborted) this.#options.fail(error)
      })
      .finally(() => this.#running.delete(name))
    this.#running.set(name, done)
  }

  async #follow(relay: Relay): Promise<void> {
    const { ledger, store, key, ending, windowMs, learn, openAt, log } = this.#options
    const backoff = createBackoff(pausesWithin(windowMs()))
    let height = store.reportedHeight(relay.name, key)
    while (!ending.aborted && !ledger.hasEnded(relay)) {
      let failure: MupibError | undefined
      const news = await ledger.news(relay, height).catch((error: unknown) => {
        failure = toMupibError(error)
        return undefined
      })
      if (ending.aborted) return
      if (failure) log({ kind: 'news_failed', of: relay.name, code: failure.code, message: failure.message })
      // A renewal cures the end of a root. If that refusal counted, a renewed till would end each new tab until its next
      // call returns, and wallets would block it for that.
      const isShutOut = failure?.code === 'certificate_dead' && !concernsRoot(failure)
      if (isShutOut && relay.role === 'bank') this.shutOutBy.add(relay.name)
      else this.shutOutBy.delete(relay.name)
      // Concurrently, or a client could delay the close that must be contested by putting many other closes before it.
      await Promise.all((news?.statuses ?? []).map(learn))
      // The height advances only as far as certified statuses prove. Otherwise a thief of the relay's key could claim a
      // huge height, and the till would never get news from this relay again.
      const proved = news ? Math.min(news.height, Math.max(0, ...news.statuses.map(status => status.height))) : 0
      if (proved > height) {
        height = proved
        await store.putReportedHeight(relay.name, key, height)
      }
      if (news && !news.isIdle) backoff.reset()
      else await backoff.pause(ending)
    }
    // The bank was removed and will settle nothing more, so the till asks for the settlement of its channels itself.
    if (!ending.aborted && relay.role === 'bank')
      for (const [channel, terms] of openAt(relay.name)) this.submitClaim(channel, terms, { form: 'settle' })
  }

  async #submitClaim(channel: Digest, terms: ChannelTerms, claim: ChannelClaim): Promise<void> {
    const { ledger, store, ending, learn, isSettled, log } = this.#options
    // If the client has closed at a higher index, the vendor's claim is not needed. A joint close settles that
    // one, or else the bank does after the window.
    const isOutbid = (): boolean =>
      claim.form === 'vendor' && (store.certified(channel)?.status.index ?? 0) > claim.index
    const isEarly = (): boolean =>
      claim.form === 'settle' && Date.now() <= (store.certified(channel)?.status.windowEnd ?? terms.expiry)
    const attempt = async (): Promise<boolean> => {
      if (isSettled(channel) || isOutbid()) return true
      if (isEarly()) return false
      const certified = await ledger.close(channel, terms, claim).catch((error: unknown) => {
        const { code, message } = toMupibError(error)
        if (!ending.aborted) log({ kind: 'claim_failed', channel, form: claim.form, code, reason: message })
        // A relay's word that the claim is too late proves nothing, but a settlement does. The till asks for one
        // itself, because the bank may be down for long.
        if (code === 'too_late' && claim.form === 'vendor') this.submitClaim(channel, terms, { form: 'settle' })
        return undefined
      })
      if (ending.aborted) return true
      if (certified) await learn(certified)
      return isSettled(channel)
    }
    await retryUntil(attempt, { ...pausesWithin(terms.windowMs), signal: ending })
  }

  async #report({ channel, terms, misconduct }: Evidence): Promise<void> {
    const { ledger, ending, log } = this.#options
    const { kind } = misconduct
    const attempt = async (): Promise<boolean> => {
      if (ledger.hasEnded(ledger.bankOf(terms))) return true
      try {
        await this.#reports.run(terms.bank, () => this.#reportPaced(terms, misconduct))
        log({ kind: 'misconduct_reported', channel, what: kind })
        return true
      } catch (error) {
        const { code } = toMupibError(error)
        if (!ending.aborted) log({ kind: 'report_failed', channel, what: kind, code })
        return refusedForGood.includes(code)
      }
    }
    await retryUntil(attempt, { ...pausesWithin(), signal: ending })
  }

  async #reportPaced(terms: ChannelTerms, misconduct: Misconduct): Promise<void> {
    const { ledger, ending } = this.#options
    await this.#reportTime.rest(terms.bank, ending)
    this.#reportTime.charge(terms.bank, reportsApartMs)
    await ledger.report(terms, misconduct)
  }
}
