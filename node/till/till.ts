// The till: accepts payments, presents each to its auditor until there is an authorization, and delivers once.
// Everything it signs or is told is on disk before anybody hears of it. After a restart, open payments are presented
// again with the same bytes.

import { setMaxListeners } from 'node:events'
import { bytesEqual, bytesOfHex, toHex } from '../../proto/bytes.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { MupibError } from '../../proto/errors.ts'
import { statementToText } from '../../proto/payment/authorization.ts'
import { paymentDigest, type UserPayment } from '../../proto/payment/payment.ts'
import {
  type Presentation,
  type Receipt,
  type SignedStatement,
  signStatement,
  type Transfer,
} from '../../proto/statements.ts'
import { longPollMsMin, passOnFrom } from '../common/http/client.ts'
import { CertificateChecks } from '../common/http/identity.ts'
import { MemberNews } from '../common/party/members/member-news.ts'
import type { PartyHome } from '../common/party/party-home.ts'
import type { PartyLog } from '../common/party/party-log.ts'
import { UnpaidStorage } from '../common/party/unpaid-storage.ts'
import { createBackoff } from '../common/runtime/backoff.ts'
import { toMupibError } from '../common/runtime/errors.ts'
import { SingleFlight } from '../common/runtime/mutex.ts'
import { abandon, shutDown } from '../common/runtime/shut-down.ts'
import { atMost } from '../common/runtime/timers.ts'
import { withResolvers } from '../common/runtime/with-resolvers.ts'
import type { Database } from '../common/storage/database.ts'
import { openLevelDatabase } from '../common/storage/level-database.ts'
import { Auditors, readRuled, userAtAuditor } from './auditors.ts'
import { type SaleAnswer, toAnswer } from './json.ts'
import { LostSales } from './recovery/lost-sales.ts'
import { handledLoss, LostTransfers } from './recovery/lost-transfers.ts'
import { pauses, Retries } from './retries.ts'
import { isOpen, refusalOf, stateAfter, type TakeContext } from './rules.ts'
import { type Sale, type SaleStatus, VendorStore } from './store.ts'

export interface VendorSettings {
  /** Name of the bank that has its account. */
  readonly bank: string
  /** Names of the auditors that it accepts. */
  readonly auditors: readonly string[]
  /** Whether to verify each token's bank signature before asking an auditor. */
  readonly checkTokens: boolean
  /** Catalogue: prices of items in minor units. */
  readonly prices: ReadonlyMap<string, bigint>
  /** Smallest block size W of users whose payments it accepts; undefined if it does not ask. */
  readonly trustFloor: number | undefined
}

export interface TillOptions {
  readonly home: PartyHome & { readonly own: VendorSettings }
  /** The store; opened where the home says if omitted. */
  readonly database?: Database
  readonly log?: PartyLog
  /** Runs once the members are known, and before the open sales are resumed, of which users can pile up many. */
  readonly first?: () => Promise<void>
}

/** Sales that are resumed without a pause. */
const resumedAtOnce = 256

/** An open sale, and who waits for it to change. */
interface Pursued {
  sale: Sale
  /** Attempts to get an authorization since the till started. */
  attempts: number
  /** Resolves when its latest status is stored. */
  changed?: Promise<void>
  readonly listeners: Set<() => void>
  readonly done: Promise<void>
}

/**
 * How long a user's request waits for the auditor's first answer or, if the user asks to wait, for the final one, in
 * milliseconds.
 */
const firstWordMs = 10_000
const lastWordMs = 30_000

/** Creates the error for a sale that does not exist. */
export const notTaken = (digest: Digest): MupibError =>
  new MupibError('not_found', `no payment ${digest} was taken here`)

export class Till {
  readonly home: TillOptions['home']
  readonly store: VendorStore
  readonly #failure = withResolvers<never>()
  /** Rejects if the till cannot continue. */
  readonly failed = this.#failure.promise
  readonly #log: PartyLog
  readonly #checks: CertificateChecks
  readonly #auditors: Auditors
  readonly #context: TakeContext
  readonly #open = new Map<Digest, Pursued>()
  /** Payments being checked, so that one arriving twice at once is one sale. */
  readonly #taking = new SingleFlight<Digest, Sale>()
  readonly #news: MemberNews
  readonly #lostSales: LostSales
  readonly #lostTransfers: LostTransfers
  readonly #unpaid = new UnpaidStorage()
  readonly #ending = new AbortController()
  readonly #retries = new Retries(this.#ending.signal)
  #lastNumber: number

  private constructor({ home, log }: TillOptions, store: VendorStore, news: MemberNews, lastNumber: number) {
    // one for the pause of each open sale, which removes it again
    setMaxListeners(0, this.#ending.signal)
    this.home = home
    this.store = store
    this.#log = log ?? (() => {})
    this.#checks = new CertificateChecks(home.roots, home.members)
    this.#auditors = new Auditors(home, home.own.auditors.length, store, this.#checks, this.#ending.signal)
    this.#lostSales = new LostSales(home, store, this.#auditors, {
      doubted: (sale, reason) => this.#logDifference('approval_doubted', sale, { reason }),
      revised: (before, sale) => this.#revise(before, sale),
    })
    this.#lostTransfers = new LostTransfers(home, this.#checks, this.#ending.signal, store)
    this.#news = news
    news.onChange(() => this.#auditors.noteMembers())
    this.#lastNumber = lastNumber
    const { auditors, prices, checkTokens } = home.own
    const { network, name: vendor, members } = home
    this.#context = { network, vendor, auditors, members, prices, checkTokens, timing: home.genesis.timing }
    this.failed.catch(() => {})
  }

  /** Opens the store and resumes every open sale. Throws what opening a store throws, and `not_admitted`. */
  static async open(options: TillOptions): Promise<Till> {
    const { home } = options
    const database =
      options.database ?? (await openLevelDatabase(home.store, { genesisHash: bytesOfHex(home.network) }))
    const store = new VendorStore(database, home.network)
    let news: MemberNews | undefined
    let till: Till | undefined
    try {
      const { bank, auditors } = home.own
      const losses = {
        of: (name: string) => handledLoss(home, store, name),
        newestOf: (name: string) => store.newestOf(name),
        heard: (name: string, recoveredAt: number) => till!.#bringBack(name, recoveredAt),
      }
      const log = options.log ? { log: options.log } : {}
      const stopOn = (error: unknown): void => {
        if (till) till.#stopOn(error)
      }
      news = await MemberNews.open({ home, database, bank, auditors, losses, stopOn, ...log })
      till = new Till(options, store, news, await store.lastNumber())
      await options.first?.()
      for (const [at, digest] of (await store.openSales()).entries()) {
        till.#pursue(store.sale(digest)!, true)
        if ((at + 1) % resumedAtOnce === 0) await new Promise(resolve => setImmediate(resolve))
      }
      news.follow()
      for (const { name } of home.members.all('bank')) if (store.wasPaidAt(name)) news.followBank(name)
      return till
    } catch (error) {
      return abandon(error, ...(till ? [till] : [news, store]))
    }
  }

  /**
   * Accepts a payment and returns its status after the auditor's first answer or, with `wait`, the final one. A
   * repeated payment gets its old answer. Throws `refused` with the reason if it is not presented at all,
   * `bad_certificate`, `wrong_role`, `certificate_dead`, `rate_limited`.
   */
  async take(given: UserPayment, wait = false): Promise<SaleAnswer> {
    const digest = paymentDigest(this.home.network, given.payment)
    const sale = this.#find(digest) ?? (await this.#taking.run(digest, () => this.#begin(digest, given)))
    return this.#answer(sale, wait)
  }

  /**
   * Returns the status of a sale (to this holder); with `wait`, once it is settled or half a minute has passed.
   * Throws `not_found`.
   */
  async saleStatus(digest: Digest, wait: boolean, holder?: Uint8Array): Promise<SaleAnswer> {
    const sale = this.#find(digest)
    if (!sale || (holder && !bytesEqual(sale.given.payment.holder, holder))) throw notTaken(digest)
    return wait ? this.#answer(sale, true) : toAnswer(sale)
  }

  #find(digest: Digest): Sale | undefined {
    return this.#open.get(digest)?.sale ?? this.store.sale(digest)
  }

  async #begin(digest: Digest, given: UserPayment): Promise<Sale> {
    const { payment } = given
    const certificate = this.#checks.check(given.certificate, ['user'], Date.now())
    const refusal = refusalOf(payment, digest, certificate.facts.publicKey, this.#context, Date.now())
    if (refusal) throw new MupibError('refused', `the payment is not taken: ${refusal}`, { reason: refusal })
    this.home.members.current('auditor', payment.auditor, Date.now())
    const user = toHex(payment.holder)
    await this.#checkTrust(payment.auditor, user)
    // in one turn, or all payments that come at once would pass
    this.#unpaid.check(user)
    // from now on, because a user can have the auditor leave its sales open
    this.#unpaid.count(user, payment.tokens)
    const content: Presentation = {
      kind: 'presentation',
      network: this.home.network,
      signer: this.home.fingerprint,
      payload: digest,
      // the payment's own time, so that a till restored from an old copy signs the same again
      time: payment.time,
      auditor: payment.auditor,
      holderSignature: payment.signature,
    }
    this.#lastNumber += 1
    const sale: Sale = {
      digest,
      number: this.#lastNumber,
      takenAt: Date.now(),
      given,
      presentation: signStatement(content, this.home.key),
      state: 'presented',
      authorization: undefined,
      transfer: undefined,
      receipt: undefined,
      reason: '',
    }
    await this.#persist(this.store.putSale(sale))
    this.#pursue(sale, false)
    return sale
  }

  /** Asks the auditor how far the user is trusted, if the vendor wants to know. */
  async #checkTrust(auditor: string, user: string): Promise<void> {
    const { trustFloor } = this.home.own
    if (trustFloor === undefined) return
    if (await this.#auditors.isTrusted(auditor, user, trustFloor).catch(passOnFrom(auditor))) return
    throw new MupibError('refused', `the payment is not taken: the user is not trusted enough here`, {
      reason: 'trust',
      trustFloor,
    })
  }

  #persist<T>(write: Promise<T>): Promise<T> {
    write.catch(error => this.#stopOn(error))
    return write
  }

  #stopOn(error: unknown): void {
    if (!this.#ending.signal.aborted) this.#failure.reject(error)
  }

  #pursue(sale: Sale, isResumed: boolean): void {
    const { promise: done, resolve: settle } = withResolvers()
    const pursued: Pursued = { sale, attempts: 0, listeners: new Set(), done }
    this.#open.set(sale.digest, pursued)
    if (isResumed) this.#unpaid.count(toHex(sale.given.payment.holder), sale.given.payment.tokens)
    this.#untilSettled(pursued, isResumed).then(settle, error => {
      this.#stopOn(error)
      settle()
    })
  }

  /** Presents the payment and waits for the authorization, however long that takes. */
  async #untilSettled(pursued: Pursued, isResumed: boolean): Promise<void> {
    const { signal } = this.#ending
    const backoff = createBackoff(pauses)
    const user = userAtAuditor(pursued.sale)
    let next: 'present' | 'present_again' | 'wait' = isResumed ? 'present_again' : 'present'
    while (!signal.aborted) {
      const startedAt = performance.now()
      // thousands may wait for their turn when the till stops
      const attempt = async (): Promise<SaleStatus> =>
        signal.aborted ? pursued.sale : this.#attempt(pursued.sale, next === 'wait')
      const status: SaleStatus = await (next === 'wait'
        ? attempt()
        : next === 'present'
          ? this.#retries.first(user, attempt)
          : this.#retries.again(user, attempt))
      if (signal.aborted) return
      // after a failure it is presented again, and the auditor repeats its earlier answer, if any
      next = status.reason === '' ? 'wait' : 'present_again'
      pursued.changed = this.#change(pursued, status)
      await pursued.changed
      if (!isOpen(pursued.sale.state)) return
      if (next === 'present_again') continue
      if (performance.now() - startedAt >= longPollMsMin) backoff.reset()
      // the first wait for a verdict starts right after the first authorization
      else if (pursued.attempts > 1) await backoff.pause(signal)
    }
  }

  /** Asks the auditor once, and returns the sale's new status. */
  async #attempt(sale: Sale, isPresented: boolean): Promise<SaleStatus> {
    const { digest, given, authorization } = sale
    const { auditor, details } = given.payment
    const { members } = this.home
    const revoked = members.revokedCount(auditor)
    try {
      const told = isPresented ? await this.#auditors.wait(sale) : await this.#auditors.present(sale)
      return this.#statusAfter(sale, readRuled(this.home, sale, told))
    } catch (error) {
      const hasEnded = members.hasEnded('auditor', auditor)
      const { code: told, message } = toMupibError(error)
      const code = hasEnded ? 'certificate_dead' : told
      if (!this.#ending.signal.aborted) this.#log({ kind: 'auditor_failed', payment: digest, auditor, code, message })
      const end = code === 'certificate_dead' ? 0 : details.deadline
      const isOver =
        hasEnded ||
        (Date.now() > end && authorization === undefined && (await this.#auditors.isUnknown(auditor, digest, end)))
      // the error may be a thief's, and the pass after the revocation has skipped this sale as open (VS8)
      if (isOver && members.revokedCount(auditor) === revoked)
        return { ...sale, state: 'refused', reason: code, receipt: this.#receipt(sale, 'refused') }
      return { ...sale, reason: code }
    }
  }

  /**
   * Shows an auditor that has lost its store or its key what it had approved, or a bank what it may have paid.
   * Throws if nobody answers.
   */
  async #bringBack(name: string, recoveredAt: number): Promise<void> {
    const { members } = this.home
    // before the wait, so that a revocation during it gets a pass of its own
    const revoked = members.revokedCount(name)
    // the store may still show as open what the lost store or a thief has answered
    await Promise.all([...this.#open.values()].map(({ changed }) => changed))
    const brought = members.find('bank', name)
      ? await this.#lostTransfers.bring(name, recoveredAt, revoked)
      : await this.#lostSales.bring(name, recoveredAt, revoked)
    await this.#persist(this.store.putLoss(name, recoveredAt, brought))
  }

  #logDifference(kind: string, { digest, given }: Sale, more: object): void {
    const { auditor, details } = given.payment
    this.#log({ kind, payment: digest, auditor, item: details.item, price: details.price, ...more })
  }

  async #revise({ authorization }: Sale, sale: Sale): Promise<void> {
    // first, because only the log keeps what the till was told before
    this.#logDifference(sale.state, sale, { formerAuthorization: authorization && statementToText(authorization) })
    if (sale.transfer) await this.#followBankOf(sale.transfer)
    await this.#persist(this.store.putStatus(sale))
  }

  /** An auditor pays at its own bank. That may be another one than the vendor's, and it may lose its store, too. */
  async #followBankOf({ statement: { bank } }: SignedStatement<Transfer>): Promise<void> {
    if (this.store.wasPaidAt(bank) || !this.home.members.find('bank', bank)) return
    await this.#persist(this.store.putPaidAt(bank))
    this.#news.followBank(bank)
  }

  #statusAfter(sale: Sale, { authorization, transfer }: ReturnType<typeof readRuled>): SaleStatus {
    const state = stateAfter(authorization.statement.answer)
    const isSettled = state === 'delivered' || state === 'refused'
    const reason = state === 'refused' ? authorization.statement.reason || authorization.statement.answer : ''
    return { state, authorization, transfer, reason, receipt: isSettled ? this.#receipt(sale, state) : undefined }
  }

  #receipt({ digest, given }: Sale, outcome: Receipt['outcome']): SignedStatement<Receipt> {
    const { network, fingerprint: signer, key } = this.home
    const { item } = given.payment.details
    return signStatement({ kind: 'receipt', network, signer, payload: digest, time: Date.now(), outcome, item }, key)
  }

  async #change(pursued: Pursued, { state, authorization, transfer, receipt, reason }: SaleStatus): Promise<void> {
    const before = pursued.sale
    const sale: Sale = { ...before, state, authorization, transfer, receipt, reason }
    if (transfer) await this.#followBankOf(transfer)
    // why there is no authorization yet is not worth a write
    if (state !== before.state || authorization !== before.authorization)
      await this.#persist(this.store.putStatus(sale))
    pursued.sale = sale
    pursued.attempts += 1
    if (!isOpen(state)) {
      this.#open.delete(sale.digest)
      const { holder, tokens, details } = sale.given.payment
      const { item, price } = details
      if (state === 'delivered') this.#unpaid.forgive(toHex(holder), tokens)
      this.#log({ kind: state, payment: sale.digest, item, price, reason })
    }
    for (const wake of [...pursued.listeners]) wake()
  }

  /**
   * Returns the answer for a user, after the auditor's first answer or failure or, with `wait`, the final one. Does
   * not wait forever.
   */
  async #answer(sale: Sale, wait: boolean): Promise<SaleAnswer> {
    const pursued = this.#open.get(sale.digest)
    if (!pursued) return toAnswer(this.#find(sale.digest) ?? sale)
    const isTold = (): boolean =>
      this.#ending.signal.aborted || !isOpen(pursued.sale.state) || (!wait && pursued.attempts > 0)
    if (isTold()) return toAnswer(pursued.sale)
    const told = withResolvers()
    const check = (): void => {
      if (isTold()) told.resolve()
    }
    const longestMs = wait ? lastWordMs : firstWordMs
    // if the auditor answers only after the deadline, the user should ask it directly
    const untilDeadlineMs = Math.max(0, sale.given.payment.details.deadline - Date.now())
    pursued.listeners.add(check)
    await atMost(sale.authorization ? longestMs : Math.min(longestMs, untilDeadlineMs), told.promise)
    pursued.listeners.delete(check)
    return toAnswer(pursued.sale)
  }

  /** Returns a sale with everything that was signed about it. Throws `not_found`. */
  sale(digest: Digest): Sale {
    const sale = this.#find(digest)
    if (!sale) throw notTaken(digest)
    return sale
  }

  /** Returns at most `limit` sales with numbers below `before`, newest first. */
  async sales(limit = Number.POSITIVE_INFINITY, before?: number): Promise<Sale[]> {
    const kept = await this.store.newest(limit, before)
    return kept.map(sale => this.#open.get(sale.digest)?.sale ?? sale)
  }

  status(): Record<string, unknown> {
    const open = [...this.#open.values()]
    const count = (state: Sale['state']): number => open.filter(({ sale }) => sale.state === state).length
    return {
      name: this.home.name,
      role: 'vendor',
      sales: this.#lastNumber,
      presented: count('presented'),
      waiting: count('waiting'),
    }
  }

  /** Stops asking and closes the store. The next start resumes open sales. */
  async close(): Promise<void> {
    this.#ending.abort()
    for (const { listeners } of this.#open.values()) for (const wake of [...listeners]) wake()
    await this.#taking.settled()
    await Promise.all([...this.#open.values()].map(({ done }) => done))
    await shutDown(
      () => this.#news.close(),
      () => this.store.close(),
    )
  }
}
