// The paid calls without an idempotency key whose callers have got no response. An SDK that times out sends such a
// request again, and so does a person after Ctrl-C. They should get the response that is already paid for (U11).
// Each call without a key is stored with its payment, so whatever a wallet finds on opening was abandoned.

import type { RepeatableRequest } from './repeatable-request.ts'
import type { KeyedCall, StoredCalls, UnansweredCall } from './stored-calls.ts'

/** How long an abandoned call waits for its retry while the wallet stays open, in milliseconds. */
export const keptMs = 60_000
/** How long after its payment's deadline a call waits for the next program that opens the wallet. */
export const storedMs = 600_000

export class AbandonedCalls {
  readonly #store: StoredCalls
  /** By the number of their payment, oldest first. */
  readonly #calls = new Map<number, UnansweredCall>()
  #loaded: Promise<void> | undefined

  constructor(store: StoredCalls) {
    this.#store = store
  }

  /** Runs `send`, and keeps the call if its caller aborts it, or gets an error in place of a response. */
  async watch<T>(request: RepeatableRequest, call: KeyedCall, send: () => Promise<T>): Promise<T> {
    const { key, signal } = request
    if (key !== undefined) return send()
    let isKept = false
    const keep = (): void => {
      if (!isKept) this.#calls.set(call.entry, { call, fingerprint: request.fingerprint, endsAt: Date.now() + keptMs })
      isKept = true
    }
    // A caller may retry right after its abort, before `send` has failed.
    signal?.addEventListener('abort', keep)
    try {
      return await send()
    } catch (error) {
      // A payment whose header is too long would fail again, and a new one may be shorter.
      if ((error as { code?: unknown })?.code === 'header_too_large') await this.forget(call)
      else keep()
      throw error
    } finally {
      signal?.removeEventListener('abort', keep)
    }
  }

  /** Hands out the oldest call that was abandoned by an equal request. Only one request gets it. */
  async take(request: RepeatableRequest): Promise<KeyedCall | undefined> {
    this.#loaded ??= this.#store.unansweredCalls().then(stored => {
      for (const each of stored) this.#calls.set(each.call.entry, each)
    })
    await this.#loaded
    for (const { call, endsAt } of this.#calls.values()) if (Date.now() > endsAt) void this.forget(call)
    const call = [...this.#calls.values()].find(each => each.fingerprint === request.fingerprint)?.call
    if (call) this.#calls.delete(call.entry)
    return call
  }

  forget({ entry }: Pick<KeyedCall, 'entry'>): Promise<void> {
    this.#calls.delete(entry)
    return this.#store.dropUnansweredCall(entry)
  }
}
