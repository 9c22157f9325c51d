// Remembers which openings of channels a bank has refused. A client forgets such terms, so whoever recorded its request
// must not have them opened after all, once the client has the money.
import { MupibError } from '../../proto/errors.ts'
import type { Digest } from '../../proto/hash.ts'
import type { AccountId } from './accounts.ts'

/** A signed request is accepted from five minutes before its time until five minutes after. */
const keptMs = 600_000
const refusalsOfClientMax = 256

interface Refused {
  readonly channel: Digest
  readonly error: MupibError
  /** By the monotonic clock. */
  readonly until: number
}

export class RefusedOpenings {
  readonly #refused = new Map<AccountId, Refused[]>()

  /** Tries an opening, unless it was refused before. Throws that refusal, or `rate_limited` if a client has had too many. */
  async attempt<T>(client: AccountId, channel: Digest, open: () => Promise<T>): Promise<T> {
    const now = performance.now()
    const refused = (this.#refused.get(client) ?? []).filter(({ until }) => until > now)
    if (refused.length === 0) this.#refused.delete(client)
    const earlier = refused.find(each => each.channel === channel)
    if (earlier) throw earlier.error
    if (refused.length >= refusalsOfClientMax)
      throw new MupibError('rate_limited', 'too many channels of this client were refused lately', {
        retryAfterMs: Math.ceil(refused[0]!.until - now),
      })
    try {
      return await open()
    } catch (error) {
      if (error instanceof MupibError) this.#refused.set(client, [...refused, { channel, error, until: now + keptMs }])
      throw error
    }
  }
}
