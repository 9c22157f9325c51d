// Makes the refusal of a booking final. A refused caller gives up. So the bank must not book a replay of that request,
// or a delayed earlier attempt, once the money is there, not even after a restart (docs/specification/http.md).
//
// Limit: A request that a bank has refused can succeed if somebody replays it within five minutes, and the bank has no
// note of the refusal. The bank stores none if it refused before it looked at its books, as when the caller's clock is
// far ahead. It keeps the refusals that it does not store only in memory, and forgets them at a restart, or once it has
// refused 4,096 other callers.
//
// Limit: A bank that was restored from an older store has lost its notes of refusals, so a replay of a refused request
// can succeed within five minutes. For a deposit or a debit, that also needs an operator's clock that was ahead of the
// bank's. A replayed withdrawal succeeds too if the recovered bank cannot read the publication of the original.
// `mupib user recover` fetches the tokens of such a withdrawal, and `mupib channel show` finds such a channel.
//
// Limit: Setting a clock back makes new requests look like replays. A busy caller is then served slowly until its clock
// has caught up, and one that was refused before waits up to 15 minutes. After you set a bank's clock back, restart the
// bank, or it may refuse deposits and debits for ten minutes.

import type { FastifyReply, FastifyRequest } from 'fastify'
import { toHex } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { codec, column, table } from '../../party/table.ts'
import { callerOf, requestError } from '../../platform/http/handler.ts'
import { hangUpOf } from '../../platform/http/rate-limit.ts'
import { clockSkewMsMax } from '../../platform/http/signed-http.ts'
import { KeyedMutex } from '../../platform/runtime/mutex.ts'
import type { Database, WriteOp } from '../../platform/storage/database.ts'

type Write = (operations: readonly WriteOp[]) => Promise<void>

/** Caller's key → when it signed the newest request that the bank has refused, by the caller's own clock. */
const refusedUpTo = table(0x93, [column.hex(32)], codec.number)

/**
 * Returns whether a time was noted while the bank's clock was far ahead. Such a time is ignored, or it would lock
 * callers out.
 */
const wasClockWrong = (noted: number): boolean => noted > Date.now() + 2 * clockSkewMsMax

/** Rejects every booking request that its caller signed no later than one that was refused. */
export class Refusals {
  readonly #database: Database
  readonly #write: Write
  readonly #writing = new KeyedMutex<string>()
  /** Attempts at one booking run one at a time, or an earlier one could pass while a later one is being refused. */
  readonly #attempts = new KeyedMutex<string>()

  /** `write` has to sync. */
  constructor(database: Database, write: Write) {
    this.#database = database
    this.#write = write
  }

  /**
   * Runs `book` for a signed request. If it throws a refusal, stores the request's time before passing the refusal on.
   * Throws `rate_limited` if the request is no newer than a refused one; an honest caller then signs it again. A
   * waiting repeat whose caller hangs up is dropped (`stopped`), so that repeats do not pile up during an outage.
   */
  guard<T>(reply: FastifyReply, book: () => Promise<T>): Promise<T> {
    const { request } = reply
    const caller = toHex(callerOf(request).facts.publicKey)
    const { time, bodyHash } = request.signed!.facts
    return this.#attempts.run(caller + bodyHash, () => this.#attempt(caller, time, book), hangUpOf(reply))
  }

  async #attempt<T>(caller: string, time: number, book: () => Promise<T>): Promise<T> {
    const behindMs = (): number => {
      const refused = refusedUpTo.get(this.#database, [caller]) ?? 0
      return wasClockWrong(refused) ? 0 : refused + 1 - time
    }
    const retryAfterMs = behindMs()
    if (retryAfterMs > 0)
      throw new MupibError('rate_limited', 'this request is no newer than one that the bank has refused', {
        hint: `if the clock was set back, try again in ${Math.ceil(retryAfterMs / 1000)} s`,
        retryAfterMs,
      })
    try {
      return await book()
    } catch (error) {
      if (requestError(error).status < 500)
        await this.#writing.run(caller, () => this.#write(behindMs() > 0 ? [] : [refusedUpTo.put([caller], time)]))
      throw error
    }
  }
}

/**
 * Throws `rate_limited` if a request was signed before the bank's start (milliseconds since 1970). A lost store, or a
 * command that ran while the bank was stopped, may have refused that request. Use it only for the operator's requests,
 * because the operator usually shares the bank's clock.
 */
export function checkSignedSince({ signed }: FastifyRequest, startedAt: number): void {
  const retryAfterMs = startedAt - signed!.facts.time
  if (retryAfterMs > 0 && !wasClockWrong(startedAt))
    throw new MupibError('rate_limited', 'this request was signed before the bank started', {
      hint: `if your clock is behind, try again in ${Math.ceil(retryAfterMs / 1000)} s`,
      retryAfterMs,
    })
}
