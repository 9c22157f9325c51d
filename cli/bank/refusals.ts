// Makes the refusal of a booking final. Its caller gives up, so neither a recording of that request nor an earlier attempt
// that was held back may be booked once the money is there, not even after a restart (docs/decisions/signed-http.md).
import type { FastifyRequest } from 'fastify'
import type { Database, WriteOp } from '../../node/storage/database.ts'
import { TurnOfEach } from '../../node/turn.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Digest } from '../../proto/hash.ts'
import { numberAt, putNumber } from '../shared/rows.ts'
import { requestError } from '../shared/server.ts'
import { actorKey, actorPrefixes } from '../shared/store-keys.ts'

type Write = (operations: readonly WriteOp[]) => Promise<void>

/** Keeps one time for each caller, by that caller's own clock: when it signed the newest request that was refused. */
export class Refusals {
  readonly #database: Database
  readonly #write: Write
  readonly #writing = new TurnOfEach<Digest>()

  /** `write` has to sync. */
  constructor(database: Database, write: Write) {
    this.#database = database
    this.#write = write
  }

  /**
   * Books what a signed request asks for. Throws what `book` throws, a refusal only once it is on disk, and
   * `rate_limited` if the request is no newer than a refused one. An honest caller then signs again.
   */
  async guard<T>({ signed }: FastifyRequest, book: () => Promise<T>): Promise<T> {
    const { caller, time } = signed!.facts
    const key = actorKey(actorPrefixes.refusedUpTo, caller)
    const behindMs = (): number => (numberAt(this.#database, key) ?? 0) + 1 - time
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
        await this.#writing.run(caller, () => this.#write(behindMs() > 0 ? [] : [putNumber(key, time)]))
      throw error
    }
  }
}
