// Lets tills and wallets, which do not reach the ledger, learn about members, revocations and charters: their bank and
// auditors pass on the authority's records. All of them are asked, so one can hide news only if the others do too.
//
// Tills and wallets have no connection to the ledger. They fetch the
// authority's records and the charters from their bank and auditors, and verify them (R8). A dishonest service can only
// hold back the newest records, so one honest service is enough.
//
// A till keeps a request open at each service, and so hears news at once. A wallet asks before it pays, withdraws or
// recovers, but at most every ten seconds. It also asks when it meets an unknown certificate, or a member without a
// valid one.
//
// After a new authority, caller and service may refuse each other's certificates. The party then reads the charters
// unsigned, fetches its own next certificate from its bank, and asks again.
//
// Why: Genesis cannot know later members, and the authority's signature does not prove that a certificate is still
// valid. Short-lived certificates would need the authority online every day.
//
// Cost: Every party keeps every revocation, about 250 bytes each.
//
// Limit: A till does not hear of a revocation that its bank and all its auditors withhold. A wallet waits 2 s for such
// news, and then pays without it. If its auditor was removed, it depends on its bank alone.

import { setTimeout as pause } from 'node:timers/promises'
import { fromHex } from '../../../proto/bytes.ts'
import { concernsRoot } from '../../../proto/charter/roots.ts'
import { MupibError } from '../../../proto/errors.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { decodeRecordAnswer } from '../../../proto/wire/client-messages.ts'
import { longPollLimitMs, longPollMsMin, signedCall } from '../../platform/http/client.ts'
import { CertificateChecks } from '../../platform/http/identity.ts'
import { countTextMax } from '../../platform/http/schemas.ts'
import type { PartyName } from '../../platform/http/signed-http.ts'
import { createBackoff } from '../../platform/runtime/backoff.ts'
import { toMupibError } from '../../platform/runtime/errors.ts'
import type { Database } from '../../platform/storage/database.ts'
import type { MemberRole, PartyHome } from '../party-home.ts'
import type { PartyLog } from '../party-log.ts'
import { renewAt } from '../renewal.ts'
import { memberRequests, recordsPerPage } from '../requests/members.ts'
import { serviceNamed } from '../services.ts'
import { learnCharters } from './charters.ts'
import { authorityKinds, checkPage, MemberRegistry } from './member-registry.ts'

/** How long a wallet waits for answers before it acts, in milliseconds. */
const refreshLimitMs = 2_000
/** For how long it then asks nobody again, in milliseconds. */
const freshMs = 10_000
/** How long it waits for news without which it cannot go on, in milliseconds. */
const neededLimitMs = 15_000

/** A bank or an auditor to ask. */
interface Source {
  readonly role: MemberRole
  readonly name: string
}

/**
 * For whoever holds what auditors have signed: auditors and banks need it again when they have lost their stores. Times
 * in milliseconds since 1970.
 */
interface Losses {
  /** The last loss of a bank or an auditor that was dealt with; 0 if there was none. */
  of(name: string): number
  /** What an auditor signed last, in hex. It is shown to the auditor, which may not know of its loss yet. */
  newestOf(name: string): string | undefined
  /** Deals with a loss; what it throws has the auditor asked again. */
  heard(name: string, recoveredAt: number): Promise<void>
}

interface NewsOptions {
  readonly home: PartyHome
  readonly database: Database
  /** Names of the own bank and auditors. */
  readonly bank: string
  readonly auditors: readonly string[]
  readonly losses?: Losses
  /** Gets the error if news could not be stored. They are not in force then, so a service must not go on. */
  readonly stopOn?: (error: unknown) => void
  readonly log?: PartyLog
}

/** The rest after a loss was dealt with: a multiple of the time that it took, and at most so many milliseconds. */
const lossRest = { factor: 4, msMost: 30_000 } as const
/** The same for a bank that the party has not chosen, or has left. */
const otherLossRest = { factor: 20, msMost: 600_000 } as const

export class MemberNews {
  readonly #options: NewsOptions
  readonly #book: MemberRegistry
  readonly #sources: readonly Source[]
  readonly #closing = new AbortController()
  /** Accepts certificates that are not known here yet, because the records prove themselves. */
  readonly #checks: CertificateChecks
  /** For a report of a loss, which has only its signer to prove it. */
  readonly #memberChecks: CertificateChecks
  /** By name. */
  readonly #following = new Map<string, Promise<void>>()
  #refreshing: Promise<void> | undefined
  #refreshedAt = Number.NEGATIVE_INFINITY

  private constructor(options: NewsOptions, book: MemberRegistry) {
    this.#options = options
    this.#book = book
    const auditors = options.auditors.map(name => ({ role: 'auditor', name }) as const)
    this.#sources = [{ role: 'bank', name: options.bank }, ...auditors]
    this.#checks = new CertificateChecks(options.home.roots)
    this.#memberChecks = new CertificateChecks(options.home.roots, options.home.members)
  }

  /**
   * Reads what is stored. Asks only if the own bank or an auditor is not known yet. Throws `not_admitted` if it still
   * is not.
   */
  static async open(options: NewsOptions): Promise<MemberNews> {
    const { members } = options.home
    const news = new MemberNews(options, await MemberRegistry.open(options.home, options.database))
    await news.read(() => news.#sources.map(({ role, name }) => members.named(role, name)))
    return news
  }

  /**
   * Asks one of them for news, or with a limit only for what there is now. Returns whether anything was new. Throws
   * what the call throws, `bad_proof`, `malformed`, `certificate_dead`, `not_admitted`.
   */
  async #ask(source: Source, limitMs?: number): Promise<boolean> {
    const { home, bank } = this.#options
    const [epoch, { certificate }] = [home.epochs.present, home]
    try {
      const isNews = await this.#askSigned(source, limitMs)
      if (source.name === bank) await this.#renewIfFormer()
      return isNews
    } catch (error) {
      if (!concernsRoot(error)) throw error
      const { base } = serviceNamed(home.servicesFile, source.name, source.role)
      await learnCharters(home.epochs, base, { signal: this.#closing.signal, limitMs: limitMs ?? neededLimitMs })
      await this.#stored(this.#book.keepCharters())
      await this.#renewIfFormer()
      if (home.epochs.present === epoch && home.certificate === certificate) throw error
      await this.#askSigned(source, limitMs)
      return true
    }
  }

  async #renewIfFormer(): Promise<void> {
    const { home, bank } = this.#options
    if (home.role !== 'auditor' && home.roots.isFormer(home.certificate)) await renewAt(bank, home)
  }

  async #askSigned({ role, name }: Source, limitMs?: number): Promise<boolean> {
    const { home } = this.#options
    const book = this.#book
    const known = { membership: book.head('membership'), revocation: book.head('revocation') }
    const { losses } = this.#options
    const epoch = home.epochs.present.number
    const isLongPoll = limitMs === undefined
    const call = memberRequests.news({
      membership: known.membership.number,
      revocation: known.revocation.number,
      recoveredAt: isLongPoll ? losses?.of(name) : undefined,
      newest: losses?.newestOf(name),
      // Without the epoch, a service would hold the request although a charter has come since its last reply.
      ...(isLongPoll && { epoch, wait: '1' }),
    })
    const limits = { signal: this.#closing.signal, limitMs: limitMs ?? longPollLimitMs }
    const caller = { identity: home, checks: this.#checks, ...limits }
    const peer = serviceNamed(home.servicesFile, name, role)
    const reply = await signedCall(caller, peer, ...call)
    const told = new FieldReader(reply, `the news of ${name}`, 'malformed')
    const signer = this.#checks.lastOf(role, name, Date.now())
    if (told.has('epoch') && told.integer('epoch', 1, countTextMax) > home.epochs.present.number)
      await learnCharters(home.epochs, peer.base, limits)
    await this.#stored(book.keepCharters())
    for (const kind of authorityKinds) {
      if (!told.has(kind)) continue
      const page = told.object(kind)
      const records = page.texts('records', recordsPerPage).map(fromHex)
      checkPage({ records, answer: decodeRecordAnswer(fromHex(page.text('answer'))) }, kind, known[kind], home.epochs)
      await this.#stored(book.take(records.map(bytes => ({ bytes, answer: undefined }))))
    }
    if (isLongPoll && losses && told.has('recoveredAt') && signer) {
      // after the records, which may admit the signer
      this.#memberChecks.check(signer.der, [role], Date.now())
      await this.#hearLoss(name, told.integer('recoveredAt', 1, countTextMax))
    }
    return (
      home.epochs.present.number > epoch || authorityKinds.some(kind => book.head(kind).number > known[kind].number)
    )
  }

  #stored(writing: Promise<void>): Promise<void> {
    return writing.catch(error => {
      this.#options.stopOn?.(error)
      throw error
    })
  }

  /** A loss has the whole history read. A source can report one with every reply, so it rests afterwards. */
  async #hearLoss(name: string, recoveredAt: number): Promise<void> {
    const losses = this.#options.losses!
    if (recoveredAt === losses.of(name)) throw new MupibError('malformed', `${name} tells of a loss that is no news`)
    const begun = performance.now()
    await losses.heard(name, recoveredAt).finally(() => {
      const { factor, msMost } = this.#isOwn(name) ? lossRest : otherLossRest
      const restMs = Math.min(factor * (performance.now() - begun), msMost)
      return pause(restMs, undefined, { signal: this.#closing.signal }).catch(() => {})
    })
  }

  #isOwn(party: string): boolean {
    return this.#sources.some(({ name }) => name === party)
  }

  #failed({ name }: Source, error: unknown): void {
    const { code, message } = toMupibError(error)
    if (!this.#closing.signal.aborted) this.#options.log?.({ kind: 'members_unknown', from: name, code, message })
  }

  /** Calls `listener` after each piece of news, for as long as this is open. */
  onChange(listener: () => void): void {
    this.#book.onChange(listener)
  }

  /** Keeps learning while the program runs. */
  follow(): void {
    for (const source of this.#sources)
      if (!this.#following.has(source.name)) this.#following.set(source.name, this.#follow(source))
  }

  /** Follows one more bank from now on, until it has ended. */
  followBank(name: string): void {
    if (!this.#following.has(name)) this.#following.set(name, this.#follow({ role: 'bank', name }))
  }

  async #follow(source: Source): Promise<void> {
    const { signal } = this.#closing
    const backoff = createBackoff({ firstMs: 200, capMs: 5_000 })
    const isWanted = (): boolean =>
      this.#isOwn(source.name) || !this.#options.home.members.hasEnded(source.role, source.name)
    while (!signal.aborted && isWanted()) {
      const startedAt = performance.now()
      const isNews = await this.#ask(source).catch(error => {
        this.#failed(source, error)
      })
      if (isNews !== undefined && (isNews || performance.now() - startedAt >= longPollMsMin)) backoff.reset()
      else await backoff.pause(signal)
    }
  }

  /**
   * Asks everybody, unless that happened seconds ago. Never throws: it waits briefly for answers, and what is known
   * stays in force.
   * @param needed a member that the caller cannot do without. If it has no valid certificate, it may just have got one.
   */
  refresh(needed?: PartyName): Promise<void> {
    const isFresh = performance.now() - this.#refreshedAt < freshMs
    return isFresh && !(needed && this.awaitsCertificate(needed)) ? Promise.resolve() : this.refreshNow()
  }

  /** Returns whether a member has no valid certificate, as far as is known here, and may still get one. */
  awaitsCertificate({ role, name }: PartyName): boolean {
    const { members } = this.#options.home
    const member = members.find(role, name)
    return member?.hasEnded === false && members.validOf(member, Date.now()).length === 0
  }

  /** Asks everybody who was not removed, with patience. Throws why one has not answered: the others may hide their own revocation. */
  async catchUp(): Promise<void> {
    const isMember = ({ role, name }: Source): boolean => !this.#options.home.members.hasEnded(role, name)
    const asked = this.#sources.filter(isMember)
    const failures = await Promise.all(asked.map(source => this.#learnAll(source, neededLimitMs)))
    this.#refreshedAt = performance.now()
    for (const [at, source] of asked.entries()) {
      const cause = failures[at]
      if (cause && isMember(source))
        throw new MupibError('unreachable', `${source.name} has not told whether a key was revoked: ${cause.message}`, {
          hint: `try again later; if it was removed, name another ${source.role} in config.json`,
          cause,
        })
    }
  }

  /**
   * Reads something that others signed. If their certificate is not known here, asks for news and tries again. If that
   * does not help, the link may be slow, so it asks once more with patience: `signer`, who has just answered, or everybody.
   */
  async read<T>(statement: () => T, signer?: PartyName): Promise<T> {
    const asked: readonly Source[] =
      signer?.role === 'bank' || signer?.role === 'auditor' ? [{ role: signer.role, name: signer.name }] : this.#sources
    let failures: (MupibError | undefined)[] = []
    for (let attempt = 0; ; attempt++)
      try {
        return statement()
      } catch (error) {
        const { code, message, fields } = toMupibError(error)
        if (code !== 'not_admitted' && fields.root !== 'unknown') throw error
        if (attempt === 0) await this.refreshNow()
        else if (attempt === 1) failures = await Promise.all(asked.map(source => this.#learnAll(source, neededLimitMs)))
        else if (failures.includes(undefined)) throw error
        else
          throw new MupibError(code, `${message}, as far as is known here`, {
            ...fields,
            hint: `asking for news failed: ${failures[0]!.message}`,
          })
      }
  }

  /** Does `refresh`, however recent the last one was. */
  refreshNow(): Promise<void> {
    this.#refreshing ??= this.#refresh().finally(() => {
      this.#refreshing = undefined
      this.#refreshedAt = performance.now()
    })
    return this.#refreshing
  }

  async #refresh(): Promise<void> {
    await Promise.all(this.#sources.map(source => this.#learnAll(source)))
  }

  /** Returns why it failed, if it did. */
  async #learnAll(source: Source, limitMs = refreshLimitMs): Promise<MupibError | undefined> {
    try {
      while (await this.#ask(source, limitMs));
      return undefined
    } catch (error) {
      this.#failed(source, error)
      return toMupibError(error)
    }
  }

  /** Stops asking. Resolves once nothing is being stored any more. */
  async close(): Promise<void> {
    this.#closing.abort()
    await Promise.all([...this.#following.values(), this.#refreshing])
    await this.#book.close()
  }
}
