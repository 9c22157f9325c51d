// One connection to PostgreSQL, opened again by the next query after any failure. Its errors never hold the password.
import pg from 'pg'
import { MupibError } from '../../../proto/errors.ts'
import { type PostgresSetting, placeOf } from '../../party/postgres-setting.ts'
import { isLoopback } from '../../platform/http/listening.ts'

const connectLimitMs = 5_000
/** A connection that stays silent for so long is given up, because its server may have been replaced. */
const queryLimitMs = 15_000

/**
 * - A commit must be on the disks of the server and its synchronous replicas before it is reported. Only `remote_apply` is
 *   stricter than `on`. The level is always set, because the session would otherwise follow a later change of the default.
 * - A commit that waits for a replica keeps its locks. The server does not notice that we have given up a statement which
 *   waits for them, so it must end that statement itself, before `queryLimitMs`.
 * - A paused process must not keep a transaction open.
 */
const sessionSettings = `
  SELECT set_config('synchronous_commit',
    CASE current_setting('synchronous_commit') WHEN 'remote_apply' THEN 'remote_apply' ELSE 'on' END, false);
  SET lock_timeout = '3s';
  SET idle_in_transaction_session_timeout = '60s'`

/** Batches, beats and ids stay far below 2^53. */
const types = new pg.TypeOverrides()
types.setTypeParser(pg.types.builtins.INT8, Number)

/** SQLSTATE of a table that does not exist. */
export const undefinedTable = '42P01'

/** Classes of SQLSTATE that will not pass by themselves: data, constraints, limits, login, database, syntax and rights. */
const lastingClasses = /^(22|23|54|28|3D|42)/

const lockNotAvailable = '55P03'

/** Returns whether a query was given up because its answer took too long. */
export const hasTimedOut = (error: unknown): boolean =>
  error instanceof MupibError && error.message.endsWith(': Query read timeout')

/** Returns what to change in the setting, if that is why the client has not connected. */
function settingHintFor({ code = '', syscall, message }: NodeJS.ErrnoException): string | undefined {
  if (message.includes('client password must be')) return 'give the password in the URL, in PGPASSWORD or in ~/.pgpass'
  if (syscall === 'open' || code === 'EISDIR' || code.startsWith('ERR_OSSL'))
    return 'sslrootcert, sslcert and sslkey in the URL must name PEM files, relative to the config'
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return "name the host as the server's TLS certificate does"
  if (/CERT|^UNABLE_TO_/.test(code) || message.includes('sslrootcert'))
    return "the server's TLS certificate must be valid; for a private CA, add sslrootcert=FILE to the URL"
  if (message.includes('does not support SSL'))
    return 'turn on "ssl" at the server, or put sslmode=disable into the URL'
  return undefined
}

/** Without `sslmode`, `pg` does not even try TLS. The client's own fields also reflect PGHOST and PGSSLMODE. */
function checkEncrypted({ ssl, host }: pg.Client, setting: Pick<PostgresSetting, 'url'>): void {
  const isChosen = /[?&]sslmode=disable(&|$)/.test(setting.url) || process.env.PGSSLMODE === 'disable'
  if (ssl || isChosen || isLoopback(host) || host.startsWith('/')) return
  throw new MupibError(
    'bad_config',
    `PostgreSQL at ${placeOf(setting)} would get the password and all rows without TLS`,
    {
      field: 'postgres',
      hint: 'add sslmode=verify-full to the URL, or sslmode=disable if nobody else can read that network',
    },
  )
}

export class Connection {
  readonly #setting: Pick<PostgresSetting, 'url'>
  #client: pg.Client | undefined
  #hasConnected = false

  constructor(setting: Pick<PostgresSetting, 'url'>) {
    this.#setting = setting
  }

  get place(): string {
    return placeOf(this.#setting)
  }

  /**
   * Runs one statement, prepared under `name` if it has one. Call it for one statement at a time. Throws `bad_config` if
   * the server refuses it for good, or the setting is wrong. Otherwise throws `unreachable`, and the statement may or may not have had its effect.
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
    checkEncrypted(client, this.#setting)
    this.#client = client
    // The client stays, so that the next query fails. A new one would run the rest of a transaction outside of it.
    client.on('error', () => {})
    await client.connect()
    this.#hasConnected = true
    await client.query(sessionSettings)
    return client
  }

  #explained(error: NodeJS.ErrnoException): MupibError {
    if (error instanceof MupibError) return error
    const sqlState = error instanceof pg.DatabaseError ? error.code : undefined
    const message = `PostgreSQL at ${this.place}: ${error.message || error.code}`
    if (sqlState && lastingClasses.test(sqlState))
      return new MupibError('bad_config', message, { sqlState, hint: 'see docs/operating/postgres.md' })
    if (sqlState === lockNotAvailable)
      return new MupibError('unreachable', message, {
        hint: 'does a commit wait for a synchronous replica that is away?',
      })
    const hint = sqlState ? undefined : settingHintFor(error)
    // A setting that has worked may work again, such as after a certificate's renewal, and a standby should wait for that.
    if (hint && !this.#hasConnected) return new MupibError('bad_config', message, { field: 'postgres', hint })
    return new MupibError('unreachable', message, { hint: hint ?? 'is it running, and does it take writes?' })
  }

  /** Cuts the connection without waiting for a server that may be gone. A query under way fails. */
  close(): void {
    const client = this.#client
    this.#client = undefined
    client?.end().catch(() => {})
    client?.connection.stream.destroy()
  }
}
