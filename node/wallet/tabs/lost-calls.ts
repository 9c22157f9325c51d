// The calls on tabs without an idempotency key whose callers have got no status line from the paywall. An SDK that
// times out sends such a request again, and should not pay twice (TC7). Unlike `AbandonedCalls`, they are only in memory,
// because a call on a tab writes nothing.
import { isOutcomeUnknown, toMupibError } from '../../common/runtime/errors.ts'
import { keptMs } from '../http/abandoned-calls.ts'
import type { RepeatableRequest } from '../http/repeatable-request.ts'
import type { BuyerCall } from './tab-call.ts'

export class LostCalls {
  /** Oldest first. */
  readonly #calls = new Map<BuyerCall, { readonly fingerprint: string; readonly endsAt: number }>()

  keep(request: RepeatableRequest, call: BuyerCall): void {
    if (request.key === undefined)
      this.#calls.set(call, { fingerprint: request.fingerprint, endsAt: Date.now() + keptMs })
  }

  /** Runs `send`, and keeps the call if its caller aborts it, or if no answer comes. A call that is charged is kept after any failure. */
  async watch<T>(request: RepeatableRequest, call: BuyerCall, send: () => Promise<T>, isCharged = false): Promise<T> {
    const { signal } = request
    const keep = (): void => this.keep(request, call)
    // A caller may retry right after its abort, before `send` has failed.
    if (signal?.aborted) keep()
    else signal?.addEventListener('abort', keep)
    try {
      return await send()
    } catch (error) {
      if (!signal?.aborted && (isCharged || isOutcomeUnknown(toMupibError(error).code))) keep()
      throw error
    } finally {
      signal?.removeEventListener('abort', keep)
    }
  }

  /** Hands out the oldest call that an equal request has lost. Only one request gets it. */
  take(request: RepeatableRequest): BuyerCall | undefined {
    for (const [call, { fingerprint, endsAt }] of this.#calls) {
      if (Date.now() > endsAt) this.#calls.delete(call)
      else if (request.key === undefined && fingerprint === request.fingerprint && this.#calls.delete(call)) return call
    }
    return undefined
  }
}
