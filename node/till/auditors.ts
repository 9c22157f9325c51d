// Speaks to the auditors of a till: presents payments, and asks what became of them.
import { setMaxListeners } from 'node:events'
import { toHex } from '../../proto/bytes.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { readAuthorization, statementFromJson } from '../../proto/payment/authorization.ts'
import { userPaymentToJson } from '../../proto/payment/payment.ts'
import { signStatement, statementToJson, verifyStatement } from '../../proto/statements.ts'
import { answersIn, Batcher } from '../common/http/batcher.ts'
import { type CallerIdentity, replyBytes, signedCall } from '../common/http/client.ts'
import type { CertificateChecks } from '../common/http/identity.ts'
import { identityOf, type PartyHome } from '../common/party/party-home.ts'
import { serviceNamed } from '../common/party/services.ts'
import { callsMax } from '../common/runtime/connections-max.ts'
import { toMupibError } from '../common/runtime/errors.ts'
import { KeyedMutex, SingleFlight } from '../common/runtime/mutex.ts'
import type { Sale, VendorStore } from './store.ts'

/** An auditor's answer to a payment. Only the authorization in it is trusted. */
export interface Ruled {
  readonly authorization?: unknown
  readonly transfer?: unknown
}

/** Checks the authorization in an answer. Throws what `readAuthorization` throws. */
export function readRuled(home: PartyHome, { digest, given }: Sale, told: Ruled) {
  const transfer = told.transfer === undefined ? undefined : statementFromJson('transfer', told.transfer)
  return {
    // nobody pays one at a bank that has ended, and an auditor that gets it back takes it for paid
    transfer: transfer && home.members.hasEnded('bank', transfer.statement.bank) ? undefined : transfer,
    authorization: readAuthorization(told.authorization, home, given.payment.auditor, digest),
  }
}

/** A payment with more tokens is sent alone. */
const smallTokensMax = 64
/** Small payments of one user that are presented at once: as many tokens as in a large one. */
const smallOfUserMax = 16

/** Payments of one user for which a till waits at an auditor at once. Their verdicts come oldest first anyway. */
export const waitsOfUserMax = 4

/** Names a user's turns. They are apart for each auditor, because a user may have left one that is down. */
export const userAtAuditor = ({ given: { payment } }: Pick<Sale, 'given'>): string =>
  `${payment.auditor} ${toHex(payment.holder)}`

export class Auditors {
  readonly #home: PartyHome
  readonly #store: VendorStore
  readonly #checks: CertificateChecks
  readonly #ending: AbortSignal
  /** By the auditor's name. Their calls end with its membership. */
  readonly #callers = new Map<string, { readonly caller: CallerIdentity; readonly removed: AbortController }>()
  /** Payments on their way to each auditor, by its name. */
  readonly #presented = new Map<string, Batcher<unknown, Ruled>>()
  /** All users draw on the till's one share at an auditor, so each waits here, behind its own payments. */
  readonly #largeOfUser = new KeyedMutex<string>()
  readonly #smallOfUser = new KeyedMutex<string>(smallOfUserMax)
  readonly #waitsOfUser = new KeyedMutex<string>(waitsOfUserMax)
  readonly #trustOfUser = new SingleFlight<string, { readonly blockSize?: unknown; readonly blocked?: unknown }>()
  /** Each call takes a connection for as long as its auditor likes. Waits leave half of them to presentations. */
  readonly #calls: KeyedMutex<string>
  readonly #waits: KeyedMutex<string>

  /** `count`: how many auditors the till accepts. */
  constructor(home: PartyHome, count: number, store: VendorStore, checks: CertificateChecks, signal: AbortSignal) {
    this.#home = home
    this.#store = store
    this.#checks = checks
    this.#ending = signal
    const most = callsMax(count)
    this.#calls = new KeyedMutex(most)
    this.#waits = new KeyedMutex(most >> 1)
  }

  /** Stops waiting for auditors that were removed. They get no verdict any more, and nobody would believe their reply. */
  noteMembers(): void {
    for (const [name, { removed }] of this.#callers) if (this.#home.members.hasEnded('auditor', name)) removed.abort()
  }

  #callerOf(auditor: string): CallerIdentity {
    const known = this.#callers.get(auditor)
    if (known) return known.caller
    const removed = new AbortController()
    const signal = AbortSignal.any([this.#ending, removed.signal])
    // one for each call in progress
    setMaxListeners(0, signal)
    const caller = { identity: identityOf(this.#home), checks: this.#checks, signal, replyBytesMax: replyBytes.short }
    this.#callers.set(auditor, { caller, removed })
    this.noteMembers()
    return caller
  }

  /** Every request shows the newest authorization, so an old copy of the auditor's store is found out before it answers. */
  #ask<T>(auditor: string, method: 'GET' | 'POST', path: string, body?: unknown): Promise<T> {
    return this.#calls.run(auditor, () => {
      const newest = this.#store.newestOf(auditor)
      return signedCall<T>(
        this.#callerOf(auditor),
        serviceNamed(this.#home.servicesFile, auditor, 'auditor'),
        method,
        newest ? `${path}${path.includes('?') ? '&' : '?'}newest=${newest}` : path,
        body,
      )
    })
  }

  /** Returns whether an auditor trusts a user with blocks of so many tokens. */
  async isTrusted(auditor: string, user: string, blockSizeMin: number): Promise<boolean> {
    const trust = await this.#trustOfUser.run(`${auditor} ${user}`, () => this.#ask(auditor, 'GET', `/trust/${user}`))
    return trust.blocked !== true && Number(trust.blockSize) >= blockSizeMin
  }

  /**
   * Presents a payment, with everything that the auditor signed about it, in case the auditor has lost its store.
   * Payments that come while the auditor answers others go together.
   */
  present({ given, presentation, authorization, transfer }: Sale): Promise<Ruled> {
    const { auditor, tokens } = given.payment
    const { fingerprint: signer, key } = this.#home
    // The vendor may have another key by now. With the same time and auditor, this is still a repeat.
    const { statement } = presentation
    const isCurrent = statement.signer === signer || verifyStatement(presentation, key.publicKey)
    const current = isCurrent ? presentation : signStatement({ ...statement, signer }, key)
    const body = {
      ...userPaymentToJson(given),
      presentation: statementToJson(current),
      ...(authorization ? { authorization: statementToJson(authorization) } : {}),
      ...(transfer ? { transfer: statementToJson(transfer) } : {}),
    }
    const user = userAtAuditor({ given })
    if (tokens.length > smallTokensMax)
      return this.#largeOfUser.run(user, () => this.#ask(auditor, 'POST', '/payments', body))
    return this.#smallOfUser.run(user, () => this.#togetherAt(auditor).add(body))
  }

  #togetherAt(auditor: string): Batcher<unknown, Ruled> {
    let presented = this.#presented.get(auditor)
    if (!presented) {
      presented = new Batcher(payments => this.#presentAll(auditor, payments))
      this.#presented.set(auditor, presented)
    }
    return presented
  }

  async #presentAll(auditor: string, payments: readonly unknown[]): Promise<readonly (() => Ruled)[]> {
    const isOne = payments.length === 1
    const reply = await this.#ask<Ruled>(auditor, 'POST', '/payments', isOne ? payments[0] : { payments })
    return isOne ? [() => reply] : answersIn(reply, payments.length)
  }

  /** Waits for the authorization that follows a pending one. */
  wait({ digest, given }: Sale): Promise<Ruled> {
    const { auditor } = given.payment
    const ask = () => this.#ask<Ruled>(auditor, 'GET', `/payments/${digest}?wait=1`)
    return this.#waitsOfUser.run(userAtAuditor({ given }), () => this.#waits.run(auditor, ask))
  }

  /** Asks about a payment without presenting it. Throws `not_found`, with the `time` until which that is certain. */
  lookUp(auditor: string, digest: Digest): Promise<Ruled> {
    return this.#ask(auditor, 'GET', `/payments/${digest}`)
  }

  /**
   * Returns whether the auditor says that it has no such payment (VS7). `after` is until when it would still take the
   * payment. Its own clock decides, since a request may be on its way.
   */
  async isUnknown(auditor: string, digest: Digest, after: number): Promise<boolean> {
    try {
      await this.lookUp(auditor, digest)
      return false
    } catch (error) {
      const { code, fields } = toMupibError(error)
      return code === 'not_found' && Number(fields.time) > after
    }
  }
}
