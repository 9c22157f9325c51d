// All SQL: a party's rows in PostgreSQL, and its head, the one row that says how far they are and who owns them.
// Several parties, also of different networks, can share the two tables.
//
// The head holds the number of the last batch and the owner's term. A write is one statement that raises the number if
// term and number are still the writer's, so it can be repeated after a broken connection. A deletion leaves a marker
// for 100,000 batches, and a cache that has missed more is loaded anew.
import { MupibError } from '../../../proto/errors.ts'
import type { PostgresSetting } from '../../party/postgres-setting.ts'
import { Connection, undefinedTable } from './connection.ts'
import { lastTerm, type Position } from './history.ts'

export interface Owner {
  /** Host and process, for people. */
  readonly name: string
  /** It holds the store for one command, and serves nobody. */
  readonly isCommand: boolean
  readonly leaseMs: number
}

export interface Head extends Position {
  readonly id: number
  /** Null once the last owner has released the store. */
  readonly owner: Owner | null
  /** Rises with every write and every renewal of the lease. */
  readonly beat: number
  /** Rows that were deleted up to this batch have left no trace. */
  readonly purged: number
  /** `behind`: a cache has shown that the database was set back. `exported`: the store has moved out. */
  readonly state: 'open' | 'behind' | 'exported'
}

/** A null value stands for a deletion. */
export interface Row {
  readonly key: Uint8Array
  readonly value: Uint8Array | null
}

// One query string runs as one transaction. Without the lock, two parties that start together would collide.
const createTables = `
  SELECT pg_advisory_xact_lock(hashtext('mupib_tables'));
  CREATE TABLE IF NOT EXISTS mupib_stores (
    id integer GENERATED ALWAYS AS IDENTITY PRIMARY KEY, network text NOT NULL, name text NOT NULL,
    term text NOT NULL, terms jsonb NOT NULL, batch bigint NOT NULL, purged bigint NOT NULL DEFAULT 0,
    owner jsonb, beat bigint NOT NULL DEFAULT 0, state text NOT NULL DEFAULT 'open', UNIQUE (network, name));
  CREATE TABLE IF NOT EXISTS mupib_rows (
    store integer NOT NULL, key bytea NOT NULL, value bytea, batch bigint NOT NULL, PRIMARY KEY (store, key));
  CREATE INDEX IF NOT EXISTS mupib_rows_by_batch ON mupib_rows (store, batch)`

const headColumns = 'id, terms, batch, purged, owner, beat, state'

// One statement, so that an owner that is paused holds no lock.
const writeBatch = `
  WITH head AS (
    UPDATE mupib_stores SET batch = $4, beat = beat + 1
    WHERE id = $1 AND term = $2 AND batch = $3 AND state = 'open' RETURNING id, batch
  ), written AS (
    INSERT INTO mupib_rows SELECT id, key, value, batch FROM head, unnest($5::bytea[], $6::bytea[]) AS row (key, value)
    ON CONFLICT (store, key) DO UPDATE SET value = excluded.value, batch = excluded.batch
  ) SELECT FROM head`

interface Page {
  readonly rows: Row[]
  readonly isLast: boolean
}

/** A row with the size of its value. It lacks a value of more than `smallBytes`. */
type ListedRow = Row & { readonly bytes: number }
const smallBytes = 1024

/** Returns the keys of the rows that lack their values, in groups of at most `pageBytes` or of one row. */
function keysOfLarge(rows: readonly ListedRow[], pageBytes: number): Uint8Array[][] {
  const groups: Uint8Array[][] = []
  let room = 0
  for (const { key, bytes } of rows) {
    if (bytes <= smallBytes) continue
    if (bytes > room) {
      groups.push([])
      room = pageBytes
    }
    groups.at(-1)!.push(key)
    room -= bytes
  }
  return groups
}

/** Encodes a `bytea[]` in PostgreSQL's binary form (array_recv), which spares both sides the hex. */
function byteaArray(items: readonly (Uint8Array | null)[]): Buffer {
  const encoded = Buffer.allocUnsafe(items.reduce((bytes, item) => bytes + 4 + (item?.length ?? 0), 20))
  const [dimensions, hasNulls, byteaType, lowerBound] = [1, 1, 17, 1]
  let at = 0
  for (const field of [dimensions, hasNulls, byteaType, items.length, lowerBound]) at = encoded.writeInt32BE(field, at)
  for (const item of items) {
    at = encoded.writeInt32BE(item?.length ?? -1, at)
    if (!item) continue
    encoded.set(item, at)
    at += item.length
  }
  return encoded
}

const columnsOf = (rows: readonly Row[]): Buffer[] => [
  byteaArray(rows.map(({ key }) => key)),
  byteaArray(rows.map(({ value }) => value)),
]

/** The tables as one party sees them. Call one method at a time. All throw like `Connection.query`. */
export class Tables {
  readonly connection: Connection
  readonly #party: readonly [network: string, name: string]

  constructor(setting: PostgresSetting, network: string, name: string) {
    this.connection = new Connection(setting)
    this.#party = [network, name]
  }

  /** Returns undefined if the party has no store here. */
  async head(): Promise<Head | undefined> {
    try {
      const text = `SELECT ${headColumns} FROM mupib_stores WHERE network = $1 AND name = $2`
      return (await this.connection.query<Head>(text, this.#party, 'head'))[0]
    } catch (error) {
      if (error instanceof MupibError && error.fields.sqlState === undefinedTable) return undefined
      throw error
    }
  }

  /** Creates the tables unless they are there. CREATE INDEX would wait for other parties' writes even then. */
  async create(): Promise<void> {
    const [found] = await this.connection.query<{ index: string | null }>(
      `SELECT to_regclass('mupib_rows_by_batch') AS index`,
    )
    if (!found?.index) await this.connection.query(createTables)
  }

  /**
   * Begins the last term of `position`, which fences the former owner. Returns undefined if the head has changed since
   * it was `seen`, so an owner that has just renewed its lease is never replaced.
   */
  async takeHead(seen: Head | undefined, position: Position, owner: Owner | null): Promise<Head | undefined> {
    const values = [lastTerm(position).id, JSON.stringify(position.terms), position.batch, owner]
    const taken = seen
      ? this.connection.query<Head>(
          `UPDATE mupib_stores SET term = $1, terms = $2, batch = $3, owner = $4, beat = beat + 1, state = 'open'
           WHERE id = $5 AND term = $6 AND beat = $7 RETURNING ${headColumns}`,
          [...values, seen.id, lastTerm(seen).id, seen.beat],
        )
      : this.connection.query<Head>(
          `INSERT INTO mupib_stores (term, terms, batch, owner, network, name) VALUES ($1, $2, $3, $4, $5, $6)
           ON CONFLICT DO NOTHING RETURNING ${headColumns}`,
          [...values, ...this.#party],
        )
    return (await taken)[0]
  }

  /**
   * Writes the batch after that of `head` and renews the lease; without rows, only renews it. No key may come twice.
   * Returns false, and changes nothing, unless the store is open and has the same term and batch as `head`.
   */
  async write(head: Head, rows: readonly Row[]): Promise<boolean> {
    const next = head.batch + Math.sign(rows.length)
    const values = [head.id, lastTerm(head).id, head.batch, next, ...columnsOf(rows)]
    return (await this.connection.query(writeBatch, values, 'write')).length > 0
  }

  /** Ends the lease at once, so that nobody has to wait it out. */
  async release(head: Head): Promise<void> {
    const text = 'UPDATE mupib_stores SET owner = NULL, beat = beat + 1 WHERE id = $1 AND term = $2'
    await this.connection.query(text, [head.id, lastTerm(head).id])
  }

  /** Changes the state, which fences the owner, unless another term has begun. Returns whether it did. */
  async mark(head: Head, state: Head['state']): Promise<boolean> {
    const text = 'UPDATE mupib_stores SET state = $3, beat = beat + 1 WHERE id = $1 AND term = $2 RETURNING id'
    return (await this.connection.query(text, [head.id, lastTerm(head).id, state])).length > 0
  }

  /** Forgets the deletions of the batches after `head.purged`, up to `batch`. */
  async purge(head: Head, batch: number): Promise<void> {
    await this.connection.query(
      `WITH head AS (UPDATE mupib_stores SET purged = $4 WHERE id = $1 AND term = $2 RETURNING id)
       DELETE FROM mupib_rows WHERE store = (SELECT id FROM head) AND batch > $3 AND batch <= $4 AND value IS NULL`,
      [head.id, lastTerm(head).id, head.purged, batch],
    )
  }

  /**
   * Yields the rows of later batches in pages. No query brings more than about `pageBytes`, unless one row is larger. Needs
   * a transaction.
   */
  async *rowsAfter({ id }: Head, batch: number, pageBytes: number): AsyncGenerator<Page> {
    const pages = this.#pagesAfter(id, batch, pageBytes)
    for (let next = pages.next(); ;) {
      const page: Page = (await next).value
      if (page.isLast) return yield page
      // The server reads the next page while the caller stores this one. A failure is thrown where it is awaited.
      next = pages.next()
      next.catch(() => {})
      yield page
    }
  }

  /** A cursor counts rows, not bytes. So it gives only the size of a large value, which is then fetched by its key. */
  async *#pagesAfter(store: number, batch: number, pageBytes: number): AsyncGenerator<Page> {
    // A cache at batch 0 is empty, and needs no deletions. Without the order, the planner may scan the whole table, because
    // it takes other parties' higher batches for this one's.
    const which = batch === 0 ? 'value IS NOT NULL' : `batch > ${batch} ORDER BY batch`
    await this.connection.query(
      `DECLARE later CURSOR FOR SELECT key, CASE WHEN length(value) <= ${smallBytes} THEN value END AS value,
       coalesce(length(value), 0) AS bytes FROM mupib_rows WHERE store = ${store} AND ${which}`,
    )
    const count = Math.ceil(pageBytes / smallBytes)
    const byKey = 'SELECT key, value FROM mupib_rows WHERE store = $1 AND key = ANY($2::bytea[])'
    for (let isLast = false; !isLast;) {
      const listed = await this.connection.query<ListedRow>(`FETCH ${count} FROM later`)
      let rows: Row[] = listed.filter(({ bytes }) => bytes <= smallBytes)
      for (const [at, keys] of keysOfLarge(listed, pageBytes).entries()) {
        if (at > 0) yield { rows: rows.splice(0), isLast: false }
        rows = rows.concat(await this.connection.query<Row>(byKey, [store, byteaArray(keys)]))
      }
      isLast = listed.length < count
      yield { rows, isLast }
    }
  }

  /** Replaces all rows, as the batch of `head`. Needs a transaction. */
  async replaceRows(head: Head, pages: AsyncIterable<readonly Row[]>): Promise<void> {
    const some = 'SELECT key FROM mupib_rows WHERE store = $1 AND key > $2 ORDER BY key LIMIT 50000'
    const remove = `WITH gone AS (DELETE FROM mupib_rows WHERE store = $1 AND key IN (${some}) RETURNING key)
      SELECT key FROM gone ORDER BY key DESC LIMIT 1`
    // in parts, each of which stays within the time limit of a query
    for (let last: Uint8Array | undefined = Buffer.alloc(0); last;)
      last = (await this.connection.query<Row>(remove, [head.id, last]))[0]?.key
    const insert =
      'INSERT INTO mupib_rows SELECT $1, key, value, $2 FROM unnest($3::bytea[], $4::bytea[]) AS row (key, value)'
    for await (const rows of pages) await this.connection.query(insert, [head.id, head.batch, ...columnsOf(rows)])
    await this.connection.query('UPDATE mupib_stores SET purged = batch WHERE id = $1', [head.id])
  }
}
