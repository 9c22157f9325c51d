// What a vendor needs from banks and auditors: news of its channels, submission of its claims, acceptance of its
// evidence. Each is retried until it succeeds or the member is removed, with long polls, or pauses after failures.

import type { ChannelClaim } from '../../../proto/channel/claims.ts'
import type { Misconduct } from '../../../proto/channel/misconduct.ts'
import type { ChannelTerms } from '../../../proto/channel/terms.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { MupibError } from '../../../proto/errors.ts'
import { windowPartMs } from '../../common/channel/limits.ts'
import type { ChannelLedger, Relay } from '../../common/channel/relays.ts'
import type { CertifiedStatus, ChannelStore } from '../../common/channel/store.ts'
import { TimeShares } from '../../common/p2p/time-shares.ts'
import type { PartyLog } from '../../common/party/party-log.ts'
import { type BackoffOptions, createBackoff } from '../../common/runtime/backoff.ts'
import { toMupibError } from '../../common/runtime/errors.ts'
import { KeyedMutex } from '../../common/runtime/mutex.ts'
import { retryUntil } from '../../common/runtime/retry.ts'

export interface PursuitOptions {
  readonly ledger: ChannelLedger
  readonly store: ChannelStore
  /** The till's present public key. A relay tells each key of its own channels only. */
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

/** What the client of a channel has done. */
export interface Evidence {
  readonly channel: Digest
  readonly terms: ChannelTerms
  readonly misconduct: Misconduct
}

/** Refusals after which evidence is not reported again. */
const refusedForGood: readonly string[] = ['bad_proof', 'no_account', 'wrong_network', 'wrong_role', 'malformed']

/** Time between two reports to a bank. Each costs a fifth of what a caller may ask of it in a second, and claims need the rest. */
const reportsApartMs = 1_000
/** Reports that may go at once after a quiet time, so that cheats are known before they open their next channel. */
const reportsAtOnce = 4

const pauseMs = { min: 200, max: 30_000 }

/** Pauses that leave most of a dispute window, even if the relay comes back late. */
const pausesWithin = (windowMs = Number.POSITIVE_INFINITY): BackoffOptions => ({
  firstMs: pauseMs.min,
  capMs: windowPartMs(windowMs, pauseMs),
})

export class ChannelPursuit {
  /** Banks that refused the till's certificate in the last call. A till that was away at its revocation hears no more than that. */
  readonly shutOutBy = new Set<string>()
  readonly #options: PursuitOptions
  readonly #running = new Map<string, Promise<void>>()
  /** Both by the bank's fingerprint. */
  readonly #reports = new KeyedMutex<Digest>()
  readonly #reportTime = new TimeShares(1, (reportsAtOnce - 1) * reportsApartMs)

  constructor(options: PursuitOptions) {
    this.#options = options
  }

  /** Follows the channels at this one's bank and at every auditor, from where each was last heard. */
  follow(terms: ChannelTerms): void {
    for (const relay of this.#options.ledger.relaysOf(terms))
      this.#run(`news of ${relay.name}`, () => this.#follow(relay))
  }

  /** Has a claim submitted until the channel is settled, by whichever claim. */
  carry(channel: Digest, terms: ChannelTerms, claim: ChannelClaim): void {
    this.#run(`${claim.form === 'settle' ? 'end' : 'claim'} ${channel}`, () => this.#carry(channel, terms, claim))
  }

  /** Reports evidence to the bank until it is accepted or refused. */
  report(evidence: Evidence): void {
    this.#run(`evidence ${evidence.channel}`, () => this.#report(evidence))
  }

  /**
   * Reports the evidence that a till had before its start: the bank may not have got it, or have lost it. Only one
   * piece waits for each bank, so new evidence does not wait for all of them. The newest channels come first.
   */
  repeat(evidence: readonly Evidence[]): void {
    const newestFirst = evidence.toSorted((a, b) => b.terms.openBy - a.terms.openBy)
    for (const bank of new Set(evidence.map(({ terms }) => terms.bank)))
      this.#run(`old evidence for ${bank}`, async () => {
        for (const one of newestFirst) if (one.terms.bank === bank) await this.#report(one)
      })
  }

  /** Resolves once everything has stopped after the signal. */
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
    let height = store.toldHeight(relay.name, key)
    while (!ending.aborted && !ledger.hasEnded(relay)) {
      let failure: MupibError | undefined
      const news = await ledger.news(relay, height).catch((error: unknown) => {
        failure = toMupibError(error)
        return undefined
      })
      if (ending.aborted) return
      if (failure) log({ kind: 'news_failed', of: relay.name, code: failure.code, message: failure.message })
      if (failure?.code === 'certificate_dead' && relay.role === 'bank') this.shutOutBy.add(relay.name)
      else this.shutOutBy.delete(relay.name)
      // all at once, or a client could put many closes of its own before the one that must be contested
      await Promise.all((news?.statuses ?? []).map(learn))
      // only as far as is certified, or one reply of a thief could silence this relay for ever
      const proved = news ? Math.min(news.height, Math.max(0, ...news.statuses.map(status => status.height))) : 0
      if (proved > height) {
        height = proved
        await store.putToldHeight(relay.name, key, height)
      }
      if (news && !news.isIdle) backoff.reset()
      else await backoff.pause(ending)
    }
    // a bank that was removed settles nothing any more
    if (!ending.aborted && relay.role === 'bank')
      for (const [channel, terms] of openAt(relay.name)) this.carry(channel, terms, { form: 'settle' })
  }

  async #carry(channel: Digest, terms: ChannelTerms, claim: ChannelClaim): Promise<void> {
    const { ledger, store, ending, learn, isSettled, log } = this.#options
    // the client's own close pays more, and the bank settles that after the window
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
        // only a settlement proves that, and the bank may be away for long
        if (code === 'too_late' && claim.form === 'vendor') this.carry(channel, terms, { form: 'settle' })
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
