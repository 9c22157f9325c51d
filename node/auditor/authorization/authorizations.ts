// An auditor's authorizations: signed, stored in the same write as the step that caused them, sent only once on disk,
// and the same for whoever asks.

import type { Digest } from '../../../proto/crypto/hash.ts'
import { type AnswerName, type Authorization, type SignedStatement, signStatement } from '../../../proto/statements.ts'
import type { AuditorContext, Change } from '../context.ts'

export type SignedAuthorization = SignedStatement<Authorization>

/** The content of an authorization; `reason` and `block` if there are any. */
export interface AuthorizationParts {
  readonly answer: AnswerName
  readonly reason?: string
  readonly block?: number
  /**
   * The earliest time that the authorization may bear, in milliseconds since 1970. If the auditor's clock is behind the
   * ledger's, the authorization would otherwise seem older than the verdict that caused it.
   */
  readonly notBefore?: number
}

export class Authorizations {
  readonly #context: AuditorContext
  /** Authorizations that are being written, and are newer than those in the store. */
  readonly #recent = new Map<Digest, { readonly authorization: SignedAuthorization; readonly stored: Promise<void> }>()
  readonly #waiters = new Map<Digest, Set<(authorization: SignedAuthorization) => void>>()

  readonly #listeners: ((authorization: Authorization) => void)[] = []

  constructor(context: AuditorContext) {
    this.#context = context
  }

  /** From now on, calls `listener` with each final answer, once that is on disk. */
  onAnswer(listener: (authorization: Authorization) => void): void {
    this.#listeners.push(listener)
  }

  /** Returns the last authorization, which may not be on disk yet and so must not be sent. */
  known(payment: Digest): SignedAuthorization | undefined {
    return this.#recent.get(payment)?.authorization ?? this.#context.store.payments.authorization(payment)
  }

  /** Returns the last authorization once it is on disk. */
  async whenStored(payment: Digest): Promise<SignedAuthorization | undefined> {
    await this.#recent.get(payment)?.stored
    return this.#context.store.payments.authorization(payment)
  }

  /** Signs an authorization. `known` returns it at once, but it may be sent only when the change is on disk. */
  sign(payload: Digest, { answer, reason = '', block = 0, notBefore = 0 }: AuthorizationParts): Change {
    const { network, fingerprint: signer, key } = this.#context.home
    const heading = { network, signer, payload, time: Math.max(Date.now(), notBefore) }
    return this.put(signStatement({ kind: 'authorization', ...heading, answer, reason, block }, key))
  }

  /** Like `sign`, for an authorization that is signed already, such as one from a lost store. */
  put(authorization: SignedAuthorization): Change {
    const { payload, answer } = authorization.statement
    const { promise: stored, resolve: isStored } = Promise.withResolvers<void>()
    this.#recent.set(payload, { authorization, stored })
    const done = (): void => {
      if (this.#recent.get(payload)?.stored === stored) this.#recent.delete(payload)
      isStored()
      this.#context.newest.payment(payload)
      if (answer === 'pending') return
      for (const listener of this.#listeners) listener(authorization.statement)
      for (const tell of this.#waiters.get(payload) ?? []) tell(authorization)
      this.#waiters.delete(payload)
    }
    return { operations: [this.#context.store.payments.putAuthorization(authorization)], done }
  }

  /** Returns the last authorization. If that is `pending`, waits for the next one, up to `forMs`. */
  async after(payment: Digest, forMs: number): Promise<SignedAuthorization | undefined> {
    const last = await this.whenStored(payment)
    if (last?.statement.answer !== 'pending') return last
    return new Promise(resolve => {
      const waiters = this.#waiters.getOrInsertComputed(payment, () => new Set())
      const tell = (authorization: SignedAuthorization): void => {
        clearTimeout(timer)
        waiters.delete(tell)
        resolve(authorization)
      }
      const timer = setTimeout(() => tell(last), forMs)
      waiters.add(tell)
    })
  }

  /** Ends all waits with the authorization that is in the store. */
  close(): void {
    for (const [payment, waiters] of this.#waiters) {
      const known = this.#context.store.payments.authorization(payment)
      if (known) for (const tell of waiters) tell(known)
    }
  }
}
