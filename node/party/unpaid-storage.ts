// Limits what a user can make a service store for nothing. Refused payments are kept, because the answer to each must
// stay the same, and even a blocked user can sign new ones all day.
// The count is kept in memory, so a restart of the service gives every user a new allowance.

import { MupibError } from '../../proto/errors.ts'
import type { LooseToken } from '../../proto/token.ts'
import { Gcra } from '../platform/runtime/gcra.ts'

const dayMs = 86_400_000

/** What a user may have stored for nothing in a day, in bytes: some 20,000 usual payments. */
const unpaidBytesPerDay = 64 * 1024 * 1024

/** About what a payment takes with its statements, and each of its tokens and their groups, in bytes. */
const paymentBytes = 2_048
const tokenBytes = 200
const groupBytes = 300

/** Of a payment that was read from a request or a store, the tokens of one group share its object. */
type Tokens = readonly Pick<LooseToken, 'group'>[]

function msOf(tokens: Tokens): number {
  const groups = new Set(tokens.map(({ group }) => group))
  return ((paymentBytes + tokens.length * tokenBytes + groups.size * groupBytes) / unpaidBytesPerDay) * dayMs
}

export class UnpaidStorage {
  readonly #limiter = new Gcra(dayMs, 100_000)

  /** Counts a payment that was stored and has brought nothing. */
  count(user: string, tokens: Tokens): void {
    this.#limiter.charge(user, msOf(tokens))
  }

  /** Takes back the count of a payment that has turned out to be good. */
  forgive(user: string, tokens: Tokens): void {
    this.#limiter.refund(user, msOf(tokens))
  }

  /** Throws `rate_limited` while a user is more than a day ahead. */
  check(user: string): void {
    const retryAfterMs = Math.ceil(this.#limiter.waitMs(user))
    if (retryAfterMs <= 0) return
    throw new MupibError('rate_limited', 'too many payments of this user were refused or are open', {
      hint: `try again in ${Math.ceil(retryAfterMs / 60_000)} min`,
      retryAfterMs,
    })
  }
}
