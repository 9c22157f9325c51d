// One connection to PostgreSQL, opened again by the next query after any failure. Its errors never hold the password.
import pg from 'pg'
import { MupibError } from '../../../proto/errors.ts'
import { type PostgresSetting, placeOf } from './setting.ts'

const connectLimitMs = 5_000
/** A connection that stays silent for so long is given up, because its server may have been replaced. */
const queryLimitMs = 15_000

/**
 * A commit must be on disk before it is reported, whatever the server's default is; stricter levels stay. A paused
 * process must not keep a transaction open.
 */
const sessionSettings = `
  SELECT set_config('synchronous_commit', 'on', false) WHERE current_setting('synchronous_commit') = 'off';
  SET idle_in_transaction_session_timeout = '60s'`

/** Batches, beats and ids stay far below 2^53. */
const types = new pg.TypeOverrides()
types.setTypeParser(pg.types.builtins.INT8, Number)

/** SQLSTATE of a table that does not exist. */
export const undefinedTable = '42P01'

/** Classes of SQLSTATE that will not pass by themselves: data, constraints, limits, login, database, syntax and rights. */
const lastingClasses = /^(22|23|54|28|3D|42)/

export class Connection {
  readonly #setting: PostgresSetting
  #client: pg.Client | undefined

  constructor(setting: PostgresSetting) {
    this.#setting = setting
  }

  get place(): string {
    return placeOf(this.#setting)
  }

  /**
   * Runs one statement, prepared under `name` if it has one. Call it for one statement at a time. Throws `bad_config` if
   * the server refuses it for good. Otherwise throws `unreachable`, and the statement may or may not have had its effect.
   */
  async query<Row>(text: string, values: readonly unknown[] = [], name?: string): Promise<Row[]> {
    try {
      const client = this.#client ?? (await this.#connect())
      return (await client.query({ text, values: [...values], ...(name && { name }) })).rows
    } catch (error) {
      this.close()
      throw this.#explained(error as NodeJS.ErrnoException)
    }
  }

  /** Runs work between `begin` and COMMIT. If the work throws, closing the connection rolls it back. */
  async transaction<T>(begin: string, work: () => Promise<T>): Promise<T> {
    await this.query(begin)
    try {
      const result = await work()
      await this.query('COMMIT')
      return result
    } catch (error) {
      this.close()
      throw error
    }
  }

  async #connect(): Promise<pg.Client> {
    const client = new pg.Client({
      connectionString: this.#setting.url,
      application_name: 'mupib',
      connectionTimeoutMillis: connectLimitMs,
      query_timeout: queryLimitMs,
      keepAlive: true,
      types,
    })
    this.#client = client
    // The client stays, so that the next query fails. A new one would run the rest of a transaction outside of it.
    client.on('error', () => {})
    await client.connect()
    await client.query(sessionSettings)
    return client
  }

  #explained(error: NodeJS.ErrnoException): MupibError {
    const sqlState = error instanceof pg.DatabaseError ? error.code : undefined
    const message = `PostgreSQL at ${this.place}: ${error.message || error.code}`
    if (sqlState && lastingClasses.test(sqlState))
      return new MupibError('bad_config', message, { sqlState, hint: 'see docs/operating/postgres.md' })
    return new MupibError('unreachable', message, { hint: 'is it running, and does it take writes?' })
  }

  /** Cuts the connection without waiting for a server that may be gone. A query under way fails. */
  close(): void {
    const client = this.#client
    this.#client = undefined
    client?.end().catch(() => {})
    client?.connection.stream.destroy()
  }
}
