// The attempts of commands that move money (cli/terminal/attempts.ts), as rows of a store that several machines share.
// An attempt's file stays on one machine, so after a takeover only its row tells an equal command about it.
import { operationOn } from '../platform/http/operation.ts'
import { count, flag, hex, list, object, text } from '../platform/http/schemas.ts'
import type { Database } from '../platform/storage/database.ts'
import { codec, column, table } from './table.ts'

export interface StoredAttempt {
  readonly id: string
  /** A digest of what the command moves. Equal commands have the same. */
  readonly what: string
  /** What the other party knows the work by. */
  readonly handle: string
  /** When it was begun, in milliseconds since 1970. */
  readonly time: number
}

/** Open attempts by their id, each with the term in which a command last worked on it. */
const attempts = table(0xe8, [column.text], codec.json<StoredAttempt & { readonly term: string | undefined }>())

export class AttemptStore {
  readonly #database: Database

  constructor(database: Database) {
    this.#database = database
  }

  get isShared(): boolean {
    return this.#database.term !== undefined
  }

  async list(): Promise<(StoredAttempt & { readonly isOfEarlierTerm: boolean })[]> {
    const rows = await attempts.list(this.#database)
    return rows.map(({ value: { term, ...attempt } }) => ({
      ...attempt,
      isOfEarlierTerm: term !== this.#database.term,
    }))
  }

  put({ id, what, handle, time }: StoredAttempt): Promise<void> {
    return this.#database.write([attempts.put([id], { id, what, handle, time, term: this.#database.term })])
  }

  delete(id: string): Promise<void> {
    return this.#database.write([attempts.delete([id])])
  }
}

const fields = { id: hex(4), what: hex(32), handle: text, time: count }

export const attemptOperations = <Party>(storeOf: (party: Party) => AttemptStore) => ({
  attempts: operationOn<Party>()('GET /attempts', 'the commands that may have moved money without printing a result', {
    answer: object({ isShared: flag, attempts: list(object({ ...fields, isOfEarlierTerm: flag })) }),
  }).does(async party => ({ isShared: storeOf(party).isShared, attempts: await storeOf(party).list() })),
  storeAttempt: operationOn<Party>()('POST /attempts', 'stores an attempt, before its command moves money', {
    body: object(fields),
    answer: object({}),
  }).does(async (party, attempt) => {
    await storeOf(party).put(attempt)
    return {}
  }),
  endAttempt: operationOn<Party>()('POST /attempts/end', 'forgets an attempt', {
    body: object({ id: fields.id }),
    answer: object({}),
  }).does(async (party, { id }) => {
    await storeOf(party).delete(id)
    return {}
  }),
})
