// The paid calls without an idempotency key whose callers have seen no status line. An SDK that times out sends such a
// request again, and should get the response that is already paid for (U11). These calls are kept only in memory.
import type { KeyedCall } from '../store.ts'
import type { RepeatableRequest } from './repeatable-request.ts'

/** How long an abandoned call waits for its retry, in milliseconds. */
const keptMs = 60_000

interface Abandoned {
  readonly fingerprint: string
  readonly call: KeyedCall
  /** When the caller gave up, in milliseconds since 1970. */
  readonly time: number
}

export class AbandonedCalls {
  /** By the number of their payment, oldest first. */
  readonly #calls = new Map<number, Abandoned>()

  /** Runs `send`, and keeps the call if its caller aborts it, or gets an error in place of a response. */
  async watch<T>(request: RepeatableRequest, call: KeyedCall, send: () => Promise<T>): Promise<T> {
    const { key, signal } = request
    if (key !== undefined) return send()
    let isKept = false
    const keep = (): void => {
      if (isKept) return
      isKept = true
      this.#dropOld()
      this.#calls.set(call.entry, { fingerprint: request.fingerprint, call, time: Date.now() })
    }
    // A caller may retry right after its abort, before `send` has failed.
    signal?.addEventListener('abort', keep)
    try {
      return await send()
    } catch (error) {
      // A payment whose header is too long would fail again, and a new one may be shorter.
      if ((error as { code?: unknown })?.code !== 'header_too_large') keep()
      throw error
    } finally {
      signal?.removeEventListener('abort', keep)
    }
  }

  /** Removes and returns the oldest call that was abandoned by an equal request. So only one request gets its response. */
  take(request: RepeatableRequest): KeyedCall | undefined {
    this.#dropOld()
    if (this.#calls.size === 0) return undefined
    const { fingerprint } = request
    const call = [...this.#calls.values()].find(each => each.fingerprint === fingerprint)?.call
    if (call) this.forget(call)
    return call
  }

  forget({ entry }: KeyedCall): void {
    this.#calls.delete(entry)
  }

  #dropOld(): void {
    const now = Date.now()
    for (const [entry, { time }] of this.#calls) if (Math.abs(now - time) > keptMs) this.#calls.delete(entry)
  }
}
